"""Runs the console tools of Klamm and Kafka and the programs that use klamm-client, and notes when each record is read."""
import collections
import os
import pathlib
import signal
import subprocess
import threading
import time
from collections.abc import Mapping

from jvm import FRUGAL, INTEROP

OURS, LIBRARY, KAFKAS = "ours", "library", "kafkas"
OWNERS = (KAFKAS, OURS, LIBRARY)
Settings = Mapping[str, str]
# The settings in which Kafka's console producer differs from the Java client. The library gets them too.
CONSOLE_PRODUCER = {"linger.ms": "1000", "retries": "3", "request.timeout.ms": "1500", "send.buffer.bytes": "102400"}
# Settings for which the console tools have options.
OPTIONS = {"batch.size": "--batch-size", "acks": "--request-required-acks", "group.id": "--group",
           "bootstrap.servers": "--bootstrap-server"}
CLASSES = {
    "kafka-console-producer": "org.apache.kafka.tools.ConsoleProducer",
    "kafka-console-consumer": "org.apache.kafka.tools.consumer.ConsoleConsumer",
}


def program_line(name: str, settings: Settings, log: pathlib.Path, *arguments: str) -> list[str]:
    """The command line of a program of ../rustclient. Its settings are written next to its log."""
    file = log.with_suffix(".properties")
    file.write_text("".join(f"{setting}={value}\n" for setting, value in settings.items()))
    return [f"{os.environ['RUST_PROGRAMS']}/{name}", str(file), *arguments]


def tool_line(owner: str, tool: str, settings: Settings, *arguments: str) -> list[str]:
    words = list(arguments)
    for name, value in settings.items():
        words += [OPTIONS[name], value] if name in OPTIONS else ["--command-property", f"{name}={value}"]
    if owner == OURS:
        return [os.environ["KLAMM_BIN"], tool, *words]
    # The first run archives its loaded classes, which halves the start time of the others.
    # Next to the jars, so that it is removed when they change.
    kept = pathlib.Path(os.environ["INTEROP_TOOLS"]) / f"failover-{tool}.jsa"
    archive = f"-XX:SharedArchiveFile={kept}" if kept.exists() else f"-XX:ArchiveClassesAtExit={kept}"
    return ["java", "-Xmx128M", *FRUGAL, archive, "-Xlog:disable", "-Dsun.net.inetaddr.ttl=0",
            "-Dsun.net.inetaddr.negative.ttl=0", f"-Dlog4j2.configurationFile={INTEROP}/lib/kafka-tools/log4j2.xml",
            "-cp", f"{os.environ['INTEROP_TOOLS']}/*", CLASSES[tool], *words]


class Tool:
    """A running tool. Its standard error goes to the file `log`."""

    def __init__(self, line: list[str], log: pathlib.Path) -> None:
        self.log = log
        with open(log, "w") as errors:
            self.process = subprocess.Popen(line, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors)

    def end(self, patience: float = 0) -> None:
        """Waits up to `patience` seconds for the tool to end, then kills it."""
        try:
            self.process.wait(patience)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()


class Producer(Tool):
    """Sends each line that `write` is given."""

    def __init__(self, owner: str, settings: Settings, topic: str, log: pathlib.Path) -> None:
        super().__init__(program_line("keyed_producer", {**CONSOLE_PRODUCER, **settings}, log, topic) if owner == LIBRARY
                         else tool_line(owner, "kafka-console-producer", settings, "--topic", topic), log)
        self.topic = topic

    def write(self, value: str) -> None:
        assert self.process.stdin, "it is piped"
        try:
            self.process.stdin.write(f"{value}\n".encode())
            self.process.stdin.flush()
        except BrokenPipeError:
            # The tool has ended. The line counts as lost.
            pass

    def close(self) -> None:
        assert self.process.stdin, "it is piped"
        try:
            self.process.stdin.close()
        except BrokenPipeError:
            pass


class Consumer(Tool):
    """Reads a topic until `stop` and notes when each record arrives."""

    def __init__(self, owner: str, settings: Settings, topic: str, partitions: int, log: pathlib.Path) -> None:
        super().__init__(program_line("print_topic", settings, log, topic, str(partitions)) if owner == LIBRARY
                         else tool_line(owner, "kafka-console-consumer", settings, "--topic", topic, "--from-beginning"), log)
        self.came: dict[str, float] = {}
        self.counts: collections.Counter[str] = collections.Counter()
        self.is_read = threading.Event()
        self.is_read.set()
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self) -> None:
        assert self.process.stdout, "it is piped"
        for text in self.process.stdout:
            self.is_read.wait()
            value = text.decode().rstrip("\n")
            self.came.setdefault(value, time.time())
            self.counts[value] += 1

    def stop(self) -> None:
        self.process.send_signal(signal.SIGTERM)
        self.end(20)
        self.reader.join(5)
