"""Measures queues with very many waiting records: how late they are delivered, and how soon a new leader continues.

It asserts that no record is early or lost, but no speed."""
import pathlib
import random
import re
import statistics
import time

from brokers import Broker, Record, Session, batch
from jobs import Worker
from kills import NODES, SETTINGS
from nodes import KLAMM, Cluster, single
from wait import wait_for

SCHEDULED = {"share.auto.offset.reset": "earliest", "klamm.share.schedule.enable": "true"}
PARTITIONS, WAITING = 100, 100_000
# Partitions share this number of schedules, because Python builds batches slowly.
SCHEDULES = 10
BATCH = 1_000
# Records are due within an hour, which begins when all are written and read ahead. Its beginning is measured.
LEAD_MS, SPREAD_MS, MEASURED_MS = 60_000, 3_600_000, 60_000


def now_ms() -> int:
    return int(time.time() * 1000)


def job(due: int, size: int = 0) -> Record:
    return b"key", (b"accept-%d" % due).ljust(size), [("klamm.deliver.at", b"%d" % due)]


def lateness(home: pathlib.Path, seed: int) -> None:
    chance, begin = random.Random(seed), now_ms() + LEAD_MS
    dues = [[begin + chance.randrange(SPREAD_MS) for _ in range(WAITING)] for _ in range(SCHEDULES)]
    with single(home, KLAMM) as node, Broker(node.bootstrap) as broker:
        broker.create("jobs", [[1]] * PARTITIONS)
        broker.configure("group", SCHEDULED)
        with Worker("franz-go", home, node.bootstrap, "jobs", [f"group/{number}" for number in range(4)]) as worker:
            for number, schedule in enumerate(dues):
                for first in range(0, WAITING, BATCH):
                    data = batch([job(due) for due in schedule[first:first + BATCH]])
                    for partition in range(number, PARTITIONS, SCHEDULES):
                        broker.produce("jobs", data, partition)
            assert now_ms() < begin, "the records were not written before the first one was due"
            time.sleep((begin + MEASURED_MS - now_ms()) / 1000 + 2)
            peak = re.findall(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text())[0]
            deliveries = worker.deliveries("group")
    late = {place: own[0].got_ms - dues[place[0] % SCHEDULES][place[1]] for place, own in deliveries.items()}
    assert min(late.values()) >= 0, f"a record was {-min(late.values())} ms early"
    measured = [(partition, offset) for number, schedule in enumerate(dues) for offset, due in enumerate(schedule)
                if due < begin + MEASURED_MS for partition in range(number, PARTITIONS, SCHEDULES)]
    assert late.keys() >= set(measured), f"{len(set(measured) - late.keys())} due records were not delivered"
    cuts = statistics.quantiles([late[place] for place in measured], n=100)
    print(f"{PARTITIONS * WAITING:,} waiting records: {len(measured):,} were due, {cuts[49]:.0f} ms late at the median and "
          f"{cuts[98]:.0f} ms at p99; peak memory {int(peak) * 1024 / 1e6:.0f} MB", flush=True)


def failover(home: pathlib.Path) -> None:
    with Cluster(home, NODES, NODES, settings=SETTINGS) as cluster, Broker(cluster.nodes[2].bootstrap) as broker:
        wait_for("all brokers are known", lambda: len(broker.plain.ask("Metadata", topics=[]).brokers) == len(NODES))
        broker.create("jobs", [NODES])
        broker.configure("group", SCHEDULED)
        data = batch([job(now_ms() + 86_400_000, 1_024)] * 100)
        for _ in range(WAITING // 100):
            broker.produce("jobs", data)
        broker.produce("jobs", batch([job(0)]))
        broker.join("group", "member", "jobs")
        assert list(Session(broker.to(1), "group", "jobs").take(1)) == [WAITING]

        def new_leader() -> int:
            topic = broker.plain.ask("Metadata", topics=[{"name": "jobs", "topic_id": None}]).topics[0]
            return topic.partitions[0].leader_id if topic.partitions[0].leader_id > 1 else 0

        cluster.nodes[1].kill()
        killed = time.monotonic()
        leader = broker.to(wait_for("the partition has a new leader", new_leader))
        elected = time.monotonic()
        assert list(Session(leader, "group", "jobs").take(1)) == [WAITING]
        print(f"behind {WAITING:,} waiting records of 1 KiB: a new leader is elected {elected - killed:.2f} s after a kill, and "
              f"delivers {time.monotonic() - elected:.2f} s later", flush=True)


def run(home: pathlib.Path, seed: int) -> None:
    for name in ("failover", "lateness"):
        (home / name).mkdir()
    failover(home / "failover")
    lateness(home / "lateness", seed)
