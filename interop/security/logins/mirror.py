"""MirrorMaker 2 between two secured clusters, with only the rights that it needs."""
import contextlib
import os
import pathlib
import subprocess

import asks
from administration import ALLOW, LITERAL, OPERATIONS, RESOURCES, acls, allow
from connection import Connection
from jvm import FRUGAL
from nodes import FEW_PARTITIONS, KLAMM, Cluster, Program
from secured import Security, lines
from topic_values import topic_values
from wait import wait_for

JAVA = ["java", "-Xmx256M", *FRUGAL, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", f"{os.environ['MIRROR_MAKER']}/*",
        "org.apache.kafka.connect.mirror.MirrorMaker"]
SETTINGS = {
    "clusters": "source,target", "source->target.enabled": "true", "source->target.topics": "orders",
    "emit.heartbeats.enabled": "false", "emit.checkpoints.enabled": "false", "sync.topic.acls.interval.seconds": 1,
    "offset-syncs.topic.location": "target", "plugin.discovery": "service_load", "offset.storage.partitions": 1,
    "status.storage.partitions": 1, "replication.factor": 1,
    **{f"{topic}.replication.factor": 1 for topic in ("checkpoints.topic", "heartbeats.topic", "offset-syncs.topic",
                                                      "offset.storage", "status.storage", "config.storage")}}
SOURCE_RIGHTS = ("Read,DescribeConfigs Topic orders", "Describe Cluster kafka-cluster")
TARGET_RIGHTS = ("Create,Write,Alter,AlterConfigs Topic source.*", "Create,Read,Write,DescribeConfigs Topic mm2-*",
                 "Create Topic heartbeats", "Read Group source-mm2", "Alter Cluster kafka-cluster")
COUNT = 100
# Maximum number of seconds until MirrorMaker has started and copied.
PATIENCE = 300


def start(stack: contextlib.ExitStack, home: pathlib.Path, program: Program) -> Cluster:
    security = Security(home, ["from", "to"])
    return stack.enter_context(Cluster(home, [1], [1], {1: program}, FEW_PARTITIONS, security=security))


def mirror_maker(stack: contextlib.ExitStack, home: pathlib.Path, source: Cluster, target: Cluster) -> subprocess.Popen[bytes]:
    file, log = home / "mirror-maker.properties", home / "mirror-maker.log"
    file.write_text("\n".join([*lines(SETTINGS), *(
        line for name, cluster, user in (("source", source, "from"), ("target", target, "to"))
        for line in lines({"bootstrap.servers": cluster.bootstrap, **cluster.login(user).java()}, f"{name}."))]))
    with open(log, "wb") as output:
        process = subprocess.Popen([*JAVA, str(file)], stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    stack.push(lambda kind, *_: print(f"--- {log.name}\n{log.read_text()[-3000:]}") if kind else None)
    stack.callback(process.wait)
    stack.callback(process.kill)
    return process


def run(home: pathlib.Path, program: Program) -> None:
    """MirrorMaker 2 copies a topic and its ACLs, except those that allow writing."""
    with contextlib.ExitStack() as stack:
        source = start(stack, home / "source", program)
        target = start(stack, home / "target", program) if program is KLAMM else source
        first, second = (stack.enter_context(Connection(one.bootstrap, login=one.login())) for one in (source, target))
        allow(first, "from", *SOURCE_RIGHTS)
        allow(second, "to", *TARGET_RIGHTS)
        allow(first, "reader", "Read Topic orders")
        allow(first, "writer", "Write Topic orders")
        allow(second, "reader", "Describe Group check")
        asks.create_topics(first, "orders")
        values = [str(number) for number in range(COUNT)]
        for value in values:
            asks.produce(first, "orders", value.encode())
        process = mirror_maker(stack, home, source, target)

        def is_copied() -> bool:
            assert process.poll() is None, "MirrorMaker has ended"
            copy = (RESOURCES["Topic"], "source.orders", LITERAL, "User:reader", "*", OPERATIONS["Read"], ALLOW)
            return copy in acls(second) and any(topic.name == "source.orders" for topic in second.ask("Metadata", topics=None).topics)

        wait_for("the topic and the ACL of reader are copied", is_copied, PATIENCE)
        reader = target.login("reader").librdkafka()
        wait_for("reader gets all records", lambda: topic_values(target.bootstrap, "source.orders", 1, security=reader) == [values])
        with Connection(target.bootstrap, login=target.login("writer")) as writer:
            assert not asks.may_write(writer, "source.orders")
