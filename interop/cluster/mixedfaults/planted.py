"""Shows that check.py accepts correct results, and finds each anomaly: every case changes one correct example."""
from collections.abc import Callable

from check import check
from model import COMPACTED, TRIMMED, History, Outcome, Partition, Read, Record, Replica, Served, Write

PLAIN, TABLE, TAIL = Partition("plain", 0), Partition(COMPACTED, 0), Partition(TRIMMED, 0)
# Partition, offset, id, key and transaction. Ids that begin with `delete` are tombstones; those with `unanswered` got no
# acknowledgement.
WRITES = (
    (PLAIN, 0, "first", "a", None), (PLAIN, 1, "second", "a", None), (PLAIN, 2, "unanswered", "a", None),
    (PLAIN, 3, "paid", "a", "committed"), (PLAIN, 5, "cancelled", "a", "aborted"),
    (PLAIN, 7, "debit", "a", "unknown"), (PLAIN, 8, "credit", "a", "unknown"), (PLAIN, 10, "last", "a", None),
    (TABLE, 0, "old", "kept", None), (TABLE, 1, "new", "kept", None), (TABLE, 2, "opened", "closed", None),
    (TABLE, 3, "delete-closed", "closed", None), (TABLE, 4, "delete-kept", "kept", "aborted"),
    (TABLE, 6, "undone", "other", "aborted"),
    (TAIL, 0, "expired", "a", None), (TAIL, 1, "expiring", "a", None), (TAIL, 2, "current", "a", None),
)


class Example:
    """A history, and two replicas of each partition. The methods change the second one."""

    def __init__(self) -> None:
        self.history = History(
            outcomes={outcome.value: outcome for outcome in Outcome},
            groups={"alone": None, **{f"of-{outcome.value}": outcome.value for outcome in Outcome}},
            requested_starts={TAIL: 2}, confirmed_starts={TAIL: 1})
        self.offsets: dict[str, int] = {}
        logs: dict[Partition, dict[int, Record]] = {PLAIN: {}, TABLE: {}, TAIL: {}}
        for sequence, (partition, offset, name, key, transaction) in enumerate(WRITES):
            record = Record(name, key, None if name.startswith("delete") else "value")
            acknowledged = None if name == "unanswered" else offset
            self.history.writes[name] = Write(partition, record, "writer", sequence, transaction, acknowledged)
            self.offsets[name] = offset
            if transaction != "aborted" and name != "expired":
                logs[partition][offset] = record
        self.second = {partition: dict(log) for partition, log in logs.items()}
        self.served = Served(
            [Replica(partition, broker, of[partition]) for broker, of in ((1, logs), (2, self.second)) for partition in logs],
            [{"alone", "of-committed", "of-unknown"}])

    def remove(self, *names: str) -> None:
        for name in names:
            del self.second[self.history.writes[name].partition][self.offsets[name]]

    def remove_everywhere(self, *names: str) -> None:
        for replica in self.served.replicas:
            for offset in [offset for offset, record in replica.records.items() if record.id in names]:
                del replica.records[offset]

    def add(self, name: str, offset: int | None = None) -> None:
        write = self.history.writes[name]
        self.second[write.partition][self.offsets[name] if offset is None else offset] = write.record

    def read(self, *names: str) -> None:
        for name in names:
            write = self.history.writes[name]
            self.history.reads.add(Read(write.partition, self.offsets[name], write.record))


def abort_the_unknown(example: Example) -> None:
    example.remove_everywhere("debit", "credit")
    example.served.groups[0].remove("of-unknown")


def move_the_last(example: Example) -> None:
    example.remove("last")
    example.add("last", 11)


def lose_what_was_read(example: Example) -> None:
    example.read("first", "second", "unanswered")
    example.remove_everywhere("unanswered")


def send_in_another_order(example: Example) -> None:
    example.history.writes["first"].sequence = len(WRITES)


# What happens, the only kind of finding that it must cause, and the change.
CASES: tuple[tuple[str, str | None, Callable[[Example], object]], ...] = (
    ("nothing", None, lambda it: None),
    ("the group reads", None, lambda it: it.read("first", "second", "unanswered", "paid", "new", "current")),
    ("old values are compacted", None, lambda it: it.remove("old", "opened")),
    ("a tombstone expires after its value", None, lambda it: it.remove("opened", "delete-closed")),
    ("an unconfirmed DeleteRecords takes effect", None, lambda it: it.remove("expiring")),
    ("an unanswered record does not exist", None, lambda it: it.remove_everywhere("unanswered")),
    ("an unconfirmed transaction is aborted", None, abort_the_unknown),
    ("an acknowledged record is missing", "lost record", lambda it: it.remove("second")),
    ("a committed record is missing", "lost record", lambda it: it.remove("paid")),
    ("a record that was read is missing", "lost record", lose_what_was_read),
    ("DeleteRecords removes too much", "lost record", lambda it: it.remove("expiring", "current")),
    ("a key has its old value", "lost record", lambda it: it.remove("new")),
    ("an aborted tombstone deletes a key", "lost record", lambda it: it.remove("old", "new")),
    ("a tombstone expires before its value", "deleted key", lambda it: it.remove("delete-closed")),
    ("a record returns after DeleteRecords", "deleted record", lambda it: it.add("expired")),
    ("a replica serves an aborted record", "aborted record", lambda it: it.add("cancelled")),
    ("compaction reveals an aborted record", "aborted record", lambda it: it.add("undone")),
    ("the group gets an aborted record", "aborted record", lambda it: it.read("undone")),
    ("a record is there twice", "duplicate", lambda it: it.add("last", 11)),
    ("a record has moved", "wrong offset", move_the_last),
    ("records have changed places", "wrong order", send_in_another_order),
    ("a value has changed", "changed record", lambda it: it.second[PLAIN].update({0: Record("first", "a", "other")})),
    ("no producer wrote a record", "foreign record", lambda it: it.second[PLAIN].update({11: Record("?", "a", "value")})),
    ("only one replica has an unanswered record", "replicas differ", lambda it: it.remove("unanswered")),
    ("half of a transaction is there", "torn transaction", lambda it: it.remove_everywhere("credit")),
    ("a transaction has only its offset", "torn transaction", lambda it: it.remove_everywhere("debit", "credit")),
    ("a transaction lacks its offset", "torn transaction", lambda it: it.served.groups[0].remove("of-unknown")),
    ("the group leaves a gap", "skipped record", lambda it: it.read("second")),
    ("a group has lost its offset", "lost offset", lambda it: it.served.groups[0].remove("alone")),
    ("an aborted offset counts", "aborted offset", lambda it: it.served.groups[0].add("of-aborted")),
)


def test_the_check() -> None:
    for what, expected, change in CASES:
        example = Example()
        change(example)
        findings = check(example.history, example.served)
        kinds = {finding.kind for finding in findings}
        assert kinds == ({expected} if expected else set()), f"{what}: expected {expected}, but found {findings}"
    print(f"The check judges all {len(CASES)} planted cases correctly.", flush=True)
