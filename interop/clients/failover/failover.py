"""Compares Klamm's console producer and consumer, and programs that use the library klamm-client, with Kafka's tools while
brokers of a three-node Kafka cluster fail.

In each scenario the three producers write the same lines at the same time, each to its own topic. The consumers of all
three, without a group and in groups of both protocols, read one topic that librdkafka writes. Klamm's tools and the library
may not lose or duplicate more records than Kafka's tools in the same run, nor deliver them much later.
"""
import argparse
import collections
import dataclasses
import itertools
import pathlib
import signal
import sys
import time

import confluent_kafka

from cluster import OFFSETS_PARTITION, OFFSETS_PARTITIONS, Cluster
from scenarios import SCENARIOS, Scenario
from tools import KAFKAS, LIBRARY, OURS, OWNERS, Consumer, Producer
from wait import wait_for

LINES_PER_SECOND = 50
# Maximum number of lines in a batch of the topic that the consumers read.
LINES_PER_BATCH = 4
# Written before the numbered lines to see that every tool is connected. Its delay is not measured.
FIRST = "first"
# Seconds after which a record counts as late: producers linger for one second, and the machine may be busy.
LATE_AFTER = 5
# The short form begins no scenario after this number of seconds, so that it ends within four minutes.
LAST_START = 170
STAMPED = {"message.timestamp.type": "LogAppendTime"}


@dataclasses.dataclass
class Outcome:
    """Number of records that were sent, lost, duplicated and late."""
    sent: int
    lost: int
    duplicated: int
    late: int
    # Maximum delay of a record in seconds.
    slowest: float

    def __str__(self) -> str:
        return (f"{self.sent} sent, {self.lost} lost, {self.duplicated} duplicated, {self.late} late, "
                f"maximum delay {self.slowest:.1f} s")


def outcome(sent: dict[str, float], came: dict[str, float], counts: collections.Counter[str]) -> Outcome:
    delays = [came[value] - at for value, at in sent.items() if value in came and value.isdigit()]
    return Outcome(len(sent), len(sent.keys() - came.keys()), sum(count - 1 for count in counts.values()),
                   sum(delay > LATE_AFTER for delay in delays), max(delays, default=0.0))


def is_worse(ours: Outcome, kafkas: Outcome, outage: float) -> bool:
    """Delays have a margin, since a busy machine may delay either tool.

    When a leader dies, it is chance which consumers have just got its last batch. So one batch may be as late as `outage`,
    the longest delay of any of Kafka's consumers.
    """
    slowest = max(kafkas.slowest, outage) if ours.late <= LINES_PER_BATCH else kafkas.slowest
    return (ours.lost > kafkas.lost or ours.duplicated > kafkas.duplicated
            or ours.late > kafkas.late + ours.sent / 4 or ours.slowest > slowest * 1.5 + LATE_AFTER)


