"""A store fails in six ways under one node. Also the share consumer, and `klamm dev --tiered`."""
import contextlib
import os
import pathlib
import re
import shlex
import subprocess
import zlib
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

import catalogue
import numbered
from administration import GROUP, alter
from brokers import EARLIEST, EARLIEST_LOCAL, WHOLLY_TIERED, Brokers, check_no_panic, quick_settings, segments_of
from catalogue import Segment
from java_client import Java
from nodes import KLAMM, Dev, Node, single_node
from numbered import Reader
from stores import BACKUP, BUCKET, SECRET, Minio, bucket_settings
from wait import wait_for

SEGMENTS = segments_of(16_384)
OTHER_SECRET = "another-secret-of-the-suite"


@contextlib.contextmanager
def stopped(minio: Minio, _: Segment) -> Iterator[None]:
    minio.kill()
    yield
    minio.start()


@contextlib.contextmanager
def restarted(minio: Minio, **changes: str) -> Iterator[None]:
    minio.kill()
    minio.start(**changes)
    yield
    minio.kill()
    minio.start()


@contextlib.contextmanager
def altered(minio: Minio, key: str, is_deleted: bool) -> Iterator[None]:
    """Deletes an object, or flips a bit of its first record."""
    content = minio.get(key)
    minio.delete(key) if is_deleted else minio.put(key, content[:200] + bytes([content[200] ^ 1]) + content[201:])
    yield
    minio.put(key, content)


class Fault(NamedTuple):
    cause: Callable[[Minio, Segment], contextlib.AbstractContextManager]
    # A regular expression for the log.
    remedy: str
    affects_one_object: bool = False


FAULTS = {
    "outage": Fault(stopped, "check "),
    "hang": Fault(lambda minio, _: minio.paused(), "check "),
    "credentials": Fault(lambda minio, _: restarted(minio, secret=OTHER_SECRET), "SignatureDoesNotMatch.*check the secret access key"),
    "bucket": Fault(lambda minio, _: restarted(minio, data="empty"), "NoSuchBucket.*create the bucket"),
    "deleted": Fault(lambda minio, segment: altered(minio, segment.key("log"), True), "restore the object", True),
    "damaged": Fault(lambda minio, segment: altered(minio, segment.key("log"), False), "restore it from a backup", True),
}
CASES = (*FAULTS, "share", "dev")


def wait_for_line(node: Node, action: str, key: str, remedy: str) -> None:
    """`key` is the beginning of an object's key."""
    failure = f"cannot {action} .*s3://{BUCKET}/{re.escape(key)}.*"
    lines = wait_for(f"the log has a line like {failure}", lambda: re.findall(failure, node.log()))
    assert any(re.search(remedy, line) for line in lines), f"the remedy {remedy!r} is not in: {lines[-1]}"


def wait_for_retention(brokers: Brokers, witness: str) -> None:
    """Waits until retention has deleted records of a local topic that were written after this call."""
    brokers.create(witness, 1, {"retention.ms": "2000"})
    numbered.write(brokers, witness, 0, range(10))
    wait_for("retention has run", lambda: brokers.offset(witness, 0, EARLIEST) == 10)


def offsets_of(java: Java, topic: str) -> list[int]:
    records = java.records()[0]
    assert all(it.checksum == zlib.crc32(numbered.value(topic, 0, it.offset)) for it in records), "Java has read a wrong value"
    return [record.offset for record in records]


