"""A queue with retries, scheduled jobs and dead letters. Its workers and most rules are those of the suite `shares`."""
import dataclasses
import pathlib
import time
from typing import Any

from confluent_kafka.admin import NewTopic

from deployment import NODES, OF_SHARE, Deployment
from jobs import DELIVERY_LIMIT, Delivery, Job, Place, Worker, problems
from ledger import Record, check_topic, read_messages, record_of
from producers import Writer
from sites import results
from verdicts import require
from versions import NEW, OLD, SLOW_PAUSE, CommandFailed
from wait import wait_for
from workload import Workload

TOPIC, GROUP, DEAD_LETTERS = "jobs", "workers", "dlq.workers"
SETTINGS = ("share.auto.offset.reset=earliest", f"share.delivery.count.limit={DELIVERY_LIMIT}",
            "share.record.lock.duration.ms=15000", "klamm.share.schedule.enable=true", "klamm.share.retry.backoff.ms=100",
            f"errors.deadletterqueue.topic.name={DEAD_LETTERS}", "errors.deadletterqueue.copy.record.enable=true")
# Neighbouring partitions have different share coordinators. So three for each leader give every pair of the two roles.
LEADERS = [leader for leader in NODES for _ in NODES]
# The kinds of jobs take turns. The worker does what the first word says. `parked` jobs wait until the load has ended.
KINDS = ("accept", "retry", "accept-delayed", "reject", "accept-parked", "fail")
DELAYS_MS = {"accept-delayed": 1500, "accept-parked": 24 * 3600 * 1000}
# A job may lose a delivery when its leader stops, and another when the leadership returns.
LOST_DELIVERIES = 2

Deliveries = dict[Place, list[Delivery]]
Letters = list[tuple[Place, Job]]


def now_ms() -> int:
    return time.time_ns() // 10**6


def content(number: int) -> dict[str, Any]:
    """The value ends with the time at which the job is due, so that the ledger has it."""
    kind = KINDS[number % len(KINDS)]
    due = now_ms() + DELAYS_MS[kind] if kind in DELAYS_MS else 0
    return {"key": f"key-{number}", "value": f"{kind}@{due}", "headers": {"klamm.deliver.at": str(due)} if due else {}}


def jobs_of(records: list[Record]) -> dict[Place, Job]:
    return {(it.partition, it.offset): Job(it.key, it.value, int(it.value.split("@")[1])) for it in records if it.value}


def is_parked(job: Job) -> bool:
    return job.value.startswith("accept-parked")


def dead_letters(cluster: Deployment) -> Letters:
    letters = []
    for message in read_messages(cluster.site, DEAD_LETTERS):
        headers: dict[str, Any] = dict(message.headers() or ())
        place = int(headers["__dlq.errors.partition"]), int(headers["__dlq.errors.offset"])
        record = record_of(message)
        letters.append((place, Job(record.key, record.value)))
    return letters


