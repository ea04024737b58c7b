"""Clients that commit offsets and transactions."""
import random
import time
from collections.abc import Sequence

from confluent_kafka import OFFSET_INVALID, Consumer, KafkaException, Message, Producer, TopicPartition

from ledger import Ledger
from machines import Machines
from records import STALL, client_settings
from worker import PAUSE, Worker

# Maximum time for one call of librdkafka, in seconds; then it is repeated.
CALL_MAX = 5


class Committing(Worker):
    """Commits offsets of one partition after the other, so that a commit does not hide the loss of those before it."""

    def __init__(self, machines: Machines, partitions: Sequence[Ledger]) -> None:
        super().__init__(machines)
        self.consumer = Consumer({**client_settings(machines.bootstrap), "group.id": "power", "enable.auto.commit": False,
                                  "coordinator.query.interval.ms": 100})
        self.topic, self.committed, self.count = partitions[0].topic, [OFFSET_INVALID] * len(partitions), 0

    def work(self, outage: int) -> None:
        self.count += 1
        offset = TopicPartition(self.topic, self.count % len(self.committed), self.count)
        self.repeat(lambda: without_errors(self.consumer.commit(offsets=[offset], asynchronous=False)))
        self.committed[offset.partition] = offset.offset
        # At once after an outage, which the commit has probably waited for.
        if self.served < (outage := self.machines.outages):
            self.check()
            self.served = outage
        time.sleep(2 * PAUSE)

    def check(self) -> None:
        partitions = [TopicPartition(self.topic, partition) for partition in range(len(self.committed))]
        for found in self.repeat(lambda: without_errors(self.consumer.committed(partitions, CALL_MAX))):
            committed = self.committed[found.partition]
            assert found.offset == committed, f"{self.topic}-{found.partition}: committed {committed}, but found {found.offset}"

    def finish(self) -> None:
        self.check()
        self.consumer.close()


class Transacting(Worker):
    """Writes transactions with a record for each ledger, and aborts half of them. If the end of one were lost, the next
    one would decide about its records."""

    def __init__(self, machines: Machines, ledgers: Sequence[Ledger]) -> None:
        super().__init__(machines)
        self.ledgers, self.count = ledgers, 0
        self.settings = {**client_settings(machines.bootstrap), "transactional.id": "power", "linger.ms": 0,
                         "transaction.timeout.ms": 600_000}
        self.producer, self.is_new = Producer(self.settings), True

    def work(self, outage: int) -> None:
        if self.is_new:
            self.repeat(lambda: self.producer.init_transactions(CALL_MAX))
        self.count, self.is_new = self.count + 1, False
        try:
            self.transact()
        except KafkaException as failure:
            if not failure.args[0].txn_requires_abort():
                raise
            self.abort()

    def transact(self) -> None:
        written: list[Message] = []
        self.producer.begin_transaction()
        for ledger in self.ledgers:
            self.producer.produce(ledger.topic, ledger.value(self.count), str(self.count), ledger.partition,
                                  on_delivery=lambda _, message: written.append(message))
        if self.producer.flush(STALL):
            return self.replace()
        self.commit(written) if random.random() < 0.5 else self.abort()
        self.served = self.machines.outages

    def replace(self) -> None:
        """The next producer aborts the transaction."""
        print("replacing the transactional producer", flush=True)
        self.note_abort()
        self.producer.purge()
        self.producer, self.is_new = Producer(self.settings), True

    def commit(self, written: list[Message]) -> None:
        self.repeat(lambda: self.producer.commit_transaction(CALL_MAX))
        for message in written:
            offset = message.offset()
            assert offset is not None, f"transaction {self.count} was committed, but a record has no offset: {message.error()}"
            self.ledgers[message.partition() or 0].note(offset, self.count)

    def abort(self) -> None:
        self.note_abort()
        self.repeat(lambda: self.producer.abort_transaction(CALL_MAX))

    def note_abort(self) -> None:
        for ledger in self.ledgers:
            ledger.aborted.add(self.count)


def without_errors(partitions: list[TopicPartition]) -> list[TopicPartition]:
    for partition in partitions:
        if partition.error:
            raise KafkaException(partition.error)
    return partitions
