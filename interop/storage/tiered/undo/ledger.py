"""What the clients have done to a topic and when, and which restored states agree with that."""
import contextlib
import time
from collections.abc import Iterator
from typing import Any, NamedTuple

from kafka.record.memory_records import MemoryRecords

from brokers import EARLIEST, LATEST, Brokers, NotReady
from numbered import Place
from restore import of_coordinator
from wait import wait_for

GROUP = "billing"
# A restore adds this setting unless the topic never expires.
HOLD = {"klamm.retention.hold": "true"}
# Timestamp, key and value.
Record = tuple[int, bytes, bytes | None]


def now_ms() -> int:
    return time.time_ns() // 1_000_000


def group_offsets(brokers: Brokers) -> dict[Place, int]:
    committed = of_coordinator(brokers, GROUP, "OffsetFetch", 7, topics=None, require_stable=False)
    return {(topic, it.partition_index): it.committed_offset for topic, it in committed}


def read(brokers: Brokers, place: Place, offsets: range) -> dict[int, Record]:
    """Unlike `Brokers.read`, this accepts the gaps that compaction leaves."""
    found, offset = dict[int, Record](), offsets.start
    while offset < offsets.stop:
        for batch in iter(MemoryRecords(brokers.fetch(*place, offset)).next_batch, None):
            found |= {it.offset: (it.timestamp, it.key, it.value) for it in batch if it.offset in offsets}
            offset = batch.next_offset
    return found


def latest(records: dict[int, Record]) -> dict[int, Record]:
    """Those that compaction must keep."""
    last = {key: offset for offset, (_, key, _) in records.items()}
    return {offset: records[offset] for offset in last.values() if records[offset][2] is not None}


class Span(NamedTuple):
    """A restore has everything from before `saved`, the records and commits from before `point`, and nothing after `at`."""
    saved: int
    point: int
    at: int


class Topic:
    """One life of a topic. It has "settings" while it exists, and a "start", an "end" and a "commit" in each partition."""

    def __init__(self, name: str, count: int) -> None:
        self.name, self.id, self.partitions = name, "", range(count)
        self.records: list[list[Record]] = [[] for _ in self.partitions]
        # When each change was sent and acknowledged.
        self.changes: list[tuple[int, int, dict[Any, Any]]] = [
            (0, 0, {"settings": None} | self.each("start", 0) | self.each("end", 0) | self.each("commit", None))]

    def each(self, kind: str, value: int | None) -> dict[Any, Any]:
        return {(kind, partition): value for partition in self.partitions}

    @contextlib.contextmanager
    def changing(self, values: dict[Any, Any]) -> Iterator[None]:
        sent = now_ms()
        yield
        self.changes.append((sent, now_ms(), values))

    def last(self, key: object) -> Any:
        return next(values[key] for _, _, values in reversed(self.changes) if key in values)

    def possible(self, key: object, since: int, until: int) -> list[Any]:
        """The values that it may have had between two times, the oldest first."""
        changes = [(acknowledged, values[key]) for sent, acknowledged, values in self.changes if key in values and sent <= until]
        return [value for _, value in changes[sum(acknowledged < since for acknowledged, _ in changes) - 1:]]

    def check(self, brokers: Brokers, name: str, span: Span) -> None:
        """Compares the restored topic `name` with this one."""
        settings = wait_for(f"{name} has settings", lambda: brokers.settings(name), retried=NotReady)
        allowed = [HOLD | it for it in self.possible("settings", span.saved, span.at) if it]
        assert HOLD | settings in allowed, f"{name} has {settings} instead of one of {allowed}, {span}"
        assert brokers.partitions(name).keys() == set(self.partitions), f"{name} has other partitions"
        commits = group_offsets(brokers)
        for partition in self.partitions:
            place = name, partition
            start, end = brokers.offset(*place, EARLIEST), brokers.offset(*place, LATEST)
            what = f"{name}-{partition} with the offsets {start}..{end}, {span}"
            ends = self.possible(("end", partition), max(span.saved, span.point), span.at)
            assert end in ends, f"{what}: the end is none of {ends}"
            found, written = read(brokers, place, range(start, end)), dict(enumerate(self.records[partition][:end]))
            assert found.items() <= written.items(), f"{what}: wrong records {sorted(found.items() - written.items())[:3]}"
            if settings.get("cleanup.policy") == "compact":
                assert latest(found) == latest(written), f"{what}: has {latest(found)} instead of {latest(written)}"
            else:
                starts = self.possible(("start", partition), span.saved, span.at)
                assert starts[0] <= start <= starts[-1], f"{what}: the start is outside of {starts}"
                assert list(found) == list(range(start, end)), f"{what}: has only {list(found)}"
            # A restore moves an offset into the log.
            offsets = {it if it is None else min(max(it, start), end) for it in self.commits(partition, span)}
            assert commits.get(place) in offsets, f"{what}: the group is at {commits.get(place)} instead of one of {offsets}"

    def commits(self, partition: int, span: Span) -> list[int | None]:
        """A group whose first commit is after the point begins at 0."""
        found = self.possible(("commit", partition), span.point, span.at)
        return [*found, 0] if found[0] is None and len(found) > 1 else found
