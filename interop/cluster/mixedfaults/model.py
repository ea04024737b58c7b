"""The topics, what clients did and were told, and what the replicas serve at the end."""
import dataclasses
import enum
from typing import NamedTuple

COMPACTED, TRIMMED = "compacted", "trimmed"
TOPICS: dict[str, dict[str, str]] = {
    "plain": {},
    "durable": {"klamm.durability": "commit"},
    # Tombstones and markers of transactions expire sooner than most faults end.
    COMPACTED: {"cleanup.policy": "compact", "delete.retention.ms": "500", "segment.ms": "1000",
                "min.cleanable.dirty.ratio": "0.01"},
    "tiered": {"remote.storage.enable": "true", "local.retention.ms": "2000"},
    # DeleteRecords moves its start.
    TRIMMED: {},
}
PARTITIONS = 2


class Partition(NamedTuple):
    topic: str
    number: int

    def __str__(self) -> str:
        return f"{self.topic}-{self.number}"

    @property
    def keeps_everything(self) -> bool:
        return self.topic not in (COMPACTED, TRIMMED)


ALL_PARTITIONS = [Partition(topic, number) for topic in TOPICS for number in range(PARTITIONS)]


class Outcome(enum.Enum):
    COMMITTED = "committed"
    ABORTED = "aborted"
    # The commit was requested, but not confirmed.
    UNKNOWN = "unknown"


class Record(NamedTuple):
    """The id is unique. It travels in a header, because a tombstone has no value."""
    id: str
    key: str
    value: str | None


@dataclasses.dataclass
class Write:
    partition: Partition
    record: Record
    writer: str
    # Rises with each record of the writer.
    sequence: int
    transaction: str | None = None
    # Set when the record is acknowledged.
    offset: int | None = None


class Read(NamedTuple):
    partition: Partition
    offset: int
    record: Record


class Finding(NamedTuple):
    kind: str
    details: str


@dataclasses.dataclass
class History:
    # By the id of the record.
    writes: dict[str, Write] = dataclasses.field(default_factory=dict)
    # By the name of the transaction. Each has a record in a topic that keeps everything, which shows its outcome.
    outcomes: dict[str, Outcome] = dataclasses.field(default_factory=dict)
    # Groups that got one offset each, with the name of the transaction that committed it, if any.
    groups: dict[str, str | None] = dataclasses.field(default_factory=dict)
    # What a group with read_committed has received.
    reads: set[Read] = dataclasses.field(default_factory=set)
    # Records below the first of these offsets may be gone, and those below the second must be.
    requested_starts: dict[Partition, int] = dataclasses.field(default_factory=dict)
    confirmed_starts: dict[Partition, int] = dataclasses.field(default_factory=dict)


@dataclasses.dataclass
class Replica:
    """What a broker served with read_committed while it led a partition."""
    partition: Partition
    broker: int
    records: dict[int, Record]

    def __str__(self) -> str:
        return f"{self.partition} on broker {self.broker}"


@dataclasses.dataclass
class Served:
    replicas: list[Replica] = dataclasses.field(default_factory=list)
    # The groups that have an offset; one set for each change of the coordinators.
    groups: list[set[str]] = dataclasses.field(default_factory=list)
