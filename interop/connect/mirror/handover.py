"""klamm-connect, Kafka's MirrorMaker and klamm-connect again run one mm2.properties, and each is killed while it copies.

The flow is exactly-once. Its source needs SASL_SSL, and allows it only to read. At the end the copy equals the original.
Each program also translates a group's offset with the offset syncs of its predecessor. The last one must report
deleted records and a topic that was created again, and no password may be in its log or in a topic.
"""
import contextlib
import functools
import os
import pathlib
import subprocess
import tempfile
import threading
from collections.abc import Iterator
from typing import Any

from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

import secured
from administration import allow
from connection import Connection
from nodes import FEW_PARTITIONS, Cluster, Dev
from wait import wait_for

KLAMM = [os.environ["KLAMM_CONNECT_BIN"], "mirror-maker"]
JAVA = ["java", "-Xmx384M", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{os.environ['MIRROR_MAKER']}/*",
        "org.apache.kafka.connect.mirror.MirrorMaker"]
FILE = """\
clusters = A, B
config.providers = env
config.providers.env.class = org.apache.kafka.common.config.provider.EnvVarConfigProvider
A.bootstrap.servers = {source}
A.consumer.isolation.level = read_committed
A.consumer.metadata.max.age.ms = 1000
B.bootstrap.servers = {target}
B.exactly.once.source.support = enabled
B.producer.transaction.timeout.ms = 10000
B.session.timeout.ms = 6000
B.heartbeat.interval.ms = 1000
B.scheduled.rebalance.max.delay.ms = 0
B->A.emit.heartbeats.enabled = false
A->B.enabled = true
A->B.topics = orders
tasks.max = 2
offset-syncs.topic.location = target
refresh.groups.interval.seconds = 1
emit.checkpoints.interval.seconds = 1
sync.group.offsets.enabled = true
sync.group.offsets.interval.seconds = 1
replication.factor = 1
offset.storage.partitions = 2
status.storage.partitions = 1
"""
INTERNAL = ("offset.storage", "status.storage", "config.storage", "checkpoints.topic", "heartbeats.topic", "offset-syncs.topic")
USER, RIGHTS = "reader", ("Read,DescribeConfigs Topic orders", "Describe Group billing", "Describe Cluster kafka-cluster")
TOPIC, COPY, GROUP, PARTITIONS = "orders", "A.orders", "billing", 3
# Number of records that each program must copy before it is killed.
PART = 9000
# Maximum number of seconds for one step.
PATIENCE = 180


class Side:
    """The clients of one cluster."""

    def __init__(self, bootstrap: str, security: dict[str, str]) -> None:
        self.settings = {"bootstrap.servers": bootstrap, "log_level": 2, **security}
        self.admin, self.producer = AdminClient(self.settings), Producer({**self.settings, "enable.idempotence": True})
        self.written = 0

    def create(self) -> None:
        self.admin.create_topics([NewTopic(TOPIC, PARTITIONS, 1)])[TOPIC].result()

    def write(self, count: int) -> None:
        for number in range(self.written, self.written + count):
            self.producer.produce(TOPIC, f"{number}", f"key-{number % 7}" if number % 2 else None, number % PARTITIONS,
                                  timestamp=1_700_000_000_000 + number, headers=[("bytes", b"\xff\x00"), ("null", None)])
        self.written += count
        assert self.producer.flush(PATIENCE) == 0

    def read(self, topic: str, partitions: int = PARTITIONS) -> list[Any]:
        """The committed records, by partition and offset."""
        consumer = Consumer({**self.settings, "group.id": "check", "enable.auto.commit": False, "enable.partition.eof": True,
                             "auto.offset.reset": "earliest", "fetch.wait.max.ms": 20})
        consumer.assign([TopicPartition(topic, partition, 0) for partition in range(partitions)])
        records = []
        ended: set[int] = set()
        while len(ended) < partitions:
            message = consumer.poll(PATIENCE)
            assert message is not None, f"{topic} has no end"
            if message.error():
                ended.add(message.partition())
            else:
                records.append(message)
        consumer.close()
        return sorted(records, key=lambda record: (record.partition(), record.offset()))

    def has(self, count: int) -> bool:
        return COPY in self.admin.list_topics(timeout=PATIENCE).topics and len(self.read(COPY)) >= count

    def commit(self, offset: int) -> None:
        request = ConsumerGroupTopicPartitions(GROUP, [TopicPartition(TOPIC, 0, offset)])
        self.admin.alter_consumer_group_offsets([request])[GROUP].result()

    def committed(self) -> int:
        request = ConsumerGroupTopicPartitions(GROUP, [TopicPartition(COPY, 0)])
        return self.admin.list_consumer_group_offsets([request])[GROUP].result().topic_partitions[0].offset


def content(records: list[Any]) -> list[object]:
    return [(record.partition(), record.timestamp(), record.key(), record.value(), record.headers()) for record in records]


@contextlib.contextmanager
def running(program: list[str], file: pathlib.Path, login: str) -> Iterator[pathlib.Path]:
    """Yields the program's log, and kills it at the end."""
    log = file.with_name("klamm.log" if program is KLAMM else "java.log")
    with open(log, "wb") as output:
        process = subprocess.Popen([*program, str(file)], stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                   env=os.environ | {"SOURCE_LOGIN": login})
    try:
        yield log
    except BaseException:
        print(f"--- {log.name}\n{log.read_text()[-8000:]}", flush=True)
        raise
    finally:
        process.kill()
        process.wait()


@contextlib.contextmanager
def writing(source: Side) -> Iterator[None]:
    """Writes records in the background."""
    done = threading.Event()

    def write() -> None:
        while not done.wait(0.01):
            source.write(30)

    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


def translate(source: Side, target: Side, position: int) -> None:
    """The group continues in the copy at most one part before its position in partition 0, and not after it."""
    def upstream() -> int:
        offset = target.committed()
        unread = [record for record in target.read(COPY) if record.partition() == 0 and record.offset() >= offset]
        return int(unread[0].value()) // PARTITIONS if offset >= 0 and unread else -PART

    source.commit(position)
    # An offset after 0 shows that it is not the first translation.
    least = max(min(position, 1), position - PART // PARTITIONS)
    wait_for("the group's offset is translated", lambda: upstream() >= least, PATIENCE, KafkaException)
    assert upstream() <= position, f"the group skips from {position} to {upstream()}"
    print(f"  a group at offset {position} repeats {position - upstream()} records", flush=True)


def copy_part(source: Side, target: Side, position: int) -> int:
    """Returns a position among the records that were copied last."""
    source.write(PART)
    wait_for("the records are copied", lambda: target.has(source.written), PATIENCE, KafkaException)
    translate(source, target, position)
    return source.written // PARTITIONS - 500


def check_losses(source: Side, target: Side, file: pathlib.Path, login: str) -> None:
    copied = source.written
    source.write(PART)
    for deleted in source.admin.delete_records([TopicPartition(TOPIC, 0, source.written // PARTITIONS)]).values():
        deleted.result(PATIENCE)
    with running(KLAMM, file, login) as log:
        wait_for("deleted records are reported", lambda: f"{TOPIC}-0 has no offset {copied // PARTITIONS}" in log.read_text(), PATIENCE)
        wait_for("the other partitions are copied", lambda: target.has(source.written - PART // PARTITIONS), PATIENCE)
        source.admin.delete_topics([TOPIC])[TOPIC].result()
        source.create()
        source.producer = Producer(source.settings)
        source.write(30)
        wait_for("the new topic is copied", lambda: target.has(source.written - PART // PARTITIONS), PATIENCE)
        assert "was deleted and created again" in log.read_text()
        texts = [log.read_bytes(), *(record.value() or b"" for record in target.read("mm2-configs.A.internal", 1))]
        assert not any(secured.password(USER).encode() in text for text in texts), "the password is visible"


def run(home: pathlib.Path, secure: Cluster, plain: Dev) -> None:
    with Connection(secure.bootstrap, login=secure.login()) as admin:
        allow(admin, USER, *RIGHTS)
    source, target = Side(secure.bootstrap, secure.login().librdkafka()), Side(plain.bootstrap, {})
    security = secure.login(USER).java()
    login, security["sasl.jaas.config"] = security["sasl.jaas.config"], "${env:SOURCE_LOGIN}"
    file = home / "mm2.properties"
    file.write_text(FILE.format(source=secure.bootstrap, target=plain.bootstrap)
                    + "\n".join([*secured.lines(security, "A."), *(f"{name}.replication.factor=1" for name in INTERNAL)]))
    source.create()
    position = 0
    for program in (KLAMM, JAVA):
        print(pathlib.Path(program[0]).name, flush=True)
        with contextlib.ExitStack() as after_kill, running(program, file, login):
            position = copy_part(source, target, position)
            has_more = functools.partial(target.has, source.written + 1500)
            after_kill.enter_context(writing(source))
            wait_for("more records are copied", has_more, PATIENCE)
    print(pathlib.Path(KLAMM[0]).name, flush=True)
    with running(KLAMM, file, login):
        copy_part(source, target, position)
        assert content(target.read(COPY)) == content(source.read(TOPIC)), "the copy differs from the original"
        assert target.read("heartbeats", 1), "no heartbeats"
    print(f"{source.written} records were copied exactly once", flush=True)
    check_losses(source, target, file, login)
    print("deleted records and a new topic were reported", flush=True)


def main() -> None:
    settings = [*FEW_PARTITIONS, "auto.create.topics.enable=false", "log.retention.ms=-1"]
    with tempfile.TemporaryDirectory(prefix="klamm-mirror-") as folder:
        home = pathlib.Path(folder)
        with Cluster(home, [1], [1], settings=settings, security=secured.Security(home / "certificates")) as secure, Dev(settings) as plain:
            run(home, secure, plain)


if __name__ == "__main__":
    main()
