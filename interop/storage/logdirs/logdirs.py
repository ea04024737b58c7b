"""Three brokers with three log directories each. Directories fail and replicas move while records are written.

    run.sh            nodes of Klamm
    run.sh --kafka    nodes of Kafka 4.4.0

Every partition with a healthy replica has a leader that accepts records, no replica in a failed directory is in sync, and
no acknowledged record is lost. At the end all directories are repaired, and the replicas are equal.
"""
import argparse
import collections
import functools
import json
import os
import pathlib
import subprocess
import tempfile
import time
from collections.abc import Collection, Iterable

from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic

import wait
from acknowledged import Records
from nodes import KAFKA, KLAMM, Cluster
from wait import PATIENCE

# Clients may fail while brokers stop.
wait_for = functools.partial(wait.wait_for, retried=KafkaException)
BROKERS = (1, 2, 3)
CONTROLLER = 4
DIRECTORIES = ("a", "b", "c")
# Records are written to the first partitions all the time, to the others only after each step: a replica that copies
# nothing would fall behind in a busy partition anyway.
BUSY, PARTITIONS = 12, 18
LAG_MAX_S = 3
SETTINGS = [f"replica.lag.time.max.ms={LAG_MAX_S}000", "broker.heartbeat.interval.ms=500",
            "offsets.topic.num.partitions=3", "offsets.topic.replication.factor=3",
            # Without a checkpoint, a broker that only appends does not notice that its directory is gone.
            "replica.high.watermark.checkpoint.interval.ms=500"]
# What brokers write to their logs about a failed directory.
OFFLINE = ("log directory {} is offline", "Stopping serving logs in dir {}")

# Directories of the replicas of a broker, by partition.
Places = dict[int, pathlib.Path]


def partitions(directory: pathlib.Path) -> set[int]:
    """The replicas in a log directory, without those that are deleted or still moving there."""
    folders = directory.glob(f"{Records.TOPIC}-*")
    return {int(folder.name.removeprefix(f"{Records.TOPIC}-")) for folder in folders if "." not in folder.name}


