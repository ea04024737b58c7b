"""Writes records one by one, and checks that the acknowledged ones are kept."""
import collections
import time

import confluent_kafka
from confluent_kafka import KafkaError, Message
from confluent_kafka.admin import AdminClient, PartitionMetadata

from wait import wait_for

TOPIC = "t"
STORAGE_ERROR = KafkaError.KAFKA_STORAGE_ERROR


class Records:
    """The topic of a cluster. Each partition has its own producer, and so its own connection."""

    def __init__(self, bootstrap: str) -> None:
        self.client = {"bootstrap.servers": bootstrap, "log_level": 0, "reconnect.backoff.max.ms": 200}
        self.admin = AdminClient(self.client)
        self.acknowledged: dict[int, dict[int, bytes]] = collections.defaultdict(dict)
        self.producers: dict[int, confluent_kafka.Producer] = collections.defaultdict(lambda: confluent_kafka.Producer(
            {**self.client, "acks": "all", "retries": 0, "linger.ms": 0, "message.timeout.ms": 15_000}))

    def write(self, partition: int, count: int = 1, size: int = 100) -> int | None:
        """Returns the first error's code, None when all records are acknowledged."""
        outcomes: list[tuple[KafkaError | None, Message]] = []
        producer = self.producers[partition]
        for _ in range(count):
            value = f"{len(self.acknowledged[partition])}:".encode().ljust(size, b"x")
            producer.produce(TOPIC, value, partition=partition, on_delivery=lambda *outcome: outcomes.append(outcome))
            producer.flush(30)
            error, message = outcomes.pop()
            if error is not None:
                return error.code()
            self.acknowledged[partition][message.offset()] = value
        return None

    def wait_until_written(self, partition: int) -> None:
        wait_for(f"partition {partition} takes records", lambda: self.write(partition) is None, 30)

    def check_kept(self, partition: int) -> None:
        """Every acknowledged record is at its offset."""
        left = dict(self.acknowledged[partition])
        consumer = confluent_kafka.Consumer({**self.client, "group.id": "unused", "enable.auto.commit": False,
                                             "check.crcs": True, "fetch.wait.max.ms": 50})
        consumer.assign([confluent_kafka.TopicPartition(TOPIC, partition, min(left))])
        deadline = time.monotonic() + 30
        while left and time.monotonic() < deadline:
            for message in consumer.consume(1000, timeout=0.1):
                if message.error() is None:
                    assert left.pop(message.offset(), None) in (None, message.value()), message.offset()
        consumer.close()
        assert not left, f"{len(left)} acknowledged records are gone, the first at {min(left)}"

    def partitions(self) -> dict[int, PartitionMetadata]:
        """Asks with a new client, since an older one may choose a broker that hangs."""
        return AdminClient(self.client).list_topics(TOPIC, timeout=10).topics[TOPIC].partitions