class Queue(Workload):
    def __init__(self, cluster: Deployment, home: pathlib.Path) -> None:
        self.cluster = cluster
        replicas = [[leader, *(node for node in NODES if node != leader)] for leader in LEADERS]
        results(cluster.site.admin.create_topics([NewTopic(TOPIC, len(LEADERS), replica_assignment=replicas)]))
        cluster.site.create(DEAD_LETTERS, len(NODES), {"errors.deadletterqueue.group.enable": "true"})
        OLD.run(cluster.bootstrap, "config set group", GROUP, *SETTINGS)
        topic_id = OLD.ask(cluster.bootstrap, "topic describe", TOPIC)["id"]
        self.share_keys = [f"{GROUP}:{topic_id}:{partition}" for partition in range(len(LEADERS))]
        self.worker = Worker("librdkafka", home, cluster.bootstrap, TOPIC, [f"{GROUP}/1", f"{GROUP}/2"])
        self.writer = Writer(cluster.site, TOPIC, content, len(LEADERS), self.have_workers_caught_up)
        # The time at which the parked jobs were made due, and what the workers had got by the end.
        self.released_ms = 0
        self.deliveries: Deliveries = {}

    def have_workers_caught_up(self, number: int) -> bool:
        """On a slow machine, a fixed rate would build a backlog that never ends. So each turn of the kinds waits until the
        first jobs of the previous turn have been delivered."""
        previous = number - len(KINDS)
        if number % len(KINDS) != 0 or previous == 0:
            return True
        return bool(self.worker.output.read_text().count(f" key-{previous} ") >= len(LEADERS))

    def exercise(self) -> None:
        self.cluster.wait_until_all_lead(TOPIC)
        self.cluster.wait_until_all_lead(DEAD_LETTERS)
        for first in range(0, len(LEADERS), len(NODES)):
            self.cluster.wait_until_all_coordinate(OF_SHARE, self.share_keys[first:first + len(NODES)])
        jobs = jobs_of(self.writer.write_more(len(KINDS)))
        waiting = {place for place, job in jobs.items() if not is_parked(job)}

        def are_finished() -> bool:
            waiting.difference_update(place for place, _ in dead_letters(self.cluster))
            deliveries = self.worker.deliveries(GROUP)
            waiting.difference_update(place for place, own in deliveries.items() if any(it.is_accepted for it in own))
            if waiting:
                raise LookupError(f"unfinished: {[(place, jobs[place], deliveries[place]) for place in sorted(waiting)[:5]]}")
            return True

        wait_for("jobs of every kind are finished in every partition", are_finished, retried=LookupError, pause=SLOW_PAUSE)

    def finish(self) -> None:
        self.writer.finish()
        parked = sum(map(is_parked, jobs_of(self.writer.acknowledged).values()))
        self.wait_for_lag(self.cluster, parked)
        self.released_ms = now_ms()
        NEW.run(self.cluster.bootstrap, "group run-now", GROUP, "--all", "--yes")
        self.wait_for_lag(self.cluster, 0)
        self.deliveries = dict(self.worker.deliveries(GROUP))
        self.close()

    def wait_for_lag(self, cluster: Deployment, wanted: int) -> None:
        def has_lag() -> bool:
            group = NEW.ask(cluster.bootstrap, "group describe", GROUP)
            if group["lag"] != wanted or group["is_lag_partial"]:
                raise LookupError(f"the lag is {group['lag']}: {group['records']}")
            return True

        wait_for(f"the queue has {wanted} unfinished jobs", has_lag, retried=(LookupError, CommandFailed), pause=SLOW_PAUSE)

    def problems(self, found: tuple[Deliveries, Letters]) -> list[str]:
        deliveries, letters = found
        jobs = jobs_of(self.writer.acknowledged)
        listed: list[str] = problems(jobs, deliveries, letters, LOST_DELIVERIES)
        for place, job in jobs.items():
            due = self.released_ms if is_parked(job) else job.due
            listed += [f"{place} was delivered {due - it.got_ms} ms early" for it in deliveries.get(place, ()) if it.got_ms < due]
        return listed

    def check(self, cluster: Deployment) -> None:
        check_topic(cluster.site, TOPIC, self.writer.acknowledged)
        letters = dead_letters(cluster)
        require("the jobs", self.problems, (self.deliveries, letters), self.damaged_copies(letters))
        self.wait_for_lag(cluster, 0)

    def damaged_copies(self, letters: Letters) -> dict[str, tuple[Deliveries, Letters]]:
        place, own = next(it for it in self.deliveries.items() if is_parked(it[1][0].job) and it[1][-1].is_confirmed)
        early = dataclasses.replace(own[0], got_ms=self.released_ms - 1)
        return {"a job is never delivered": (self.deliveries | {place: []}, letters),
                "a finished job is delivered again": (self.deliveries | {place: own + own}, letters),
                "a scheduled job is delivered early": (self.deliveries | {place: [early, *own[1:]]}, letters),
                "the dead letters are lost": (self.deliveries, [])}

    def close(self) -> None:
        self.writer.loop.cancel()
        self.worker.kill()
