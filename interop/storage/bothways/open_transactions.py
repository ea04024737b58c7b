"""Transactions that are open when a broker stops. On the next broker their producers continue with the epochs and sequence
numbers that they have, and end them.

| Name | On the next broker |
|---|---|
| `commit` | more records, to old and new partitions, more offsets, then a commit |
| `abort` | the same, then an abort |
| `fence` | another producer gets the transactional id; the old one is refused; the new one commits a transaction |

Each of them exists twice: with the requests of clients before `transaction.version` 2, which add partitions and offsets to
the transaction first, and with those of newer clients.
"""
import dataclasses
import time

import served
from batches import batch
from connection import Connection
from coordinators import Coordinators
from topics import RECENTLY
from wait import wait_for

TOPIC = "open"
# In an order that a sorted list does not have.
FIRST_PARTITIONS, MORE_PARTITIONS = (3, 4, 0), (4, 2, 1)
TRANSACTIONAL = 16
TIMEOUT_MS = 900_000
INVALID_PRODUCER_EPOCH, PRODUCER_FENCED = 47, 90
HOW = ("commit", "abort", "fence")


@dataclasses.dataclass
class Versions:
    """The newest versions of the requests that a client uses."""
    produce: int
    offsets: int
    end: int
    adds_first: bool


CLIENTS = {"old": Versions(11, 4, 4, True), "new": Versions(12, 5, 5, False)}


@dataclasses.dataclass
class Transaction:
    """A transaction and its producer."""
    how: str
    client: str
    id: int = -1
    epoch: int = -1
    is_begun: bool = False
    # The next sequence number by partition.
    sequences: dict[int, int] = dataclasses.field(default_factory=dict)
    # The offset of the first record of this transaction by partition.
    first_offsets: dict[int, int] = dataclasses.field(default_factory=dict)

    @property
    def name(self) -> str:
        return f"open-{self.how}-{self.client}"

    @property
    def group(self) -> str:
        return f"group-{self.name}"

    def identity(self) -> dict:
        return {"transactional_id": self.name, "producer_id": self.id, "producer_epoch": self.epoch}

    def init(self, to: Coordinators) -> None:
        answer = to.ask("InitProducerId", 5, transactional_id=self.name, transaction_timeout_ms=TIMEOUT_MS)
        assert answer["producer_id"] != self.id or answer["producer_epoch"] > self.epoch, (self, answer)
        self.id, self.epoch, self.is_begun = answer["producer_id"], answer["producer_epoch"], False
        self.sequences, self.first_offsets = {}, {}

    def write(self, to: Coordinators, partitions: tuple[int, ...], offset: int) -> None:
        """Records in each partition, and offsets of a group."""
        versions = CLIENTS[self.client]
        if versions.adds_first and not self.is_begun:
            # Also those that get their first records from the next broker.
            both = [*FIRST_PARTITIONS, *MORE_PARTITIONS]
            to.ask("AddPartitionsToTxn", 3, **self.identity(), topics=[{"name": TOPIC, "partitions": both}])
            to.ask("AddOffsetsToTxn", 3, **self.identity(), group_id=self.group)
        self.is_begun = True
        for partition in partitions:
            answer = to.ask("ProduceInTransaction", versions.produce, **self.records(partition))
            base_offset = answer["topics"][0]["partitions"][0]["base_offset"]
            self.first_offsets.setdefault(partition, base_offset)
            self.sequences[partition] = self.sequences.get(partition, 0) + 2
        to.ask("TxnOffsetCommit", versions.offsets, **self.offsets(offset))

    def records(self, partition: int) -> dict:
        sequence = self.sequences.get(partition, 0)
        records = batch([RECENTLY, RECENTLY + 1], self.id, self.epoch, sequence, attributes=TRANSACTIONAL)
        return {"transactional_id": self.name, "acks": -1, "timeout_ms": 30_000, "topics": [
            {"name": TOPIC, "partitions": [{"index": partition, "records": records}]}]}

    def offsets(self, offset: int) -> dict:
        return self.identity() | {"group_id": self.group, "topics": [{"name": "groups", "partitions": [
            {"partition_index": partition, "committed_offset": offset + partition, "committed_metadata": self.name}
            for partition in range(2)]}]}

    def end(self, to: Coordinators, committed: bool) -> None:
        version = CLIENTS[self.client].end
        answer = to.ask("EndTxn", version, **self.identity(), committed=committed)
        if "producer_epoch" in answer:
            assert (answer["producer_id"], answer["producer_epoch"]) == (self.id, self.epoch + 1), (self, answer)
            self.epoch, self.sequences = answer["producer_epoch"], {}
        self.is_begun, self.first_offsets = False, {}

    def expect_fenced(self, to: Coordinators) -> None:
        """Another producer has the transactional id."""
        versions = CLIENTS[self.client]
        for api, version, body in (("ProduceInTransaction", versions.produce, self.records(FIRST_PARTITIONS[0])),
                                   ("TxnOffsetCommit", versions.offsets, self.offsets(0)),
                                   ("EndTxn", versions.end, self.identity() | {"committed": True})):
            found = to.refused(api, version, **body)
            assert found and found <= {INVALID_PRODUCER_EPOCH, PRODUCER_FENCED}, (self, api, found)


