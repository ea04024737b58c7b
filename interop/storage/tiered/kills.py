"""Nodes and MinIO are killed while segments are copied, read and deleted. Afterwards the bucket has only live segments."""
import contextlib
import pathlib
import random
import time
from typing import NamedTuple

import catalogue
import numbered
from brokers import EARLIEST, NODES, WHOLLY_TIERED, Brokers, NotReady, check_no_panic, quick_settings, segments_of
from catalogue import COPIED, DELETED, SUFFIXES, Segment
from decoder import decode
from nodes import Cluster, free_port
from numbered import Reader, Writer
from stores import BACKUP, RECORDS, Minio, bucket_settings, delayed
from wait import wait_for


class Topic(NamedTuple):
    partitions: int
    value_bytes: int
    segment_bytes: int
    # Of the producer. The brokers compress the segments that it has not compressed.
    codec: str


PART_BYTES = 5 << 20
TOPICS = {"plain": Topic(3, 500, 50_000, "lz4"), "packed": Topic(3, 500, 50_000, "none"),
          "plain-large": Topic(1, 16_000, 6 << 20, "lz4"), "packed-large": Topic(1, 16_000, 6 << 20, "none"),
          "expiring": Topic(3, 500, 50_000, "none")}
# Their segments are uploaded in parts.
LARGE = [name for name, topic in TOPICS.items() if topic.segment_bytes > PART_BYTES]
EXPIRING, DELETED_TOPIC = "expiring", "deleted"
SETTINGS = ("rsm.config.compression.enabled=true", "rsm.config.compression.heuristic.enabled=true", "rsm.config.chunk.size=16384",
            f"rsm.config.storage.s3.multipart.upload.part.size={PART_BYTES}",
            # The smallest cache, so that the readers keep using the store.
            "klamm.remote.cache.bytes=16777216")
# Of each request to the store, so that kills hit uploads and deletions.
DELAY_MS = 50
CLEAN_SECONDS = 600


def sizes(codec: str | None = None) -> dict[numbered.Place, int]:
    """The partitions of one producer; without a codec, those that keep their records."""
    return {(name, partition): topic.value_bytes for name, topic in TOPICS.items() for partition in range(topic.partitions)
            if (topic.codec == codec if codec else name != EXPIRING)}


def create_topics(brokers: Brokers) -> None:
    for name, topic in TOPICS.items():
        retention = {"retention.bytes": str(4 * topic.segment_bytes)} if name == EXPIRING else {}
        # Local retention must not close a large segment early, so it is longer than any pause of the producer.
        local = {"local.retention.ms": "600000", "local.retention.bytes": "1"} if name in LARGE else {}
        brokers.create(name, topic.partitions, WHOLLY_TIERED | segments_of(topic.segment_bytes) | retention | local)
    brokers.create(DELETED_TOPIC, 1, WHOLLY_TIERED | segments_of(16_384))
    numbered.write(brokers, DELETED_TOPIC, 0, range(200))
    brokers.wait_until_remote(DELETED_TOPIC)


def delete_during_outage(cluster: Cluster, brokers: Brokers, minio: Minio) -> None:
    """The leader is killed before it can delete the objects of its topic, so another broker must find them."""
    leader = cluster.nodes[brokers.partitions(DELETED_TOPIC)[0].leader_id]
    minio.kill()
    brokers.delete(DELETED_TOPIC)
    leader.kill()
    minio.start()
    leader.start()


def multipart_uploader(cluster: Cluster, brokers: Brokers, chance: random.Random) -> int:
    """Waits until a large segment is closed, and then for a part of the time of its upload. Returns its leader."""
    def newest_files() -> dict[str, object]:
        return {name: max((cluster.data(1) / f"{name}-0").glob("*.log")) for name in LARGE}

    before = newest_files()
    name = wait_for("a large segment is closed", lambda: [name for name, file in newest_files().items() if file != before[name]])[0]
    time.sleep(chance.uniform(0.1, 0.8))
    return brokers.partitions(name)[0].leader_id


def kill_one(cluster: Cluster, brokers: Brokers, minio: Minio, number: int, chance: random.Random) -> None:
    node = multipart_uploader(cluster, brokers, chance) if number % 4 == 3 else chance.choice(NODES)
    victims: list = [minio] if number % 5 == 4 else [cluster.nodes[node], minio] if number % 10 == 7 else [cluster.nodes[node]]
    for victim in victims:
        victim.kill()
    # After a longer pause, the leaders have a follower's next records only in the store.
    time.sleep(chance.choice((0, 0.5, 4)))
    for victim in victims:
        victim.start()


