"""Workers of Java and of Klamm continue each other's connectors."""
import argparse
import functools
import os
import pathlib
import random
import subprocess

from connect_workers import PATIENCE, STRINGS, Worker, worker_settings
from nodes import Dev
from topic_values import topic_values
from wait import wait_for

# Number of lines for each worker.
LINES = 4_000


class Lines:
    """A file that grows. It is ASCII, because Java stores a wrong position after other characters."""

    def __init__(self, file: pathlib.Path) -> None:
        self.file, self.written = file, list[str]()
        file.touch()

    def append(self, count: int) -> None:
        lines = [f"line {number}" for number in range(len(self.written), len(self.written) + count)]
        with open(self.file, "a") as file:
            file.writelines(f"{line}\n" for line in lines)
        self.written += lines


def has_lines(file: pathlib.Path, count: int) -> bool:
    return file.exists() and len(set(file.read_bytes().splitlines())) >= count


def handover(home: pathlib.Path, options: argparse.Namespace) -> None:
    """Java, Klamm, both with either as the leader, and Java again. Each ends with `kill -9` while it copies."""
    chance, lines, copy = random.Random(options.seed), Lines(home / "lines"), home / "copy"

    def copy_some() -> None:
        some = len(lines.written) + chance.randrange(1, LINES // 2)
        lines.append(LINES)
        wait_for(f"{some} lines are copied", functools.partial(has_lines, copy, some), PATIENCE)

    with Dev() as broker:
        # No worker may wait for the timeout of a killed one's transaction.
        settings = {**worker_settings(broker.bootstrap), "exactly.once.source.support": "enabled",
                    "producer.transaction.timeout.ms": "600000"}
        java, klamm = Worker(home, "java", settings, os.environ["CONNECT"]), Worker(home, "klamm", settings)
        with java:
            java.create("source", {"connector.class": "FileStreamSource", "file": str(lines.file), "topic": "lines",
                                   "batch.size": "50", "exactly.once.support": "required"})
            java.create("sink", {"connector.class": "FileStreamSink", "file": str(copy), "topics": "lines",
                                 "consumer.override.isolation.level": "read_committed"})
            copy_some()
            checked = subprocess.run([klamm.line[0], "check", klamm.properties], capture_output=True, text=True, check=False)
            assert (checked.returncode, checked.stdout) == (0, "sink: can move\nsource: can move\n2 of 2 connectors can move.\n"), checked
        for _ in range(2):
            with klamm:
                copy_some()
        with klamm, java:
            share_work(klamm, java, "led-by-klamm", home)
            copy_some()
            klamm.kill()
            copy_some()
            klamm.start()
            share_work(java, klamm, "led-by-java", home)
            copy_some()
            klamm.kill()
            wanted = list(lines.written)

            def is_complete() -> bool:
                # Java's source keeps the rest of a full batch until the file grows.
                lines.append(1)
                return has_lines(copy, len(wanted) + 10)

            wait_for("all lines are copied", is_complete, PATIENCE)
        found = topic_values(broker.bootstrap, "lines", 1)[0]
    assert len(found) >= len(wanted) and found == lines.written[:len(found)], \
        f"{len(found)} of {len(wanted)} lines, {len(found) - len(set(found))} of them repeated"
    assert set(wanted) <= set(copy.read_text().splitlines()), "the sink has lost lines"
    print(f"handover: {len(found)} lines arrived exactly once")


def share_work(leader: Worker, follower: Worker, name: str, home: pathlib.Path) -> None:
    """The follower forwards a new connector to the leader, and both get some of its tasks."""
    config = {"connector.class": "FileStreamSink", "file": str(home / name), "topics": "unused", "tasks.max": "6"}
    wait_for("the connector is created", lambda: follower.call("PUT", f"/connectors/{name}/config", config)[0] < 300, PATIENCE)
    wait_for("both workers have tasks", lambda: {(task["state"], task["worker_id"]) for task in leader.tasks(name)}
             == {("RUNNING", leader.id), ("RUNNING", follower.id)}, PATIENCE)
    wait_for("the connector is deleted", lambda: follower.call("DELETE", f"/connectors/{name}")[0] in (204, 404), PATIENCE)


def standalone(home: pathlib.Path, _: argparse.Namespace) -> None:
    """Klamm, Java and Klamm share the file of offsets."""
    lines, connector = Lines(home / "lines"), home / "source.properties"
    connector.write_text(f"name=source\nconnector.class=FileStreamSource\nfile={lines.file}\ntopic=lines\n")
    with Dev() as broker:
        settings = {"bootstrap.servers": broker.bootstrap, "key.converter": STRINGS, "value.converter": STRINGS,
                    "offset.storage.file.filename": str(home / "offsets")}
        for jars in (None, os.environ["CONNECT"], None):
            lines.append(100)
            with Worker(home, "java" if jars else "klamm", settings, jars, "standalone", [connector]) as worker:
                wait_for("the topic is used", lambda: "lines" in str(worker.call("GET", "/connectors/source/topics")[1]), PATIENCE)
                wait_for("the lines arrive", lambda: lines.written[-1] in topic_values(broker.bootstrap, "lines", 1)[0], PATIENCE)
                assert worker.stop() == 143
        assert topic_values(broker.bootstrap, "lines", 1)[0] == lines.written
