"""Clients of a quorum that record acknowledged changes, and check that they are not lost."""
import contextlib
import threading
import time
from collections.abc import Mapping
from typing import Self

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic

from controllers import Quorum
from secured import OPEN
from wait import PATIENCE, wait_for

# Between two topics or records, in seconds.
PAUSE = 0.02


class Changes:
    """Creates topics and changes their configs until it is stopped, and records acknowledged changes."""

    def __init__(self, bootstrap: str, security: Mapping[str, str] = OPEN) -> None:
        # Otherwise the client asks a controller that has ended for minutes.
        self.admin = AdminClient({"bootstrap.servers": bootstrap, "log_level": 0,
                                  "topic.metadata.refresh.interval.ms": 1_000, **security})
        self.answered: dict[str, str] = {}
        self.longest_s = 0.0
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self.run)

    def run(self) -> None:
        number, last = 0, time.monotonic()
        while not self.is_over.is_set():
            number += 1
            name, retention = f"topic-{number}", str(3_600_000 + number)
            # Without an answer, the change may have been made or not.
            with contextlib.suppress(KafkaException):
                new = NewTopic(name, 1, 1, config={"retention.ms": "7200000"})
                self.admin.create_topics([new], request_timeout=10)[name].result()
                self.answered[name] = "7200000"
                change = ConfigEntry("retention.ms", retention, incremental_operation=AlterConfigOpType.SET)
                resource = ConfigResource(ConfigResource.Type.TOPIC, name, incremental_configs=[change])
                self.admin.incremental_alter_configs([resource], request_timeout=10)[resource].result()
                self.answered[name] = retention
                self.longest_s = max(self.longest_s, time.monotonic() - last)
                last = time.monotonic()
                # On a slow machine, Kafka would otherwise get more topics than it can load in time.
                self.is_over.wait(PAUSE * (1 + number // 100))

    def wait_for(self, count: int) -> None:
        """Waits for `count` more responses."""
        before = len(self.answered)
        wait_for(f"{count} changes", lambda: len(self.answered) >= before + count)

    def __enter__(self) -> Self:
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.is_over.set()
        self.thread.join()


class Records:
    """Writes records with acks=all to all partitions of a topic until it is stopped, and notes those that were
    acknowledged."""

    TOPIC = "records"

    def __init__(self, bootstrap: str, partitions: int = 1, security: Mapping[str, str] = OPEN) -> None:
        self.bootstrap, self.security = bootstrap, security
        self.acknowledged: list[set[int]] = [set() for _ in range(partitions)]
        self.last = [0.0] * partitions
        # Maximum time between two acknowledgements of a partition.
        self.longest_s = 0.0
        self.errors: list[str] = []
        # Numbers of the last record that was sent to all partitions, and that each has acknowledged.
        self.sent, self.newest = 0, [0] * partitions
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self.run)

    def run(self) -> None:
        producer = Producer({"bootstrap.servers": self.bootstrap, "enable.idempotence": True, "linger.ms": 0, "log_level": 0,
                             **self.security})
        while not self.is_over.is_set():
            self.sent += 1

            def note(error: KafkaError | None, message: Message, number: int = self.sent) -> None:
                self.note(error, message.partition() or 0, number)

            for partition in range(len(self.acknowledged)):
                producer.produce(self.TOPIC, str(self.sent), partition=partition, on_delivery=note)
            producer.poll(0)
            self.is_over.wait(PAUSE)
        producer.flush(PATIENCE)

    def note(self, error: KafkaError | None, partition: int, number: int) -> None:
        if error is not None:
            self.errors.append(str(error))
            return
        now = time.monotonic()
        if self.acknowledged[partition]:
            self.longest_s = max(self.longest_s, now - self.last[partition])
        self.last[partition] = now
        self.acknowledged[partition].add(number)
        self.newest[partition] = number

    def __enter__(self) -> Self:
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.is_over.set()
        self.thread.join()

    @property
    def count(self) -> int:
        return sum(map(len, self.acknowledged))

    def wait_for_more(self) -> None:
        """Waits until every partition has acknowledged a record that was sent after the call."""
        before = self.sent
        wait_for("every partition accepts records", lambda: min(self.newest) > before)

    def check(self) -> None:
        """No record was refused, and every acknowledged one is there once, in order."""
        assert not self.errors, f"{len(self.errors)} records were refused: {self.errors[0]}"
        consumer = Consumer({"bootstrap.servers": self.bootstrap, "group.id": "check", "enable.auto.commit": False,
                             "enable.partition.eof": True, **self.security})
        for partition, acknowledged in enumerate(self.acknowledged):
            consumer.assign([TopicPartition(self.TOPIC, partition, 0)])
            found: list[int] = []
            while message := consumer.poll(PATIENCE):
                if message.error():
                    break
                found.append(int(message.value() or 0))
            assert found == sorted(set(found)), f"records of partition {partition} are doubled or out of order"
            assert acknowledged <= set(found), f"lost of partition {partition}: {sorted(acknowledged - set(found))[:10]}"
        consumer.close()


def check(quorum: Quorum, answered: dict[str, str]) -> None:
    """Every broker knows every answered change."""
    resources = [ConfigResource(ConfigResource.Type.TOPIC, name) for name in answered]
    for number, broker in quorum.brokers.items():
        admin = AdminClient({"bootstrap.servers": broker.bootstrap, "log_level": 0, **quorum.login().librdkafka()})

        def is_complete(admin: AdminClient = admin) -> bool:
            return set(answered) <= set(admin.list_topics(timeout=PATIENCE).topics)

        def has_configs(admin: AdminClient = admin) -> bool:
            configs = admin.describe_configs(resources, request_timeout=PATIENCE)
            found = {resource.name: config.result()["retention.ms"].value for resource, config in configs.items()}
            # A change without a response may have been made after the acknowledged one.
            lost = {name: (value, found[name]) for name, value in answered.items() if value not in (found[name], "7200000")}
            assert not lost, f"other configs: {lost}"
            return True

        wait_for(f"node {number} knows all topics", is_complete)
        # The client may ask another broker now, which has just started and still applies the metadata.
        wait_for(f"node {number} knows all configs", has_configs, retried=(KafkaException, AssertionError))