class Run:
    """One run of a scenario. `owner` is one of `OWNERS` everywhere."""

    def __init__(self, scenario: Scenario, cluster: Cluster, home: pathlib.Path) -> None:
        self.scenario, self.cluster, self.home = scenario, cluster, home
        self.name = f"{scenario.name}-{time.time_ns() // 1_000_000}"
        self.read_topic = f"{self.name}-read"
        self.sent: dict[str, float] = {}
        self.acknowledged: set[str] = set()
        self.producers: dict[str, Producer] = {}
        self.consumers: dict[tuple[str, str], Consumer] = {}

    def prepare(self) -> None:
        replicas = [list(brokers) for brokers in self.scenario.replicas]
        for topic in (self.read_topic, *map(self.topic, OWNERS)):
            self.cluster.create(topic, replicas, STAMPED)
        self.writer = confluent_kafka.Producer({
            "bootstrap.servers": self.cluster.bootstrap, "enable.idempotence": True, "linger.ms": 50, "log_level": 0})
        for number in range(self.scenario.backlog):
            self.writer.produce(self.read_topic, f"old {number}")
            self.writer.poll(0)
        self.writer.flush(60)

    def topic(self, owner: str) -> str:
        return f"{self.name}-{owner}"

    def log(self, owner: str, tool: str) -> pathlib.Path:
        return self.home / f"{self.scenario.name}-{tool}-{owner}.log"

    def start_producers(self) -> None:
        settings = {"bootstrap.servers": self.cluster.bootstrap, **self.scenario.producer}
        for owner in OWNERS:
            self.producers[owner] = Producer(owner, settings, self.topic(owner), self.log(owner, "producer"))

    def start_consumers(self) -> None:
        for owner in OWNERS:
            classic, consumer = self.groups(owner)
            kinds = {"alone": {}, "classic": {"group.id": classic},
                     "consumer": {"group.id": consumer, "group.protocol": "consumer"}}
            for kind, settings in kinds.items():
                self.consumers[kind, owner] = Consumer(
                    owner, {"bootstrap.servers": self.cluster.bootstrap, **settings}, self.read_topic,
                    len(self.scenario.replicas), self.log(owner, kind))

    def groups(self, owner: str) -> tuple[str, str]:
        """Two group ids that the broker `follower` of the scenarios coordinates."""
        names = (f"{self.topic(owner)}-{n}" for n in itertools.count())
        coordinated = (name for name in names if offsets_partition(name) == OFFSETS_PARTITION)
        return next(coordinated), next(coordinated)

    def write(self, value: str) -> None:
        """Gives the line to every producer and writes it to the topic that the consumers read."""
        self.sent[value] = time.time()
        for producer in self.producers.values():
            producer.write(value)
        self.writer.produce(self.read_topic, value, on_delivery=self.delivered)
        self.writer.poll(0)

    def delivered(self, error: confluent_kafka.KafkaError | None, message: confluent_kafka.Message) -> None:
        if error is None:
            self.acknowledged.add(message.value().decode())

    def run(self) -> dict[str, dict[str, Outcome]]:
        try:
            self.prepare()
            self.use_tools()
        finally:
            for tool in (*self.producers.values(), *self.consumers.values()):
                tool.end()
        self.cluster.settle()
        return self.judge()

    def use_tools(self) -> None:
        steps = self.scenario.timeline()
        self.start_producers()
        if not any(step[1:] == ("start", "consumers") for step in steps):
            self.start_consumers()
        self.write(FIRST)
        self.wait_for_first()
        self.work(steps)
        for producer in self.producers.values():
            producer.close()
        self.writer.flush(60)
        for producer in self.producers.values():
            producer.end(150)
        self.wait_for_last()
        for consumer in self.consumers.values():
            consumer.stop()

    def wait_for_first(self) -> None:
        """Waits until every running tool has written or read a record."""
        def has_each_one() -> bool:
            silent = [tool.log.name for tool in self.producers.values() if not read_topic(self.cluster, tool.topic)]
            silent += [tool.log.name for tool in self.consumers.values() if not tool.came]
            assert not silent, f"see {', '.join(silent)} in {self.home}"
            return True

        wait_for("every tool has a record", has_each_one, retried=AssertionError)

    def work(self, steps: list[tuple[float, str, str]]) -> None:
        """Writes lines and executes the steps, each at its second."""
        started, is_held = time.monotonic(), False
        for number in range(self.scenario.seconds * LINES_PER_SECOND):
            second = number / LINES_PER_SECOND
            time.sleep(max(0.0, started + second - time.monotonic()))
            while steps and steps[0][0] <= second:
                _, action, target = steps.pop(0)
                if target == "lines":
                    is_held = action == "hold"
                elif target == "consumers":
                    self.do_to_consumers(action)
                else:
                    self.cluster.broker(target).do(action)
            if not is_held:
                self.write(str(number))

    def do_to_consumers(self, action: str) -> None:
        if action == "start":
            self.start_consumers()
        for consumer in self.consumers.values():
            if action == "block":
                consumer.is_read.clear()
            else:
                consumer.is_read.set()

    def wait_for_last(self) -> None:
        """Waits until the consumers have every acknowledged record, or none has read a record for 20 s."""
        quiet_since, seen = time.monotonic(), -1
        while time.monotonic() < quiet_since + 20:
            if all(self.acknowledged <= consumer.came.keys() for consumer in self.consumers.values()):
                return
            total = sum(len(consumer.came) for consumer in self.consumers.values())
            if total != seen:
                quiet_since, seen = time.monotonic(), total
            time.sleep(0.1)

    def judge(self) -> dict[str, dict[str, Outcome]]:
        """The outcomes by kind of tool and owner."""
        found: dict[str, dict[str, Outcome]] = {"producer": {}, "alone": {}, "classic": {}, "consumer": {}}
        for owner, producer in self.producers.items():
            records = read_topic(self.cluster, producer.topic)
            came = {value: min(times) for value, times in records.items()}
            counts = collections.Counter({value: len(times) for value, times in records.items()})
            found["producer"][owner] = outcome(self.sent, came, counts)
        appended = {value: min(times) for value, times in read_topic(self.cluster, self.read_topic).items()}
        for (kind, owner), consumer in self.consumers.items():
            found[kind][owner] = outcome(appended, consumer.came, consumer.counts)
        return found


