"""Writes and reads record batches (magic 2, not compressed) with the standard library alone."""
import struct
from collections.abc import Sequence

from record_batch import LAYOUT, read_header
from wire import Reader, unsigned_varint


def table() -> list[int]:
    entries = []
    for entry in range(256):
        for _ in range(8):
            entry = entry >> 1 ^ 0x82F63B78 * (entry & 1)
        entries.append(entry)
    return entries


TABLE = table()


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc = crc >> 8 ^ TABLE[(crc ^ byte) & 255]
    return crc ^ 0xFFFFFFFF


def varint(value: int) -> bytes:
    """Signed numbers are in zigzag encoding."""
    return unsigned_varint(value << 1 ^ value >> 63)


def record(value: bytes, offset_delta: int = 0, timestamp_delta: int = 0) -> bytes:
    """A record without key and headers."""
    body = b"\0" + varint(timestamp_delta) + varint(offset_delta) + varint(-1) + varint(len(value)) + value + varint(0)
    return varint(len(body)) + body


def with_header(records: bytes, count: int, attributes: int = 0, timestamps: Sequence[int] = (1,),
                producer: tuple[int, int, int] = (-1, -1, -1)) -> bytes:
    """A batch with a correct checksum, whatever `records` contains. `producer` has the id, the epoch and the sequence."""
    tail = struct.pack(">hiqqqhii", attributes, count - 1, timestamps[0], max(timestamps), *producer, count) + records
    head = struct.pack(">ibI", -1, 2, crc32c(tail))
    return struct.pack(">qi", 0, len(head) + len(tail)) + head + tail


def batch(timestamps: Sequence[int], producer_id: int = -1, epoch: int = -1, sequence: int = -1, attributes: int = 0) -> bytes:
    """One batch with one record for each timestamp."""
    records = b"".join(record(b"value %d" % offset, offset, timestamp - timestamps[0])
                       for offset, timestamp in enumerate(timestamps))
    return with_header(records, len(timestamps), attributes, timestamps, (producer_id, epoch, sequence))


def records_of(data: bytes) -> list[tuple[int, int, int, bytes | None, bytes | None]]:
    """Key and value of each record in uncompressed batches, with the producer's fields of their batch."""
    found = []
    while len(data) >= LAYOUT.size:
        header, size = read_header(data, 0)
        reader = RecordReader(data[LAYOUT.size:size], version=0, flexible=False)
        for _ in range(header.count):
            # Length, attributes, and the deltas of timestamp and offset.
            reader.signed(), reader.take(1), reader.signed(), reader.signed()
            key, value = reader.sized(), reader.sized()
            assert reader.signed() == 0, "headers"
            found.append((*header.producer, key, value))
        data = data[size:]
    return found


class RecordReader(Reader):
    def signed(self) -> int:
        value = self.varint()
        return value >> 1 ^ -(value & 1)

    def sized(self) -> bytes | None:
        """-1 is null."""
        length = self.signed()
        return None if length < 0 else self.take(length)
