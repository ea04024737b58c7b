"""Anomalies that are planted into a correct history: each must be found, by the rule that names it."""
import copy
import dataclasses
from collections.abc import Callable, Iterable

from check import check
from operations import Operation, Read, Result

HERE, THERE = "history-0", "history-1"
SENT = 6


def value(number: int) -> str:
    return f"writer/{number}"


def reads(offsets: Iterable[int]) -> list[Read]:
    return [(HERE, offset, value(offset)) for offset in offsets]


class History:
    """A writer sends six records; a reader, two members of a group and the audit read them."""

    def __init__(self) -> None:
        self.operations: list[Operation] = []
        self.sends = [self.add("send", "writer", partition=HERE, value=value(number), offset=number)
                      for number in range(SENT)]
        self.add("assign", "reader", offsets={HERE: 0})
        self.first_poll = self.add("poll", "reader", records=reads(range(3)))
        self.add("ends", "reader", offsets={HERE: 3})
        self.second_poll = self.add("poll", "reader", records=reads(range(3, SENT)))
        self.ends = self.add("ends", "reader", offsets={HERE: SENT})
        self.members = [self.member("member-1", 0, 3), self.member("member-2", 3, SENT)]
        self.committed = self.add("committed", "member-3", group="group", offsets={HERE: SENT})
        self.add("assign", "audit", offsets={HERE: 0, THERE: 0})
        self.final_poll = self.add("poll", "audit", records=reads(range(SENT)))
        self.audit = self.add("audit", "audit", offsets={HERE: SENT, THERE: 0})

    def add(self, kind: str, process: str, **fields: object) -> Operation:
        now = float(len(self.operations))
        done = Operation(kind=kind, process=process, start=now, end=now + 0.5, **fields)  # type: ignore[arg-type]
        self.operations.append(done)
        return done

    def member(self, process: str, first: int, end: int) -> tuple[Operation, Operation]:
        """Returns the poll and the commit."""
        self.add("committed", process, group="group", offsets={HERE: first})
        self.add("assign", process, offsets={HERE: first})
        return (self.add("poll", process, group="group", records=reads(range(first, end))),
                self.add("commit", process, group="group", offsets={HERE: end}))

    def rules(self) -> set[str]:
        return {finding.rule for finding in check(self.operations)}


# Each function plants the anomaly that it is named after.

def lost(history: History) -> None:
    """The log ends early, and no consumer had read the last record."""
    history.second_poll.records.pop()
    history.members[1][0].records.pop()
    history.final_poll.records.pop()


def taken_back(history: History) -> None:
    """A client read a record whose send has no answer; later it is gone."""
    history.sends[-1].result = "info"
    history.final_poll.records.pop()


def rewritten(history: History) -> None:
    history.sends[-1].result = history.sends[-2].result = "info"
    history.final_poll.records[-2:] = [(HERE, SENT - 2, value(SENT - 1)), (HERE, SENT - 1, value(SENT - 2))]


def changed(history: History) -> None:
    for poll in (history.second_poll, history.members[1][0], history.final_poll):
        poll.records[-1] = (HERE, SENT - 1, "writer/?")


def refused(history: History) -> None:
    history.sends[2].result = "fail"


def doubled(history: History) -> None:
    history.final_poll.records.append((HERE, SENT, value(SENT - 1)))


def misplaced(history: History) -> None:
    history.sends[2].offset = 1


def misplaced_partition(history: History) -> None:
    history.sends[2].partition = THERE


def disorder(history: History) -> None:
    """The broker acknowledged two records of one producer at each other's offsets."""
    history.sends[3].value, history.sends[4].value = history.sends[4].value, history.sends[3].value
    history.sends[3].offset, history.sends[4].offset = 4, 3


def disorder_of_two_producers(history: History) -> None:
    disorder(history)
    history.sends[3].process = "writer-2"


def skipped(history: History) -> None:
    del history.second_poll.records[1]


def repeated(history: History) -> None:
    history.second_poll.records[:0] = reads([2])


def truncated(history: History) -> None:
    history.second_poll.detail = "_AUTO_OFFSET_RESET"


