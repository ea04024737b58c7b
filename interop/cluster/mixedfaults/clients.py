"""The clients without transactions: an idempotent producer, two members of a group, and one that commits offsets."""
import functools
import itertools
import random
import threading
from typing import Any

from confluent_kafka import Consumer, Producer

from admin import PATIENCE, Admin
from cluster import BROKERS
from model import ALL_PARTITIONS, COMPACTED, TOPICS, History, Partition, Read, Record, Write

RECORDS_PER_SECOND = 40
# Maximum number of records that wait in the producer during a fault.
BACKLOG = 1_000
SHARED_KEYS = 5
# The partition for which groups get their one offset.
OFFSET_PARTITION = ALL_PARTITIONS[0]
LIBRDKAFKA = {"log_level": 0, "reconnect.backoff.max.ms": 1_000, "topic.metadata.refresh.interval.ms": 5_000}
# Half of all records are for the compacted topic.
WEIGHTS = [len(TOPICS) - 1 if partition.topic == COMPACTED else 1 for partition in ALL_PARTITIONS]


class Author:
    """Invents the records of one writer, and enters them into the history before they are sent."""

    def __init__(self, name: str, history: History, rng: random.Random) -> None:
        self.name = name
        self.history = history
        self.rng = rng
        self.sequences = itertools.count()
        self.undeleted: dict[Partition, list[str]] = {partition: [] for partition in ALL_PARTITIONS}

    def write(self, transaction: str | None = None, partition: Partition | None = None) -> Write:
        partition = partition or self.rng.choices(ALL_PARTITIONS, WEIGHTS)[0]
        sequence = next(self.sequences)
        name = f"{self.name}/{sequence}"
        record = Record(name, name, f"{name}:{self.rng.randbytes(self.rng.randrange(60)).hex()}")
        if partition.topic == COMPACTED:
            record = self.change_of_table(record, self.undeleted[partition])
        self.history.writes[name] = Write(partition, record, self.name, sequence, transaction)
        return self.history.writes[name]

    def change_of_table(self, record: Record, undeleted: list[str]) -> Record:
        """Most keys are written once and deleted some seconds later, so no later record hides a key that returns."""
        if self.rng.random() < 0.3:
            value = record.value if self.rng.random() < 0.8 else None
            return Record(record.id, f"shared-{self.rng.randrange(SHARED_KEYS)}", value)
        if len(undeleted) > self.rng.randrange(40):
            return Record(record.id, undeleted.pop(self.rng.randrange(len(undeleted))), None)
        undeleted.append(record.key)
        return record


def read_of(message: Any) -> Read:
    def text(data: bytes | None) -> str:
        return (data or b"").decode(errors="replace")

    name = dict(message.headers() or ()).get("id")
    value = None if message.value() is None else text(message.value())
    return Read(Partition(message.topic(), message.partition()), message.offset(), Record(text(name), text(message.key()), value))


class Clients:
    def __init__(self, admin: Admin, history: History) -> None:
        self.admin = admin
        self.journal = admin.journal
        self.history = history
        self.settings: dict[str, Any] = {**LIBRDKAFKA, "bootstrap.servers": admin.cluster.bootstrap}
        self.is_over = threading.Event()
        # The offset after the last record of the idempotent producer that was acknowledged.
        self.acknowledged_ends: dict[Partition, int] = {}

    def produce(self, rng: random.Random) -> None:
        """The producer repeats a record for as long as it takes, so any error is a finding."""
        producer = Producer(self.settings | {"enable.idempotence": True, "message.timeout.ms": 0, "linger.ms": 100,
                                             "compression.type": rng.choice(["none", "gzip", "snappy", "lz4", "zstd"])})
        author = Author("idempotent", self.history, rng)
        while not self.is_over.wait(1 / RECORDS_PER_SECOND):
            producer.poll(0)
            if len(producer) < BACKLOG:
                write = author.write()
                producer.produce(write.partition.topic, write.record.value, write.record.key, write.partition.number,
                                 headers={"id": write.record.id}, on_delivery=functools.partial(self.note_delivery, write))
        if waiting := producer.flush(PATIENCE):
            self.journal.find("client is stuck", f"{waiting} records of the idempotent producer get no response")

    def note_delivery(self, write: Write, error: object, message: Any) -> None:
        if error:
            self.journal.find("refused record", f"{write.record.id} for {write.partition}: {error}")
        elif message.offset() is not None and message.offset() >= 0:
            write.offset = message.offset()
            self.acknowledged_ends[write.partition] = message.offset() + 1
            self.journal.count("records acknowledged")

    def consume(self, protocol: str, _: random.Random) -> None:
        # With the other protocol, the brokers set these times.
        times = {"session.timeout.ms": 10_000, "heartbeat.interval.ms": 1_000} if protocol == "classic" else {}
        consumer = Consumer(self.settings | times | {
            "group.id": "readers", "group.protocol": protocol, "isolation.level": "read_committed", "check.crcs": True,
            "auto.offset.reset": "earliest", "auto.commit.interval.ms": 1_000, "fetch.min.bytes": 2_000})
        consumer.subscribe(list(TOPICS))
        while not self.is_over.is_set():
            reads = [read_of(message) for message in consumer.consume(1_000, 0.3) if not message.error()]
            self.history.reads.update(reads)
            self.journal.count("records read", len(reads))
        consumer.close()

    def commit_offsets(self, _: random.Random) -> None:
        """Each commit is for a new group, so that no later one hides its loss. Only one broker is its coordinator."""
        topics = [{"name": OFFSET_PARTITION.topic, "partitions": [
            {"partition_index": OFFSET_PARTITION.number, "committed_offset": 1, "committed_metadata": ""}]}]
        for number in itertools.count():
            if self.is_over.wait(0.5):
                return
            group = f"group-{number}"
            for broker in BROKERS:
                answer = self.admin.ask(broker, "OffsetCommit", 8, group_id=group, generation_id_or_member_epoch=-1,
                                        member_id="", topics=topics)
                if answer and not answer.topics[0].partitions[0].error_code:
                    self.history.groups[group] = None
                    self.journal.count("offsets committed")
                    break
