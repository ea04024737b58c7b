"""Compares what was served with the history. It uses no cluster and no clock; planted.py tests it."""
import collections
from collections.abc import Iterator

from model import COMPACTED, Finding, History, Outcome, Partition, Record, Replica, Served, Write


class Model:
    """The records that each partition must have, before compaction and DeleteRecords."""

    def __init__(self, history: History, served: Served) -> None:
        self.history = history
        self.committed = committed_transactions(history, served)
        self.offsets = known_offsets(history)
        self.logs: dict[Partition, dict[int, Write]] = collections.defaultdict(dict)
        for name, offset in self.offsets.items():
            write = history.writes[name]
            if not self.is_aborted(write.transaction):
                self.logs[write.partition][offset] = write

    def is_aborted(self, transaction: str | None) -> bool:
        return transaction is not None and transaction not in self.committed

    def loss(self, transaction: str | None, usual_kind: str) -> str:
        """A transaction without a confirmation may be absent, but not in part."""
        is_unconfirmed = transaction is not None and self.history.outcomes[transaction] is Outcome.UNKNOWN
        return "torn transaction" if is_unconfirmed else usual_kind


def committed_transactions(history: History, served: Served) -> set[str]:
    """A transaction with an unknown outcome counts as committed if any part of it was visible."""
    records = {read.record for read in history.reads}
    for replica in served.replicas:
        records.update(replica.records.values())
    visible = {history.writes[record.id].transaction for record in records if record.id in history.writes}
    visible.update(history.groups.get(group) for groups in served.groups for group in groups)
    return {name for name, outcome in history.outcomes.items()
            if outcome is Outcome.COMMITTED or (outcome is Outcome.UNKNOWN and name in visible)}


def known_offsets(history: History) -> dict[str, int]:
    """A record must stay at the offset at which it was acknowledged or, without an acknowledgement, read."""
    offsets = {read.record.id: read.offset for read in history.reads if read.record.id in history.writes}
    return offsets | {name: write.offset for name, write in history.writes.items() if write.offset is not None}


def check(history: History, served: Served) -> list[Finding]:
    model = Model(history, served)
    findings = [*check_reads(model), *check_groups(model, served), *compare_replicas(history, served)]
    for replica in served.replicas:
        missing = check_keys if replica.partition.topic == COMPACTED else check_completeness
        for kind, details in (*check_records(model, replica), *missing(model, replica)):
            findings.append(Finding(kind, f"{replica}: {details}"))
    return findings


def check_record(model: Model, partition: Partition, offset: int, record: Record) -> Iterator[Finding]:
    """Whether anyone may see this record at this place."""
    write = model.history.writes.get(record.id)
    where = f"{record.id} at offset {offset}"
    if write is None or write.partition != partition:
        yield Finding("foreign record", f"{where} was not written to this partition")
    elif write.record != record:
        yield Finding("changed record", f"{where} is {record}, but {write.record} was written")
    elif model.is_aborted(write.transaction):
        yield Finding("aborted record", f"{where} belongs to the aborted transaction {write.transaction}")
    elif model.offsets.get(record.id, offset) != offset:
        yield Finding("wrong offset", f"{where} was at offset {model.offsets[record.id]} before")


def check_records(model: Model, replica: Replica) -> Iterator[Finding]:
    """Checks the records that the replica has."""
    start = model.history.confirmed_starts.get(replica.partition, 0)
    first_offsets: dict[str, int] = {}
    last_writes: dict[str, Write] = {}
    for offset, record in sorted(replica.records.items()):
        if first_offsets.setdefault(record.id, offset) != offset:
            yield Finding("duplicate", f"{record.id} is at the offsets {first_offsets[record.id]} and {offset}")
            continue
        yield from check_record(model, replica.partition, offset, record)
        if offset < start:
            yield Finding("deleted record", f"{record.id} at offset {offset} is below the confirmed start {start}")
        if write := model.history.writes.get(record.id):
            previous = last_writes.get(write.writer, write)
            if previous.sequence > write.sequence:
                yield Finding("wrong order", f"{record.id} at offset {offset} follows {previous.record.id}")
            last_writes[write.writer] = write


def absent(model: Model, replica: Replica) -> list[tuple[int, Write]]:
    """The writes of the model that the replica lacks, with their offsets."""
    present = {record.id for record in replica.records.values()}
    return [(offset, write) for offset, write in sorted(model.logs[replica.partition].items())
            if write.record.id not in present]


def check_completeness(model: Model, replica: Replica) -> Iterator[Finding]:
    start = model.history.requested_starts.get(replica.partition, 0)
    for offset, write in absent(model, replica):
        if offset >= start:
            yield Finding(model.loss(write.transaction, "lost record"), f"{write.record.id} at offset {offset} is missing")


def check_keys(model: Model, replica: Replica) -> Iterator[Finding]:
    """Compaction may remove all but the last record of a key, and a last tombstone once nothing precedes it."""
    last_written = {write.record.key: offset for offset, write in sorted(model.logs[replica.partition].items())}
    last_served = {record.key: (offset, record) for offset, record in sorted(replica.records.items())}
    for offset, write in absent(model, replica):
        key = write.record.key
        served_offset, served = last_served.get(key, (-1, None))
        is_replaced = offset < last_written[key] or offset < served_offset
        if is_replaced:
            continue
        if write.record.value is not None:
            yield Finding(model.loss(write.transaction, "lost record"),
                          f"{write.record.id} at offset {offset}, the last value of {key}, is missing")
        elif served is not None and served.value is not None:
            yield Finding("deleted key", f"{key} has the value of offset {served_offset}, but was deleted at offset {offset}")


def compare_replicas(history: History, served: Served) -> Iterator[Finding]:
    """The model does not say whether a record without an acknowledgement exists, but the replicas must agree on it."""
    doubtful = {name for name, write in history.writes.items() if write.offset is None and write.partition.keeps_everything}
    first: dict[Partition, tuple[Replica, set[tuple[int, str]]]] = {}
    for replica in served.replicas:
        own = {(offset, record.id) for offset, record in replica.records.items() if record.id in doubtful}
        other, others = first.setdefault(replica.partition, (replica, own))
        if own != others:
            yield Finding("replicas differ", f"{replica} and on broker {other.broker}: {sorted(own ^ others)[:5]}")


def check_reads(model: Model) -> Iterator[Finding]:
    """The group began at the start, so it has received every record up to its last one, unless that could be removed."""
    offsets: dict[Partition, set[int]] = collections.defaultdict(set)
    for partition, offset, record in model.history.reads:
        offsets[partition].add(offset)
        for kind, details in check_record(model, partition, offset, record):
            yield Finding(kind, f"{partition}, read by the group: {details}")
    for partition, received in offsets.items():
        last = max(received)
        for offset, write in model.logs[partition].items():
            if partition.keeps_everything and offset < last and offset not in received:
                yield Finding("skipped record", f"{partition}: the group did not get {write.record.id} at offset {offset}")


def check_groups(model: Model, served: Served) -> Iterator[Finding]:
    for turn, found in enumerate(served.groups, 1):
        for group, transaction in model.history.groups.items():
            if model.is_aborted(transaction) and group in found:
                yield Finding("aborted offset", f"{group} has the offset of {transaction} in turn {turn}")
            elif not model.is_aborted(transaction) and group not in found:
                yield Finding(model.loss(transaction, "lost offset"), f"{group} has no offset in turn {turn}")
