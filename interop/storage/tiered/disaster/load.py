"""The applications, each with its own user. They note when they have got each acknowledgement."""
import contextlib
import itertools
import os
import pathlib
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

from confluent_kafka import KafkaError, KafkaException, Producer

import connect_workers
from brokers import LATEST, Brokers
from disaster import sales
from disaster.topics import ALL, APPLICATION, LINES, PARTITIONS, SALES, TRANSFERS, Entry, group_offsets, places
from jvm import FRUGAL
from nodes import Cluster
from numbered import Place, Worker
from registries import Client, basic, registry_url
from secured import lines, password

RIGHTS = {
    "seller": (f"Write Topic {SALES}",),
    "bank": (f"Write Topic {TRANSFERS}", "Write TransactionalId bank"),
    "streams": (f"Read Topic {SALES}", *(f"All {kind} {APPLICATION}*" for kind in ("Topic", "Group", "TransactionalId"))),
    "connect": (f"Write Topic {LINES}", "All Topic connect-*", "Read Group connect"),
}
# Between two records or transactions, in seconds.
PAUSE = 0.02


def now_ms() -> float:
    return time.time() * 1000


def registry(cluster: Cluster, user: str) -> Client:
    return Client(registry_url(cluster.nodes[1]), authorization=basic(user, password(user)))


def producer_settings(cluster: Cluster, user: str) -> dict[str, Any]:
    return {"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True, "log_level": 0, **cluster.login(user).librdkafka()}


class Seller(Worker):
    """Writes the sales from number `first` on. Each schema has its own producer, and they take turns."""

    def __init__(self, cluster: Cluster, first: int, orders: Sequence[Sequence[str]]) -> None:
        super().__init__(self.run)
        self.next = first
        self.schema_ids = {order: sales.register(registry(cluster, "seller"), order) for order in orders}
        self.producers = {order: Producer(producer_settings(cluster, "seller")) for order in orders}
        self.acknowledged: list[tuple[float, Entry]] = []

    def run(self) -> None:
        for order, producer in itertools.cycle(self.producers.items()):
            if self.is_over.wait(PAUSE):
                return
            producer.produce(SALES, sales.encode(self.next, self.schema_ids[order], order), str(self.next), on_delivery=self.note)
            producer.poll(0)
            self.next += 1

    def note(self, error: KafkaError | None, message: Any) -> None:
        assert not error, error
        self.acknowledged.append((now_ms(), Entry((SALES, message.partition()), message.offset(), message.key(), message.value())))


def is_aborted(transfer: int) -> bool:
    return transfer % 5 == 4


class Bank(Worker):
    """Writes the transfers from number `first` on. A transfer is a transaction with a record in each partition."""

    def __init__(self, cluster: Cluster, first: int) -> None:
        super().__init__(self.run)
        self.first = first
        self.producer = Producer(producer_settings(cluster, "bank") | {"transactional.id": "bank"})
        self.committed: list[tuple[float, int]] = []

    def finishes(self, call: Callable[[float], object]) -> bool:
        """Repeats a call with a short timeout, so that the thread can end while all nodes are down."""
        while not self.is_over.is_set():
            try:
                if not call(1):
                    return True
            except KafkaException as error:
                if not error.args[0].retriable() and not self.is_over.is_set():
                    raise
        return False

    def run(self) -> None:
        self.finishes(self.producer.init_transactions)
        for number in itertools.count(self.first):
            if self.is_over.wait(PAUSE):
                return
            self.producer.begin_transaction()
            for partition in range(PARTITIONS):
                self.producer.produce(TRANSFERS, str(number), partition=partition)
            self.finishes(self.producer.flush)
            if is_aborted(number):
                self.finishes(self.producer.abort_transaction)
            elif self.finishes(self.producer.commit_transaction):
                self.committed.append((now_ms(), number))


class Appender(Worker):
    """Appends numbered lines to the connector's file."""

    def __init__(self, file: pathlib.Path) -> None:
        super().__init__(self.run)
        file.touch()
        self.file = file
        self.count = len(file.read_text().splitlines())

    def run(self) -> None:
        with open(self.file, "a") as file:
            while not self.is_over.wait(PAUSE):
                print(self.count, "." * 50, file=file, flush=True)
                self.count += 1


class Progress(NamedTuple):
    group: dict[Place, int]
    ends: dict[Place, int]
    time_ms: float


def progress(brokers: Brokers) -> Progress:
    return Progress(group_offsets(brokers), {place: brokers.offset(*place, LATEST) for place in places(ALL)}, now_ms())


class Observer(Worker):
    """Notes how far Streams and Connect are, because the suite does not see their acknowledgements."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(self.run)
        self.brokers = Brokers(cluster.nodes, cluster.login())
        self.seen = [progress(self.brokers)]

    def run(self) -> None:
        while not self.is_over.wait(0.25):
            self.seen.append(progress(self.brokers))


@contextlib.contextmanager
def streams(cluster: Cluster) -> Iterator[None]:
    """Runs Totals.java without local state from another cluster, and kills it at the end."""
    properties, log_file = cluster.home / "streams.properties", cluster.home / "streams.log"
    properties.write_text("\n".join(lines({
        "bootstrap.servers": cluster.bootstrap, "application.id": APPLICATION, "processing.guarantee": "exactly_once_v2",
        "state.dir": cluster.home / "state", "replication.factor": 3, "commit.interval.ms": 100,
        # Records that the restored group needs are then deleted after the recovery point.
        "repartition.purge.interval.ms": 200, **cluster.login("streams").java()})))
    schemas = registry(cluster, "streams")
    # RocksDB unpacks its library into the temporary folder, and a killed process leaves it there.
    line = ["java", "-Xmx256M", *FRUGAL, f"-Djava.io.tmpdir={cluster.home}", "-cp",
            f"{os.environ['TIERED_WORK']}/classes:{os.environ['STREAMS_JARS']}/*", "Totals", str(properties), schemas.url,
            schemas.authorization]
    with open(log_file, "w") as log, subprocess.Popen(line, stdin=subprocess.PIPE, stdout=log, stderr=log) as process:
        try:
            yield
        finally:
            status = process.poll()
            process.kill()
            assert status is None, f"the Streams application has ended:\n{log_file.read_text()[-3000:]}"


def connect(cluster: Cluster, file: pathlib.Path) -> connect_workers.Worker:
    login = {prefix + name: value for prefix in ("", "producer.", "admin.") for name, value in cluster.login("connect").java().items()}
    own = {"offset.flush.interval.ms": "200", "status.storage.partitions": "1", "klamm.connect.file.folders": str(file.parent)}
    return connect_workers.Worker(cluster.home, "worker", connect_workers.worker_settings(cluster.bootstrap, replicas=3) | login | own)
