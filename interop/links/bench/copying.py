"""Processor time for each GB, and the lag, while a producer writes uncompressed records of 1,000 bytes at a fixed rate."""
import argparse
import os
import pathlib
import subprocess
import time

from confluent_kafka.admin import NewTopic

from clusters import site_of, source_cluster, target_cluster
from connect_workers import Worker, worker_settings
from connection import Connection
from figures import percentile, report
from link import Link
from nodes import Cluster
from sites import Site, results
from usage import processor_seconds
from wait import wait_for

PARTITIONS = 6
RECORD_BYTES = 1000
BYTES = "org.apache.kafka.connect.converters.ByteArrayConverter"
LEADER, FOLLOWER = 1, 2


class Load:
    """Broker 1 of the source leads all partitions, so that broker 2 does only the work of a follower."""

    def __init__(self, source: Cluster, options: argparse.Namespace) -> None:
        self.source, self.site, self.options = source, site_of(source), options
        self.records = options.rate * options.seconds * 1_000_000 // RECORD_BYTES

    def create(self, topic: str, *replicas: int) -> None:
        results(self.site.admin.create_topics([NewTopic(topic, PARTITIONS, replica_assignment=[list(replicas)] * PARTITIONS)]))

    def start(self, topic: str) -> subprocess.Popen[bytes]:
        rate = self.records // self.options.seconds
        return subprocess.Popen([os.environ["KLAMM_BIN"], "kafka-producer-perf-test", "--bootstrap-server", self.site.bootstrap,
                                 "--topic", topic, "--num-records", str(self.records), "--record-size", str(RECORD_BYTES),
                                 "--throughput", str(rate)], stdout=subprocess.DEVNULL)

    def cost(self, topic: str, copy: Site, processes: list[int], copied_topic: str = "") -> list[float]:
        """Processor seconds of each process for a GB, until `copy` has all records."""
        def copied() -> int:
            return sum(copy.ends([copied_topic or topic]).values())

        wanted, before = copied() + self.records, [processor_seconds(it) for it in processes]
        began = time.monotonic()
        assert self.start(topic).wait() == 0
        report(f"The producer's rate for the topic {topic}", f"{self.records * RECORD_BYTES / 1e6 / (time.monotonic() - began):.1f} MB/s")
        wait_for("all records are copied", lambda: copied() >= wanted)
        return [(processor_seconds(it) - at) * 1e9 / (self.records * RECORD_BYTES) for it, at in zip(processes, before)]


def end_of(connection: Connection, topic: str, partition: int) -> int:
    asked = [{"name": topic, "partitions": [{"partition_index": partition, "current_leader_epoch": -1, "timestamp": -1}]}]
    return int(connection.ask("ListOffsets", 4, replica_id=-1, isolation_level=0, topics=asked).topics[0].partitions[0].offset)


def lags(load: Load, target: Cluster, topic: str) -> list[float]:
    """How long the target needs to reach a high watermark of the source, in ms. The time includes the two questions."""
    samples = list[float]()
    producer = load.start(topic)
    with Connection(load.source.nodes[LEADER].bootstrap) as old, Connection(target.bootstrap) as new:
        while producer.poll() is None:
            began, partition = time.monotonic(), len(samples) % PARTITIONS
            end = end_of(old, topic, partition)
            while end_of(new, topic, partition) < end:
                time.sleep(0.001)
            samples.append((time.monotonic() - began) * 1000)
            time.sleep(0.02)
    assert producer.returncode == 0
    return samples


def measure_link(load: Load, target: Cluster) -> float:
    load.create("linked", LEADER)
    link, copy = Link(target, "bench").create(load.site.bootstrap, "--topic", "linked"), site_of(target)
    link.catch_up()
    (cost,) = load.cost("linked", copy, [target.nodes[1].process.pid])
    samples = lags(load, target, "linked")
    report(f"Lag at {load.options.rate} MB/s, median of {len(samples)} samples", f"{percentile(samples, 0.5):.1f} ms")
    report("The same, p99", f"{percentile(samples, 0.99):.1f} ms", "under 100 ms")
    link.run("promote", "--yes")
    link.run("delete", "--yes")
    for site in (load.site, copy):
        site.delete("linked")
    return cost


def measure_follower(load: Load) -> float:
    load.create("replicated", LEADER, FOLLOWER)
    (cost,) = load.cost("replicated", load.site, [load.source.nodes[FOLLOWER].process.pid])
    load.site.delete("replicated")
    return cost


def measure_mirror_maker(load: Load, target: Cluster, home: pathlib.Path) -> list[float]:
    """The cost of the worker and of the broker that it writes to. The first of two loads warms the JVM up."""
    load.create("mirrored", LEADER)
    worker = Worker(home, "mirror-maker", worker_settings(target.bootstrap), os.environ["MIRROR_MAKER"])
    # The options of Kafka's start script, in place of those for short runs.
    worker.line = ["java", "-Xms256M", "-Xmx2G", "-XX:+UseG1GC", *worker.line[worker.line.index("-cp"):]]
    with worker:
        worker.create("mirror", {
            "connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector", "topics": "mirrored",
            "source.cluster.alias": "a", "source.cluster.bootstrap.servers": load.site.bootstrap, "replication.factor": "1",
            "target.cluster.alias": "b", "target.cluster.bootstrap.servers": target.bootstrap, "key.converter": BYTES,
            "value.converter": BYTES, "offset-syncs.topic.replication.factor": "1", "sync.topic.acls.enabled": "false"})
        worker.wait_for_tasks("mirror")
        processes = [worker.process.pid, target.nodes[1].process.pid]
        return [load.cost("mirrored", site_of(target), processes, "a.mirrored") for _ in range(2)][-1]


def run(home: pathlib.Path, options: argparse.Namespace) -> None:
    with source_cluster(home, "klamm", 2) as source, target_cluster(home) as target:
        load = Load(source, options)
        link, follower = measure_link(load, target), measure_follower(load)
        worker, broker = measure_mirror_maker(load, target, home)
    costs = {"the link's broker": link, "a follower": follower, "Java's MirrorMaker": worker, "the broker that it writes to": broker}
    for what, seconds in costs.items():
        report(f"CPU per GB: {what}", f"{seconds:.2f} s")
    report("The link compared with a follower", f"{link / follower:.2f}x", "at most 1.2x")
    report("The link compared with Java's MirrorMaker", f"{link / worker:.3f}x", "at most 0.15x")
