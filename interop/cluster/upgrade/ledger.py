"""Ledgers of acknowledged records, and the records that a cluster has."""
from typing import NamedTuple

from confluent_kafka import KafkaError, Message, TopicPartition

from sites import Site
from verdicts import require_equal
from wait import wait_for


class Record(NamedTuple):
    partition: int
    offset: int
    key: str
    # None is a tombstone.
    value: str | None


def record_of(message: Message) -> Record:
    value = message.value()
    return Record(message.partition() or 0, message.offset() or 0, (message.key() or b"").decode(),
                  None if value is None else value.decode())


def by_partition(records: list[Record]) -> list[Record]:
    """Keeps the order within each partition, so that a comparison notices a wrong one."""
    return sorted(records, key=lambda record: record.partition)


def read_messages(site: Site, topic: str, isolation: str = "read_committed") -> list[Message]:
    """Reads all partitions from their start to their end."""
    partitions = wait_for(f"{topic} exists", lambda: site.partitions().get(topic))
    unfinished = {partition.id for partition in partitions}
    consumer = site.consumer("check", {"isolation.level": isolation, "enable.partition.eof": True, "check.crcs": True})
    consumer.assign([TopicPartition(topic, partition, 0) for partition in unfinished])
    messages = []

    def is_at_end() -> bool:
        for message in consumer.consume(10_000, 0.05):
            error = message.error()
            if error is None:
                messages.append(message)
                continue
            assert error.code() == KafkaError._PARTITION_EOF, f"cannot read {topic}: {error}"
            unfinished.discard(message.partition())
        return not unfinished

    try:
        wait_for(f"{topic} is read to its end", is_at_end)
    finally:
        consumer.close()
    return messages


def read(site: Site, topic: str, isolation: str = "read_committed") -> list[Record]:
    return by_partition([record_of(message) for message in read_messages(site, topic, isolation)])


def check_topic(site: Site, topic: str, acknowledged: list[Record]) -> None:
    """The topic has exactly these records, at their offsets."""
    require_equal(f"the records of {topic}", by_partition(acknowledged), read(site, topic))
