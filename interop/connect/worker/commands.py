"""`klamm connector` with a worker of Klamm and one of Java, and with TLS and logins."""
import argparse
import json
import os
import pathlib
import subprocess
from collections.abc import Callable
from typing import Any

import secured
from administration import allow
from connect_workers import PATIENCE, Worker, worker_settings
from connection import Connection
from nodes import Cluster, Dev, free_port
from wait import wait_for

JSON = "org.apache.kafka.connect.json.JsonConverter"


class Shell:
    """Runs `klamm` without the user's profiles."""

    def __init__(self, home: pathlib.Path, *flags: str) -> None:
        self.home, self.flags = home, flags

    def run(self, *words: str, given: str = "", status: int = 0) -> str:
        ran = subprocess.run([os.environ["KLAMM_BIN"], *words, *self.flags], input=given, capture_output=True, text=True,
                             env={"HOME": str(self.home)}, cwd=self.home, timeout=PATIENCE, check=False)
        assert ran.returncode == status, f"{words}: {ran.returncode}\n{ran.stdout}{ran.stderr}"
        return ran.stderr if status else ran.stdout

    def connector(self, *words: str, given: str = "", status: int = 0) -> str:
        return self.run("connector", *words, "--timeout", "60s", given=given, status=status)

    def describe(self, name: str) -> Any:
        return json.loads(self.connector("describe", name, "-o", "json"))

    def wait(self, name: str, **wanted: object) -> Any:
        """The connector's row of the list, when it has these values."""
        def found() -> Any:
            rows = json.loads(self.connector("list", "-o", "json"))["items"]
            return next((row for row in rows if row["name"] == name and wanted.items() <= row.items()), None)

        return wait_for(f"{name} has {wanted}", found, PATIENCE)


def pipeline(shell: Shell, group: str) -> None:
    """A source and a sink, from their creation to their deletion."""
    home, source, sink = shell.home, f"{group} in+é", f"{group}-out"
    (home / "in").write_text("a\nb\n")
    shell.run("topic", "create", group, "-p", "1")
    config = {"connector.class": "FileStreamSource", "file": str(home / "in"), "topic": group, "tasks.max": 1}
    (home / "in.json").write_text(json.dumps({"name": source, "config": config}), encoding="utf-8-sig")
    invalid = shell.connector("create", "in.json", "-c", "batch.size=many", "-c", "tasks.max=0", status=1)
    assert "\n  batch.size: " in invalid and "\n  tasks.max: " in invalid, invalid
    misspelt = shell.connector("create", "in.json", "-c", "connector.class=FileStreamSorce", status=1)
    assert "Did you mean FileStreamSource?" in misspelt, misspelt
    shell.connector("create", "in.json", "--dry-run")
    assert shell.connector("list", "-o", "name") == ""
    shell.connector("create", "in.json")
    assert "already exists" in shell.connector("create", "in.json", status=1)
    shell.wait(source, type="source", state="running", tasks_running=1, lag=None)
    wait_for("the source has an offset", lambda: shell.describe(source)["offsets"], PATIENCE)
    assert shell.describe(source)["topics"] == [group]

    properties = f"connector.class=FileStreamSink\r\nfile={home}/{group}.out\r\ntopics={group}\r\nvalue.converter={JSON}\r\n"
    shell.connector("create", "-", "--name", sink, "-c", "consumer.override.ssl.key.password=hunter2", given=properties)
    failed = shell.wait(sink, tasks_failed=1)
    assert failed["lag"] != 0 and failed["last_error"] and "\n" not in failed["last_error"], failed
    assert "hunter2" not in shell.connector("describe", sink)
    print(shell.connector("list"), end="")
    shell.connector("set", sink, "--unset", "value.converter")
    shell.connector("restart", sink)
    shell.wait(sink, tasks_running=1, lag=0, last_error=None, group=f"connect-{sink}")
    states(shell, sink, lambda: shell.run("record", "produce", group, given="c\nd\ne\n"))
    for name in (source, sink):
        shell.connector("delete", name, "--yes")
    wait_for("no connector is left", lambda: shell.connector("list", "-o", "name") == "", PATIENCE)


def states(shell: Shell, sink: str, produce_three: Callable[[], object]) -> None:
    shell.connector("pause", sink)
    shell.wait(sink, state="paused", tasks_running=0)
    shell.connector("stop", sink)
    shell.wait(sink, state="stopped", tasks_total=0)
    produce_three()
    shell.wait(sink, lag=3)
    assert shell.describe(sink)["positions"][0]["partitions"][0]["lag"] == 3
    offsets(shell, sink)
    assert "is stopped" in shell.connector("restart", sink, status=1)
    shell.connector("resume", sink)
    for flags in (["--task", "0"], ["--all"], []):
        shell.wait(sink, state="running", tasks_running=1, lag=0)
        shell.connector("restart", sink, *flags)
    assert f"Did you mean {sink}?" in shell.connector("pause", sink + "t", status=1)


