"""Clients of several projects read logs with different histories, and must get exactly the expected records."""
import argparse
import concurrent.futures
import contextlib
import dataclasses
import fnmatch
import json
import os
import pathlib
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Iterable, Sequence

import journeys
from brokers import NotReady, check_no_panic
from journeys import History, World
from nodes import KAFKA, KLAMM
from reading import Job, all_clients, read
from topic import Topic
from wait import wait_for

# Compaction merges the small segments of a copy, so most journeys take a content whose layout does not depend on segments.
QUICK = ("plain.*", "away.epoch-before-large", "away.ended-producers-alone", "reassigned.lost-epoch",
         "reassigned.expired-transactions", "moved.epoch-before-large", "moved.deleted", "tiered.transactions", "tiered.deleted",
         "linked.lost-epoch", "linked.epoch-before-large", "linked.expired-transactions", "linked-empty.large",
         "restored.lost-epoch", "restored.compacted-transactions", "restored.deleted", "tiered-restored.transactions")
# Number of clients that read at the same time.
CLIENTS_AT_ONCE = 3
# The patience with a job that is known to fail, in seconds.
SHORT_PATIENCE = 15


@dataclasses.dataclass(frozen=True)
class KnownFailure:
    """An entry of known_failures.json: a client fails on Kafka."""
    client: str
    histories: list[str]
    # Whether it fails on Klamm too.
    on_klamm: bool
    reason: str


KNOWN = [KnownFailure(**entry) for entry in json.loads(pathlib.Path(__file__).with_name("known_failures.json").read_text())]


def matches(name: object, patterns: Iterable[str]) -> bool:
    return any(fnmatch.fnmatchcase(str(name), pattern) for pattern in patterns)


def known_failure(client: str, topic: Topic, is_kafka: bool) -> KnownFailure | None:
    return next((known for known in KNOWN if known.client == client and matches(topic.name, known.histories)
                 and (is_kafka or known.on_klamm)), None)


