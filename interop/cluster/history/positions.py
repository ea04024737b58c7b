"""The rules about positions: reads without gaps, high watermarks, and committed offsets of groups."""
import bisect
import collections
import dataclasses
from collections.abc import Iterable, Iterator

from operations import Operation

# Rule, text and the operations that show it.
Violation = tuple[str, str, tuple[Operation, ...]]
# The offsets that have records for readers, ascending, by partition; None if all have.
Visible = dict[str, list[int]] | None
# Errors of a consumer whose position is no longer in the log.
TRUNCATED = {"_AUTO_OFFSET_RESET", "_LOG_TRUNCATION", "OFFSET_OUT_OF_RANGE"}


def only(poll: Operation, partition: str, offset: int) -> Operation:
    """The poll with only one of its records."""
    return dataclasses.replace(poll, records=[read for read in poll.records if read[:2] == (partition, offset)])


def next_visible(visible: Visible, partition: str, offset: int) -> int:
    """The first offset from this one on that has a record."""
    if visible is None:
        return offset
    offsets = visible.get(partition, [])
    place = bisect.bisect_left(offsets, offset)
    return offsets[place] if place < len(offsets) else offset


class Client:
    """One client: its next offset in each partition, and the highest watermark that it knows."""

    def __init__(self, visible: Visible) -> None:
        self.visible = visible
        self.next: dict[str, int] = {}
        self.watermarks: dict[str, tuple[int, Operation]] = {}

    def assign(self, done: Operation) -> None:
        # After -1 the client takes its position from the broker.
        self.next = {partition: offset for partition, offset in done.offsets.items() if offset >= 0}

    def poll(self, done: Operation) -> Iterator[Violation]:
        if done.detail in TRUNCATED:
            yield "truncated", f"the log no longer has the position of {done.process}: {done.detail}", (done,)
        for partition, offset, _ in done.records:
            due = next_visible(self.visible, partition, self.next.get(partition, offset))
            if offset != due:
                text = f"{done.process} read offset {offset} of {partition} where {due} was next"
                yield "skipped" if offset > due else "repeated", text, (only(done, partition, offset),)
            self.next[partition] = offset + 1
            if offset >= self.watermarks.get(partition, (0, done))[0]:
                self.watermarks[partition] = (offset + 1, done)

    def ends(self, done: Operation) -> Iterator[Violation]:
        for partition, watermark in done.offsets.items():
            known, source = self.watermarks.get(partition, (0, done))
            if watermark < known:
                if source.kind == "poll":
                    source = only(source, partition, known - 1)
                text = f"the high watermark of {partition} is {watermark} for {done.process}, which knew {known}"
                yield "watermark", text, (source, done)
            else:
                self.watermarks[partition] = (watermark, done)


def of_clients(operations: Iterable[Operation], visible: Visible) -> Iterator[Violation]:
    clients: dict[str, Client] = collections.defaultdict(lambda: Client(visible))
    for done in operations:
        client = clients[done.process]
        if done.kind == "assign":
            client.assign(done)
        elif done.kind == "poll":
            yield from client.poll(done)
        elif done.kind == "ends" and done.result == "ok":
            yield from client.ends(done)


def final_watermarks(operations: list[Operation]) -> Iterator[Violation]:
    """No watermark that any client received is above those of the audit, which begins when all others have ended."""
    for audit in (done for done in operations if done.kind == "audit" and done.result == "ok"):
        for done in operations:
            if done.kind != "ends" or done.result != "ok":
                continue
            for partition, watermark in done.offsets.items():
                if watermark > audit.offsets[partition]:
                    text = f"the high watermark of {partition} was {watermark}, and is {audit.offsets[partition]}"
                    yield "watermark", text, (done, audit)


def committed(operations: list[Operation]) -> Iterator[Violation]:
    """A group's committed offset is not below one that was acknowledged or received before the request began.

    A commit without an answer may take effect at any later time, so that its offset is always allowed afterwards.
    """
    asked = [done for done in operations if done.kind == "committed" and done.result == "ok"]
    facts = sorted((done for done in operations if done.kind in ("commit", "committed") and done.result == "ok"),
                   key=lambda done: done.end)
    open_ended = {(done.group, partition, offset): done for done in reversed(operations)
                  if done.kind == "commit" and done.result == "info" for partition, offset in done.offsets.items()}
    highest: dict[tuple[str, str], tuple[int, Operation]] = {}
    position = 0
    for done in sorted(asked, key=lambda done: done.start):
        while position < len(facts) and facts[position].end < done.start:
            fact = facts[position]
            for partition, offset in fact.offsets.items():
                if offset > highest.get((fact.group, partition), (-1, fact))[0]:
                    highest[fact.group, partition] = (offset, fact)
            position += 1
        for partition, offset in done.offsets.items():
            least, fact = highest.get((done.group, partition), (-1, done))
            late = open_ended.get((done.group, partition, offset))
            if offset < least and not (late and late.start < done.end):
                text = f"the committed offset of {done.group} in {partition} went back from {least} to {offset}"
                yield "committed", text, (fact, done)


def passed_over(operations: list[Operation], visible: Visible) -> Iterator[Violation]:
    """The members of a group together have read every record below an acknowledged commit."""
    read: dict[tuple[str, str], set[int]] = collections.defaultdict(set)
    newest: dict[tuple[str, str], tuple[int, Operation]] = {}
    for done in operations:
        if done.group and done.kind == "poll":
            for partition, offset, _ in done.records:
                read[done.group, partition].add(offset)
        elif done.kind == "commit" and done.result == "ok":
            for partition, offset in done.offsets.items():
                if offset > newest.get((done.group, partition), (-1, done))[0]:
                    newest[done.group, partition] = (offset, done)
    for (group, partition), (offset, commit) in newest.items():
        there = range(offset) if visible is None else [one for one in visible.get(partition, []) if one < offset]
        missing = set(there) - read[group, partition]
        if missing:
            text = f"{group} committed {offset} in {partition}, but no member read {len(missing)} records below it"
            yield "passed over", f"{text}, the first at {min(missing)}", (commit,)


def violations(operations: list[Operation], visible: Visible) -> Iterator[Violation]:
    yield from of_clients(operations, visible)
    yield from final_watermarks(operations)
    yield from committed(operations)
    yield from passed_over(operations, visible)
