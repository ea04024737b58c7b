"""Clients of librdkafka for records whose values follow from their offsets, so that a reader can check each one alone."""
import random
import threading
import zlib
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Self

from confluent_kafka import Consumer, KafkaError, Message, Producer, TopicPartition

from brokers import Brokers, Record
from producing import batch_of_values
from wait import PATIENCE, wait_for

NOISE = random.Random(1).randbytes(1 << 20)
SIZE = 500
# Between two records of a partition, in seconds.
PAUSE = 0.025
# Of a partition, so that a slow machine gets fewer records.
UNACKNOWLEDGED_MAX = 100
RESETS = (KafkaError._AUTO_OFFSET_RESET, KafkaError.OFFSET_OUT_OF_RANGE)

Place = tuple[str, int]


def value(topic: str, partition: int, offset: int, size: int = SIZE) -> bytes:
    """A tenth of it can be compressed."""
    name = f"{topic} {partition} {offset} ".encode()
    start = zlib.crc32(name) % (len(NOISE) - size)
    return (name.ljust(size // 10) + NOISE[start:start + size])[:size]


def write(brokers: Brokers, topic: str, partition: int, offsets: range, size: int = SIZE) -> None:
    """Each batch of ten waits for all replicas, so that these close their segments at the same offsets."""
    for first in offsets[::10]:
        values = [value(topic, partition, offset, size) for offset in range(first, min(first + 10, offsets.stop))]
        assert brokers.produce(topic, partition, batch_of_values(values)) == first


def check(place: Place, records: Iterable[Record], offsets: range, size: int = SIZE) -> None:
    for offset, record in zip(offsets, records, strict=True):
        assert (record.offset, record.value) == (offset, value(*place, offset, size)), (place, offset, record.value[:40])


class Worker:
    """A thread that runs inside of a `with`, and whose first fault fails the suite."""

    def __init__(self, work: Callable[[], None]) -> None:
        self.faults: list[str] = []
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self.guard, args=(work,), daemon=True)

    def guard(self, work: Callable[[], None]) -> None:
        try:
            work()
        except Exception as error:
            self.faults.append(repr(error))

    def check(self) -> None:
        assert not self.faults, f"{type(self).__name__}: {self.faults[0]}"

    def wait_for(self, what: str, holds: Callable[[], bool], seconds: float = PATIENCE) -> None:
        wait_for(what, lambda: self.faults or holds(), seconds)
        self.check()

    def __enter__(self) -> Self:
        self.thread.start()
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        self.is_over.set()
        self.thread.join(None if kind is None else 1)
        if kind is None:
            self.check()


class Writer(Worker):
    """An idempotent producer that never gives up. `sizes` are those of the values of each partition."""

    def __init__(self, bootstrap: str, sizes: Mapping[Place, int], codec: str) -> None:
        super().__init__(self.run)
        self.sizes, self.sent, self.acknowledged = sizes, 0, dict.fromkeys(sizes, 0)
        self.producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True, "message.timeout.ms": 0,
                                  "compression.type": codec, "batch.size": 40_000, "linger.ms": 50,
                                  "reconnect.backoff.max.ms": 500, "log_level": 0})

    def run(self) -> None:
        while not self.is_over.wait(PAUSE):
            self.producer.poll(0)
            if self.sent - min(self.acknowledged.values()) >= UNACKNOWLEDGED_MAX:
                continue
            for (topic, partition), size in self.sizes.items():
                self.producer.produce(topic, value(topic, partition, self.sent, size), partition=partition, on_delivery=self.note)
            self.sent += 1
        assert self.producer.flush(PATIENCE) == 0, "records were not acknowledged"

    def note(self, error: KafkaError | None, message: Any) -> None:
        place = (message.topic(), message.partition())
        # The acknowledgement of a repeated batch may have no offset.
        if error or message.offset() not in (None, self.acknowledged[place]):
            self.faults.append(f"record {self.acknowledged[place]} of {place}: offset {message.offset()}, error {error}")
        self.acknowledged[place] += 1

    def wait_for_more(self) -> None:
        before = self.sent
        self.wait_for("every partition accepts records", lambda: min(self.acknowledged.values()) > before)


class Reader(Worker):
    """A consumer that begins at offset 0 and must get every record in order. With `repeats`, it reads at most
    1,000 records a second, and begins again when it has reached all ends."""

    def __init__(self, bootstrap: str, sizes: Mapping[Place, int], repeats: bool = False) -> None:
        super().__init__(self.run)
        self.sizes, self.repeats, self.positions, self.count = sizes, repeats, dict.fromkeys(sizes, 0), 0
        self.settings = {"bootstrap.servers": bootstrap, "group.id": "unused", "enable.auto.commit": False, "log_level": 0,
                         "auto.offset.reset": "error", "enable.partition.eof": repeats, "fetch.wait.max.ms": 100,
                         "fetch.queue.backoff.ms": 10, "reconnect.backoff.max.ms": 500, "check.crcs": True,
                         "queued.min.messages": 1000}

    def run(self) -> None:
        while not self.is_over.is_set():
            consumer, unfinished = Consumer(self.settings), set(self.sizes)
            self.positions = dict.fromkeys(self.sizes, 0)
            consumer.assign([TopicPartition(*place, 0) for place in self.sizes])
            while unfinished and not self.is_over.is_set():
                for message in consumer.consume(100, 0.1):
                    self.note(message, unfinished)
                self.is_over.wait(0.1 if self.repeats else 0)
            consumer.close()

    def note(self, message: Message, unfinished: set[Place]) -> None:
        place, error = (message.topic() or "", message.partition() or 0), message.error()
        if error:
            assert error.code() not in RESETS, f"{place} at offset {self.positions.get(place)}: {error}"
            if error.code() == KafkaError._PARTITION_EOF:
                unfinished.discard(place)
            return
        offset = self.positions[place]
        assert message.offset() == offset, f"{place}: got offset {message.offset()} instead of {offset}"
        assert message.value() == value(*place, offset, self.sizes[place]), f"{place}: wrong value at offset {offset}"
        self.positions[place], self.count = offset + 1, self.count + 1

    def wait_until(self, ends: Mapping[Place, int]) -> None:
        """Waits as long as the reader makes progress."""
        def is_done() -> bool:
            return all(self.positions[place] >= end for place, end in ends.items())

        while not is_done():
            def has_moved(before: int = self.count) -> bool:
                return self.count > before or is_done()

            self.wait_for(f"librdkafka continues at {self.positions}", has_moved)
