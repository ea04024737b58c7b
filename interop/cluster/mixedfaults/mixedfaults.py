"""Operations and up to two faults at a time, while clients write and read. At the end every replica leads once, and what it
serves is compared with a model. README.md has the details."""
import argparse
import collections
import contextlib
import functools
import os
import pathlib
import shutil
import signal
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Collection

from admin import REQUEST_MS, Admin, GaveUp
from administration import new_topic
from check import check
from clients import Clients
from cluster import BROKERS, Cluster
from ending import REPLICAS, Inspection, complete_operations
from faults import FAULTS, Faults
from journal import Journal
from model import PARTITIONS, TOPICS, History
from operations import OPERATIONS, Operations
from planted import test_the_check
from transactions import Transactions

TRANSACTIONAL_CLIENTS = ("java", "librdkafka")
# Each of these counts must rise before the first fault and after the last one.
PROGRESS = ("records acknowledged", "records read", "offsets committed", *(f"commits of {it}" for it in TRANSACTIONAL_CLIENTS))
OPERATORS = 2
TOPIC_ALREADY_EXISTS = 36
SHOWN_OF_A_KIND = 5


class Run:
    """One cluster, from its first start to the check."""

    def __init__(self, home: pathlib.Path, number: int, options: argparse.Namespace) -> None:
        self.options = options
        self.quorum = options.quorum or ("dynamic", "static")[number % 2]
        self.protocol = ("classic", "consumer")[(number + number // 2 + options.seed) % 2]
        self.journal = Journal(home / "events.log", f"{options.seed}/{number}", options.verbose)
        self.cluster = Cluster(home, self.quorum == "dynamic", self.journal)
        self.admin = Admin(self.cluster)
        self.clients = Clients(self.admin, History())
        self.faults = Faults(self.admin, options.faults, threading.Event())

    def run(self) -> None:
        with contextlib.ExitStack() as stack, contextlib.suppress(GaveUp):
            transactions = [stack.enter_context(contextlib.closing(Transactions(client, self.clients)))
                            for client in TRANSACTIONAL_CLIENTS]
            stack.callback(self.cluster.close)
            stack.callback(self.clients.is_over.set)
            stack.callback(self.faults.is_over.set)
            self.cluster.format().start()
            self.admin.wait_until("no start", lambda: self.create_topics() or self.admin.missing_redundancy())
            clients = self.start_clients(transactions)
            self.wait_for_progress()
            self.disturb()
            self.journal.note("the faults are over")
            complete_operations(self.admin)
            self.wait_for_progress()
            self.journal.note("the clients end")
            self.clients.is_over.set()
            self.admin.wait_until("client is stuck", lambda: [thread.name for thread in clients if thread.is_alive()])
            served = Inspection(self.clients).run()
            self.cluster.notice_ends()
            self.journal.count("replicas compared", len(served.replicas))
            self.journal.findings += check(self.clients.history, served)

    def create_topics(self) -> object:
        """Returns what is in the way."""
        topics = [new_topic(topic, PARTITIONS, settings, REPLICAS) for topic, settings in TOPICS.items()]
        answer = self.admin.ask(BROKERS[0], "CreateTopics", 5, topics=topics, timeout_ms=REQUEST_MS, validate_only=False)
        if not answer:
            return "no response to CreateTopics"
        return [topic.error_message for topic in answer.topics if topic.error_code not in (0, TOPIC_ALREADY_EXISTS)]

    def start_clients(self, transactions: list[Transactions]) -> list[threading.Thread]:
        consume = functools.partial(self.clients.consume, self.protocol)
        return [self.journal.start("idempotent producer", self.clients.produce),
                self.journal.start("committer", self.clients.commit_offsets),
                self.journal.start("first member", consume), self.journal.start("second member", consume),
                *(self.journal.start(f"producer of {it.client}", it.run) for it in transactions)]

    def wait_for_progress(self) -> None:
        counts = self.journal.counts
        before = {name: counts[name] for name in PROGRESS}
        self.admin.wait_until("client is stuck", lambda: [f"no {name}" for name in PROGRESS if counts[name] == before[name]])

    def disturb(self) -> None:
        """Begins faults and operations until the time is over or something is found, and waits for their ends."""
        operations = Operations(self.admin, self.clients, self.faults, self.options.operations)
        threads = [self.journal.start("faults", self.faults.run)]
        threads += [self.journal.start(f"operator {number}", operations.run) for number in range(OPERATORS)]
        deadline = time.monotonic() + self.options.seconds / self.options.clusters
        while time.monotonic() < deadline and not self.journal.findings:
            time.sleep(0.2)
        self.faults.is_over.set()
        for thread in threads:
            thread.join()
        if self.journal.findings:
            raise GaveUp
        self.admin.wait_until("no recovery", self.admin.missing_redundancy)

    def report(self) -> None:
        print(f"{self.quorum} quorum, group protocol {self.protocol}:")
        print("  " + ", ".join(f"{name} {count}" for name, count in sorted(self.journal.counts.items())))
        kinds = collections.defaultdict(list)
        for kind, details in self.journal.findings:
            kinds[kind].append(details)
        for kind, found in kinds.items():
            print(f"  FOUND {kind} ({len(found)}):", *found[:SHOWN_OF_A_KIND], sep="\n    ")
        sys.stdout.flush()


def some_of(names: Collection[str]) -> Callable[[str], list[str]]:
    def parse(text: str) -> list[str]:
        chosen = [] if text == "none" else text.split(",")
        if not set(chosen) <= set(names):
            raise argparse.ArgumentTypeError(f"choose none, or some of {','.join(names)}")
        return chosen
    return parse


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="run.sh", description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="decides the choices, but not their timing (default: 1)")
    parser.add_argument("--seconds", type=float, default=60, help="time in which faults begin, for all clusters together (default: 60)")
    parser.add_argument("--clusters", type=int, default=2, help="number of clusters, one after the other (default: 2)")
    parser.add_argument("--quorum", choices=["dynamic", "static"], help="default: both in turn")
    parser.add_argument("--faults", type=some_of(FAULTS), default=list(FAULTS), help=f"none, or some of {', '.join(FAULTS)}")
    parser.add_argument("--operations", type=some_of(OPERATIONS), default=OPERATIONS, help=f"none, or some of {', '.join(OPERATIONS)}")
    parser.add_argument("--verbose", action="store_true", help="prints the events")
    parser.add_argument("--planted", action="store_true", help="only tests the check, with planted anomalies")
    options = parser.parse_args()
    if options.clusters < 1:
        parser.error("--clusters must be at least 1")
    return options


def main() -> int:
    options = parse_options()
    # Unlike the default, an exception lets the run end its processes.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    test_the_check()
    failures = 0
    for number in range(0 if options.planted else options.clusters):
        home = pathlib.Path(tempfile.mkdtemp(prefix="klamm-mixedfaults-"))
        run = Run(home, number, options)
        run.run()
        run.report()
        if run.journal.findings:
            failures += 1
            print(f"  Cluster {number + 1} of seed {options.seed} has failed. Events, logs and data are in {home}", flush=True)
        else:
            shutil.rmtree(home)
    return 1 if failures else 0


if __name__ == "__main__":
    status = main()
    sys.stdout.flush()
    # A client that is stuck in librdkafka would block the normal exit.
    os._exit(status)