def offsets(shell: Shell, sink: str) -> None:
    """The sink is stopped after two records."""
    def stored() -> list[int]:
        return [entry["offset"]["kafka_offset"] for entry in json.loads(shell.connector("offsets", sink, "-o", "json"))]

    place = (sink, "--yes", "--topic", shell.describe(sink)["config"]["topics"], "--partition", "0", "--offset")
    assert "skipped too" in shell.connector("skip", *place, "4", status=1)
    shell.connector("skip", *place, "2")
    assert stored() == [3]
    shell.connector("reset-offsets", sink, "--yes")
    assert stored() == []
    shell.connector("set-offset", *place, "end")
    assert stored() == [5]
    shell.connector("set-offset", *place, "2")
    assert stored() == [2]


def odd_names(shell: Shell, is_java: bool) -> None:
    for name in ("a/b", "50%", "a ?#;&", "日本"):
        is_refused = is_java and name in ("a/b", "50%")
        said = shell.connector("create", "--name", name, "--initial-state", "stopped", "-c", "connector.class=FileStreamSink",
                               "-c", "topics=t", "-c", f"file={shell.home}/odd", status=int(is_refused))
        if is_refused:
            assert "refuses the name" in said, said
            continue
        shell.wait(name, state="stopped")
        assert shell.describe(name)["config"]["name"] == name
        shell.connector("delete", name, "--yes")


def logins(home: pathlib.Path) -> None:
    """The worker has TLS on the host of the broker, so the command uses the broker's trust store and password."""
    security = secured.Security(home / "certificates", ["operator", "viewer"])
    with Cluster(home, [1], [1], security=security,
                 settings=["offsets.topic.replication.factor=1", "offsets.topic.num.partitions=1"]) as cluster:
        with Connection(cluster.bootstrap, login=cluster.login()) as admin:
            allow(admin, "operator", "Alter Cluster kafka-cluster")
            allow(admin, "viewer", "Describe Cluster kafka-cluster")
        own = {f"{prefix}{name}": value for prefix in ("", "producer.", "consumer.", "admin.")
               for name, value in cluster.login().java().items()}
        keys = secured.store("keystore", "PKCS12", security.authority.issue("worker").pkcs12())
        port = free_port()
        flags = ("-b", cluster.bootstrap, "--connect-url", f"https://{cluster.bootstrap.rsplit(':', 1)[0]}:{port}")
        worker = Worker(home, "secured", {**worker_settings(cluster.bootstrap), **own, "klamm.connect.access.method": "BASIC",
                                          **{f"listeners.https.{name}": value for name, value in keys.items()}})
        with open(worker.properties, "a") as file:
            file.write(f"listeners=http://{worker.id},https://127.0.0.1:{port}\n")

        def shell(user: str, *more: str) -> Shell:
            login = security.login(user).write(home / f"{user}.properties")
            return Shell(home, *flags, "--command-config", str(login), *more)

        with worker:
            shell("operator").connector("create", "--name", "a", "-c", "connector.class=FileStreamSink", "-c", "topics=t",
                                     "-c", f"file={home}/out")
            row = shell("viewer").wait("a", tasks_running=1, lag=None)
            assert "cannot describe group" in row["lag_unknown"], row
            assert "refuses" in shell("viewer").connector("pause", "a", status=1)
            assert "login" in shell("operator", "-X", "connect.basic.auth.user.info=operator:wrong").connector("list", status=1)
            assert "certificate" in Shell(home, *flags).connector("plugins", status=1)


def commands(home: pathlib.Path, _: argparse.Namespace) -> None:
    with Dev() as broker:
        for group, jars in (("klamm", None), ("java", os.environ["CONNECT"])):
            settings = {**worker_settings(broker.bootstrap, group), "offset.flush.interval.ms": "500"}
            with Worker(home, group, settings, jars) as worker:
                urls = f"http://127.0.0.1:{free_port()},http://{worker.id}"
                shell = Shell(home, "-b", broker.bootstrap, "--connect-url", urls)
                assert "FileStreamSinkConnector" in shell.connector("plugins") and JSON in shell.connector("plugins", "--all")
                pipeline(shell, group)
                odd_names(shell, is_java=bool(jars))
    logins(home)
