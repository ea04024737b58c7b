"""Three nodes of Klamm are killed in turn while Java's share consumers work: one plain group, and one with order per key."""
import pathlib
import random
import time
from typing import Any

from confluent_kafka import Producer

from brokers import Broker
from jobs import Job, Place, Worker, create_group, dead_letters, disorders, problems, random_job, report
from nodes import Cluster
from wait import PATIENCE, wait_for

NODES = [1, 2, 3]
SETTINGS = ("offsets.topic.replication.factor=3", "offsets.topic.num.partitions=3", "min.insync.replicas=2",
            "share.coordinator.state.topic.num.partitions=3", "share.coordinator.snapshot.update.records.per.snapshot=20",
            "auto.create.topics.enable=false", "group.share.min.heartbeat.interval.ms=500",
            "group.share.heartbeat.interval.ms=500")
GROUPS = {"plain": {}, "ordered": {"klamm.share.order": "key"}}
RECORDS_PER_KILL = 500
KEYS = 150


class Jobs:
    """An idempotent producer, and the records that it has written."""

    def __init__(self, bootstrap: str, chance: random.Random) -> None:
        self.chance = chance
        self.written: dict[Place, Job] = {}
        self.producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True, "batch.num.messages": 15,
                                  "compression.type": "lz4", "log_level": 0, "reconnect.backoff.max.ms": 500})

    def on_delivery(self, error: Any, record: Any) -> None:
        assert error is None, error
        self.written[record.partition(), record.offset()] = Job(record.key().decode(), record.value().decode())

    def send(self, count: int) -> None:
        for job in (random_job(self.chance, KEYS) for _ in range(count)):
            self.producer.produce("jobs", job.value, job.key, on_delivery=self.on_delivery)

    def flush(self) -> None:
        assert self.producer.flush(PATIENCE) == 0, "records were not acknowledged"


def is_in_sync(cluster: Cluster, node: int) -> bool:
    with Broker(cluster.nodes[node].bootstrap) as broker:
        topics = broker.plain.ask("Metadata", topics=None).topics
    return bool(topics) and all(len(partition.isr_nodes) == len(NODES) for topic in topics for partition in topic.partitions)


def wait_for_work(worker: Worker, lines: int) -> None:
    """Returns when the worker has printed more than this number of lines."""
    wait_for("the consumers get records", lambda: len(worker.lines()) > lines)


def victim(cluster: Cluster, chance: random.Random) -> int:
    """The leader of a random partition of the jobs or of the share coordinator."""
    with Broker(cluster.nodes[1].bootstrap) as broker:
        topics = broker.plain.ask("Metadata", topics=[{"name": name, "topic_id": None} for name in ("jobs", "__share_group_state")])
    leaders = [partition.leader_id for topic in topics.topics for partition in topic.partitions if partition.leader_id > 0]
    return chance.choice(leaders or NODES)


def run(home: pathlib.Path, seed: int, kills: int) -> None:
    chance = random.Random(seed)
    with Cluster(home, NODES, NODES, settings=SETTINGS) as cluster:
        with Broker(cluster.nodes[1].bootstrap) as broker:
            wait_for("all brokers are known", lambda: len(broker.plain.ask("Metadata", topics=[]).brokers) == len(NODES))
            broker.create("jobs", [NODES[first:] + NODES[:first] for first in range(len(NODES))])
            for group, settings in GROUPS.items():
                create_group(broker, group, chance.sample(NODES, len(NODES)), settings)
        jobs = Jobs(cluster.bootstrap, chance)
        members = [f"{group}/{number}" for group in GROUPS for number in range(3)]
        with Worker("java", home, cluster.bootstrap, "jobs", members) as worker:
            jobs.send(KEYS)
            wait_for("both groups get records", lambda: all(map(worker.deliveries, GROUPS)))
            for _ in range(kills):
                node, lines = victim(cluster, chance), len(worker.lines())
                jobs.send(RECORDS_PER_KILL)
                wait_for_work(worker, lines + chance.randrange(RECORDS_PER_KILL // 2))
                cluster.nodes[node].kill()
                # Sometimes the node returns before another one leads its partitions.
                time.sleep(chance.choice([0, 0.5, 2]))
                cluster.start(node)
                jobs.flush()
                wait_for("all replicas are in sync", lambda: all(is_in_sync(cluster, one) for one in NODES), retried=OSError)
            jobs.flush()
            with Broker(cluster.nodes[1].bootstrap) as broker:
                for group, settings in GROUPS.items():
                    check(broker, worker, group, jobs.written, bool(settings), kills)


def check(broker: Broker, worker: Worker, group: str, jobs: dict[Place, Job], is_ordered: bool, kills: int) -> None:
    worker.wait_until_finished(broker, group, "jobs", [broker.end("jobs", partition) for partition in range(len(NODES))])
    deliveries, dead = worker.deliveries(group), dead_letters(broker, group)
    report(group, problems(jobs, deliveries, dead, kills) + (disorders(jobs, deliveries) if is_ordered else []))
    every = [delivery for own in deliveries.values() for delivery in own]
    print(f"kills: {group} had {len(every)} deliveries of {len(jobs)} records during {kills} kills, "
          f"{sum(not delivery.is_confirmed for delivery in every)} without confirmation, and {len(dead)} dead letters")
