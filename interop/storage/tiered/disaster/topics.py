"""The topics of the applications, and how the suite reads them."""
from collections.abc import Iterable
from typing import NamedTuple

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition

from brokers import Brokers
from numbered import Place
from restore import of_coordinator
from secured import Login
from wait import wait_for

SALES, TOTALS, TRANSFERS, LINES = "sales", "totals", "transfers", "lines"
APPLICATION = "totals"
REPARTITION, CHANGELOG = f"{APPLICATION}-shops-repartition", f"{APPLICATION}-sums-changelog"
TIERED_TOPICS = (SALES, TOTALS, TRANSFERS, LINES)
ALL = (*TIERED_TOPICS, REPARTITION, CHANGELOG)
PARTITIONS = 3


class Entry(NamedTuple):
    place: Place
    offset: int
    key: bytes
    value: bytes

    @property
    def number(self) -> int:
        """Of the sale, the transfer or the line."""
        return int(self.key if self.place[0] == SALES else self.value.split()[0])


# The committed records of each topic.
Contents = dict[str, list[Entry]]


def places(topics: Iterable[str]) -> list[Place]:
    return [(topic, partition) for topic in topics for partition in range(PARTITIONS)]


def read(bootstrap: str, login: Login, topics: Iterable[str] = ALL) -> Contents:
    found: Contents = {topic: [] for topic in topics}
    unfinished = set(places(found))
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "unused", "enable.auto.commit": False, "log_level": 0,
                         "isolation.level": "read_committed", "enable.partition.eof": True, "fetch.wait.max.ms": 50,
                         "check.crcs": True, **login.librdkafka()})

    def is_at_end() -> bool:
        for message in consumer.consume(10_000, 0.1):
            place = (message.topic() or "", message.partition() or 0)
            if error := message.error():
                assert error.code() == KafkaError._PARTITION_EOF, f"{place}: {error}"
                unfinished.discard(place)
            else:
                found[place[0]].append(Entry(place, message.offset() or 0, message.key() or b"", message.value() or b""))
        return not unfinished

    try:
        consumer.assign([TopicPartition(*place, OFFSET_BEGINNING) for place in unfinished])
        wait_for(f"{', '.join(found)} are read", is_at_end)
    finally:
        consumer.close()
    return found


def group_offsets(brokers: Brokers) -> dict[Place, int]:
    """Those of the Streams application."""
    committed = of_coordinator(brokers, APPLICATION, "OffsetFetch", 7, topics=None, require_stable=False)
    return {(topic, it.partition_index): it.committed_offset for topic, it in committed}
