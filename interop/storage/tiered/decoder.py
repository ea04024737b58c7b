"""Decodes a segment in the layout of Aiven's plug-in from its objects, without any code of Klamm."""
import base64
import itertools
import json
import struct
from typing import Any

import zstandard

from brokers import Record, records_of
from catalogue import Segment
from record_batch import Header, read_header
from stores import Minio

# The plug-in fails on any other member.
MEMBERS = {"version", "chunkIndex", "segmentIndexes", "compression", "remoteLogSegmentMetadata"}
INDEXES = ("offset", "timestamp", "producerSnapshot", "leaderEpoch", "transaction")


def unpack_frame(frame: bytes) -> bytes:
    """Fails unless these bytes are exactly one zstd frame that states the size of its content."""
    return zstandard.ZstdDecompressor().decompress(frame, allow_extra_data=False)


def chunk_sizes(text: str) -> list[int]:
    table = unpack_frame(base64.b64decode(text, validate=True))
    (count,), (last,) = struct.unpack_from(">i", table), struct.unpack(">i", table[-4:])
    if count == 1:
        assert len(table) == 8, table
        return [last]
    base, width = struct.unpack_from(">iB", table, 4)
    assert len(table) == 13 + (count - 1) * width, table
    return [base + int.from_bytes(table[at:at + width]) for at in range(9, len(table) - 4, width)] + [last]


def original(manifest: dict[str, Any], stored: bytes) -> bytes:
    """The segment's file, from the object `.log`."""
    index = manifest["chunkIndex"]
    chunk, size = index["originalChunkSize"], index["originalFileSize"]
    if manifest["compression"]:
        assert index["type"] == "variable", index
        ends = list(itertools.accumulate(chunk_sizes(index["transformedChunks"]), initial=0))
        assert ends[-1] == len(stored), (ends[-1], len(stored))
        chunks = [unpack_frame(stored[start:end]) for start, end in itertools.pairwise(ends)]
        assert all(len(it) == chunk for it in chunks[:-1]) and 0 < len(chunks[-1]) <= chunk, index
        stored = b"".join(chunks)
    else:
        assert (index["type"], index["transformedChunkSize"]) == ("fixed", chunk), index
        assert index["finalTransformedChunkSize"] == (size - 1) % chunk + 1, index
    assert len(stored) == size, (len(stored), size)
    return stored


def headers_of(log: bytes) -> dict[int, Header]:
    """By their positions."""
    found, position = {}, 0
    while position < len(log):
        found[position], size = read_header(log, position)
        position += size
    assert position == len(log), "the last batch is incomplete"
    return found


def check_indexes(segment: Segment, places: dict[str, Any], stored: bytes, headers: dict[int, Header]) -> None:
    indexes, end = {}, 0
    for name in INDEXES:
        if place := places[name]:
            assert place["position"] == end, places
            end += place["size"]
            indexes[name] = stored[place["position"]:end]
    assert end == len(stored), (places, len(stored))
    for relative, position in struct.iter_unpack(">ii", indexes["offset"]):
        assert position in headers and headers[position].base_offset <= segment.offsets[relative], (relative, position)
    timestamps = list(struct.iter_unpack(">qi", indexes["timestamp"]))
    assert timestamps == sorted(timestamps) and timestamps[-1][0] == segment.max_timestamp, timestamps[-3:]
    version, _, producers = struct.unpack_from(">hIi", indexes["producerSnapshot"])
    last_offsets = {entry[0]: entry[3] for entry in struct.iter_unpack(">qhiqiqiq", indexes["producerSnapshot"][10:])}
    assert (version, producers) == (1, len(last_offsets)), (version, producers)
    written = {header.producer[0]: header.last_offset for header in headers.values() if header.producer[0] >= 0}
    assert written.items() <= last_offsets.items(), f"the snapshot has the producers {last_offsets}, the batches {written}"
    checkpoint = {int(epoch): int(offset) for epoch, offset in map(bytes.split, indexes["leaderEpoch"].splitlines()[2:])}
    for header in headers.values():
        for epochs in (checkpoint, segment.epochs):
            assert header.leader_epoch == max(it for it, start in epochs.items() if start <= header.base_offset), (header, epochs)


def decode(minio: Minio, segment: Segment) -> tuple[list[Record], bool]:
    """The records of a segment, and whether its chunks are compressed. Its objects must agree with its metadata."""
    manifest = json.loads(minio.get(segment.key("rsm-manifest")))
    assert manifest.keys() == MEMBERS and manifest["version"] == "1", manifest
    about = manifest["remoteLogSegmentMetadata"]
    assert about["remoteLogSegmentId"] == {"id": segment.id, "topicIdPartition": {
        "topicId": segment.topic_id, "topicPartition": {"topic": segment.topic, "partition": segment.partition}}}, about
    assert range(about["startOffset"], about["endOffset"] + 1) == segment.offsets, about
    assert about["segmentLeaderEpochs"] == {str(epoch): offset for epoch, offset in segment.epochs.items()}, about
    log = original(manifest, minio.get(segment.key("log")))
    records = records_of(log)
    assert (len(log), max(record.timestamp for record in records)) == (segment.size, segment.max_timestamp)
    check_indexes(segment, manifest["segmentIndexes"], minio.get(segment.key("indexes")), headers_of(log))
    return records, manifest["compression"]
