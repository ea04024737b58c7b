"""Prints the responses of Java's worker with which tests/it/cli/connector/worker.rs answers `klamm connector`."""
import json
import os
import pathlib
import tempfile

from connect_workers import Worker, worker_settings
from nodes import Dev
from wait import wait_for

DESCRIPTIVE = {"documentation", "display_name", "group", "groups", "order_in_group", "width", "importance", "dependents",
               "recommended_values"}


def plain(value: object) -> object:
    """Leaves out the texts and the layout with which Java describes settings."""
    if isinstance(value, dict):
        return {key: plain(member) for key, member in value.items() if key not in DESCRIPTIVE}
    return [plain(member) for member in value] if isinstance(value, list) else value


def record(worker: Worker, home: pathlib.Path) -> None:
    def call(method: str, path: str, body: object = None, label: str = "") -> None:
        status, response = worker.call(method, path, body)
        text = json.dumps(plain(response), separators=(",", ":")) if response != "" else ""
        print(f"{label}{method} {path}\t{status}\t{text}".replace(worker.id, "worker-1:8083").replace(str(home), "/data"))

    (home / "in").write_text("a\nb\n")
    source = {"connector.class": "FileStreamSource", "file": str(home / "in"), "topic": "lines"}
    sink = {"connector.class": "FileStreamSink", "file": str(home / "out"), "topics": "lines",
            "value.converter": "org.apache.kafka.connect.json.JsonConverter", "consumer.override.ssl.key.password": "hunter2"}
    print(f"# Apache Kafka {worker.call('GET', '/')[1]['version']}, recorded by interop/connect/worker/record_responses.py")
    call("GET", "/")
    call("PUT", "/connector-plugins/FileStreamSource/config/validate", {**source, "name": "in"})
    call("PUT", "/connector-plugins/FileStreamSource/config/validate",
         {**source, "name": "in", "batch.size": "many", "tasks.max": "0"}, label="invalid ")
    call("PUT", "/connector-plugins/FileStreamSorce/config/validate", {"name": "in", "connector.class": "FileStreamSorce"})
    call("POST", "/connectors", {"name": "in", "config": source})
    call("POST", "/connectors", {"name": "in", "config": source}, label="again ")
    worker.wait_for_tasks("in")
    worker.create("out", sink)
    worker.wait_for_tasks("out", "FAILED")
    wait_for("the source has an offset", lambda: worker.call("GET", "/connectors/in/offsets")[1]["offsets"])
    for path in ("", "?expand=info", "?expand=status", "/ouut", "/in", "/in/status", "/in/topics", "/in/offsets",
                 "/out", "/out/status", "/out/topics", "/out/offsets"):
        call("GET", f"/connectors{path}")
    for path in ("", "/FileStreamSource/config", "/FileStreamSink/config"):
        call("GET", f"/connector-plugins{path}")
    call("PATCH", "/connectors/in/config", {"batch.size": "5"})
    for path in ("restart?includeTasks=true&onlyFailed=true", "restart?includeTasks=true", "restart", "tasks/0/restart"):
        call("POST", f"/connectors/out/{path}")
    for action in ("pause", "resume", "stop"):
        call("PUT", f"/connectors/in/{action}")
    call("DELETE", "/connectors/in")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder, Dev() as broker:
        settings = {**worker_settings(broker.bootstrap), "offset.flush.interval.ms": "500"}
        with Worker(pathlib.Path(folder), "java", settings, os.environ["CONNECT"]) as java:
            record(java, pathlib.Path(folder))
