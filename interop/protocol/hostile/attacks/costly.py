"""Requests that are right and not large, and make much of what they name."""
import struct

import asks
from batches import batch
from seeds import framed, head
from target import attack

from .mutants import Stream
from .payloads import Loop, named

SEGMENTS = "rolls"


def rolling(target):
    """Thousands of batches each, a moment apart; the same again in each request, only later."""
    count = target.size(4_000, 500)
    for first in range(1, 1 << 40, count):
        batches = [batch([10 * time]) for time in range(first, first + count)]
        records = b"".join(struct.pack(">ii", 0, len(records)) + records for records in batches)
        yield framed(head(0, 7, False) + struct.pack(">hhii", -1, 1, 30_000, 1) + named(SEGMENTS.encode())
                     + struct.pack(">i", count) + records)


@attack("segments", "a topic whose every batch begins a segment, thousands of them in one request", 12, 5)
def segments(target):
    settings = {"segment.ms": "1", "retention.ms": "-1", "index.interval.bytes": "0"}
    asks.create(asks.connect(target), SEGMENTS, 1, list(settings.items()))
    seen = Stream(target, rolling(target), 4, patience=10).run()
    # Files of a log stay open, up to `klamm.max.open.files`; they are not counted here.
    asks.delete(asks.connect(target), [SEGMENTS])
    return seen


@attack("repeats", "a topic's name of 30 KB, and up to a million partitions of it", 12, 5)
def repeats(target):
    name, count = named(b"n" * 30_000), target.size(900_000, 100_000)
    ids = struct.pack(">i", count) + b"".join(struct.pack(">i", partition) for partition in range(count))
    requests = [
        # ElectLeaders
        head(43, 0, False) + struct.pack(">i", 1) + name + ids + struct.pack(">i", 1000),
        # DeleteRecords, Fetch and ListOffsets: with an offset for each partition
        head(21, 0, False) + struct.pack(">i", 1) + name + struct.pack(">i", count // 3)
        + b"".join(struct.pack(">iq", partition, 0) for partition in range(count // 3)) + struct.pack(">i", 1000),
        head(1, 4, False) + struct.pack(">iiiibi", -1, 0, 0, 1 << 20, 0, 1) + name + struct.pack(">i", count // 4)
        + b"".join(struct.pack(">iqi", partition, 0, 1) for partition in range(count // 4)),
        head(2, 1, False) + struct.pack(">ii", -1, 1) + name + struct.pack(">i", count // 3)
        + b"".join(struct.pack(">iq", partition, -1) for partition in range(count // 3)),
        # OffsetFetch
        head(9, 1, False) + named(b"a group") + struct.pack(">i", 1) + name + ids,
    ]
    return Stream(target, Loop([framed(request) for request in requests]), 8, patience=10).run()
