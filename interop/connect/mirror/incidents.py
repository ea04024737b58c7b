"""What users have reported of MirrorMaker 2, with klamm-connect. The arguments select cases by their names."""
import contextlib
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

from confluent_kafka import ConsumerGroupTopicPartitions, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import (AclBinding, AclBindingFilter, AclOperation, AclPermissionType, AdminClient, AlterConfigOpType,
                                   ConfigEntry, ConfigResource, NewTopic, OffsetSpec, ResourcePatternType, ResourceType)

from nodes import FEW_PARTITIONS, Cluster, Dev
from topic_values import topic_values
from wait import wait_for

INTERNAL = ("offset.storage", "status.storage", "config.storage", "checkpoints.topic", "heartbeats.topic", "offset-syncs.topic")
OFTEN = ("refresh.topics", "refresh.groups", "emit.checkpoints", "sync.group.offsets")
SETTINGS = (*FEW_PARTITIONS, "auto.create.topics.enable=false")
# Maximum number of seconds for one step. It is below admin.timeout.ms, so no step may wait for a request that gets no answer.
PATIENCE = 45


class Side:
    """The clients of one cluster. Topics have one partition."""

    def __init__(self, bootstrap: str) -> None:
        self.bootstrap, self.settings = bootstrap, {"bootstrap.servers": bootstrap, "log_level": 2}
        self.admin = AdminClient(self.settings)

    def create(self, topic: str, configs: dict[str, str] | None = None) -> None:
        self.admin.create_topics([NewTopic(topic, 1, replica_assignment=[[1]], config=configs or {})])[topic].result()

    def delete(self, topic: str) -> None:
        self.admin.delete_topics([topic])[topic].result()

    def alter(self, topic: str, name: str, value: str) -> None:
        entry = ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET)
        for changed in self.admin.incremental_alter_configs([ConfigResource(ResourceType.TOPIC, topic, incremental_configs=[entry])]).values():
            changed.result()

    def setting(self, topic: str, name: str) -> str:
        resource = ConfigResource(ResourceType.TOPIC, topic)
        return str(self.admin.describe_configs([resource])[resource].result()[name].value)

    def wait_for_setting(self, topic: str, name: str, value: str) -> None:
        wait_for(f"{topic} has {name}={value}", lambda: self.setting(topic, name) == value, PATIENCE)

    def deny(self, operation: AclOperation, topic: str) -> None:
        """Leaves all other rights on the topic."""
        rights = ((AclOperation.ALL, AclPermissionType.ALLOW), (operation, AclPermissionType.DENY))
        acls = [AclBinding(ResourceType.TOPIC, topic, ResourcePatternType.LITERAL, "User:*", "*", *right) for right in rights]
        for created in self.admin.create_acls(acls).values():
            created.result()

    def allow_all(self, topic: str) -> None:
        denials = AclBindingFilter(ResourceType.TOPIC, topic, ResourcePatternType.LITERAL, "User:*", "*", AclOperation.ANY, AclPermissionType.DENY)
        self.admin.delete_acls([denials])[denials].result()

    def write(self, topic: str, values: range | list[str], timestamp: int = 0) -> None:
        producer = Producer({**self.settings, "message.max.bytes": 10_000_000})
        for value in values:
            producer.produce(topic, str(value), partition=0, timestamp=timestamp)
        assert producer.flush(PATIENCE) == 0

    def values(self, topic: str) -> list[str]:
        exists = topic in self.admin.list_topics(timeout=PATIENCE).topics
        return topic_values(self.bootstrap, topic, 1)[0] if exists else []

    def wait_for_last(self, topic: str, value: object) -> None:
        wait_for(f"{topic} has its last record", lambda: str(value) in self.values(topic), PATIENCE, KafkaException)

    def commit(self, group: str, topic: str, offset: int) -> None:
        request = ConsumerGroupTopicPartitions(group, [TopicPartition(topic, 0, offset)])
        self.admin.alter_consumer_group_offsets([request])[group].result()

    def committed(self, group: str, topic: str) -> int:
        request = ConsumerGroupTopicPartitions(group, [TopicPartition(topic, 0)])
        return int(self.admin.list_consumer_group_offsets([request])[group].result().topic_partitions[0].offset)

    def wait_for_commit(self, group: str, topic: str, least: int) -> int:
        wait_for(f"{group} is at {least} or later", lambda: self.committed(group, topic) >= least, PATIENCE, KafkaException)
        return self.committed(group, topic)

    def end(self, topic: str) -> int:
        partition = TopicPartition(topic, 0)
        return int(self.admin.list_offsets({partition: OffsetSpec.latest()})[partition].result().offset)

    def delete_before(self, topic: str, offset: int) -> None:
        for deleted in self.admin.delete_records([TopicPartition(topic, 0, offset)]).values():
            deleted.result()


