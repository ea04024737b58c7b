"""The topics that exist for the whole run, and all clients."""
import functools
import time
from collections.abc import Callable, Sequence

from confluent_kafka import KafkaException
from confluent_kafka.admin import NewTopic

from coordinators import Committing, Transacting
from ledger import Ledger
from machines import Machines
from records import LosingWriter, PlainWriter, Reader, Writer
from streams import Reading, Recreating, Writing
from wait import wait_for
from worker import PAUSE, Admin

# Maximum time for one step, in seconds. Three nodes of Kafka take minutes to recover on a busy machine.
PATIENCE = 300
SMALL_SEGMENTS = {"internal.segment.bytes": "65536"}
# The control: these partitions must lose records.
NOT_DURABLE = {"klamm.durability": "os"}


class Load:
    def __init__(self, machines: Machines) -> None:
        self.machines, self.admin, bootstrap = machines, Admin(machines.bootstrap), machines.bootstrap
        one_on_each = [[node] for node in machines.nodes]
        many = self.topic(NewTopic("many", 30, 3, config=SMALL_SEGMENTS), (20, 100, 400))
        idempotent = self.topic(NewTopic("idempotent", 3, 3, config=SMALL_SEGMENTS), (20, 100, 400))
        single = self.topic(NewTopic("single", 6, replica_assignment=one_on_each * 2, config={"segment.bytes": str(1 << 20)}),
                            (300_000, *[100, 1_000] * 100))
        control = self.topic(NewTopic("control", 3, replica_assignment=one_on_each, config=NOT_DURABLE), (100,))
        transactions = self.topic(NewTopic("transactions", 3, 3, config=SMALL_SEGMENTS), (100,))
        self.ledgers = [*many, *idempotent, *single, *transactions]
        self.control, self.recreating = LosingWriter(bootstrap, control), Recreating(machines)
        self.committing = Committing(machines, many)
        self.transacting = Transacting(machines, transactions)
        self.workers = [Writing(machines, PlainWriter(bootstrap, many), burst=6),
                        Writing(machines, Writer(bootstrap, idempotent), burst=3),
                        Writing(machines, PlainWriter(bootstrap, single, acks=1), burst=2),
                        Writing(machines, self.control, burst=1), Reading(machines, self.ledgers),
                        self.recreating, self.committing, self.transacting]
        for worker in self.workers:
            worker.start()

    def topic(self, new: NewTopic, sizes: Sequence[int]) -> list[Ledger]:
        def is_created() -> bool:
            self.admin.create(new)
            return True

        wait_for(f"{new.topic} is created", is_created, retried=KafkaException)
        return [Ledger(new.topic, partition, sizes) for partition in range(new.num_partitions)]

    def check_failures(self) -> None:
        self.machines.check_running()
        for worker in self.workers:
            if worker.failure:
                raise worker.failure

    def wait(self, what: str, missing: Callable[[], object]) -> None:
        """Waits until nothing is missing."""
        deadline = time.monotonic() + PATIENCE
        while found := missing():
            self.check_failures()
            assert time.monotonic() < deadline, f"not within {PATIENCE} s: {what}: {found}"
            time.sleep(PAUSE)
        self.check_failures()

    def wait_until_served(self, with_new_topic: bool = True) -> None:
        """Every partition has acknowledged a record since the last outage, and everything before it is still there.
        Without `with_new_topic`, the next failure may hit the deletion or the creation of a topic."""
        workers = [worker for worker in self.workers if with_new_topic or worker is not self.recreating]
        self.wait("all clients are served",
                  lambda: [(it.name, it.waits_for) for it in workers if it.served < self.machines.outages])

    def read_everything(self) -> None:
        with Reader(self.machines.bootstrap, self.ledgers) as reader:
            self.wait("all records are read", lambda: reader.catch_up(0.05))

    def finish(self) -> None:
        for worker in self.workers:
            worker.is_over.set()
        self.wait("all clients end", lambda: [(it.name, it.waits_for) for it in self.workers if it.is_alive()])
        self.read_everything()
        for topic in ("many", "idempotent", "transactions", "__consumer_offsets", "__transaction_state"):
            self.wait("replicas are equal", functools.partial(self.machines.unequal_replicas, f"{topic}-*[0-9]"))
        assert all(self.control.lost), f"the power failures are not real: without `commit` the nodes lost {self.control.lost}"

    def summary(self) -> str:
        records = sum(len(ledger.numbers) for ledger in self.ledgers) + self.recreating.records
        return (f"{records:,} records, {self.committing.count:,} commits of offsets, {self.transacting.count:,} transactions, "
                f"{self.recreating.topics} topics deleted; with `os` the nodes lost {self.control.lost} records")
