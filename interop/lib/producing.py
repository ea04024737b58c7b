"""The parts of Produce requests for `connection`. kafka-python builds the batches, so they can be compressed."""
import time
from collections.abc import Iterable
from typing import Any

from kafka.record.default_records import DefaultRecordBatchBuilder

# Key, value and headers.
Record = tuple[bytes | None, bytes | None, list[tuple[str, bytes]]]


def batch(records: Iterable[Record], codec: int = 0, producer: tuple[int, int, int] = (-1, -1, -1),
          is_transactional: bool = False, timestamp: int | None = None) -> bytes:
    """`producer` has the id, the epoch and the sequence. Without a timestamp, the records have the present time."""
    # The builder drops the records that exceed its size.
    builder = DefaultRecordBatchBuilder(2, codec, is_transactional, *producer, batch_size=1 << 30)
    timestamp = timestamp or int(time.time() * 1000)
    for offset, (key, value, headers) in enumerate(records):
        builder.append(offset, timestamp, key, value, headers)
    return bytes(builder.build())


def batch_of_values(values: Iterable[bytes], timestamp: int | None = None) -> bytes:
    """The records have no keys and no headers."""
    return batch(((None, value, []) for value in values), timestamp=timestamp)


def topic_data(topic: str, partition: int, records: bytes) -> list[dict[str, Any]]:
    """The field of this name for one partition. Up to version 12, it has the topic's name."""
    return [{"name": topic, "partition_data": [{"index": partition, "records": records}]}]
