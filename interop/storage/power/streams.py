"""Clients that write and read records."""
import random
import time
from collections.abc import Callable, Sequence

from confluent_kafka.admin import NewTopic

from ledger import Ledger
from machines import Machines
from records import Reader, Writer
from worker import PAUSE, Admin, Worker


class Writing(Worker):
    """Sends `burst` records in each step."""

    def __init__(self, machines: Machines, writer: Writer, burst: int) -> None:
        super().__init__(machines)
        self.writer, self.burst = writer, burst

    def work(self, outage: int) -> None:
        first = list(self.writer.sent)
        while self.goes_on(outage):
            self.writer.send(self.burst)
            if self.served < outage:
                self.waits_for = self.writer.behind(first)
                self.served = self.served if self.waits_for else outage

    def finish(self) -> None:
        while self.writer.poll():
            time.sleep(PAUSE)


class Reading(Worker):
    """Follows the ends of partitions. After an outage it first reads again what was written since the outage before."""

    def __init__(self, machines: Machines, ledgers: Sequence[Ledger]) -> None:
        super().__init__(machines)
        self.ledgers, self.checked = ledgers, [0] * len(ledgers)

    def work(self, outage: int) -> None:
        with Reader(self.machines.bootstrap, self.ledgers, self.checked) as reader:
            while self.goes_on(outage):
                self.waits_for = reader.catch_up()
                if not self.waits_for:
                    self.served, self.checked = outage, [position.goal for position in reader.positions.values()]
            reader.poll()


class Recreating(Worker):
    """Creates a topic, writes records of all sizes until an outage, checks them, and deletes the topic. The next topic has
    the same name, and must not get any of these records."""

    TOPIC, PARTITIONS = "recreated", 3
    # A topic has one of these series of sizes.
    SIZES = ((100, 900_000, 100, 2_000, 16_000, 100, 100, 2_000), (300_000, 200, 200, 200), (16_000, 30_000, 60_000))
    # Some get many records that are just small enough for the write-ahead log, which fills and reuses its files of 32 MiB.
    FLOOD_CHANCE, FLOOD_SIZES, FLOOD_RECORDS = 0.04, (240_000,), range(40, 110)
    # Maximum number of records in a partition.
    RECORDS = 200

    def __init__(self, machines: Machines) -> None:
        super().__init__(machines)
        self.admin, self.topics, self.records = Admin(machines.bootstrap), 0, 0

    def work(self, outage: int) -> None:
        is_flood = random.random() < self.FLOOD_CHANCE
        sizes = self.FLOOD_SIZES if is_flood else random.choice(self.SIZES)
        ledgers = [Ledger(self.TOPIC, partition, sizes) for partition in range(self.PARTITIONS)]
        writer = Writer(self.machines.bootstrap, ledgers)
        self.repeat(lambda: self.admin.create(NewTopic(self.TOPIC, self.PARTITIONS, 3, config={"segment.bytes": str(2 << 20)})))
        self.write(writer, random.choice(self.FLOOD_RECORDS) if is_flood else 0)
        self.wait("acknowledgements", writer.poll)
        with Reader(self.machines.bootstrap, ledgers) as reader:
            self.wait("records", reader.catch_up)
        self.wait("equal replicas", lambda: self.machines.unequal_replicas(f"{self.TOPIC}-?"))
        self.repeat(lambda: self.admin.delete(self.TOPIC))
        self.wait("deleted folders", lambda: self.machines.paths(f"{self.TOPIC}-?"))
        # A node that was down during the deletion keeps the records.
        self.machines.remove(f"{self.TOPIC}-*-stray")
        self.topics, self.records = self.topics + 1, self.records + sum(writer.sent)

    def write(self, writer: Writer, enough: int) -> None:
        """The client counts as served when each partition has acknowledged the record with the number `enough`."""
        outage = self.machines.outages
        with Reader(self.machines.bootstrap, writer.ledgers) as reader:
            while self.goes_on(outage) and max(writer.sent) < self.RECORDS:
                writer.send(self.PARTITIONS)
                reader.poll()
                self.waits_for = writer.behind([enough] * self.PARTITIONS)
                self.served = self.served if self.waits_for else outage

    def wait(self, what: str, missing: Callable[[], object]) -> None:
        while found := missing():
            self.waits_for = (what, found)
            time.sleep(3 * PAUSE)
