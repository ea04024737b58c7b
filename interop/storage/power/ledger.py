"""What clients were told about the offsets of a partition. None of it may ever change."""
import random
from collections.abc import Sequence

from confluent_kafka import Message

# Values are parts of this.
NOISE = random.Random(0).randbytes(2 << 20)


class Ledger:
    """Records are numbered from 0 in the order in which they are sent; the number is their key."""

    def __init__(self, topic: str, partition: int, sizes: Sequence[int]) -> None:
        """The sizes of values repeat those in `sizes`."""
        self.topic, self.partition, self.sizes = topic, partition, sizes
        self.salt = random.randrange(1 << 20)
        # By offset: the numbers of records that were acknowledged or read, and the leader epochs of those that were read.
        self.numbers: dict[int, int] = {}
        self.epochs: dict[int, int | None] = {}
        # The offset after the last of them.
        self.end = 0
        # Numbers of the records of aborted transactions.
        self.aborted: set[int] = set()
        # Without idempotence, librdkafka duplicates and reorders records when leaders change, even without retries.
        self.is_idempotent = True

    def __str__(self) -> str:
        return f"{self.topic}-{self.partition}"

    def value(self, number: int) -> bytes:
        start = (self.salt + number * 7919) % (1 << 20)
        return NOISE[start:start + self.sizes[(self.salt + number) % len(self.sizes)]]

    def note(self, offset: int, number: int) -> None:
        known = self.numbers.setdefault(offset, number)
        assert known == number, f"{self}: record {known} is lost, its offset {offset} now has record {number}"
        self.end = max(self.end, offset + 1)


class Position:
    """One pass over a partition, which compares each record with the ledger."""

    def __init__(self, ledger: Ledger, offset: int) -> None:
        # The next offset, and the number of the last record.
        self.ledger, self.offset, self.number = ledger, offset, -1
        # Everything that was known when the pass began is before this offset.
        self.goal = ledger.end

    def advance(self, message: Message) -> None:
        ledger, offset, number = self.ledger, message.offset() or 0, int(message.key() or b"")
        for skipped in range(self.offset, offset):
            assert skipped not in ledger.numbers, f"{ledger}: record {ledger.numbers[skipped]} at offset {skipped} is lost"
        epoch = message.leader_epoch()
        is_new = number > self.number or not ledger.is_idempotent
        assert is_new, f"{ledger}: record {number} at offset {offset} is duplicated or out of order"
        assert number not in ledger.aborted, f"{ledger}: record {number} at offset {offset} was aborted"
        assert message.value() == ledger.value(number), f"{ledger}: record {number} at offset {offset} has another value"
        ledger.note(offset, number)
        # A producer sends a record again if it got no response. That may restore the record, but not its leader epoch.
        first = ledger.epochs.setdefault(offset, epoch)
        assert first == epoch, f"{ledger}: offset {offset} was read in epoch {first}, lost, and written again in {epoch}"
        self.offset, self.number = offset + 1, number
