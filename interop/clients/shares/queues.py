"""Unmodified share consumers get delays, back-off, order per key and dead letters from Klamm."""
import contextlib
import itertools
import pathlib
import random
import time

from brokers import SETTINGS, Broker
from jobs import DELIVERY_LIMIT, Job, Place, Worker, create_group, dead_letters, disorders, problems, random_job, report
from nodes import FEW_PARTITIONS, KLAMM, Cluster
from producing import batch

CLIENTS = ("java", "librdkafka", "franz-go")
DELAY_MS, BACKOFF_MS = 300, 100
QUEUE = {"klamm.share.schedule.enable": "true", "klamm.share.delay.ms": DELAY_MS, "klamm.share.order": "key",
         "klamm.share.retry.backoff.ms": BACKOFF_MS}
PARTITIONS = 2
# None, gzip, snappy, lz4 and zstd.
CODECS = range(5)


def produce(broker: Broker, chance: random.Random) -> dict[Place, Job]:
    """Batches with few keys are rebuilt for a few records; those with many keys are sent with most records acquired."""
    jobs: dict[Place, Job] = {}
    for partition, keys, codec in itertools.product(range(PARTITIONS), (25, 100_000), CODECS):
        now = time.time_ns() // 10**6
        made = [random_job(chance, keys) for _ in range(30)]
        records = []
        for job in made:
            at = now + chance.randrange(3000) if chance.random() < 0.2 else 0
            job.due = max(at, now + DELAY_MS)
            records.append((job.key.encode(), job.value.encode(), [("klamm.deliver.at", b"%d" % at)] if at else []))
        first = broker.produce("jobs", batch(records, codec), partition)
        jobs |= {(partition, offset): job for offset, job in enumerate(made, first)}
    return jobs


def check(broker: Broker, client: str, worker: Worker, jobs: dict[Place, Job]) -> None:
    worker.wait_until_finished(broker, client, "jobs", [broker.end("jobs", partition) for partition in range(PARTITIONS)])
    deliveries, dead = worker.deliveries(client), dead_letters(broker, client)
    # Nothing fails, so every acknowledgement counts.
    for delivery in itertools.chain(*deliveries.values()):
        delivery.is_confirmed = True
    found = problems(jobs, deliveries, dead, kills=0) + disorders(jobs, deliveries)
    for place, job in jobs.items():
        own = deliveries[place]
        expected = {"retry": 3, "fail": DELIVERY_LIMIT}.get(job.value.split("-")[0], 1)
        if [one.count for one in own] != list(range(1, expected + 1)):
            found.append(f"{place} has wrong delivery counts: {own}")
        elif own[0].got_ms < job.due:
            found.append(f"{place} was delivered {job.due - own[0].got_ms} ms early")
        # Both times are rounded to milliseconds.
        elif any(b.got_ms + 1 < a.sent_ms + (BACKOFF_MS << a.count - 1) for a, b in itertools.pairwise(own)):
            found.append(f"{place} was delivered during its back-off: {own}")
    if len(dead) != len(dict(dead)):
        found.append("dead letters are repeated")
    report(client, found)
    print(f"queues: {client} had {sum(map(len, deliveries.values()))} deliveries of {len(jobs)} records, {len(dead)} are dead")


def run(home: pathlib.Path, seed: int) -> None:
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(Cluster(home, [1], [1], {1: KLAMM}, [*FEW_PARTITIONS, *SETTINGS[:-1]]))
        broker = stack.enter_context(Broker(cluster.bootstrap))
        broker.create("jobs", [[1]] * PARTITIONS)
        workers = {}
        for client in CLIENTS:
            create_group(broker, client, [1], QUEUE)
            members = [f"{client}/{number}" for number in range(3)]
            workers[client] = stack.enter_context(Worker(client, home, cluster.bootstrap, "jobs", members))
        # A record that is delivered early is only noticed if the consumers are already fetching.
        jobs = {(partition, 0): Job("first", "accept") for partition in range(PARTITIONS)}
        for partition, _ in jobs:
            broker.produce("jobs", batch([(b"first", b"accept", [])]), partition)
        for client, worker in workers.items():
            worker.wait_until_finished(broker, client, "jobs", [1] * PARTITIONS)
        jobs |= produce(broker, random.Random(seed))
        for client, worker in workers.items():
            check(broker, client, worker, jobs)
