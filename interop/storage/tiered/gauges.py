"""Loads and instruments of the measurements."""
import contextlib
import multiprocessing
import pathlib
import time
from collections.abc import Callable, Iterator
from typing import Any

from confluent_kafka import Consumer, TopicPartition

from brokers import Brokers
from nodes import Node
from numbered import NOISE
from producing import batch_of_values
from wait import PATIENCE

MB = 1_000_000
# A batch has about half of a megabyte.
VALUE_BYTES, BATCH_RECORDS = 50_000, 10
BATCH = batch_of_values(NOISE[VALUE_BYTES * number:][:VALUE_BYTES] for number in range(BATCH_RECORDS))


def fill(brokers: Brokers, topic: str, partition: int, size: int) -> int:
    """Writes about `size` bytes, and returns the end offset."""
    return [brokers.produce(topic, partition, BATCH) for _ in range(size // len(BATCH))][-1] + BATCH_RECORDS


def consume(bootstrap: str, topic: str, partitions: int, end: int) -> tuple[float, float]:
    """Reads all partitions up to `end` with librdkafka. Returns the seconds until each had a record, and until the end."""
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "unused", "enable.auto.commit": False, "log_level": 0,
                         "auto.offset.reset": "error", "fetch.queue.backoff.ms": 1})
    consumer.list_topics(topic, PATIENCE)
    waiting, unfinished, began, progressed = set(range(partitions)), partitions, time.monotonic(), 0.0
    consumer.assign([TopicPartition(topic, partition, 0) for partition in waiting])
    while unfinished:
        message = consumer.poll(PATIENCE)
        assert message is not None and not message.error(), message and message.error()
        if waiting:
            waiting.discard(message.partition() or 0)
            progressed = time.monotonic() - began
        unfinished -= message.offset() == end - 1
    ended = time.monotonic() - began
    consumer.close()
    return progressed, ended


def timed(work: Callable[..., object], *arguments: Any) -> float:
    began = time.perf_counter()
    work(*arguments)
    return time.perf_counter() - began


def threads(node: Node) -> list[str]:
    return sorted(file.read_text().strip() for file in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/comm"))


@contextlib.contextmanager
def paced(node: Node, megabytes_per_second: int, step: Callable[[Brokers], int]) -> Iterator[None]:
    """Repeats a step that returns its number of bytes. It runs in a process, so that it does not delay a measuring client."""
    def repeat() -> None:
        brokers, due = Brokers({1: node}), time.monotonic()
        # The node is not a child of this process.
        node.process.poll = lambda: None
        while True:
            due = max(due + step(brokers) / (megabytes_per_second * MB), time.monotonic() - 0.1)
            time.sleep(max(due - time.monotonic(), 0))

    process = multiprocessing.get_context("fork").Process(target=repeat)
    process.start()
    try:
        yield
        assert process.is_alive(), "the load has failed"
    finally:
        process.kill()
        process.join()
