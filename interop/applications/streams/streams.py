"""Kafka Streams counts the words of a text exactly once, while its instances are killed.

Two instances of an unmodified application with `exactly_once_v2` count the words of Debian's licence texts, which arrive
slowly. One after the other is killed in the middle of its transactions and started again. At the end a `read_committed`
consumer, which uses the group protocol of KIP-848 while the application has its own groups, has the counts of a plain count.

    run.sh             three brokers of Klamm
    run.sh --kill      a broker is killed and started as well
    run.sh --kafka     one of the brokers is Kafka 4.4.0
    run.sh --secure    SASL_SSL on all listeners; the application has only the rights that Kafka documents
"""
import argparse
import collections
import os
import pathlib
import random
import re
import subprocess
import sys
import time

from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, NewTopic

import applications
from nodes import Cluster

TEXTS = pathlib.Path("/usr/share/common-licenses")
STREAMS = pathlib.Path(os.environ["STREAMS"])
JAVA = ["java", "-Xmx256M", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
        "-cp", f"{STREAMS}/classes:{STREAMS}/jars/*", "WordCount"]
PARTITIONS = 3
RIGHTS = ("Read Topic lines", "Write Topic counts", "All Topic word-count*", "Read Group word-count",
          "Write TransactionalId word-count*")
# Number of kills of instances, and of seconds between two.
KILLS, PAUSE = 4, 6.0
# Maximum number of seconds until the counts are complete after the last kill.
PATIENCE = 240


def text() -> list[str]:
    files = sorted(path for path in TEXTS.glob("*") if not path.is_symlink())
    lines = [line.strip() for path in files for line in path.read_text(errors="replace").splitlines()]
    return [line for line in lines if line]


def words(line: str) -> list[str]:
    return [word for word in re.split("[^a-z]+", line.lower()) if word]


class Instances:
    """Two processes of the application."""

    def __init__(self, home: pathlib.Path, cluster: Cluster) -> None:
        self.home, self.bootstrap = home, cluster.bootstrap
        self.login = cluster.login(applications.USER).write(home / "application.properties")
        self.running = [self.start(number) for number in range(2)]

    def start(self, number: int) -> subprocess.Popen[bytes]:
        with open(self.home / f"instance-{number}.log", "ab") as log:
            return subprocess.Popen([*JAVA, self.bootstrap, str(self.home / f"state-{number}"), "1", str(self.login)],
                                    stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def replace(self, number: int) -> None:
        self.running[number].kill()
        self.running[number].wait()
        self.running[number] = self.start(number)

    def close(self) -> None:
        for process in self.running:
            process.kill()
            process.wait()


def send(lines: list[str], cluster: Cluster, seconds: float) -> None:
    """Sends the lines evenly over some seconds."""
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True, "linger.ms": 5,
                         **cluster.login().librdkafka()})
    began = time.monotonic()
    for number, line in enumerate(lines):
        producer.produce("lines", line, key=str(number), partition=number % PARTITIONS)
        producer.poll(0)
        if number % 50 == 0:
            time.sleep(max(0.0, began + seconds * number / len(lines) - time.monotonic()))
    assert not producer.flush(120), "some lines are not acknowledged"


def read_counts(expected: collections.Counter[str], cluster: Cluster) -> dict[str, int]:
    """Reads the counts until they equal the expected ones, or the time is over."""
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "check", "group.protocol": "consumer",
                         "isolation.level": "read_committed", "auto.offset.reset": "earliest", **cluster.login().librdkafka()})
    consumer.subscribe(["counts"])
    counts: dict[str, int] = {}
    deadline = time.monotonic() + PATIENCE
    while counts != expected and time.monotonic() < deadline:
        for message in consumer.consume(1000, timeout=1):
            if not message.error():
                word = (message.key() or b"").decode()
                count = int.from_bytes(message.value() or b"", "big")
                assert count > counts.get(word, 0), f"the count of {word!r} goes from {counts.get(word)} to {count}"
                counts[word] = count
    consumer.close()
    return counts


def run(arguments: argparse.Namespace, home: pathlib.Path) -> None:
    lines = text()
    expected = collections.Counter(word for line in lines for word in words(line))
    print(f"{len(lines)} lines, {expected.total()} words, {len(expected)} different ones", flush=True)
    with applications.brokers(arguments, home) as cluster:
        topics = [NewTopic(name, PARTITIONS, 3) for name in ("lines", "counts")]
        admin = AdminClient({"bootstrap.servers": cluster.bootstrap, **cluster.login().librdkafka()})
        for created in admin.create_topics(topics).values():
            created.result()
        applications.give_rights(cluster, *RIGHTS)
        instances = Instances(home, cluster)
        try:
            count(lines, expected, cluster, instances, arguments)
        finally:
            instances.close()
    print("streams: all words were counted exactly once")


def count(lines: list[str], expected: collections.Counter[str], cluster: Cluster, instances: Instances,
          arguments: argparse.Namespace) -> None:
    chance, number = random.Random(arguments.seed), 0
    part = len(lines) // (KILLS + 1) + 1
    for first in range(0, len(lines), part):
        send(lines[first:first + part], cluster, PAUSE + chance.uniform(0, 2))
        if first + part < len(lines):
            instances.replace(number := 1 - number)
            if arguments.kill:
                applications.kill_one(cluster, chance)
    counts = read_counts(expected, cluster)
    wrong = {word: (counts.get(word, 0), count) for word, count in expected.items() if counts.get(word) != count}
    assert counts == expected, f"{len(wrong)} counts differ, as (found, expected): {dict(list(wrong.items())[:10])}"


if __name__ == "__main__":
    if not TEXTS.is_dir():
        print(f"no texts in {TEXTS}: this is not Debian", file=sys.stderr)
        sys.exit(77)
    applications.main(__doc__, run)
