"""Transactional producers: some that work all the time, and some whose transactions stay open while a node is replaced."""
import contextlib
from collections.abc import Callable, Iterator

from confluent_kafka import KafkaError, KafkaException, Message

from deployment import OF_TRANSACTION, PARTITIONS, Deployment
from ledger import Record, check_topic, read, record_of
from sites import Site
from wait import PATIENCE, wait_for
from workload import Loop, Workload

# On a busy machine, a transaction that spans the replacement of a node takes minutes.
TIMEOUT_MS = 900_000


def repeat(call: Callable[[float], None]) -> None:
    """Repeats a call for as long as the library says that it can succeed."""
    def succeeds() -> bool:
        try:
            call(PATIENCE)
        except KafkaException as error:
            if error.args[0].retriable():
                return False
            raise
        return True

    wait_for(f"{call.__name__} succeeds", succeeds)


class Transactor:
    """A producer whose transactions span all partitions of a topic. No transaction may fail."""

    def __init__(self, site: Site, topic: str, name: str) -> None:
        self.topic = topic
        self.name = name
        self.producer = site.producer({"transactional.id": name, "transaction.timeout.ms": TIMEOUT_MS})
        self.committed: list[Record] = []
        self.aborted: list[Record] = []
        self.open: list[Record] = []
        self.count = 0
        repeat(self.producer.init_transactions)

    def begin(self) -> None:
        self.producer.begin_transaction()
        self.write()

    def write(self) -> None:
        def note(error: KafkaError | None, message: Message) -> None:
            assert error is None, f"{self.topic} refuses a record of {self.name}: {error}"
            self.open.append(record_of(message))

        for partition in range(PARTITIONS):
            self.producer.produce(self.topic, f"{self.count}.{len(self.open)}", self.name, partition, on_delivery=note)
        # An abort would discard records that are not sent yet, and the log would have nothing to hide.
        assert self.producer.flush(PATIENCE) == 0, f"{self.topic} does not acknowledge the records of {self.name}"

    def end(self, commits: bool) -> None:
        repeat(self.producer.commit_transaction if commits else self.producer.abort_transaction)
        (self.committed if commits else self.aborted).extend(self.open)
        self.open = []
        self.count += 1

    def transact(self) -> None:
        """Every second transaction is aborted."""
        self.begin()
        self.end(commits=self.count % 2 == 0)


def check_transactions(site: Site, topic: str, transactors: list[Transactor]) -> None:
    committed = sorted(record for transactor in transactors for record in transactor.committed)
    aborted = {record for transactor in transactors for record in transactor.aborted}
    # The markers of the last transactions are written after the response to the producer.
    wait_for(f"{topic} shows its committed records", lambda: len(read(site, topic)) >= len(committed))
    check_topic(site, topic, committed)
    assert aborted, f"no transaction of {topic} was aborted"
    assert aborted <= set(read(site, topic, "read_uncommitted")), f"{topic} lacks the aborted records that it should hide"


class Transactions(Workload):
    """Each node coordinates one producer, which writes to the partitions of all nodes."""

    def __init__(self, cluster: Deployment, topic: str) -> None:
        self.cluster = cluster
        self.topic = topic
        cluster.site.create(topic, PARTITIONS)
        # Names that differ by one in their last character belong to neighbouring partitions of the coordinators' topic.
        self.transactors = [Transactor(cluster.site, topic, f"{topic}-{number}") for number in cluster.nodes]
        self.loops = {it: Loop(f"the producer {it.name}", it.transact).start() for it in self.transactors}

    def exercise(self) -> None:
        self.cluster.wait_until_all_lead(self.topic)
        self.cluster.wait_until_all_coordinate(OF_TRANSACTION, [it.name for it in self.transactors])
        # The first of the three may have begun before this stage.
        wanted = {it: it.count + 3 for it in self.transactors}
        for transactor, loop in self.loops.items():
            def has_ended_more(transactor: Transactor = transactor) -> bool:
                return transactor.count >= wanted[transactor]

            loop.wait_for("commits and aborts", has_ended_more)

    def finish(self) -> None:
        for loop in self.loops.values():
            loop.stop()

    def check(self, cluster: Deployment) -> None:
        check_transactions(cluster.site, self.topic, self.transactors)

    def close(self) -> None:
        for loop in self.loops.values():
            loop.cancel()


class OpenTransactions(Workload):
    """One version begins these transactions, and the other has to end them."""

    TOPIC = "open-transactions"

    def __init__(self, cluster: Deployment) -> None:
        self.cluster = cluster
        cluster.site.create(self.TOPIC, PARTITIONS)
        self.transactors = [Transactor(cluster.site, self.TOPIC, f"open-{number}") for number in cluster.nodes]

    @contextlib.contextmanager
    def held(self) -> Iterator[None]:
        """They end before the stage is exercised, because they hold back the recovery point of the backup."""
        for transactor in self.transactors:
            transactor.begin()
        yield
        for index, transactor in enumerate(self.transactors):
            transactor.write()
            transactor.end(commits=(transactor.count + index) % 2 == 0)

    def exercise(self) -> None:
        self.cluster.wait_until_all_lead(self.TOPIC)
        self.cluster.wait_until_all_coordinate(OF_TRANSACTION, [it.name for it in self.transactors])

    def check(self, cluster: Deployment) -> None:
        check_transactions(cluster.site, self.TOPIC, self.transactors)