def watermark(history: History) -> None:
    history.ends.offsets[HERE] = SENT - 1


def watermark_of_the_audit(history: History) -> None:
    """Without an answer to the last sends, only the watermark shows that records are gone."""
    history.ends.offsets[HERE] = SENT + 1


def committed(history: History) -> None:
    history.committed.offsets[HERE] = 3


def committed_is_gone(history: History) -> None:
    history.committed.offsets[HERE] = 0


def passed_over(history: History) -> None:
    """The second member began too late."""
    del history.members[1][0].records[0]


def transaction(history: History, result: Result) -> None:
    """The last two records are a transaction, and its marker comes before them."""
    records = [(HERE, -1, value(number)) for number in (SENT - 2, SENT - 1)]
    history.operations = [done for done in history.operations if done not in history.sends[-2:]]
    for done in history.operations:
        done.records = [(HERE, offset + (offset >= SENT - 2), text) for _, offset, text in done.records]
        done.offsets = {place: end + (end == SENT) for place, end in done.offsets.items()}
    last = history.sends[-1]
    history.operations.append(dataclasses.replace(last, kind="transaction", value="", partition="", offset=-1, result=result,
                                                  start=history.sends[-2].start, records=records))


def aborted_and_read(history: History) -> None:
    transaction(history, "fail")


def committed_and_lost(history: History) -> None:
    transaction(history, "ok")
    for poll in (history.second_poll, history.members[1][0], history.final_poll):
        poll.records.pop()


def torn(history: History) -> None:
    transaction(history, "info")
    for poll in (history.second_poll, history.members[1][0], history.final_poll):
        poll.records.pop()


def unaudited(history: History) -> None:
    history.audit.result = "info"


PLANTED: dict[Callable[[History], None], str] = {
    lost: "lost", taken_back: "taken back", rewritten: "rewritten", changed: "changed", refused: "refused",
    doubled: "doubled", misplaced: "misplaced", misplaced_partition: "misplaced", disorder: "disorder",
    disorder_of_two_producers: "disorder", skipped: "skipped", repeated: "repeated", truncated: "truncated",
    watermark: "watermark", watermark_of_the_audit: "watermark", committed: "committed",
    committed_is_gone: "committed", passed_over: "passed over", unaudited: "unaudited",
    aborted_and_read: "refused", committed_and_lost: "lost", torn: "torn"}


# Allowed histories must pass.

def nothing(history: History) -> None:
    del history


def unanswered_and_absent(history: History) -> None:
    """A send without an answer may have appended nothing."""
    history.add("send", "writer", result="info", partition=HERE, value=value(SENT))


def unanswered_and_there(history: History) -> None:
    history.sends[2].result, history.sends[2].offset = "info", -1


def acknowledged_without_offset(history: History) -> None:
    history.sends[2].offset = -1


def late_commit(history: History) -> None:
    """A commit without an answer took effect after a later one."""
    late = copy.copy(history.members[0][1])
    late.result, late.offsets = "info", {HERE: 2}
    history.operations.append(late)
    history.committed.offsets[HERE] = 2


def concurrent_sends(history: History) -> None:
    """Two producers sent at the same time: either order is right."""
    disorder_of_two_producers(history)
    history.sends[3].end = history.sends[4].end = history.sends[4].end + 1


def committed_transaction(history: History) -> None:
    transaction(history, "ok")


def unanswered_transaction(history: History) -> None:
    transaction(history, "info")


ALLOWED = (nothing, committed_transaction, unanswered_transaction, unanswered_and_absent, unanswered_and_there, acknowledged_without_offset, late_commit, concurrent_sends)


def check_all() -> None:
    for plant, rule in PLANTED.items():
        history = History()
        plant(history)
        assert rule in history.rules(), f"{plant.__name__}: found {history.rules()}"
    for allow in ALLOWED:
        history = History()
        allow(history)
        assert not history.rules(), f"{allow.__name__}: found {history.rules()}"
    print(f"{len(PLANTED)} planted anomalies are found, {len(ALLOWED)} correct histories have no findings", flush=True)