@contextlib.contextmanager
def mirror(home: pathlib.Path, source: Side, target: Side, *lines: str) -> Iterator[None]:
    (home / "mm2.properties").write_text("\n".join([
        "clusters = A, B", f"A.bootstrap.servers = {source.bootstrap}", f"B.bootstrap.servers = {target.bootstrap}",
        "A->B.enabled = true", "emit.heartbeats.enabled = false", "replication.factor = 1", "sync.group.offsets.enabled = true",
        "offset.storage.partitions = 1", "status.storage.partitions = 1", "B.scheduled.rebalance.max.delay.ms = 0",
        *(f"{topic}.replication.factor = 1" for topic in INTERNAL), *(f"{work}.interval.seconds = 1" for work in OFTEN), *lines]))
    with open(home / "log", "ab") as log, subprocess.Popen(
            [os.environ["KLAMM_CONNECT_BIN"], "mirror-maker", home / "mm2.properties"], stdout=log, stderr=log) as process:
        try:
            yield
        except BaseException:
            print((home / "log").read_text()[-3000:], flush=True)
            process.kill()
            raise
        finally:
            process.terminate()


@contextlib.contextmanager
def cluster() -> Iterator[Side]:
    with Dev(SETTINGS) as broker:
        yield Side(broker.bootstrap)


@contextlib.contextmanager
def guarded_cluster() -> Iterator[Side]:
    """It allows everything that `Side.deny` has not forbidden."""
    authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    with Dev((*SETTINGS, authorizer, "allow.everyone.if.no.acl.found=true")) as broker:
        yield Side(broker.bootstrap)


def wait_for_log(home: pathlib.Path, text: str) -> None:
    wait_for(f"the log has {text}", lambda: text in (home / "log").read_text(), PATIENCE)


def one_coordinator_down(home: pathlib.Path) -> None:
    """The groups of the other broker still get their offsets, also after a restart (Strimzi's issue 5533)."""
    groups = [f"group-{number}" for number in range(6)]
    with Cluster(home, [1, 2], [1], settings=SETTINGS) as brokers, cluster() as target:
        source = Side(brokers.nodes[1].bootstrap)
        source.create("t")
        source.create("mm2-offset-syncs.B.internal")
        source.write("t", range(1000))
        for group in groups:
            source.commit(group, "t", 200)
        alive = [group for group, found in source.admin.describe_consumer_groups(groups).items() if found.result().coordinator.id == 1]
        assert 0 < len(alive) < len(groups), alive

        def advance(offset: int) -> None:
            for group in alive:
                source.commit(group, "t", offset)
            for group in alive:
                assert target.wait_for_commit(group, "A.t", offset - 300) <= offset

        with mirror(home, source, target):
            advance(400)
            brokers.nodes[2].kill()
            advance(750)
        with mirror(home, source, target):
            advance(1000)
            wait_for("the end is translated", lambda: target.committed(alive[0], "A.t") == 1000, PATIENCE)


def target_coordinator_down(home: pathlib.Path) -> None:
    """The same for a broker of the target cluster."""
    groups = [f"group-{number}" for number in range(6)]
    with cluster() as source, Cluster(home, [1, 2], [1], settings=SETTINGS) as brokers:
        target = Side(brokers.nodes[1].bootstrap)
        for topic in ("A.t", "A.checkpoints.internal", *(f"mm2-{kind}.A.internal" for kind in ("offsets", "status", "configs"))):
            target.create(topic, {} if topic == "A.t" else {"cleanup.policy": "compact"})
        source.create("t")
        source.write("t", range(1000))
        for group in groups:
            source.commit(group, "t", 200)
            target.commit(group, "A.t", 0)
        coordinators = {group: found.result().coordinator.id for group, found in target.admin.describe_consumer_groups(groups).items()}
        alive = [group for group in groups if coordinators[group] == 1]
        assert 1 < len(alive) < len(groups), alive
        # The worker takes the name of one group, so that its own coordinator stays up.
        with mirror(home, source, target, f"B.group.id = {alive.pop()}"):
            target.wait_for_commit(alive[0], "A.t", 100)
            brokers.nodes[2].kill()
            for offset in (600, 1000):
                for group in groups:
                    source.commit(group, "t", offset)
                for group in alive:
                    assert target.wait_for_commit(group, "A.t", offset - 300) <= offset


