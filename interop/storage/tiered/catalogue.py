"""Reads `__remote_log_metadata` with a codec that shares nothing with Klamm's, and writes records for it."""
import dataclasses
import struct
import uuid

from kafka.partitioner.default import murmur2

import wire
from brokers import Brokers
from stores import PREFIX

METADATA_TOPIC = "__remote_log_metadata"
COPYING, COPIED, DELETING, DELETED = range(4)
# Kafka's broker accepts these changes of a state, and repetitions.
TRANSITIONS = {(COPYING, COPIED), (COPYING, DELETING), (COPIED, DELETING), (DELETING, DELETED)}
SUFFIXES = ("log", "indexes", "rsm-manifest")

# Nested structs are written as their fields, followed by their number of tagged fields.
NAME = """
topic string 0+
topic_id uuid 0+
partition int32 0+
tags_of_partition int8 0+
id uuid 0+
tags_of_id int8 0+"""
ADDED = wire.parse(NAME + """
first int64 0+
last int64 0+
broker int32 0+
max_timestamp int64 0+
time int64 0+
epochs[] 0+
  epoch int32 0+
  offset int64 0+
size int32 0+
custom bytes 0+ null 0+
state int8 0+
has_no_aborts bool 0+ tag 0""")
CHANGED = wire.parse(NAME + """
broker int32 0+
time int64 0+
custom bytes 0+ null 0+
state int8 0+""")


@dataclasses.dataclass
class Segment:
    topic: str
    topic_id: str
    partition: int
    id: str
    offsets: range
    size: int
    max_timestamp: int
    # The first offset of each leader epoch.
    epochs: dict[int, int]
    broker: int
    state: int = COPYING
    was_copied: bool = False
    # Number of records about it.
    records: int = 0

    def key(self, suffix: str) -> str:
        """The name of an object in the layout of Aiven's plug-in."""
        return f"{PREFIX}{self.topic}-{self.topic_id}/{self.partition}/{self.offsets.start:020}-{self.id}.{suffix}"


def metadata_partition(topic_id: uuid.UUID, partition: int, count: int) -> int:
    """Kafka: `RemoteLogMetadataTopicPartitioner`."""
    high, low = struct.unpack(">QQ", topic_id.bytes)
    mixed = 1
    for part in (low ^ low >> 32, high ^ high >> 32, partition):
        mixed = (31 * mixed + part) & 0xFFFFFFFF
    return (murmur2(struct.pack(">I", mixed)) & 0x7FFFFFFF) % count


def segments(brokers: Brokers, topic: str | None = None) -> list[Segment]:
    """All segments that the records name, by offset. Asserts that Kafka would accept each record."""
    found: dict[uuid.UUID, Segment] = {}
    count = len(brokers.partitions(METADATA_TOPIC))
    for partition in range(count):
        for record in brokers.read(METADATA_TOPIC, partition):
            place, kind = f"{METADATA_TOPIC}-{partition} at {record.offset}", {b"\1\0\0": ADDED, b"\1\1\0": CHANGED}[record.value[:3]]
            reader = wire.Reader(record.value[3:], 0, True)
            event = reader.struct(kind)
            assert reader.at == len(reader.data), f"{place}: bytes after the record"
            assert partition == metadata_partition(event["topic_id"], event["partition"], count), f"{place}: wrong partition"
            if kind is ADDED:
                assert event["state"] == COPYING, f"{place}: {event}"
                found.setdefault(event["id"], Segment(
                    event["topic"], wire.text_of(event["topic_id"]), event["partition"], wire.text_of(event["id"]),
                    range(event["first"], event["last"] + 1), event["size"], event["max_timestamp"],
                    {entry["epoch"]: entry["offset"] for entry in event["epochs"]}, event["broker"]))
            segment, state = found[event["id"]], event["state"]
            assert state == segment.state or (segment.state, state) in TRANSITIONS, f"{place}: state {state} for {segment}"
            segment.state, segment.records = state, segment.records + 1
            segment.was_copied |= state == COPIED
    return sorted((it for it in found.values() if topic in (None, it.topic)), key=lambda it: it.offsets.start)


def synthetic(topic: str, topic_id: uuid.UUID, partition: int, offset: int, now_ms: int) -> tuple[bytes, bytes]:
    """The two records of a copied segment with one offset in epoch 0. It is packed directly, because a million are needed."""
    name = struct.pack(f">B{len(topic)}s16siB16sB", len(topic) + 1, topic.encode(), topic_id.bytes, partition, 0, uuid.uuid4().bytes, 0)
    return (b"\1\0\0" + name + struct.pack(">qqiqqBiqBiBBB", offset, offset, 1, now_ms, now_ms, 2, 0, offset, 0, 100, 0, COPYING, 0),
            b"\1\1\0" + name + struct.pack(">iqBBB", 1, now_ms, 0, COPIED, 0))
