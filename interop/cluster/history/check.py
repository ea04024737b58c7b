"""Checks a history: a pure function from operations to findings.

The rules follow from what Kafka promises with `acks=all`, idempotent or transactional producers,
`min.insync.replicas=2` and no unclean election. Not checked, because Kafka does not promise it: that a client sees at once the high watermark that another
client saw; a replaced leader may still answer until it learns of its replacement.
"""
import collections
import dataclasses
from collections.abc import Iterable, Iterator

import positions
from operations import Operation


@dataclasses.dataclass(frozen=True)
class Finding:
    # The broken rule.
    rule: str
    text: str
    # The operations that show it, with only those of their records that matter.
    shown_by: tuple[Operation, ...]


@dataclasses.dataclass(frozen=True)
class Place:
    """The first time that a record was read at this offset."""
    value: str
    poll: Operation

    def operation(self, partition: str, offset: int) -> Operation:
        return dataclasses.replace(self.poll, records=[(partition, offset, self.value)])


Log = dict[int, Place]


def sends_of(transaction: Operation) -> Iterator[Operation]:
    """The sends of a transaction, in their order."""
    for number, (partition, _, value) in enumerate(transaction.records):
        yield dataclasses.replace(transaction, kind="send", start=transaction.start + number * 1e-6, partition=partition,
                                  value=value, records=[])


class Records:
    """All sends by their values, and the partitions as the clients read them."""

    def __init__(self, operations: Iterable[Operation]) -> None:
        self.sends = {done.value: done for done in operations if done.kind == "send"}
        self.transactions = [done for done in operations if done.kind == "transaction"]
        self.sends |= {send.value: send for transaction in self.transactions for send in sends_of(transaction)}
        self.audits = [done for done in operations if done.kind == "audit" and done.result == "ok"]
        auditors = {done.process for done in self.audits}
        # What the auditor read at the end, and what any other client read before.
        self.final: dict[str, Log] = collections.defaultdict(dict)
        self.seen: dict[str, Log] = collections.defaultdict(dict)
        self.rewritten: list[Finding] = []
        for done in operations:
            if done.kind == "poll":
                self.enter(done, self.final if done.process in auditors else self.seen)

    def enter(self, poll: Operation, logs: dict[str, Log]) -> None:
        for partition, offset, value in poll.records:
            here = Place(value, poll)
            first = logs[partition].setdefault(offset, here)
            if first.value != value:
                self.rewritten.append(rewritten(partition, offset, first, here))


def rewritten(partition: str, offset: int, first: Place, second: Place) -> Finding:
    return Finding("rewritten", f"{partition} has two records at offset {offset}",
                   (first.operation(partition, offset), second.operation(partition, offset)))


def taken_back(records: Records) -> Iterator[Finding]:
    """What a client read stays where it was."""
    for partition, log in records.seen.items():
        for offset, place in log.items():
            final = records.final[partition].get(offset)
            if final is None:
                text = f"{partition} has no record at offset {offset} any more, where a client read one"
                yield Finding("taken back", text, (place.operation(partition, offset), *records.audits))
            elif final.value != place.value:
                yield rewritten(partition, offset, place, final)


def lost(records: Records) -> Iterator[Finding]:
    """Each acknowledged record is at its offset."""
    found = {place.value: (partition, offset) for partition, log in records.final.items()
             for offset, place in log.items()}
    for send in records.sends.values():
        if send.result != "ok":
            continue
        if send.value not in found:
            yield Finding("lost", f"an acknowledged record of {send.partition} is missing", (send, *records.audits))
            continue
        partition, offset = found[send.value]
        # librdkafka does not know the offset when only a later batch was acknowledged.
        expected = offset if send.offset == -1 else send.offset
        if records.final[send.partition].get(expected, Place("", send)).value != send.value:
            place = records.final[partition][offset]
            text = f"acknowledged at {send.offset} of {send.partition}, found at {offset} of {partition}"
            yield Finding("misplaced", text, (send, place.operation(partition, offset)))


def invented(records: Records) -> Iterator[Finding]:
    """Each record that a client read was sent with this value, and the send was not refused."""
    for logs in (records.seen, records.final):
        for partition, log in logs.items():
            for offset, place in log.items():
                send = records.sends.get(place.value)
                read = place.operation(partition, offset)
                if send is None:
                    yield Finding("changed", f"{partition} has a record at {offset} that no client sent", (read,))
                elif send.result == "fail":
                    yield Finding("refused", f"{partition} has a refused record at {offset}", (send, read))


def doubled(records: Records) -> Iterator[Finding]:
    first: dict[str, tuple[str, int]] = {}
    for partition, log in records.final.items():
        for offset, place in sorted(log.items()):
            there = first.setdefault(place.value, (partition, offset))
            if there != (partition, offset):
                yield Finding("doubled", f"one record is at {there[1]} of {there[0]} and at {offset} of {partition}",
                              (records.final[there[0]][there[1]].operation(*there), place.operation(partition, offset)))


def torn(records: Records) -> Iterator[Finding]:
    """All records of a transaction are there, or none."""
    found = {place.value for log in records.final.values() for place in log.values()}
    for transaction in records.transactions:
        there = [value in found for _, _, value in transaction.records]
        if transaction.result == "info" and any(there) and not all(there):
            text = f"{sum(there)} of {len(there)} records of a transaction are there"
            yield Finding("torn", text, (transaction, *records.audits))


def disorder(records: Records) -> Iterator[Finding]:
    """A partition has the records of a producer in the order of their sends, and no record before one that was
    acknowledged before its send began."""
    for partition, log in records.final.items():
        newest: Operation | None = None
        newest_of: dict[str, Operation] = {}
        for offset, place in sorted(log.items()):
            send = records.sends.get(place.value)
            if send is None:
                continue
            before = newest_of.get(send.process)
            if before and send.start < before.start:
                text = f"{partition} has a record of {send.process} at {offset}, after one that was sent later"
                yield Finding("disorder", text, (send, before))
            elif newest and send.result == "ok" and send.end < newest.start:
                text = f"{partition} has a record at {offset}, after one whose send began after its acknowledgement"
                yield Finding("disorder", text, (send, newest))
            newest_of[send.process] = send
            newest = send if newest is None or send.start > newest.start else newest


def check(operations: list[Operation]) -> list[Finding]:
    records = Records(operations)
    if not records.audits:
        return [Finding("unaudited", "no client has read all partitions to their ends", ())]
    findings = list(records.rewritten)
    for rule in (taken_back, lost, invented, doubled, torn, disorder):
        findings += rule(records)
    # Between the records of transactions, offsets belong to markers and to records that readers do not get.
    visible = {partition: sorted(log) for partition, log in records.final.items()} if records.transactions else None
    return findings + [Finding(*violation) for violation in positions.violations(operations, visible)]