def survive(node: Node, brokers: Brokers, minio: Minio, topic: str, records: int) -> None:
    """Consumers begin at offset 0 during the fault, while as many records again are written."""
    fault, segments = FAULTS[topic], catalogue.segments(brokers, topic)
    hit = segments[len(segments) // 2 if fault.affects_one_object else 0]
    with contextlib.ExitStack() as consumers:
        with fault.cause(minio, hit):
            java = consumers.enter_context(Java(node.properties.parent, "follow", node.bootstrap, topic))
            reader = consumers.enter_context(Reader(node.bootstrap, {(topic, 0): numbered.SIZE}))
            numbered.write(brokers, topic, 0, range(records, 2 * records))
            reader.wait_until({(topic, 0): hit.offsets.start})
            wait_for("Java reads up to the fault", lambda: len(java.lines()) >= hit.offsets.start)
            wait_for_line(node, "read remote records of", hit.key(""), fault.remedy)
            wait_for_retention(brokers, f"witness-{topic}")
            if not fault.affects_one_object:
                # The first request of a copy reads the owner of the topic.
                wait_for_line(node, "copy a segment of", f"{BACKUP}owners/{hit.topic_id}", fault.remedy)
                assert brokers.offset(topic, 0, EARLIEST_LOCAL) == records, "records that are not copied have left the disk"
            assert brokers.offset(topic, 0, EARLIEST) == 0, "the log start has moved"
            assert reader.positions[topic, 0] == len(java.lines()) == hit.offsets.start, "a consumer has passed the fault"
        reader.wait_until({(topic, 0): 2 * records})
        wait_for("Java reads all records", lambda: len(java.lines()) >= 2 * records)
    assert offsets_of(java, topic) == list(range(2 * records))
    brokers.wait_until_remote(topic)
    numbered.check((topic, 0), brokers.read(topic), range(2 * records))


def share(node: Node, brokers: Brokers, topic: str, records: int) -> None:
    alter(brokers.to(), GROUP, topic, {"share.auto.offset.reset": "earliest"})
    with Java(node.properties.parent, "share", node.bootstrap, topic) as java:
        wait_for("the share consumer gets all records", lambda: set(offsets_of(java, topic)) == set(range(records)))


class TieredDev(Dev):
    def line(self) -> list[str]:
        return [*super().line(), "--tiered"]


def follow_hint() -> None:
    """Runs the command that `klamm dev --tiered` prints, and finds the topic's segments in the folder that it names."""
    with TieredDev() as node:
        pattern = re.compile(r"move to (\S+)\n +try it +\S+ (.*\\\n.*)")
        store, command = wait_for("the hint is printed", lambda: pattern.search(node.log())).groups()
        words = shlex.split(command.replace("\\\n", ""))
        subprocess.run([os.environ["KLAMM_BIN"], *words], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, check=True)
        brokers, topic, offsets, size = Brokers({1: node}), words[2], range(300), 10_000
        numbered.write(brokers, topic, 0, offsets, size)
        brokers.wait_until_remote(topic)
        assert sum(file.stat().st_size for file in pathlib.Path(store).glob(f"{topic}-*/0/*.log")) > len(offsets) * size
        node.stop()
        node.start()
        numbered.check((topic, 0), brokers.read(topic), offsets, size)


def run(home: pathlib.Path, cases: Sequence[str], records: int) -> None:
    with Minio(home) as minio, single_node(home, KLAMM, [*quick_settings(1), *bucket_settings(minio.port)]) as cluster:
        node, brokers = cluster.nodes[1], Brokers(cluster.nodes)
        # Each case has its own topic, so that the node's cache has none of its records.
        topics = [case for case in cases if case != "dev"]
        for topic in topics:
            brokers.create(topic, 1, WHOLLY_TIERED | SEGMENTS)
            numbered.write(brokers, topic, 0, range(records))
        for topic in topics:
            brokers.wait_until_remote(topic)
        for topic in topics:
            share(node, brokers, topic, records) if topic == "share" else survive(node, brokers, minio, topic, records)
            print(f"{topic}: passed", flush=True)
        assert SECRET not in node.log(), "the log has the secret access key"
        check_no_panic([node])
    if "dev" in cases:
        follow_hint()
    print(f"faults: {len(cases)} cases with {records:,} remote records each; no consumer has reset its offset or skipped a record",
          flush=True)
