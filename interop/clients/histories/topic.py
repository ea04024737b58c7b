"""A topic with one partition: the requests that give it a history, and what a reader must get of it."""
import contextlib
import dataclasses
import hashlib
import pathlib
import random
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple, Self

from kafka.record import MemoryRecords

import producing
import served
from administration import TOPIC, alter
from brokers import EARLIEST, LATEST, NODES, Brokers, NotReady
from nodes import Cluster
from wait import wait_for

# The key of the last record of every topic. Readers stop there.
END = b"end"
GZIP = 1
DAY_MS = 86_400_000
# The coordinator is loading, unavailable or another one, or it still writes the markers of the last transaction.
COORDINATOR_NOT_READY = (14, 15, 16, 51)
UNKNOWN_TOPIC_OR_PARTITION = 3
# Maximum number of bytes that a batch needs besides the value of its only record.
OVERHEAD = 90


class Line(NamedTuple):
    """What a reader prints of a record."""
    offset: int
    key: bytes
    digest: str


def line_of(offset: int, key: bytes, value: bytes | None) -> Line:
    return Line(offset, key, hashlib.sha256(value or b"").hexdigest())


@dataclasses.dataclass
class Written:
    line: Line
    is_tombstone: bool
    is_aborted: bool = False


@dataclasses.dataclass
class Producer:
    """Without an id it is a plain producer."""
    id: int = -1
    epoch: int = -1
    sequence: int = -1
    transactional_id: str | None = None
    # The records of its open transaction.
    open: list[Written] = dataclasses.field(default_factory=list)


def directories(cluster: Cluster, node: int) -> list[pathlib.Path]:
    """The two log directories of a node."""
    return [cluster.data(node), cluster.home / f"second-{node}"]


def ask_coordinator(brokers: Brokers, key: str, api: str, version: int, **fields: Any) -> Any:
    """Repeats a request to the coordinator of a transactional id until it succeeds."""
    def ready(error_code: int) -> None:
        if error_code in COORDINATOR_NOT_READY:
            raise NotReady(f"error {error_code}")
        assert error_code == 0, f"{api} of {key}: error {error_code}"

    def attempt() -> list[Any]:
        found = brokers.to().ask("FindCoordinator", 3, key=key, key_type=1)
        ready(found.error_code)
        if not brokers.is_running(found.node_id):
            raise NotReady("the coordinator is stopped")
        answer = brokers.to(found.node_id).ask(api, version, **fields)
        if api == "AddPartitionsToTxn":
            error_code = answer.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code
            if error_code == UNKNOWN_TOPIC_OR_PARTITION:
                raise NotReady("the coordinator does not know the new topic yet")
        else:
            error_code = answer.error_code
        ready(error_code)
        return [answer]

    return wait_for(f"{api} of {key}", attempt, retried=NotReady)[0]