def wait_until_clean(brokers: Brokers, minio: Minio) -> list[Segment]:
    """Returns all segments when each one is copied or deleted, and the bucket has exactly the objects of the copied ones."""
    def clean() -> list[Segment]:
        time.sleep(2)
        segments = catalogue.segments(brokers)
        if open_ones := [it for it in segments if it.state != DELETED and (it.state != COPIED or it.topic == DELETED_TOPIC)]:
            raise NotReady(f"{len(open_ones)} segments are unfinished, such as {open_ones[0]}")
        live = {it.key(suffix) for it in segments if it.state == COPIED for suffix in SUFFIXES}
        keys = {key for key in minio.list() if not key.startswith((BACKUP, RECORDS))}
        if keys != live:
            raise NotReady(f"orphans: {sorted(keys - live)[:5]}; missing: {sorted(live - keys)[:5]}")
        if uploads := [it.key("log") for it in segments if it.topic in LARGE and minio.has_unfinished_upload(it.key("log"))]:
            raise NotReady(f"unfinished multipart uploads: {uploads}")
        return segments

    return wait_for("the bucket has only live segments", clean, CLEAN_SECONDS, retried=NotReady)


def check_objects(minio: Minio, live: list[Segment], expected: dict[numbered.Place, range]) -> None:
    """The objects alone have every record."""
    ends, plain = {place: offsets.start for place, offsets in expected.items()}, set()
    for segment in live:
        place, topic = (segment.topic, segment.partition), TOPICS[segment.topic]
        try:
            records, is_compressed = decode(minio, segment)
            numbered.check(place, records, segment.offsets, topic.value_bytes)
            assert is_compressed or topic.codec != "none", "the segment is not compressed"
            plain |= set() if is_compressed else {segment.topic}
            assert segment.offsets.start <= ends[place], f"no segment has offset {ends[place]}"
        except Exception as error:
            error.add_note(str(segment))
            raise
        ends[place] = max(ends[place], segment.offsets.stop)
    assert ends == {place: offsets.stop for place, offsets in expected.items()}, (ends, expected)
    assert plain == {name for name, topic in TOPICS.items() if topic.codec != "none"}, f"only {plain} have plain segments"


def run_load(cluster: Cluster, brokers: Brokers, minio: Minio, count: int, chance: random.Random) -> dict[numbered.Place, int]:
    """Returns the number of records of each partition."""
    with Reader(cluster.bootstrap, sizes()) as follower, Reader(cluster.bootstrap, sizes(), repeats=True) as repeater:
        with contextlib.ExitStack() as stack:
            writers = [stack.enter_context(Writer(cluster.bootstrap, sizes(codec), codec)) for codec in ("lz4", "none")]
            delete_during_outage(cluster, brokers, minio)
            for number in range(count):
                brokers.wait_until_in_sync()
                for writer in writers:
                    writer.wait_for_more()
                for reader in (follower, repeater):
                    reader.check()
                time.sleep(chance.uniform(0, 1.5))
                kill_one(cluster, brokers, minio, number, chance)
            for name in LARGE:
                brokers.wait_until_remote(name, end=1)
        ends = writers[0].acknowledged | writers[1].acknowledged
        follower.wait_until({place: ends[place] for place in sizes()})
    return ends


def run(home: pathlib.Path, seed: int, count: int) -> None:
    port = free_port()
    settings = [*quick_settings(3), *bucket_settings(port), *SETTINGS]
    with Minio(home) as minio, delayed(port, minio, DELAY_MS), Cluster(home, NODES, NODES, settings=settings) as cluster:
        brokers = Brokers(cluster.nodes)
        create_topics(brokers)
        ends = run_load(cluster, brokers, minio, count, random.Random(seed))
        ended = time.monotonic()
        for name in TOPICS:
            brokers.configure(name, {"local.retention.ms": "1000"})
        for place, end in ends.items():
            brokers.wait_until_remote(*place, end)
        with Reader(cluster.bootstrap, sizes()) as reader:
            reader.wait_until({place: ends[place] for place in sizes()})
        segments = wait_until_clean(brokers, minio)
        clean_after = time.monotonic() - ended
        expected = {place: range(brokers.offset(*place, EARLIEST) if place[0] == EXPIRING else 0, end) for place, end in ends.items()}
        for partition in range(TOPICS[EXPIRING].partitions):
            assert expected[EXPIRING, partition].start > 0, "retention has deleted nothing"
            numbered.check((EXPIRING, partition), brokers.read(EXPIRING, partition), expected[EXPIRING, partition])
        live = [segment for segment in segments if segment.state == COPIED]
        check_objects(minio, live, expected)
        check_no_panic(cluster.nodes.values())
        bootstraps = sum(node.log().count(" begins after offsets ") for node in cluster.nodes.values())
    given_up = [segment for segment in segments if not segment.was_copied]
    print(f"kills: {count} kills; {sum(ends.values()):,} records, none lost or skipped; {len(live):,} live segments decoded, "
          f"{sum(it.size > PART_BYTES for it in live)} of them large; {len(given_up)} uploads given up, "
          f"{sum(it.size > PART_BYTES for it in given_up)} of them large; {bootstraps} replicas began after remote segments; "
          f"no orphan {clean_after:.0f} s after the load", flush=True)
