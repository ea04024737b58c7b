"""Prometheus evaluates the query for KEDA and the alerts of queues while a share group works."""
import math
import os
import pathlib
import re
import subprocess
import time
from collections.abc import Callable
from typing import Any

from confluent_kafka import AcknowledgeType, Message, Producer, ShareConsumer

from wait import wait_for

SCALED_OBJECT = pathlib.Path(os.environ["MONITORING"], "keda.yaml").read_text()
HOUR_MS = 3_600_000
Query = Callable[[str], list[Any]]


def klamm(bootstrap: str, words: str) -> None:
    subprocess.run([os.environ["KLAMM_BIN"], *words.split(), "--bootstrap-server", bootstrap], check=True, stdout=subprocess.DEVNULL)


def send(bootstrap: str, times: list[object]) -> None:
    """Sends a job for each time, in turn to both partitions. None is a job without a time."""
    producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})
    for index, due in enumerate(times):
        producer.produce("jobs", b"job", partition=index % 2, headers={} if due is None else {"klamm.deliver.at": str(due)})
    assert not producer.flush(60)


def in_hours(hours: int) -> int:
    return int(time.time() * 1000) + hours * HOUR_MS


def new_worker(bootstrap: str) -> ShareConsumer:
    worker = ShareConsumer({"bootstrap.servers": bootstrap, "group.id": "workers", "share.acknowledgement.mode": "explicit"})
    worker.subscribe(["jobs"])
    return worker


def take(worker: ShareConsumer) -> list[Message]:
    return wait_for("a worker gets jobs", lambda: list(worker.poll(0.5)))


def finish(worker: ShareConsumer, jobs: list[Message], how: AcknowledgeType = AcknowledgeType.ACCEPT) -> None:
    for job in jobs:
        worker.acknowledge(job, how)
    assert not any(worker.commit_sync().values())


def wanted_workers(query: Query) -> int | None:
    """What KEDA and Kubernetes make of the query. None is an error, for which KEDA uses its fallback."""
    [expression] = re.findall(r"query: >-\n((?: {10}.*\n)+)", SCALED_OBJECT)
    numbers = {name: float(value) for name, value in re.findall(r'(\w+): "?(\d+)"?\n', SCALED_OBJECT)}
    if not (result := query(expression)):
        return None
    [series] = result
    value = float(series["value"][1])
    return math.ceil(value / numbers["threshold"]) if value > numbers["activationThreshold"] else int(numbers["minReplicaCount"])


def test_scaling(bootstrap: str, query: Query) -> None:
    def expect(what: str, workers: int) -> None:
        wait_for(f"{what}: {workers} workers", lambda: wanted_workers(query) == workers)

    klamm(bootstrap, "kafka-topics --create --topic jobs --partitions 2 --replication-factor 3")
    klamm(bootstrap, "kafka-configs --alter --group workers --add-config "
                     "share.auto.offset.reset=earliest,klamm.share.schedule.enable=true,klamm.share.lock.duration.ms=600000")
    assert wanted_workers(query) is None
    # A partition has series once a worker has fetched from it.
    send(bootstrap, [None, None])
    with new_worker(bootstrap) as worker:
        left = 2
        while left:
            jobs = take(worker)
            left -= len(jobs)
            finish(worker, jobs)
    send(bootstrap, [in_hours(24)] * 100)
    wait_for("the jobs are scheduled", lambda: query("sum(klamm_share_records_scheduled) == 100"))
    expect("all jobs are scheduled for later", 0)
    send(bootstrap, [None])
    expect("one job is due, and no worker runs", 1)
    send(bootstrap, [None] * 24)
    expect("25 jobs are due", 3)
    left = 25
    with new_worker(bootstrap) as worker:
        while left:
            jobs = take(worker)
            left -= len(jobs)
            expect("some jobs run", len(jobs) + math.ceil(left / 10))
            finish(worker, jobs)
    expect("all due jobs are done", 0)


def test_alerts(bootstrap: str, query: Query) -> None:
    """Causes the faults. Alerts that need minutes to fire are pending then."""
    def expect(alert: str) -> None:
        wait_for(f"{alert} is active", lambda: query(f'ALERTS{{alertname="{alert}", group="workers", topic="jobs"}}'))

    # The topic keeps records for a week.
    send(bootstrap, ["tomorrow", in_hours(30 * 24)])
    expect("KlammJobsHeld")
    expect("KlammSchedulesTooLate")
    klamm(bootstrap, "kafka-configs --alter --group workers --add-config errors.deadletterqueue.topic.name=dlq.missing")
    send(bootstrap, [None])
    with new_worker(bootstrap) as worker:
        finish(worker, take(worker), AcknowledgeType.REJECT)
    expect("KlammDeadLettersPending")
    klamm(bootstrap, "kafka-topics --create --topic dlq.missing --config errors.deadletterqueue.group.enable=true")
    expect("KlammJobsDead")
    klamm(bootstrap, "kafka-configs --alter --group workers --add-config klamm.share.lookahead.records=1")
    send(bootstrap, [None])
    expect("KlammQueueAtLimit")
    klamm(bootstrap, "topic delete-records jobs --all --yes")
    expect("KlammJobsExpired")