class Run:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options, self.failures, self.since = options, 0, time.monotonic()
        self.clients = {name: client for name, client in all_clients().items() if matches(name, options.clients)}
        assert self.clients, "no client has this name"
        self.confirmed: list[KnownFailure] = []

    def report(self, stage: str) -> None:
        now = time.monotonic()
        print(f"{now - self.since:5.1f} s  {stage}", flush=True)
        self.since = now

    def fail(self, message: str) -> None:
        self.failures += 1
        print(f"FAILED {message}", flush=True)

    def read_all(self, server: str, topics: Sequence[Topic]) -> None:
        """Every client reads every topic. Known failures are tried only on Kafka, or on request, because many are hangs."""
        is_kafka = server == "Kafka"
        jobs: dict[str, list[Job]] = {name: [] for name in self.clients}
        for name, client in self.clients.items():
            for topic in topics:
                known = known_failure(name, topic, is_kafka)
                if not known or is_kafka or self.options.known:
                    patience = min(SHORT_PATIENCE, self.options.patience) if known else self.options.patience
                    jobs[name] += [Job(topic, level, patience) for level in client.isolation_levels]
        with concurrent.futures.ThreadPoolExecutor(CLIENTS_AT_ONCE) as pool:
            list(pool.map(lambda name: read(self.clients[name], jobs[name]), jobs))
        for topic in topics:
            self.judge(server, topic, [(name, job) for name, own in jobs.items() for job in own if job.topic is topic])
        self.report(f"{server}: {len(jobs)} clients have read {len(topics)} histories in {sum(map(len, jobs.values()))} jobs")

    def judge(self, server: str, topic: Topic, jobs: Iterable[tuple[str, Job]]) -> None:
        before = self.failures
        for name, job in jobs:
            if not (failure := job.failure(self.clients[name])):
                continue
            message = f"{server}, {topic.name}, {name}, {job.isolation_level}: {failure}"
            if known := known_failure(name, topic, server == "Kafka"):
                self.confirmed.append(known)
                print(f"known  {message}")
            else:
                self.fail(message)
        if self.failures > before:
            print(f"       its batches: {topic.layout()}")

    def restart_with(self, world: World, binary: str) -> None:
        for cluster in world.clusters:
            journeys.stop(cluster)
        os.environ["KLAMM_BIN"] = binary
        for cluster in world.clusters:
            journeys.start(cluster)
        world.settle(world.topics.values())
        self.report("restarted with the tested program")

    def wait_for_repair(self, world: World) -> None:
        """Kafka would serve the empty batches that some versions of Klamm have kept for leader epochs. The one that a link
        writes before the start of a log is never sent."""
        def check() -> bool:
            if found := [f"{topic.name} on node {node} at offset {batch.base_offset}" for topic in world.topics.values()
                         for node in topic.replicas for batch in topic.files(node)
                         if batch.count == 0 and batch.producer[0] < 0 and batch.last_offset >= topic.start]:
                raise NotReady(", ".join(found))
            return True

        try:
            wait_for("no segment has an empty batch without a producer", check, self.options.patience, (NotReady, FileNotFoundError))
        except AssertionError as error:
            self.fail(str(error))

    def return_to_kafka(self, world: World) -> None:
        """Kafka runs one cluster at a time, to save memory."""
        world.end_link()
        for cluster in world.clusters:
            journeys.stop(cluster)
        for cluster in world.clusters:
            if topics := [topic for topic in world.topics.values() if topic.cluster is cluster]:
                for node in cluster.nodes.values():
                    node.program = KAFKA
                journeys.start(cluster)
                world.settle(topics)
                self.report(f"Kafka has opened the cluster '{cluster.home.name}'")
                self.read_all("Kafka", topics)
                cluster.kill()

    def run(self, home: pathlib.Path, histories: Sequence[History]) -> None:
        options, tested = self.options, os.environ["KLAMM_BIN"]
        os.environ["KLAMM_BIN"] = str(options.written_by or tested)
        with contextlib.ExitStack() as stack:
            world = World(home, KAFKA if options.kafka else KLAMM, histories, stack)
            self.report("started")
            for stage in world.make():
                self.report(stage)
            if options.written_by:
                self.restart_with(world, tested)
            self.read_all("Kafka" if options.kafka else "Klamm", list(world.topics.values()))
            if options.written_by or options.return_to_kafka:
                self.wait_for_repair(world)
                # The repair may have replaced segments after the clients have read them.
                world.settle(world.topics.values())
            if options.return_to_kafka:
                self.return_to_kafka(world)
            check_no_panic(node for cluster in world.clusters for node in cluster.nodes.values())
        if options.kafka:
            self.check_exceptions(histories)

    def check_exceptions(self, histories: Sequence[History]) -> None:
        """What is excused on Klamm must have failed on Kafka."""
        for known in KNOWN:
            was_tried = known.client in self.clients and any(matches(history, known.histories) for history in histories)
            if known.on_klamm and was_tried and known not in self.confirmed:
                self.fail(f"known_failures.json lists {known.client} for {', '.join(known.histories)}, but it reads them from Kafka")


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="run.sh", description=__doc__)
    parser.add_argument("histories", nargs="*", help="patterns such as 'linked.*'; all histories by default")
    parser.add_argument("--quick", action="store_true", help="every content, and some for each journey")
    parser.add_argument("--list", action="store_true", help="print the names of histories and clients")
    parser.add_argument("--clients", type=lambda text: text.split(","), default=["*"], help="patterns, separated by commas")
    parser.add_argument("--kafka", action="store_true", help="Kafka 4.4.0 makes and serves the histories that it has")
    parser.add_argument("--return-to-kafka", action="store_true", help="at the end Kafka 4.4.0 serves Klamm's data directories")
    parser.add_argument("--written-by", type=lambda text: pathlib.Path(text).resolve(strict=True), metavar="BINARY",
                        help="another version of Klamm makes the histories")
    parser.add_argument("--known", action="store_true", help="try the known failures on Klamm too")
    parser.add_argument("--patience", type=float, default=90, metavar="SECONDS", help="maximum time in which a client reads nothing")
    parser.add_argument("--keep", type=pathlib.Path, metavar="FOLDER", help="copy the logs and data directories there at the end")
    options = parser.parse_args()
    if options.kafka and (options.return_to_kafka or options.written_by):
        parser.error("--kafka runs no node of Klamm")
    return options


def main() -> None:
    options = parse_arguments()
    histories = [history for history in journeys.ALL if matches(history, options.histories or (QUICK if options.quick else ["*"]))
                 and not (options.kafka and history.journey in journeys.ONLY_KLAMM)]
    assert histories, "no history has this name"
    run = Run(options)
    if options.list:
        print(*histories, "", *run.clients, sep="\n")
        return
    # The nodes are killed when the stack unwinds.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    with tempfile.TemporaryDirectory(prefix="klamm-histories-") as home:
        try:
            run.run(pathlib.Path(home), histories)
        finally:
            if options.keep:
                shutil.copytree(home, options.keep, dirs_exist_ok=True, ignore=shutil.ignore_patterns("*index"))
    print(f"FAILED: {run.failures} failures" if run.failures else "passed")
    sys.exit(1 if run.failures else 0)


if __name__ == "__main__":
    main()