def offsets_partition(group: str) -> int:
    """Kafka: `GroupCoordinatorService.partitionFor`, which takes the absolute value of Java's signed hash."""
    value = 0
    for char in group:
        value = (31 * value + ord(char)) & 0xFFFFFFFF
    return min(value, (1 << 32) - value) % OFFSETS_PARTITIONS


def read_topic(cluster: Cluster, topic: str) -> dict[str, list[float]]:
    """The append times of each value."""
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": cluster.brokers[1].bootstrap, "group.id": "unused", "enable.auto.commit": False,
        "auto.offset.reset": "earliest", "log_level": 0})
    try:
        known = consumer.list_topics(topic).topics[topic].partitions
        parts = [confluent_kafka.TopicPartition(topic, part, 0) for part in known]
        left = sum(end_of(consumer, part) for part in parts)
        consumer.assign(parts)
        found: dict[str, list[float]] = collections.defaultdict(list)
        while left > 0:
            batch = consumer.consume(min(5000, left), timeout=10)
            assert batch, f"{topic}: {left} records missing after 10 s"
            for message in batch:
                assert message.error() is None, message.error()
                found[message.value().decode()].append(message.timestamp()[1] / 1000)
            left -= len(batch)
        return found
    finally:
        consumer.close()


def end_of(consumer: confluent_kafka.Consumer, part: confluent_kafka.TopicPartition) -> int:
    """The end offset of the partition. Retries, since a newly elected leader may not know it yet."""
    return wait_for(f"{part} has an end", lambda: consumer.get_watermark_offsets(part, timeout=30), 30,
                    confluent_kafka.KafkaException)[1]


def chosen(arguments: argparse.Namespace) -> list[Scenario]:
    if arguments.names:
        return [scenario for scenario in SCENARIOS if scenario.name in arguments.names]
    return [scenario for scenario in SCENARIOS if scenario.is_short or not arguments.ci]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help="names of scenarios; default: all")
    parser.add_argument("--list", action="store_true", help="list the scenarios")
    parser.add_argument("--ci", action="store_true", help="run the short form")
    parser.add_argument("--home", type=pathlib.Path, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--keep", type=pathlib.Path, help="folder for the logs of the tools")
    arguments = parser.parse_args()
    if arguments.list:
        for scenario in SCENARIOS:
            print(f"{scenario.name:20} {scenario.summary}{' (short form)' if scenario.is_short else ''}")
        return 0
    # `cargo xtask ci` ends a suite that takes too long with SIGTERM. Leaving `main` stops the brokers too.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    logs = arguments.keep or arguments.home
    logs.mkdir(parents=True, exist_ok=True)
    worse = []
    started = time.monotonic()
    with Cluster(arguments.home) as cluster:
        print(f"three brokers started after {time.monotonic() - started:.0f} s", flush=True)
        for scenario in chosen(arguments):
            begun = time.monotonic()
            if arguments.ci and begun > started + LAST_START:
                print(f"{scenario.name}: left out, no time remains for it in the short form")
                continue
            print(f"{scenario.name}: {scenario.summary}", flush=True)
            by_kind = Run(scenario, cluster, logs).run()
            outage = max(outcomes[KAFKAS].slowest for kind, outcomes in by_kind.items() if kind != "producer")
            for kind, outcomes in by_kind.items():
                for owner, found in outcomes.items():
                    print(f"  {kind:9} {owner:8} {found}", flush=True)
                for owner in (OURS, LIBRARY):
                    if is_worse(outcomes[owner], outcomes[KAFKAS], 0.0 if kind == "producer" else outage):
                        worse.append(f"{scenario.name}: {kind}, {owner}")
                        print(f"  {kind}: {owner} is worse", flush=True)
            print(f"  {time.monotonic() - begun:.0f} s", flush=True)
    print("\n".join(["worse than Kafka's:", *worse]) if worse else f"{time.monotonic() - started:.0f} s: none is worse")
    return 1 if worse else 0


if __name__ == "__main__":
    sys.exit(main())