def source_down(home: pathlib.Path) -> None:
    """The last checkpoint is committed in the target before its interval has passed."""
    with Dev(SETTINGS) as broker, cluster() as target:
        source = Side(broker.bootstrap)
        source.create("t")
        source.write("t", range(1000))
        with mirror(home, source, target, "emit.checkpoints.enabled = false"):
            wait_for("the syncs are written", lambda: source.end("mm2-offset-syncs.B.internal") > 10, PATIENCE, KafkaException)
        source.commit("g", "t", 200)
        with mirror(home, source, target, "sync.group.offsets.interval.seconds = 3600", "admin.timeout.ms = 5000"):
            first = target.wait_for_commit("g", "A.t", 100)
            source.commit("g", "t", 1000)
            wait_for("there is a second checkpoint", lambda: target.end("A.checkpoints.internal") > 1, PATIENCE)
            assert target.committed("g", "A.t") == first
            broker.stop()
            assert target.wait_for_commit("g", "A.t", 900) <= 1000


def large_records(home: pathlib.Path) -> None:
    """A record that both topics accept is copied (Strimzi's issues 5933 and 11037)."""
    with cluster() as source, cluster() as target:
        source.create("t", {"max.message.bytes": "5000000"})
        source.write("t", ["x" * 3_000_000, "last"])
        with mirror(home, source, target):
            target.wait_for_last("A.t", "last")
        assert [len(value) for value in target.values("A.t")] == [3_000_000, 4]


def refused_record(home: pathlib.Path) -> None:
    """A record that its copy refuses neither stops nor repeats others, and none overtakes it. One that fits with gzip is copied."""
    noise = random.Random(1).randbytes(2000).hex()
    values = {"bad": ["before", noise, "after"], "hidden": ["before", noise, "after"], "packed": ["before", "x" * 2000, "after"]}
    with cluster() as source, guarded_cluster() as target:
        for topic, records in (values | {"good": ["first"]}).items():
            target.create(f"A.{topic}", {"max.message.bytes": "1500"})
            source.create(topic)
            source.write(topic, records)
        target.deny(AclOperation.DESCRIBE_CONFIGS, "A.hidden")
        for run in ("second", "third"):
            (home / "log").unlink(missing_ok=True)
            with mirror(home, source, target, "sync.topic.configs.enabled = false"):
                wait_for_log(home, "2 topics wait for a restart")
                source.write("good", [run])
                target.wait_for_last("A.good", run)
        assert target.values("A.good") == ["first", "second", "third"]
        assert target.values("A.bad") == target.values("A.hidden") == ["before"]
        for topic in ("A.bad", "A.hidden"):
            target.alter(topic, "max.message.bytes", "9000")
        with mirror(home, source, target, "sync.topic.configs.enabled = false"):
            for topic, records in values.items():
                target.wait_for_last(f"A.{topic}", "after")
                assert target.values(f"A.{topic}") == records, topic


def refused_settings(home: pathlib.Path) -> None:
    """A topic waits while its copy has other settings, or has never been compared. Each remedy lets it continue."""
    with cluster() as source, guarded_cluster() as target:
        originals = {"differs": {"segment.ms": "9000000"}, "hidden": {}, "good": {}, "own": {"klamm.durability": "os"},
                     "spelt": {"cleanup.policy": "delete", "min.cleanable.dirty.ratio": "0.50"}}
        for topic, configs in originals.items():
            source.create(topic, configs)
            source.write(topic, ["first"])
            target.create(f"A.{topic}")
            target.deny(AclOperation.DESCRIBE_CONFIGS if topic == "hidden" else AclOperation.ALTER_CONFIGS, f"A.{topic}")
        often = "sync.topic.configs.interval.seconds = 1"
        with mirror(home, source, target, often):
            wait_for_log(home, "allow ALTER_CONFIGS on A.differs")
            wait_for_log(home, "records of hidden are not copied")
            for topic in ("good", "own", "spelt"):
                target.wait_for_last(f"A.{topic}", "first")
            assert target.values("A.differs") == target.values("A.hidden") == []
            # After a good comparison, a failed one stops nothing.
            target.deny(AclOperation.DESCRIBE_CONFIGS, "A.good")
            target.allow_all("A.hidden")
            target.wait_for_last("A.hidden", "first")
            source.write("good", ["last"])
            target.wait_for_last("A.good", "last")
        with mirror(home, source, target, often, "config.properties.exclude = segment.ms"):
            target.wait_for_last("A.differs", "first")


def unknown_settings(home: pathlib.Path) -> None:
    """Without the comparison of settings, a new copy removes no record, and an existing one that does has a warning."""
    with guarded_cluster() as source, cluster() as target:
        for topic in ("hidden", "short"):
            source.create(topic, {"retention.ms": "-1"})
            source.write(topic, ["first"])
        source.deny(AclOperation.DESCRIBE_CONFIGS, "hidden")
        target.create("A.short")
        with mirror(home, source, target, "sync.topic.configs.enabled = false", "sync.topic.acls.enabled = false"):
            wait_for_log(home, "such as A.short with its retention.ms")
            target.wait_for_last("A.hidden", "first")
        assert target.setting("A.hidden", "retention.ms") == "-1"


