"""Frozen file systems. Partitions in other directories go on, and other replicas take over until the disk is back."""
import concurrent.futures
import contextlib
import os
import pathlib
import tempfile
import time

from confluent_kafka import KafkaError, KafkaException
from confluent_kafka.admin import NewTopic

from broker import running
from loop_disk import LoopDisk
from nodes import Cluster, Program
from records import STORAGE_ERROR, TOPIC, Records
from wait import wait_for

STALL = "klamm.log.dir.stall.ms=2000"


def write_until(records: Records, partition: int, done: concurrent.futures.Future[int | None]) -> str:
    """Writes at least 200 records, and until `done` is. Returns their latencies."""
    took: list[float] = []
    while len(took) < 200 or not done.done():
        began = time.monotonic()
        assert records.write(partition) is None
        took.append((time.monotonic() - began) * 1000)
    took.sort()
    return f"{len(took)} records, p99 {took[len(took) * 99 // 100]:.1f} ms, maximum {took[-1]:.1f} ms"


def one_of_two(kind: str) -> None:
    """Without another replica, the partition keeps its leader."""
    with running(kind, settings=[STALL]) as broker, concurrent.futures.ThreadPoolExecutor() as pool:
        records = broker.records
        assert records.write(broker.good) is None and records.write(broker.bad, 10) is None
        print("before the freeze:", write_until(records, broker.good, pool.submit(time.sleep, 0.5)))
        with broker.disks[1].frozen():
            waiting = pool.submit(records.write, broker.bad)
            print("during the freeze:", write_until(records, broker.good, waiting))
            assert waiting.result() == KafkaError.REQUEST_TIMED_OUT, waiting.result()
            assert records.write(broker.bad) == STORAGE_ERROR
            broker.wait_for_line(f"log directory {broker.disks[1].path} is stalled")
            records.admin.create_topics([NewTopic("new", 2, 1)])["new"].result(30)
            broker.wait_for_leaders(bad=1)
        records.wait_until_written(broker.bad)
        records.check_kept(broker.bad)


def hand_over(controller: Program) -> None:
    """Broker 1 has two directories, of which one hangs; then the only directory of broker 2; then broker 3 cannot read."""
    with contextlib.ExitStack() as stack:
        home = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="klamm-faults-")))
        disks = [stack.enter_context(LoopDisk(home / name, "ext4", 64)) for name in ("second", "only")]
        own = {1: [STALL, f"log.dirs={home / 'first'},{disks[0].path / 'log'}"], 2: [STALL, f"log.dirs={disks[1].path / 'log'}"]}
        cluster = stack.enter_context(Cluster(home, (1, 2, 3), [4], {4: controller}, ["broker.heartbeat.interval.ms=500"], own))
        # Broker 3 never hangs.
        records = Records(cluster.nodes[3].bootstrap)
        assignment = [[1, 2, 3], [1, 2, 3], [2, 3, 1], [2, 3, 1], [3, 1, 2]]
        records.admin.create_topics([NewTopic(TOPIC, 5, replica_assignment=assignment)])[TOPIC].result(60)
        wait_for_isrs(records, lacking={})
        frozen = {int(folder.name[-1]) for folder in disks[0].path.glob(f"log/{TOPIC}-?")}
        assert len(frozen & {0, 1}) == len(frozen & {2, 3}) == 1, frozen
        freeze(records, disks[0], 1, frozen)
        freeze(records, disks[1], 2, set(range(5)))
        read_fails(records, cluster, 4)
        for partition in range(5):
            records.check_kept(partition)


def wait_for_isrs(records: Records, lacking: dict[int, int]) -> None:
    """Each partition has a leader, and all replicas in sync but the one in `lacking`."""
    def holds() -> bool:
        found = records.partitions()
        return bool(found) and all(set(it.isrs) == {1, 2, 3} - {lacking.get(number)} and it.leader in it.isrs
                                   for number, it in found.items())
    # Shorter than `replica.lag.time.max.ms`.
    wait_for(f"the ISRs lack {lacking}", holds, 25, KafkaException)


def write_all(records: Records) -> None:
    for partition in range(5):
        records.wait_until_written(partition)


def freeze(records: Records, disk: LoopDisk, broker: int, frozen: set[int]) -> None:
    write_all(records)
    with concurrent.futures.ThreadPoolExecutor(5) as pool, disk.frozen():
        began = time.monotonic()
        waiting = [pool.submit(records.write, partition) for partition in frozen]
        # One that the broker follows in its other directory.
        for partition in {2, 3} - frozen:
            print("in the other directory:", write_until(records, partition, waiting[0]))
        wait_for_isrs(records, dict.fromkeys(frozen, broker))
        print(f"broker {broker} has left the ISRs after {time.monotonic() - began:.1f} s")
        # A thread of the broker may hang with the connections of these producers.
        records.producers.clear()
        write_all(records)
    wait_for_isrs(records, lacking={})


def read_fails(records: Records, cluster: Cluster, partition: int) -> None:
    """The leader's segment is shorter than it should be. The consumer gets the records from another replica."""
    assert records.write(partition, 3, size=200_000) is None and records.partitions()[partition].leader == 3
    segment, = cluster.data(3).glob(f"{TOPIC}-{partition}/*.log")
    os.truncate(segment, segment.stat().st_size - 100_000)
    records.check_kept(partition)
    assert f"{TOPIC}-{partition} in log directory {cluster.data(3)} cannot be read" in cluster.nodes[3].log()
