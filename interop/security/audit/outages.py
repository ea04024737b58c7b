"""A log that cannot be written, a controller without one, the authorizer's logger, and the modes of directories."""
import argparse
import json
import os
import pathlib
import re
import subprocess
import tempfile

from apis import OF_LOGGERS, settings
from ledger import Event, code_of, events_in, faults_of
from nodes import AUTHORIZER, Cluster, Node, variables
from protocol import Client
from stage import DESCRIBE, TOPIC, acl, acl_filter, produce
from wait import wait_for

OPEN_METADATA = "every user of this machine can read the metadata log"


def health(node: Node) -> tuple[int, str]:
    done = subprocess.run([os.environ["KLAMM_BIN"], "cluster", "health", "-b", node.bootstrap, "-o", "json"],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, env=variables())
    return done.returncode, done.stdout + done.stderr


def wait_for_health(node: Node, cause: str = "") -> None:
    """Until the check fails with this cause, or without one until it has no problem with the log. The machine may have others."""
    def holds() -> bool:
        code, text = health(node)
        assert (code == 1 and cause in text) if cause else ('"verdict"' in text and not re.search("audit (log|events)", text)), text
        return True
    wait_for(f"the health check says {cause or 'nothing'}", holds, retried=AssertionError)


def traffic(node: Node, topic: str) -> None:
    """Creates a topic, writes and reads. Then it adds an event that is larger than the rest of a file's last block."""
    with Client(node.port) as client:
        client.until("CreateTopics", topics=[{"name": topic, "num_partitions": 1, "replication_factor": 1}], timeout_ms=30_000)
        client.until("Produce", **produce(topic))
        client.until("Fetch", 12, lambda it: it["responses"][0]["partitions"][0]["records"],
                     topics=[{"topic": topic, "partitions": [{"partition_max_bytes": 10_000}]}])
        client.ok("DeleteAcls", filters=large_filters(12))


def large_filters(count: int) -> list[Event]:
    """They match nothing, and each takes 6 kB in an event."""
    return [acl_filter(resource_name_filter="n" * 2000, principal_filter="p" * 2000, host_filter="h" * 2000)] * count


def created(events: list[Event]) -> list[str]:
    return [event["resources"][0]["name"] for event in events
            if event.get("api", {}).get("operation") == "CreateTopics" and event["status"] == "Success"]


def fill(disk: pathlib.Path) -> pathlib.Path:
    with open(filler := disk / "filler", "wb", buffering=0) as file:
        os.posix_fallocate(file.fileno(), 0, os.statvfs(disk).f_bavail * os.statvfs(disk).f_frsize)
    return filler


def disk(home: pathlib.Path, _: argparse.Namespace) -> None:
    (small := home / "small").mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=48m", "tmpfs", small], check=True)
    log = small / "logs" / "audit.log"
    try:
        with Cluster(home, [1], [1], settings=[*AUTHORIZER, f"klamm.audit.log={log}", "klamm.audit.topics=*"]) as cluster:
            node = cluster.nodes[1]
            traffic(node, "before")
            wait_for_health(node)
            wait_for("the log is written", lambda: created(events_in(log.parent)), retried=FileNotFoundError)
            log.rename(renamed := log.with_suffix(".log.renamed"))
            traffic(node, "renamed")
            wait_for("a new file has the event", lambda: any(
                b'"renamed"' in file.read_bytes() for file in log.parent.iterdir() if file != renamed), retried=FileNotFoundError)
            filler = fill(small)
            traffic(node, "full")
            wait_for_health(node, "No space left on device")
            traffic(node, "still-full")
            filler.unlink()
            wait_for_health(node)
            filler = fill(small)
            traffic(node, "full-again")
            wait_for_health(node, "No space left on device")
            with Client(node.port) as client:
                for _turn in range(10):
                    client.ok("DeleteAcls", filters=large_filters(500))
            wait_for_health(node, "audit events were lost")
            filler.unlink()
            wait_for("the log is written again", lambda: "No space left" not in health(node)[1])
            traffic(node, "after")
            wait_for_health(node, "audit events were lost")
            cluster.stop()
        events = events_in(log.parent)
        assert not (faults := list(faults_of(events))), faults
        assert created(events) == ["before", "renamed", "full", "still-full", "full-again", "after"], created(events)
        assert sum(event["count"] for event in events if code_of(event) == "lost") > 0
        assert log.parent.stat().st_mode & 0o777 == 0o750
    finally:
        subprocess.run(["umount", small], check=True)


def pipe(home: pathlib.Path, _: argparse.Namespace) -> None:
    cluster = Cluster(home, [1], [1], settings=[*AUTHORIZER, "klamm.audit.log=stdout"]).format()
    node = cluster.nodes[1]
    try:
        with open(node.log_file, "w") as log:
            node.process = subprocess.Popen(node.line(), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log,
                                            env=variables())
        wait_for("the node has started", node.has_started)
        wait_for_health(node)
        with Client(node.port) as client:
            client.ok("CreateAcls", creations=[acl("a", TOPIC, "a", DESCRIBE)])
        os.set_blocking(node.process.stdout.fileno(), False)
        output = bytearray()

        def has_change() -> bool:
            output.extend(node.process.stdout.read() or b"")
            return b'"operation":"CreateAcls"' in output.rpartition(b"\n")[0]

        wait_for("the output has the change", has_change)
        events = [json.loads(line) for line in output.split(b"\n")[:-1] if line.startswith(b'{"time":')]
        assert list(map(code_of, events)) == ["start", "change"] and not list(faults_of(events)), events
        node.process.stdout.close()
        traffic(node, "closed")
        wait_for_health(node, "Broken pipe")
        traffic(node, "still-closed")
        assert node.stop() == 0
    finally:
        node.kill()


def warnings(_home: pathlib.Path, _: argparse.Namespace) -> None:
    # Everyone must be able to reach this folder, which TMPDIR may not allow.
    with tempfile.TemporaryDirectory(prefix="klamm-audit-", dir="/tmp") as name:
        (home := pathlib.Path(name)).chmod(0o755)
        with Cluster(home, [1], [2], settings=AUTHORIZER, own={1: [f"klamm.audit.log={home}/audit.log"]}) as cluster:
            broker = cluster.nodes[1]
            wait_for_health(broker, "There is no audit log on node 2")
            with Client(broker.port) as client:
                assert "is Allowed" not in broker.log()
                client.ok("IncrementalAlterConfigs", **settings(OF_LOGGERS, 1, {"kafka.authorizer.logger": "DEBUG"}))
            traffic(broker, "logged")
            wait_for("the logger names the write", lambda: any(
                "User:ANONYMOUS is Allowed operation = WRITE" in line and "Topic:LITERAL:logged" in line
                for line in broker.log().splitlines()))
            broker.stop()
            folders = [folder for node in (1, 2) for folder in (cluster.data(node), cluster.data(node) / "__cluster_metadata-0")]
            assert [oct(folder.stat().st_mode & 0o777) for folder in folders] == ["0o750"] * 4
            assert OPEN_METADATA not in broker.log() + cluster.nodes[2].log()
            subprocess.run(["chmod", "-R", "o+rX", cluster.data(1)], check=True)
            broker.start()
            wait_for("the node warns", lambda: OPEN_METADATA in broker.log())
