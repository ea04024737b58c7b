"""Runs Client.java, whose arguments are a mode, the bootstrap address and a topic.

| Mode | Work | Lines |
|---|---|---|
| `read ISOLATION` | reads all partitions from their starts to their ends | partition, offset, key, CRC-32 of the value |
| `follow`, `share` | reads until its input ends; `share` in a share group that is named like the topic | the same |
| `transact` | writes short and long transactions, and aborts a third | key, outcome, records in each partition |
"""
import collections
import os
import pathlib
import subprocess
from typing import NamedTuple, Self

from jvm import FRUGAL, INTEROP
from wait import PATIENCE, wait_for

ISOLATIONS = ("read_committed", "read_uncommitted")


class Seen(NamedTuple):
    offset: int
    key: str
    checksum: int


# The records of each partition.
Reading = dict[int, list[Seen]]


class Java:
    """`with Java(...)` runs the program, and expects that it ends without an error."""

    def __init__(self, home: pathlib.Path, mode: str, bootstrap: str, topic: str, *more: str) -> None:
        self.output = home / f"{'-'.join((mode, topic, *more))}.out"
        self.errors = self.output.with_suffix(".err")
        line = ["java", "-Xmx256M", *FRUGAL, f"-Dlog4j2.configurationFile={INTEROP}/lib/kafka-tools/log4j2.xml", "-cp",
                f"{os.environ['TIERED_WORK']}/classes:{os.environ['INTEROP_BROKER']}/*", "Client", mode, bootstrap, topic, *more]
        with open(self.output, "w") as output, open(self.errors, "w") as errors:
            self.process = subprocess.Popen(line, stdin=subprocess.PIPE, stdout=output, stderr=errors)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        try:
            if kind is None:
                self.process.communicate(timeout=PATIENCE)
                self.check()
        finally:
            self.process.kill()
            self.process.wait()

    def check(self) -> None:
        assert not self.process.poll(), f"{self.output.stem} has failed:\n{self.errors.read_text()[-3000:]}"

    def lines(self) -> list[list[str]]:
        """The words of all complete lines so far."""
        self.check()
        return [line.split() for line in self.output.read_text().split("\n")[:-1]]

    def records(self) -> Reading:
        found: Reading = collections.defaultdict(list)
        for partition, offset, key, checksum in self.lines():
            found[int(partition)].append(Seen(int(offset), key, int(checksum)))
        return found

    def outcomes(self) -> dict[str, tuple[bool, int]]:
        """For each transaction that has ended: whether it is committed, and its number of records in each partition."""
        return {key: (outcome == "committed", int(count)) for key, outcome, count in self.lines()}


def read_both_ways(home: pathlib.Path, bootstrap: str, topic: str) -> tuple[Reading, Reading]:
    """The topic with read_committed, and then with read_uncommitted."""
    def read(isolation: str) -> Reading:
        with Java(home, "read", bootstrap, topic, isolation) as reader:
            pass
        return reader.records()

    return read(ISOLATIONS[0]), read(ISOLATIONS[1])


def check_transactions(writer: Java, ended: dict[str, tuple[bool, int]], readings: tuple[Reading, Reading]) -> None:
    """The transactions that had `ended` before the readings are complete, and read_committed has exactly the records of
    committed transactions."""
    committed, everything = readings
    keys = {record.key for records in everything.values() for record in records}
    wait_for("the transactions that were read have ended", lambda: keys <= writer.outcomes().keys())
    outcomes = writer.outcomes()
    for partition, records in everything.items():
        counts = collections.Counter(record.key for record in records)
        wrong = {key: (count, counts[key]) for key, (_, count) in ended.items() if counts[key] != count}
        assert not wrong, f"partition {partition}: records of transactions, written and read: {wrong}"
        expected = [record for record in records if outcomes[record.key][0]]
        assert committed[partition], f"partition {partition} has no committed records"
        check_prefix(f"read_committed of partition {partition}", committed[partition], expected)


def check_prefix(what: str, first: list[Seen], whole: list[Seen]) -> None:
    difference = next(((one, other) for one, other in zip(first, whole) if one != other), None)
    assert difference is None, f"{what}: {difference}"
    assert len(first) <= len(whole), f"{what}: {first[len(whole)]} is missing"
