"""Runs Klamm's example `exactly_once` on a broker of Klamm, or of Kafka with `--kafka`, and kills its processes at random
moments.

Three processes copy `words` to `capitals`, and one copies `capitals` to `copies`, so that it reads records of committed
and aborted transactions. Meanwhile the cluster changes from version 1 of the transaction protocol to version 2. At the
end librdkafka reads every word exactly once from both topics with `read_committed`, and in the order of its partition.

The group of the three processes has the protocol `--protocol`, that of the fourth process the other one. With `consumer`
the coordinator assigns the partitions (KIP-848), and those of a killed process are read again once its session has ended.

    run.sh [--kafka] [--protocol classic|consumer] [--records N] [--seconds N] [--seed N]
"""
import argparse
import contextlib
import os
import pathlib
import random
import subprocess
import tempfile
import time

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

from children import Child
from jvm import tool
from nodes import KAFKA, KLAMM, single
from topic_values import topic_values
from wait import wait_for

PARTITIONS = 3
KEYS = 50
WAIT = 90
TOPICS = ("words", "capitals", "copies")
PROTOCOLS = ("classic", "consumer")
# Of groups with the consumer protocol.
SHORT_SESSIONS = ("group.consumer.min.session.timeout.ms=6000", "group.consumer.session.timeout.ms=6000",
                  "group.consumer.min.heartbeat.interval.ms=1000", "group.consumer.heartbeat.interval.ms=1000")


class Worker(Child):
    """A process of the example, which is started again whenever it ends."""

    def __init__(self, bootstrap: str, source: str, target: str, name: str, protocol: str, home: pathlib.Path) -> None:
        self.line = [os.environ["EXAMPLE"], bootstrap, source, target, name, protocol]
        self.log = home / f"{name}.log"
        self.start()

    def start(self) -> None:
        with open(self.log, "a") as log:
            self.process = subprocess.Popen(self.line, stdin=subprocess.DEVNULL, stdout=log, stderr=log)


def set_version(bootstrap: str, change: str, version: int) -> None:
    line = tool("org.apache.kafka.tools.FeatureCommand", "--bootstrap-server", bootstrap, change,
                    "--feature", f"transaction.version={version}")
    subprocess.run(line, check=True, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)


def write(producer: Producer, numbers: range, seconds: float) -> None:
    """Writes in small steps, so that transactions are open at any moment."""
    for place, number in enumerate(numbers):
        producer.produce("words", key=str(number % KEYS), value=f"word-{number}")
        if place % 20 == 0:
            producer.poll(0)
            time.sleep(seconds * 20 / len(numbers))
    assert producer.flush(WAIT) == 0


def differences(bootstrap: str, topic: str, records: int) -> list[str]:
    partitions = topic_values(bootstrap, topic, PARTITIONS)
    found = [int(value.removeprefix("WORD-")) for values in partitions for value in values]
    missing, more = set(range(records)) - set(found), len(found) - len(set(found))
    lines = [f"{topic}: {len(missing)} records are missing"] if missing else []
    lines += [f"{topic}: {more} records were written twice"] if more else []
    by_key = {key: [number for values in partitions for value in values
                    if (number := int(value.removeprefix("WORD-"))) % KEYS == key] for key in range(KEYS)}
    return lines + [f"{topic}: key {key} is out of order" for key, numbers in by_key.items() if numbers != sorted(numbers)]


def run(home: pathlib.Path, arguments: argparse.Namespace) -> int:
    dice = random.Random(arguments.seed)
    with single(home, KAFKA if arguments.kafka else KLAMM, SHORT_SESSIONS) as broker:
        admin = AdminClient({"bootstrap.servers": broker.bootstrap})
        for created in admin.create_topics([NewTopic(topic, PARTITIONS, 1) for topic in TOPICS]).values():
            created.result(WAIT)
        set_version(broker.bootstrap, "downgrade", 1)
        workers = [Worker(broker.bootstrap, "words", "capitals", f"first-{number}", arguments.protocol, home)
                   for number in range(3)]
        other = next(protocol for protocol in PROTOCOLS if protocol != arguments.protocol)
        workers.append(Worker(broker.bootstrap, "capitals", "copies", "second", other, home))
        producer = Producer({"bootstrap.servers": broker.bootstrap, "enable.idempotence": True, "linger.ms": 1})
        kills, rounds = 0, max(2, arguments.seconds // 2)
        try:
            for step in range(rounds):
                if step == rounds // 2:
                    set_version(broker.bootstrap, "upgrade", 2)
                numbers = range(arguments.records * step // rounds, arguments.records * (step + 1) // rounds)
                write(producer, numbers, dice.uniform(1, 3))
                worker = dice.choice(workers)
                worker.kill()
                worker.start()
                kills += 1
            with contextlib.suppress(AssertionError):
                wait_for("all records are copied", lambda: sum(
                    map(len, topic_values(broker.bootstrap, "copies", PARTITIONS))) >= arguments.records, WAIT)
            ended = [worker.log.read_text() for worker in workers if worker.process.poll() is not None]
        finally:
            for worker in workers:
                worker.kill()
        aborted = sum(map(len, topic_values(broker.bootstrap, "capitals", PARTITIONS, "read_uncommitted")))
        aborted -= arguments.records
        # librdkafka would log that the broker has gone.
        del admin, producer
        found = [line for topic in TOPICS[1:] for line in differences(broker.bootstrap, topic, arguments.records)]
    found += [f"a process has ended:\n{log[-2000:]}" for log in ended]
    for line in found:
        print(f"exactlyonce: {line}")
    if found:
        for worker in workers:
            print(f"--- {worker.log.name}\n{worker.log.read_text()[-1500:]}")
    print(f"exactlyonce: {arguments.records} records, {kills} kills, {aborted} records of aborted transactions, "
          f"{len(found)} findings")
    return 1 if found else 0


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("--kafka", action="store_true", help="on Kafka 4.4.0 instead of Klamm")
    parser.add_argument("--protocol", choices=PROTOCOLS, default=PROTOCOLS[0], help="of the first group")
    parser.add_argument("--records", type=int, default=30_000)
    parser.add_argument("--seconds", type=int, default=30)
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="klamm-exactlyonce-") as home:
        return run(pathlib.Path(home), arguments)


if __name__ == "__main__":
    raise SystemExit(main())