class Brokers:
    """The cluster, and which replicas are lost."""

    def __init__(self, home: pathlib.Path, is_kafka: bool) -> None:
        self.home, self.is_kafka = home, is_kafka
        own = {broker: ["log.dirs=" + ",".join(str(self.directory(broker, name)) for name in DIRECTORIES)] for broker in BROKERS}
        programs = dict.fromkeys((CONTROLLER, *BROKERS), KAFKA if is_kafka else KLAMM)
        self.cluster = Cluster(home, BROKERS, [CONTROLLER], programs, SETTINGS, own)
        self.lost: dict[int, set[int]] = collections.defaultdict(set)
        self.plan = home / "plan.json"

    def create_topic(self) -> None:
        self.admin = AdminClient({"bootstrap.servers": self.cluster.bootstrap, "log_level": 0,
                                  "topic.metadata.refresh.interval.ms": 1_000})
        self.admin.create_topics([NewTopic(Records.TOPIC, PARTITIONS, 3)], request_timeout=PATIENCE)[Records.TOPIC].result()
        self.wait_for_replicas()

    def directory(self, broker: int, name: str) -> pathlib.Path:
        return self.home / f"{broker}-{name}"

    def places(self, broker: int) -> Places:
        """Where the broker has its replicas."""
        directories = [self.directory(broker, name) for name in DIRECTORIES]
        return {partition: directory for directory in directories for partition in partitions(directory)}

    def are_as_expected(self) -> bool:
        """Whether exactly the healthy replicas are in sync, and one of them leads."""
        found = self.admin.list_topics(Records.TOPIC, timeout=10).topics[Records.TOPIC].partitions
        return len(found) == PARTITIONS and all(
            set(partition.isrs) == set(BROKERS) - self.lost[number] and partition.leader in partition.isrs
            for number, partition in found.items())

    def wait_for_replicas(self) -> None:
        wait_for(f"all replicas are in sync but {dict(self.lost)}", self.are_as_expected)

    def reassign(self, moved: Iterable[int], replicas: Collection[int], places: dict[int, pathlib.Path]) -> None:
        """Gives partitions these replicas. `places` are directories for some of the brokers."""
        log_dirs = [str(places.get(broker, "any")) for broker in replicas]
        plan = [{"topic": Records.TOPIC, "partition": partition, "replicas": list(replicas), "log_dirs": log_dirs}
                for partition in moved]
        self.plan.write_text(json.dumps({"version": 1, "partitions": plan}))
        self.change_replicas("--execute", "--additional", "--timeout", str(PATIENCE * 1000))

    def change_replicas(self, *arguments: str) -> None:
        """Calls Klamm's tool for the partitions of the last plan."""
        done = subprocess.run([os.environ["KLAMM_BIN"], "kafka-reassign-partitions", "--bootstrap-server",
                               self.cluster.bootstrap, "--reassignment-json-file", str(self.plan), *arguments],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr

    def remove(self, broker: int, name: str) -> set[int]:
        """The disk of a directory is gone. Returns the partitions that had a replica there."""
        directory = self.directory(broker, name)
        removed = directory.rename(directory.with_suffix(".removed"))
        lost = partitions(removed)
        assert lost, f"broker {broker} has nothing in directory {name}"
        for partition in lost:
            self.lost[partition].add(broker)
        return lost

    def wait_until_offline(self, broker: int, name: str) -> None:
        lines = [line.format(self.directory(broker, name)) for line in OFFLINE]
        node = self.cluster.nodes[broker]
        wait_for(f"broker {broker} notices that directory {name} is gone", lambda: any(line in node.log() for line in lines))

    def replicas(self, partition: int) -> dict[int, bytes]:
        """The bytes of all segments of each replica."""
        folders = {broker: self.places(broker)[partition] / f"{Records.TOPIC}-{partition}" for broker in BROKERS}
        return {broker: b"".join(file.read_bytes() for file in sorted(folder.glob("*.log")))
                for broker, folder in folders.items()}


def write_to_idle(brokers: Brokers) -> None:
    """Every replica in sync acknowledges a record of each partition."""
    errors: list[str] = []
    producer = Producer({"bootstrap.servers": brokers.cluster.bootstrap, "acks": "all", "log_level": 0})
    for partition in range(BUSY, PARTITIONS):
        producer.produce(Records.TOPIC, "idle", partition=partition,
                         on_delivery=lambda error, _: errors.append(str(error)) if error else None)
    left = producer.flush(PATIENCE)
    assert not left and not errors, (left, errors)


def move_between_directories(brokers: Brokers) -> None:
    """All replicas of a broker move to one of its directories, and some of them back again."""
    target, back = brokers.directory(1, "b"), brokers.directory(1, "a")
    brokers.reassign(range(PARTITIONS), BROKERS, {1: target})
    wait_for("all replicas are in one directory", lambda: set(brokers.places(1).values()) == {target})
    brokers.reassign(range(0, PARTITIONS, 2), BROKERS, {1: back})
    expected = {partition: target if partition % 2 else back for partition in range(PARTITIONS)}
    wait_for("half of them are back", lambda: brokers.places(1) == expected)


def lose_a_directory(brokers: Brokers) -> None:
    """The replicas leave the ISR and stay out."""
    brokers.remove(2, "c")
    brokers.wait_until_offline(2, "c")
    brokers.wait_for_replicas()
    time.sleep(LAG_MAX_S)
    assert brokers.are_as_expected(), "replicas in the failed directory are in sync again"


def lose_a_directory_without_controller(brokers: Brokers) -> None:
    brokers.cluster.nodes[CONTROLLER].kill()
    brokers.remove(3, "b")
    brokers.wait_until_offline(3, "b")
    brokers.cluster.nodes[CONTROLLER].start()
    brokers.wait_for_replicas()


def replace(brokers: Brokers, moved: list[int], kept: Collection[int], places: dict[int, pathlib.Path]) -> None:
    """Only the brokers in `kept` keep their replicas, which must all be in sync. The others get new ones."""
    brokers.reassign(moved, kept, {})

    def are_gone() -> bool:
        found = brokers.admin.list_topics(Records.TOPIC, timeout=10).topics[Records.TOPIC].partitions
        return all(set(found[partition].replicas) == set(kept) for partition in moved)

    wait_for(f"only the brokers {kept} have replicas of {moved}", are_gone)
    brokers.reassign(moved, BROKERS, places)
    for partition in moved:
        brokers.lost[partition].intersection_update(kept)


def replace_lost_replicas(brokers: Brokers) -> None:
    """A broker creates the replicas of its failed directory again, some of them in a directory that the operator has
    chosen. Meanwhile the controller is killed."""
    lost, chosen = sorted(partition for partition, missing in brokers.lost.items() if 2 in missing), brokers.directory(2, "a")
    replace(brokers, lost[::2], (1,), {2: chosen})
    replace(brokers, lost[1::2], (1,), {})
    brokers.cluster.nodes[CONTROLLER].kill()
    brokers.cluster.nodes[CONTROLLER].start()
    brokers.wait_for_replicas()
    wait_for("the chosen directory has its replicas",
             lambda: all(brokers.places(2).get(partition) == chosen for partition in lost[::2]))


def lose_a_directory_during_a_reassignment(brokers: Brokers) -> None:
    """A directory fails while it gets new replicas. They are created again in the last one."""
    moved = [partition for partition in range(BUSY) if not brokers.lost[partition]]
    replace(brokers, moved, (1, 3), {2: brokers.directory(2, "b")})
    lost = sorted(brokers.remove(2, "b"))
    brokers.wait_until_offline(2, "b")
    brokers.wait_for_replicas()
    # Otherwise the controller goes on waiting for replicas that were lost before they were in sync.
    brokers.change_replicas("--cancel")
    replace(brokers, lost, (1,), {})
    brokers.wait_for_replicas()


def repair(brokers: Brokers) -> None:
    """Some directories come back with their old replicas, others are empty."""
    for broker, names in ((2, ("b", "c")), (3, ("b",))):
        brokers.cluster.nodes[broker].stop()
        for name in names:
            directory = brokers.directory(broker, name)
            # Kafka does not start with replicas that were created elsewhere meanwhile.
            if name == "b" and not brokers.is_kafka:
                directory.with_suffix(".removed").rename(directory)
        brokers.cluster.nodes[broker].format()
        brokers.cluster.nodes[broker].start()
    brokers.lost.clear()
    brokers.wait_for_replicas()


STEPS = (move_between_directories, lose_a_directory, lose_a_directory_without_controller, replace_lost_replicas,
         lose_a_directory_during_a_reassignment, repair)


def run(home: pathlib.Path, is_kafka: bool) -> None:
    began, brokers = time.monotonic(), Brokers(home, is_kafka)
    with brokers.cluster as cluster:
        brokers.create_topic()
        with Records(cluster.bootstrap, BUSY) as records:
            for step in STEPS:
                step(brokers)
                records.wait_for_more()
                write_to_idle(brokers)
                print(f"  {time.monotonic() - began:.0f} s: {step.__name__.replace('_', ' ')}", flush=True)
        records.check()
        cluster.stop()
        for partition in range(PARTITIONS):
            replicas = brokers.replicas(partition)
            assert len(set(replicas.values())) == 1, f"the replicas of partition {partition} differ"
        print(f"logdirs: {records.count} acknowledged records, none lost; longest pause of a partition {records.longest_s:.1f} s")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--kafka", action="store_true", help="run Kafka instead of Klamm")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="klamm-logdirs-") as home:
        run(pathlib.Path(home), arguments.kafka)


if __name__ == "__main__":
    main()
