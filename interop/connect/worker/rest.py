"""Sends the same requests to a worker of Java and one of Klamm, and compares the responses."""
import argparse
import json
import os
import pathlib
from collections.abc import Callable
from typing import Any

from connect_workers import Worker, worker_settings
from nodes import Dev
from wait import wait_for

SOURCE = "org.apache.kafka.connect.file.FileStreamSourceConnector"
SINK = "org.apache.kafka.connect.file.FileStreamSinkConnector"
# Members whose values differ between any two workers or releases, and the checksum that only Klamm adds to the offset of a file.
VARIABLE = {"version", "commit", "trace", "checksum"}

Call = Callable[..., Any]


def connectors(call: Call, worker: Worker, file: pathlib.Path) -> None:
    source = {"connector.class": "FileStreamSource", "file": str(file), "topic": "lines"}
    call("GET", "/")
    call("GET", "/connectors")
    for method, path in [("GET", ""), ("GET", "/config"), ("GET", "/status"), ("GET", "/tasks"), ("GET", "/offsets"),
                         ("PUT", "/pause"), ("PUT", "/stop"), ("POST", "/restart"), ("DELETE", ""), ("GET", "/topics")]:
        call(method, f"/connectors/missing{path}")
    call("POST", "/connectors", {"name": "a b", "config": source})
    call("POST", "/connectors", {"name": "a b", "config": source})
    call("POST", "/connectors", {"name": "other", "config": {**source, "name": "different"}})
    call("POST", "/connectors", {"name": "", "config": source})
    worker.wait_for_tasks("a%20b")
    wait_for("the topic is known", lambda: worker.call("GET", "/connectors/a%20b/topics")[1]["a b"]["topics"])
    for path in ["", "/config", "/status", "/tasks", "/tasks/0/status", "/tasks/7/status", "/topics"]:
        call("GET", f"/connectors/a%20b{path}")
    call("GET", "/connectors?expand=status&expand=info")
    call("POST", "/connectors/a%20b/tasks/7/restart")
    call("POST", "/connectors/a%20b/tasks/0/restart")
    worker.wait_for_tasks("a%20b")
    call("PUT", "/connectors/a%20b/pause")
    worker.wait_for_tasks("a%20b", "PAUSED")
    call("POST", "/connectors/a%20b/restart?includeTasks=true&onlyFailed=true")
    call("PUT", "/connectors/a%20b/topics/reset")
    offsets(call, worker, "a%20b", {"partition": {"filename": str(file)}, "offset": {"position": 2}})
    call("PATCH", "/connectors/a%20b/config", {"batch.size": "5", "tasks.max": None})
    call("DELETE", "/connectors/a%20b")


def offsets(call: Call, worker: Worker, name: str, change: dict[str, Any]) -> None:
    path = f"/connectors/{name}"
    call("PATCH", f"{path}/offsets", {"offsets": [change]})
    call("PUT", f"{path}/stop")
    wait_for("the connector has stopped", lambda: not worker.tasks(name) and not worker.call("GET", path)[1]["tasks"])
    call("GET", f"{path}/offsets")
    call("PATCH", f"{path}/offsets", {"offsets": []})
    call("PATCH", f"{path}/offsets", {"offsets": [change]})
    call("GET", f"{path}/offsets")
    call("DELETE", f"{path}/offsets")
    call("GET", f"{path}/offsets")


def sinks(call: Call, worker: Worker, file: pathlib.Path) -> None:
    sink = {"connector.class": SINK, "file": f"{file}.out", "topics": "empty", "tasks.max": "2"}
    call("POST", "/connectors", {"name": "stopped", "config": sink, "initial_state": "STOPPED"})
    call("PUT", "/connectors/sink/config", sink)
    worker.wait_for_tasks("sink")
    call("GET", "/connectors/sink/tasks")
    call("PUT", "/connectors/sink/config", sink)
    call("PUT", "/connectors/sink/config", {**sink, "topics": ""})
    # Java's messages add a second error about null, and the whole configuration with its passwords.
    call("PUT", "/connectors/sink/config", {**sink, "tasks.max": "none"}, shown=sorted)
    call("PUT", "/connectors/sink/config", {"topics": "t"}, shown=sorted)
    call("PATCH", "/connectors/stopped/offsets",
         {"offsets": [{"partition": {"kafka_topic": "lines", "kafka_partition": 0}, "offset": {"kafka_offset": 1}}]})
    call("GET", "/connectors/stopped/offsets")


def validations(call: Call, file: pathlib.Path) -> None:
    transform = "org.apache.kafka.connect.transforms"
    for change in [{}, {"name": ""}, {"batch.size": "x"}, {"tasks.max": "0"}, {"errors.tolerance": "some"},
                   {"transforms": "a"}, {"transforms": "a,a"}, {"transforms": "a", "transforms.a.type": f"{transform}.RegexRouter"},
                   {"transforms": "a", "transforms.a.type": f"{transform}.HoistField$Value", "transforms.a.field": "f"},
                   {"value.converter": "com.example.Missing"}, {"predicates": "p"}, {"transaction.boundary": "never"},
                   {"exactly.once.support": "required"},
                   {"topic.creation.default.partitions": "1", "topic.creation.default.replication.factor": "1"}]:
        config = {"connector.class": SOURCE, "name": "v", "file": str(file), "topic": "t", **change}
        call("PUT", "/connector-plugins/FileStreamSource/config/validate", config, shown=invalid_names)
    call("PUT", "/connector-plugins/FileStreamSink/config/validate", {"connector.class": SOURCE})
    call("GET", "/connector-plugins/Missing/config")
    call("GET", "/missing")


def invalid_names(body: Any) -> Any:
    """The descriptions of the settings are Klamm's own, so only the verdicts are compared."""
    rows = body.get("configs", [])
    return sorted({row["value"]["name"] for row in rows if row["value"] and row["value"]["errors"]}) if rows else body


def responses(worker: Worker, file: pathlib.Path) -> list[tuple[str, Any]]:
    seen: list[tuple[str, Any]] = []

    def plain(value: Any) -> Any:
        if isinstance(value, dict):
            return {key: plain(member) for key, member in value.items() if key not in VARIABLE}
        if isinstance(value, list):
            return [plain(member) for member in value]
        return value.replace(worker.id, "WORKER") if isinstance(value, str) else value

    def call(method: str, path: str, body: object = None, shown: Callable[[Any], Any] = plain) -> None:
        status, response = worker.call(method, path, body)
        seen.append((f"{method} {path} {json.dumps(body)}", (status, shown(response))))

    connectors(call, worker, file)
    sinks(call, worker, file)
    validations(call, file)
    worker.call("DELETE", "/connectors/stopped/offsets")
    return seen


def rest(home: pathlib.Path, _: argparse.Namespace) -> None:
    file = home / "lines"
    file.write_text("a\nb\n")
    with Dev() as broker:
        seen = []
        for group, jars in (("klamm", None), ("java", os.environ["CONNECT"])):
            with Worker(home, group, worker_settings(broker.bootstrap, group), jars) as worker:
                seen.append(responses(worker, file))
                worker.stop()
    differences = [f"{request}\n  Klamm: {ours}\n  Java:  {theirs}" for (request, ours), (_, theirs) in zip(*seen, strict=True)
                   if ours != theirs]
    assert not differences, f"{len(differences)} of {len(seen[0])} responses differ:\n" + "\n".join(differences)
    print(f"rest: {len(seen[0])} responses are equal")