def other_defaults(home: pathlib.Path) -> None:
    """A copy with a shorter default has a warning. The connector keeps the original's value if a user sets it there."""
    for default, retention in (("log.retention.ms=-1", "-1"), ("log.retention.hours=720", "2592000000")):
        (home / "log").unlink(missing_ok=True)
        with Dev((*SETTINGS, default)) as broker, cluster() as target:
            source = Side(broker.bootstrap)
            source.create("t")
            source.write("t", ["first"])
            with mirror(home, source, target, "sync.topic.configs.interval.seconds = 1"):
                wait_for_log(home, "such as A.t with its retention.ms")
                target.wait_for_last("A.t", "first")
                target.alter("A.t", "retention.ms", retention)
                # Two changes, because the request that removes settings follows the one that makes the first.
                for segment_ms in ("8000000", "9000000"):
                    source.alter("t", "segment.ms", segment_ms)
                    target.wait_for_setting("A.t", "segment.ms", segment_ms)
                assert target.setting("A.t", "retention.ms") == retention


def old_timestamps(home: pathlib.Path) -> None:
    """The copy accepts records that have become older than the original accepts new ones."""
    with cluster() as source, cluster() as target:
        source.create("t")
        source.write("t", ["old"], int(time.time() - 7200) * 1000)
        source.alter("t", "message.timestamp.before.max.ms", "3600000")
        with mirror(home, source, target):
            target.wait_for_last("A.t", "old")


def future_timestamps(home: pathlib.Path) -> None:
    """The copy accepts records that are further ahead than the default allows, as the original does."""
    with cluster() as source, cluster() as target:
        source.create("t", {"message.timestamp.after.max.ms": "86400000"})
        source.write("t", ["ahead"], int(time.time() + 7200) * 1000)
        with mirror(home, source, target):
            target.wait_for_last("A.t", "ahead")


def empty_partition(home: pathlib.Path) -> None:
    """The offset of a partition without records is not committed as it is (KAFKA-12635)."""
    with cluster() as source, cluster() as target:
        for topic in ("empty", "t"):
            source.create(topic)
            source.write(topic, range(500))
            source.commit("g", topic, 500)
        source.delete_before("empty", 500)
        with mirror(home, source, target):
            assert target.wait_for_commit("g", "A.t", 500) == 500
            assert target.committed("g", "A.empty") <= 0


def deleted_copy(home: pathlib.Path) -> None:
    """A group's other offsets are committed while one copy is missing, and that is not logged for ever (KAFKA-19107)."""
    with cluster() as source, cluster() as target:
        for topic in ("gone", "t"):
            source.create(topic)
            source.write(topic, range(500))
            source.commit("g", topic, 100)
        with mirror(home, source, target, "refresh.topics.enabled = false"):
            target.wait_for_commit("g", "A.gone", 1)
            target.delete("A.gone")
            for offset in (200, 300, 400, 500):
                source.commit("g", "t", offset)
                target.wait_for_commit("g", "A.t", offset - 100)
        assert sum("A.gone-0" in line for line in (home / "log").read_text().splitlines()) <= 1


def new_target(home: pathlib.Path) -> None:
    """The source keeps the offset syncs of an earlier target cluster with the same alias (Strimzi's issue 3375)."""
    with cluster() as source:
        for topic in ("t", "other"):
            source.create(topic)
            source.write(topic, range(1000))
        source.commit("g", "t", 550)
        with cluster() as target, mirror(home, source, target):
            target.wait_for_commit("g", "A.t", 300)
        # The new copy begins later, so its records have lower offsets. Its syncs are lost, as in a crash.
        source.delete_before("t", 500)
        source.write("t", range(1000, 2000))
        with cluster() as target:
            with mirror(home, source, target, "offset-syncs.topic.location = target", "emit.checkpoints.enabled = false"):
                target.wait_for_last("A.t", 1999)
            source.commit("g", "other", 10**6)

            def is_translated() -> bool:
                source.write("other", range(1))
                return target.committed("g", "A.other") > 1000

            with mirror(home, source, target):
                wait_for("a new sync is used", is_translated, PATIENCE, KafkaException)
                offset = target.committed("g", "A.t")
                assert offset <= 50, f"the group skips from record 550 to {offset + 500}"


CASES = (one_coordinator_down, target_coordinator_down, source_down, large_records, old_timestamps, future_timestamps,
         empty_partition, deleted_copy, new_target, refused_record, refused_settings, unknown_settings, other_defaults)

if __name__ == "__main__":
    for case in CASES:
        if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
            with tempfile.TemporaryDirectory(prefix="klamm-mirror-") as folder:
                case(pathlib.Path(folder))
            print(f"{case.__name__}: ok", flush=True)
