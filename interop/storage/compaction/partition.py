"""The segments of a compacted partition as values that can be compared."""
import dataclasses
import pathlib
import struct
from collections.abc import Iterator

from kafka.record import MemoryRecords

from record_batch import BEFORE_LENGTH, Header, read_header

ABORTED = struct.Struct(">hqqqq")
# Position of the magic byte in batches and messages of every format.
MAGIC = 16


@dataclasses.dataclass
class Batch(Header):
    """A record batch. Its records are compared instead of its bytes, since the two brokers compress differently."""
    # In batches with a delete horizon this is that time, which depends on the broker's clock.
    base_timestamp: int = dataclasses.field(compare=False)
    # Offset, timestamp, key, value and headers of each record.
    records: list[tuple]


@dataclasses.dataclass
class Segment:
    base_offset: int
    batches: list[Batch]
    aborted: list[tuple]
    # Modification time in milliseconds. None for the active segment, which changes when the broker stops.
    modified: int | None


def read(folder: pathlib.Path) -> list[Segment]:
    """The segments of a partition, in order, after a clean stop."""
    logs = sorted(folder.glob("*.log"))
    segments = [Segment(int(log.stem), list(batches(log.read_bytes())), aborted(log.with_suffix(".txnindex")),
                        log.stat().st_mtime_ns // 1_000_000) for log in logs]
    segments[-1].modified = None
    return segments


def batches(data: bytes) -> Iterator[Batch]:
    at = 0
    while at < len(data):
        if data[at + MAGIC] < 2:
            # A message of magic 0 or 1 that is not compacted yet: its bytes stand for its records.
            offset, length = struct.unpack_from(">qi", data, at)
            size = BEFORE_LENGTH + length
            yield Batch(offset, offset, -1, 0, -1, -1, (-1, -1, -1), 1, [(data[at:at + size],)])
            at += size
            continue
        header, size = read_header(data, at)
        records = list(records_of(data[at:at + size])) if header.count else []
        if header.leader_epoch < 0 and records:
            # Kafka converts old messages into batches that end with their last record.
            header.base_offset, header.last_offset = records[0][0], records[-1][0]
        yield Batch(**vars(header), records=records)
        at += size


def records_of(batch: bytes) -> Iterator[tuple]:
    for record in MemoryRecords(batch).next_batch():
        yield record.offset, record.timestamp, record.key, record.value, record.headers


def aborted(index: pathlib.Path) -> list[tuple]:
    """Version, producer id, first, last and last stable offset of each aborted transaction."""
    return list(ABORTED.iter_unpack(index.read_bytes())) if index.exists() else []
