"""Bits flip in segments that no client reads. The scrubber finds them, and a damaged leader is copied again."""
import pathlib
import tempfile

from confluent_kafka.admin import NewTopic

from hanging import wait_for_isrs
from nodes import KLAMM, Cluster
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


def scrubbed() -> None:
    """Broker 1 leads partition 0 and follows partition 1. Both of its replicas are damaged."""
    with tempfile.TemporaryDirectory(prefix="klamm-faults-") as home, \
            Cluster(pathlib.Path(home), (1, 2, 3), [4], {4: KLAMM}, SETTINGS) as cluster:
        records = Records(cluster.nodes[3].bootstrap)
        records.admin.create_topics([NewTopic(TOPIC, 2, replica_assignment=[[1, 2, 3], [2, 3, 1]])])[TOPIC].result(60)
        wait_for_isrs(records, lacking={})
        for partition in range(2):
            records.wait_until_written(partition)
            assert records.write(partition, 20, size=10_000) is None
            flip_a_bit(segment(cluster, 1, partition))
        lines = (f"{TOPIC}-0 in log directory {cluster.data(1)} is copied again",
                 f"{TOPIC}-1 in log directory {cluster.data(1)} cannot be read")
        wait_for(f"the log has {lines}", lambda: all(line in cluster.nodes[1].log() for line in lines), 30)
        wait_for("the new replica equals that of broker 2",
                 lambda: segment(cluster, 1, 0).read_bytes() == segment(cluster, 2, 0).read_bytes(), 30, OSError)
        wait_for_isrs(records, lacking={})
        for partition in range(2):
            records.check_kept(partition)
        assert not any("cannot be read" in cluster.nodes[broker].log() for broker in (2, 3))