class Topic:
    """Used by one thread at a time."""

    def __init__(self, name: str, cluster: Cluster, segment_bytes: int, filler_bytes: int) -> None:
        self.name, self.cluster, self.brokers = name, cluster, Brokers(cluster.nodes)
        self.segment_bytes, self.filler_bytes = segment_bytes, filler_bytes
        self.chance = random.Random(name)
        # The first one leads.
        self.replicas: list[int] = list(NODES)
        self.written: list[Written] = []
        self.markers: set[int] = set()
        self.start = self.end = 0
        # The offsets before which the log is compacted, and before which its tombstones and markers have expired.
        self.compacted_before = self.expired_before = 0

    def __str__(self) -> str:
        return self.name

    def create(self, settings: Mapping[str, str]) -> None:
        self.brokers.create(self.name, 1, {"internal.segment.bytes": str(self.segment_bytes), "retention.ms": "-1",
                                           "max.message.bytes": str(4 << 20), **settings}, self.replicas)

    def configure(self, settings: dict[str, str]) -> None:
        alter(self.brokers.to(), TOPIC, self.name, settings)
        running = [node for node in NODES if self.brokers.is_running(node)]
        wait_for(f"{self.name} has its settings", lambda: all(
            settings.items() <= self.brokers.settings(self.name, node).items() for node in running), retried=NotReady)

    def continue_on(self, cluster: Cluster) -> Self:
        """From now on the topic is the copy in another cluster."""
        self.cluster, self.brokers = cluster, Brokers(cluster.nodes)
        return self

    def lead(self, node: int) -> None:
        """Makes a node the leader, and a replica if it is none. Returns when all running nodes know that."""
        self.replicas = [node, *(other for other in self.replicas if other != node)]

        def is_leader() -> bool:
            views = [self.brokers.topics(self.name, node=other)[0].partitions for other in NODES if self.brokers.is_running(other)]
            if all(view and (view[0].leader_id, list(view[0].replica_nodes)) == (node, self.replicas) for view in views):
                return True
            with contextlib.suppress(NotReady):
                self.brokers.assign(self.name, 0, self.replicas)
            self.brokers.to().ask("ElectLeaders", election_type=0, timeout_ms=50_000,
                                  topic_partitions=[{"topic": self.name, "partitions": [0]}])
            return False

        wait_for(f"node {node} leads {self.name}", is_leader)
        self.brokers.leaders.clear()

    def change_leader(self) -> None:
        """Begins a leader epoch. The running replicas take turns."""
        self.lead(next(node for node in reversed(self.replicas) if self.brokers.is_running(node)))

    def value(self, size: int) -> bytes:
        return self.chance.randbytes(size // 2).hex().encode()

    def write(self, keys: Iterable[str], size: int | None = 200, by: Producer | None = None, codec: int = 0) -> None:
        """Writes one batch with values of this size, or with tombstones."""
        by = by or Producer()
        if by.transactional_id and not by.open:
            ask_coordinator(self.brokers, by.transactional_id, "AddPartitionsToTxn", 3,
                            v3_and_below_transactional_id=by.transactional_id, v3_and_below_producer_id=by.id,
                            v3_and_below_producer_epoch=by.epoch, v3_and_below_topics=[{"name": self.name, "partitions": [0]}])
        pairs = [(key.encode(), None if size is None else self.value(size)) for key in keys]
        records = [Written(line_of(self.end + index, key, value), value is None) for index, (key, value) in enumerate(pairs)]
        data = producing.batch([(key, value, []) for key, value in pairs], codec, (by.id, by.epoch, by.sequence),
                               is_transactional=bool(by.transactional_id))
        answer = self.brokers.of_leader(self.name, 0, "Produce", 11, transactional_id=by.transactional_id, acks=-1,
                                        timeout_ms=50_000, topic_data=producing.topic_data(self.name, 0, data))
        assert answer.base_offset == self.end, f"{self.name}: a batch has offset {answer.base_offset} instead of {self.end}"
        self.written += records
        self.end += len(records)
        by.sequence += len(records)
        by.open += records

    def producer(self, transactional: bool = False) -> Producer:
        """A new idempotent or transactional producer."""
        name = f"{self.name}-{self.chance.randrange(1 << 32)}"
        transactional_id = name if transactional else None
        answer = ask_coordinator(self.brokers, name, "InitProducerId", 4, transactional_id=transactional_id,
                                 transaction_timeout_ms=900_000, producer_id=-1, producer_epoch=-1)
        return Producer(answer.producer_id, answer.producer_epoch, 0, transactional_id)

    def end_transaction(self, producer: Producer, commit: bool) -> None:
        assert producer.transactional_id
        ask_coordinator(self.brokers, producer.transactional_id, "EndTxn", 3, transactional_id=producer.transactional_id,
                        producer_id=producer.id, producer_epoch=producer.epoch, committed=commit)
        for record in producer.open:
            record.is_aborted = not commit
        producer.open = []
        self.markers.add(self.end)
        self.end += 1
        wait_for(f"{self.name} has the marker", lambda: self.brokers.offset(self.name, 0, LATEST) == self.end)

    def delete_before(self, offset: int) -> None:
        self.brokers.of_leader(self.name, 0, "DeleteRecords", 2, timeout_ms=50_000, topics=[
            {"name": self.name, "partitions": [{"partition_index": 0, "offset": offset}]}])
        self.start = offset

    def roll(self, key: str = "filler") -> None:
        """Writes a record that does not fit into the active segment."""
        self.write([key], self.filler_bytes - OVERHEAD)

    def finish(self) -> None:
        self.roll(END.decode())

    def compact(self) -> None:
        """Lets the cleaner run, and waits until it has compacted all before the last record, which is in the active segment."""
        if not self.compacted_before:
            self.configure({"min.cleanable.dirty.ratio": "0.0"})
        self.compacted_before = self.end - 1
        self.wait_for_replicas()

    def expire(self) -> None:
        """Has the log compacted again and again, until its tombstones and the markers of aborts have expired."""
        tombstones = {record.line for record in self.written if record.is_tombstone}

        def is_expired(batches: list[served.Batch]) -> bool:
            markers = [batch for batch in batches if batch.is_control() and batch.count]
            # A marker stays as long as a batch of its transaction, and the last batch of a producer stays.
            last = {batch.producer[0]: batch for batch in markers}
            return tombstones.isdisjoint(self.lines(batches)) and all(
                batch.is_commit() or last[batch.producer[0]] is batch for batch in markers)

        def compact_again() -> bool:
            self.roll()
            self.compacted_before = self.end - 1
            return all(map(is_expired, self.wait_for_replicas(ignored=tombstones)))

        self.configure({"min.cleanable.dirty.ratio": "0.0", "delete.retention.ms": "0"})
        wait_for(f"the tombstones and markers of {self.name} have expired", compact_again)
        self.expired_before = self.end
        # A link refuses a log whose tombstones may expire while it copies.
        self.configure({"delete.retention.ms": str(DAY_MS)})

    def wait_for_replicas(self, ignored: Container[Line] = ()) -> list[list[served.Batch]]:
        """Waits until the files of each running replica have the expected records, and returns their batches. Any of the
        replicas may lead for a moment after a restart, and be copied then."""
        wanted = [line for line in self.expected(committed=False) if line not in ignored]

        def batches_of(node: int) -> list[served.Batch]:
            batches = self.files(node)
            if found := difference(wanted, [line for line in self.lines(batches) if line not in ignored]):
                raise NotReady(f"node {node} has {found}")
            return batches

        running = [node for node in self.replicas if self.brokers.is_running(node)]
        return wait_for(f"{self.name} is compacted", lambda: list(map(batches_of, running)), retried=(NotReady, FileNotFoundError))

    def expected(self, committed: bool) -> list[Line]:
        """What a reader gets, computed from what was written."""
        latest = {record.line.key: record for record in self.written
                  if record.line.offset < self.compacted_before and not record.is_aborted}

        def is_read(record: Written) -> bool:
            offset, key, _ = record.line
            is_removed = offset < self.compacted_before and latest.get(key) is not record
            has_expired = offset < self.expired_before and record.is_tombstone
            return not (offset < self.start or is_removed or has_expired or (committed and record.is_aborted))

        return [record.line for record in self.written if is_read(record)]

    def batches(self) -> Iterator[served.Batch]:
        """The batches that the leader sends."""
        offset = self.start
        while offset < self.end:
            for batch in served.batches(bytes(self.brokers.fetch(self.name, 0, offset))):
                if batch.last_offset >= offset:
                    offset = batch.last_offset + 1
                    yield batch

    def files(self, node: int) -> list[served.Batch]:
        """The batches in the segments of a node."""
        segments = [file for folder in directories(self.cluster, node) for file in sorted(folder.glob(f"{self.name}-0/*.log"))]
        return [batch for segment in segments for batch in served.batches(segment.read_bytes())]

    def lines(self, batches: Iterable[served.Batch]) -> list[Line]:
        """The records in these batches, with those of aborted transactions."""
        return [line_of(record.offset, record.key, record.value) for batch in batches if batch.count and not batch.is_control()
                for record in MemoryRecords(batch.whole).next_batch() if record.offset >= self.start]

    def settle(self) -> None:
        """Waits until the leader has exactly the expected records."""
        def check() -> bool:
            bounds = self.brokers.offset(self.name, 0, EARLIEST), self.brokers.list_offset(self.name, 0, LATEST, 1).offset
            if bounds != (self.start, self.end):
                raise NotReady(f"start and last stable offset are {bounds} instead of {self.start, self.end}")
            if found := difference(self.expected(committed=False), self.lines(self.batches())):
                raise NotReady(found)
            return True

        wait_for(f"the leader of {self.name} has the expected records", check, retried=NotReady)

    def layout(self) -> str:
        """For messages: offsets, leader epoch, number of records and size of each batch."""
        def kind(batch: served.Batch) -> str:
            return " marker" if batch.is_control() else " with producer" if batch.producer[0] >= 0 else ""

        return ", ".join(f"{batch.base_offset}-{batch.last_offset} (epoch {batch.leader_epoch}, {batch.count} records, "
                         f"{len(batch.whole)} B{kind(batch)})" for batch in self.batches())


def difference(expected: Sequence[Line], found: Sequence[Line]) -> str:
    """Describes the first difference, if there is one."""
    for wanted, line in zip(expected, found):
        if wanted.offset != line.offset:
            return f"offset {line.offset} instead of {wanted.offset}"
        if wanted != line:
            return f"another key or value at offset {line.offset}"
    return "" if len(found) == len(expected) else f"{len(found)} of {len(expected)} records"
