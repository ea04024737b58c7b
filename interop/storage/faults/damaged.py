"""Segments are damaged while their broker runs or is stopped. It copies them again, and no record is lost."""
import os
import pathlib
import shutil
import tempfile

from confluent_kafka.admin import NewTopic

from hanging import wait_for_isrs
from nodes import Cluster, Program
from records import TOPIC, Records
from wait import wait_for

SETTINGS = ["broker.heartbeat.interval.ms=500", "klamm.log.scrub.interval.ms=1000"]


def segment(cluster: Cluster, broker: int, partition: int) -> pathlib.Path:
    return cluster.data(broker) / f"{TOPIC}-{partition}" / f"{0:020}.log"


def flip_a_bit(path: pathlib.Path) -> None:
    with path.open("r+b") as file:
        file.seek(path.stat().st_size - 1000)
        byte, = file.read(1)
        file.seek(-1, 1)
        file.write(bytes([byte ^ 1]))


def wait_for_copy(cluster: Cluster, partition: int) -> None:
    wait_for("the replica of broker 1 equals that of broker 2",
             lambda: segment(cluster, 1, partition).read_bytes() == segment(cluster, 2, partition).read_bytes(), 90, OSError)


def scrubbed(others: Program) -> None:
    """Broker 1 leads partition 0 and follows partition 1. Bits flip in both replicas, which no client reads."""
    with tempfile.TemporaryDirectory(prefix="klamm-faults-") as home, \
            Cluster(pathlib.Path(home), (1, 2, 3), [4], dict.fromkeys((2, 4), others), SETTINGS) as cluster:
        records = Records(cluster.nodes[3].bootstrap)
        records.admin.create_topics([NewTopic(TOPIC, 2, replica_assignment=[[1, 2, 3], [2, 3, 1]])])[TOPIC].result(60)
        wait_for_isrs(records, lacking={})
        for partition in range(2):
            records.wait_until_written(partition)
            assert records.write(partition, 20, size=10_000) is None
            flip_a_bit(segment(cluster, 1, partition))
        for partition in range(2):
            wait_for_copy(cluster, partition)
            assert f"{TOPIC}-{partition} in log directory {cluster.data(1)} is copied again" in cluster.nodes[1].log()
        wait_for_isrs(records, lacking={})
        for partition in range(2):
            records.check_kept(partition)
        assert not any("cannot be read" in cluster.nodes[broker].log() for broker in (2, 3))


def while_stopped(controller: Program) -> None:
    """Both brokers stop cleanly and stay eligible as leaders. Broker 1 returns first, with a short log or none."""
    settings = [*SETTINGS, "broker.session.timeout.ms=4000", "min.insync.replicas=2"]
    with tempfile.TemporaryDirectory(prefix="klamm-faults-") as home, \
            Cluster(pathlib.Path(home), (1, 2), [4], {4: controller}, settings) as cluster:
        records = Records(cluster.nodes[1].bootstrap)
        records.admin.create_topics([NewTopic(TOPIC, 1, replica_assignment=[[1, 2]])])[TOPIC].result(60)
        log = segment(cluster, 1, 0)
        for damage in (lambda: os.truncate(log, 50_000), lambda: shutil.rmtree(log.parent)):
            records.wait_until_written(0)
            assert records.write(0, 20, size=10_000) is None
            assert cluster.nodes[2].stop() == cluster.nodes[1].stop() == 0
            damage()
            cluster.start(1).start(2)
            wait_for_copy(cluster, 0)
            records.check_kept(0)
        assert cluster.nodes[1].log().count(f"{TOPIC}-0 has lost records") == 2
        assert "has lost records" not in cluster.nodes[2].log()