def resume(connection: Connection, bootstrap: str, before: list[Transaction], offset: int) -> list[Transaction]:
    """Ends the transactions that the last broker left open, and leaves others open."""
    to = Coordinators(bootstrap)
    for key_type in (0, 1):
        to.ask("FindCoordinator", 3, key="open", key_type=key_type)
    aborted: dict[int, set] = {partition: set() for partition in range(served.topics(connection)[TOPIC][1])}
    for transaction in before:
        resume_with(to, transaction, offset, aborted)
    wait_until_ended(to, connection)
    check_aborted(connection, aborted)
    transactions = before or [Transaction(how, client) for how in HOW for client in CLIENTS]
    for transaction in transactions:
        if transaction.id == -1:
            transaction.init(to)
        transaction.write(to, FIRST_PARTITIONS, offset + 10)
    return transactions


def resume_with(to: Coordinators, transaction: Transaction, offset: int, aborted: dict[int, set]) -> None:
    committed_before = committed(to, transaction.group)
    if transaction.how == "fence":
        old = dataclasses.replace(transaction)
        transaction.init(to)
        old.expect_fenced(to)
        note(old, aborted)
    transaction.write(to, MORE_PARTITIONS, offset)
    is_commit = transaction.how != "abort"
    if not is_commit:
        note(transaction, aborted)
    transaction.end(to, is_commit)
    wanted = [offset, offset + 1] if is_commit else committed_before
    # Waits for the marker.
    for _ in range(600):
        found = committed(to, transaction.group)
        if found == wanted:
            return
        time.sleep(0.05)
    raise AssertionError(f"{transaction}: the offsets are {found}, not {wanted}")


def note(transaction: Transaction, aborted: dict[int, set]) -> None:
    for partition, first in transaction.first_offsets.items():
        aborted[partition].add((transaction.id, first))


def committed(to: Coordinators, group: str) -> list[int]:
    answer = to.ask("OffsetFetch", 8, groups=[{"group_id": group, "topics": [
        {"name": "groups", "partition_indexes": [0, 1]}]}])
    return [p["committed_offset"] for p in answer["groups"][0]["topics"][0]["partitions"]]


def wait_until_ended(to: Coordinators, connection: Connection) -> None:
    """Waits for all markers, and until the coordinator has stored that they are written."""
    def have_ended() -> bool:
        listed = to.ask("ListTransactions", 0, state_filters=["Ongoing", "PrepareCommit", "PrepareAbort"])
        partitions = range(served.topics(connection)[TOPIC][1])
        is_stable = all(served.list_offset(connection, TOPIC, partition, served.LATEST, 1)[0]
                        == served.list_offset(connection, TOPIC, partition, served.LATEST, 0)[0]
                        for partition in partitions)
        return is_stable and not listed["transaction_states"]

    wait_for("all transactions have ended", have_ended, 30)


def check_aborted(connection: Connection, aborted: dict[int, set]) -> None:
    """A fetch of committed records returns the aborted transactions."""
    topic_id = served.topics(connection)[TOPIC][0]
    for partition, expected in aborted.items():
        start = served.list_offset(connection, TOPIC, partition, served.EARLIEST)[0]
        _, found, _ = served.fetch(connection, topic_id, TOPIC, partition, start, 1)
        first = min((offset for _, offset in expected), default=None)
        recent = {one for one in found if first is not None and one[1] >= first}
        assert recent == expected, (partition, expected, found)
