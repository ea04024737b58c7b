"""Producers and consumers of librdkafka that keep ledgers."""
import functools
import itertools
import time
from collections.abc import Mapping, Sequence
from typing import Any, Self

from confluent_kafka import Consumer, KafkaError, Message, Producer, TopicPartition

from ledger import Ledger, Position

# librdkafka sometimes stops serving a partition whose leader was missing from the metadata for a moment. A client that makes
# no progress for this many seconds is replaced; a partition that is really unavailable still fails the run.
STALL = 15


def client_settings(bootstrap: str) -> dict[str, Any]:
    """A client finds restarted nodes at once."""
    return {"bootstrap.servers": bootstrap, "log_level": 0, "reconnect.backoff.ms": 50, "reconnect.backoff.max.ms": 100,
            "retry.backoff.ms": 50, "retry.backoff.max.ms": 100, "topic.metadata.refresh.interval.ms": 250,
            "metadata.max.age.ms": 900_000, "metadata.recovery.strategy": "none", "enable.metrics.push": False}


class Writer:
    """An idempotent producer. It repeats each record until it is acknowledged, also after a restart, so the offsets of its
    records follow each other."""

    SETTINGS: Mapping[str, Any] = {"enable.idempotence": True, "message.timeout.ms": 0}
    # Maximum number of records of a partition without a response. With more, a refused batch can make the next one
    # out of order. Then librdkafka bumps its epoch, and duplicates records that had no response.
    WINDOW = 1

    def __init__(self, bootstrap: str, ledgers: Sequence[Ledger], acks: int = -1) -> None:
        self.settings = {**client_settings(bootstrap), "linger.ms": 0, "acks": acks, **self.SETTINGS}
        self.producer, self.ledgers, self.turns = Producer(self.settings), ledgers, itertools.cycle(ledgers)
        for ledger in ledgers:
            ledger.is_idempotent = "enable.idempotence" in self.SETTINGS
        # For each partition: numbers of records that were sent and answered; number and offset of the last acknowledged one.
        self.sent, self.answered = [0] * len(ledgers), [0] * len(ledgers)
        self.newest, self.offsets = [-1] * len(ledgers), [-1] * len(ledgers)
        # When each record without a response was sent, oldest first.
        self.pending: dict[tuple[int, int], float] = {}

    def poll(self) -> int:
        """Handles responses. Returns the number of records without one."""
        self.producer.poll(0)
        if self.pending and time.monotonic() - next(iter(self.pending.values())) > STALL:
            print(f"replacing the producer of {self.ledgers[0].topic}", flush=True)
            self.producer.purge()
            self.producer.flush()
            self.producer = Producer(self.settings)
        return len(self.pending)

    def send(self, count: int) -> None:
        """Polls, and sends a record to each of the next `count` partitions whose window allows it."""
        self.poll()
        for ledger in itertools.islice(self.turns, count):
            number = self.sent[ledger.partition]
            if number - self.answered[ledger.partition] < self.WINDOW:
                self.sent[ledger.partition] += 1
                self.pending[ledger.partition, number] = time.monotonic()
                self.producer.produce(ledger.topic, ledger.value(number), str(number), ledger.partition,
                                      on_delivery=functools.partial(self.delivered, ledger, number))

    def delivered(self, ledger: Ledger, number: int, error: KafkaError | None, message: Message) -> None:
        self.answered[ledger.partition] += 1
        del self.pending[ledger.partition, number]
        if error is None:
            offset = message.offset()
            assert offset is not None, f"{ledger}: record {number} was acknowledged without an offset"
            self.acknowledged(ledger, number, offset)
            self.newest[ledger.partition], self.offsets[ledger.partition] = number, offset
        elif ledger.is_idempotent:
            is_purged = error.code() in (KafkaError._PURGE_QUEUE, KafkaError._PURGE_INFLIGHT)
            assert is_purged, f"{ledger}: record {number} was refused: {error}"

    def acknowledged(self, ledger: Ledger, number: int, offset: int) -> None:
        # Only records of a replaced producer may be missing in between.
        last = self.offsets[ledger.partition]
        is_next = last < offset <= last + number - self.newest[ledger.partition]
        assert is_next, f"{ledger}: record {number} got offset {offset} after {last}, so records are lost or duplicated"
        ledger.note(offset, number)

    def behind(self, numbers: Sequence[int]) -> list[str]:
        """The partitions that have acknowledged no record with at least this number."""
        return [str(ledger) for ledger, newest, number in zip(self.ledgers, self.newest, numbers) if newest < number]


class PlainWriter(Writer):
    """A producer without idempotence and retries. A record without a response may be in the log or not."""

    SETTINGS: Mapping[str, Any] = {"retries": 0}
    WINDOW = 8

    def acknowledged(self, ledger: Ledger, number: int, offset: int) -> None:
        ledger.note(offset, number)


class LosingWriter(PlainWriter):
    """Counts lost records, for each partition: their offsets are given to others."""

    WINDOW = 1

    def __init__(self, bootstrap: str, ledgers: Sequence[Ledger]) -> None:
        super().__init__(bootstrap, ledgers)
        self.lost = [0] * len(ledgers)

    def acknowledged(self, ledger: Ledger, number: int, offset: int) -> None:
        self.lost[ledger.partition] += max(0, self.offsets[ledger.partition] + 1 - offset)


class Reader:
    """A consumer with read_committed. It begins at `offsets`, or at 0."""

    def __init__(self, bootstrap: str, ledgers: Sequence[Ledger], offsets: Sequence[int] = ()) -> None:
        starts = offsets or [0] * len(ledgers)
        self.positions = {(ledger.topic, ledger.partition): Position(ledger, start) for ledger, start in zip(ledgers, starts)}
        self.settings = {**client_settings(bootstrap), "group.id": "unused", "enable.auto.commit": False,
                         "auto.offset.reset": "error", "check.crcs": True, "fetch.wait.max.ms": 100,
                         "fetch.error.backoff.ms": 50, "fetch.queue.backoff.ms": 10}
        self.connect()

    def connect(self) -> None:
        self.consumer, self.connected = Consumer(self.settings), time.monotonic()
        self.consumer.assign([TopicPartition(*name, position.offset) for name, position in self.positions.items()])

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.consumer.close()

    def poll(self, seconds: float = 0) -> None:
        for message in self.consumer.consume(10_000, seconds):
            if (error := message.error()) is None:
                self.positions[message.topic() or "", message.partition() or 0].advance(message)
            else:
                is_lost = error.code() in (KafkaError._AUTO_OFFSET_RESET, KafkaError._LOG_TRUNCATION, KafkaError._BAD_MSG)
                assert not is_lost, f"{message.topic()}-{message.partition()}: {error}"

    def catch_up(self, seconds: float = 0) -> list[str]:
        """Polls. Returns the partitions of which the reader has not seen everything that was known at its start."""
        self.poll(seconds)
        behind = [f"{it.ledger} at {it.offset} of {it.goal}" for it in self.positions.values() if it.offset < it.goal]
        if behind and time.monotonic() - self.connected > STALL:
            print(f"replacing the consumer of {behind[0]}", flush=True)
            self.consumer.close()
            self.connect()
        return behind
