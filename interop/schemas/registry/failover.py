"""The writer of three registries is killed, paused and stopped while clients register schemas."""
import contextlib
import json
import pathlib
import re
from collections.abc import Iterator, Mapping
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition
from confluent_kafka.admin import AdminClient

from load import Load
from nodes import KAFKA, Cluster, Node, single_node
from registries import Registry, embedded, registry_url
from wait import PATIENCE, wait_for

SESSION = "session.timeout.ms=3000"
GROUPS = ("group.min.session.timeout.ms=1000", "offsets.topic.num.partitions=1")
BROKERS = (*GROUPS, "offsets.topic.replication.factor=3", "min.insync.replicas=2", f"klamm.schema.registry.{SESSION}",
           "broker.session.timeout.ms=3000", "broker.heartbeat.interval.ms=500")


def records(bootstrap: str) -> list[tuple[Any, Any]]:
    """Keys and values of `_schemas`, as librdkafka reads them."""
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "check", "enable.auto.commit": False})
    with contextlib.closing(consumer):
        partition = TopicPartition("_schemas", 0, OFFSET_BEGINNING)
        consumer.assign([partition])
        _, end = consumer.get_watermark_offsets(partition, PATIENCE)
        messages = consumer.consume(end, PATIENCE)
        assert len(messages) == end, "every offset is a record: there are no transaction markers"
        return [(json.loads(message.key() or ""), json.loads(message.value() or "null")) for message in messages]


def wait_for_replicas(bootstrap: str, count: int) -> None:
    admin = AdminClient({"bootstrap.servers": bootstrap, "log_level": 0})

    def are_in_sync() -> bool:
        topics = admin.list_topics(timeout=PATIENCE).topics
        return all(len(topics[name].partitions[0].isrs) == count for name in ("_schemas", "__consumer_offsets"))

    wait_for(f"{count} replicas are in sync", are_in_sync)


def wait_for_writer(nodes: Mapping[str, Node]) -> Node:
    """The node with the lowest URL, once the last lines of all logs agree on it."""
    def named(url: str) -> list[str]:
        return [found or url for found in re.findall(r"is the registry's writer|registry's writer is (\S+)", nodes[url].log())]

    wait_for("all nodes know the writer", lambda: all(named(url)[-1:] == [min(nodes)] for url in nodes))
    return nodes[min(nodes)]


def disturb(nodes: Mapping[str, Node], bootstrap: str, replicas: int) -> None:
    def settled() -> Node:
        wait_for_replicas(bootstrap, replicas)
        return wait_for_writer(nodes)

    with Load(list(nodes)) as load:
        load.progress("at the start")
        writer = settled()
        writer.kill()
        load.progress("after a kill")
        writer.start()
        with settled().paused():
            load.progress("during a pause")
        load.progress("after the pause")
        assert settled().stop() == 0
        load.progress("after a stop")
        writer.start()
        load.progress("after the restart")
    load.check(records(bootstrap))


def in_brokers(home: pathlib.Path) -> None:
    """Each node is a controller, a broker and a registry."""
    with Cluster(home, [1, 2, 3], [1, 2, 3], settings=BROKERS, own={node: [embedded()] for node in (1, 2, 3)}) as cluster:
        disturb({registry_url(node): node for node in cluster.nodes.values()}, cluster.bootstrap, 3)


@contextlib.contextmanager
def running(registries: list[Registry]) -> Iterator[dict[str, Node]]:
    try:
        yield {registry.url: registry.start() for registry in registries}
    except BaseException:
        print("\n".join(f"--- {registry.url}\n{registry.log()[-3000:]}" for registry in registries))
        raise
    finally:
        for registry in registries:
            if registry.is_running():
                registry.kill()


def compete(home: pathlib.Path, bootstrap: str, others: list[str]) -> None:
    """Registries in different groups all take themselves for the writer. Only the broker keeps their ids apart."""
    rivals = [Registry(home, name, bootstrap, [f"schema.registry.group.id={name}"]) for name in ("rival-1", "rival-2")]
    with running(rivals) as nodes:
        with Load([*nodes, *others]) as load:
            load.progress("with three writers", 150)
        load.check(records(bootstrap))


def on_kafka(home: pathlib.Path) -> None:
    """Three processes of `klamm schema-registry` and a broker of Kafka."""
    with single_node(home, KAFKA, GROUPS) as kafka:
        bootstrap = f"PLAINTEXT://{kafka.bootstrap}"
        with running([Registry(home, f"registry-{n}", bootstrap, [f"kafkagroup.{SESSION}"]) for n in range(3)]) as nodes:
            disturb(nodes, kafka.bootstrap, 1)
            compete(home, kafka.bootstrap, [min(nodes)])
