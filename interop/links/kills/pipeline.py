"""A producer of numbers, and a processor that writes a result for each of them in transactions."""
import concurrent.futures
import random
import threading
import time
from collections.abc import Callable

from confluent_kafka import OFFSET_STORED, KafkaError, KafkaException, Message, TopicPartition

from sites import Site
from wait import PATIENCE
from worker import Worker

PARTITIONS = 3
# Maximum time of one call, in seconds.
CALL = 5
# A processor that gets no input for this time connects again, in seconds.
SILENCE = 10
# Share of the transactions that are aborted on purpose.
ABORTED = 0.2


def within(seconds: float, call: Callable[[], object]) -> None:
    """Raises TimeoutError if the call has not returned in time, and leaves it running."""
    ended = concurrent.futures.Future[object]()

    def run() -> None:
        try:
            ended.set_result(call())
        except Exception as fault:
            ended.set_exception(fault)

    # Python waits for the threads of a ThreadPoolExecutor at its exit, so a hanging call would hang the suite.
    threading.Thread(target=run, daemon=True).start()
    ended.result(seconds)


class Names:
    def __init__(self, episode: int) -> None:
        self.link = self.group = f"episode-{episode}"
        self.inputs, self.results = f"{self.link}-inputs", f"{self.link}-results"
        self.topics = [self.inputs, self.results]


class Numbers(Worker):
    """`acknowledged` has the partition, the offset and the time of the acknowledgement of each number."""

    def __init__(self, site: Site, names: Names, first: int) -> None:
        super().__init__()
        self.topic, self.next, self.acknowledged = names.inputs, first, dict[int, tuple[int, int, float]]()
        self.producer = site.producer({"enable.idempotence": True, "topic.metadata.refresh.interval.ms": 1000})

    def step(self) -> None:
        self.producer.produce(self.topic, str(self.next), partition=self.next % PARTITIONS, on_delivery=self.delivered)
        self.next += 1
        self.producer.poll(0)
        time.sleep(0.02)

    def delivered(self, error: KafkaError | None, message: Message) -> None:
        assert error is None, error
        self.acknowledged[int(message.value())] = (message.partition(), message.offset(), time.time())

    def close(self) -> None:
        assert self.producer.flush(PATIENCE) == 0


class Processor(Worker):
    """A result is `NUMBER ATTEMPT`, in another partition than its input. `committed` has the time of the commit of each."""

    def __init__(self, site: Site, names: Names, chance: random.Random, first_attempt: int) -> None:
        super().__init__()
        self.site, self.names, self.chance, self.attempt = site, names, chance, first_attempt
        self.committed = dict[str, float]()
        self.is_connected, self.active_at = False, 0.0

    def retried(self, call: Callable[[], object]) -> None:
        deadline = time.monotonic() + 6 * CALL
        while True:
            try:
                call()
                return
            except KafkaException as fault:
                if not fault.args[0].retriable() or time.monotonic() > deadline:
                    raise

    def connect(self) -> None:
        """Ends the transaction of the last producer, and continues at the group's offsets."""
        fresh = {"topic.metadata.refresh.interval.ms": 1000}
        self.producer = self.site.producer({"transactional.id": self.names.group, "transaction.timeout.ms": 60_000, **fresh})
        self.retried(lambda: self.producer.init_transactions(CALL))
        self.consumer = self.site.consumer(self.names.group, {"isolation.level": "read_committed", **fresh})
        self.consumer.assign([TopicPartition(self.names.inputs, index, OFFSET_STORED) for index in range(PARTITIONS)])
        self.is_connected, self.active_at = True, time.monotonic()

    def step(self) -> None:
        try:
            if not self.is_connected:
                self.connect()
            if messages := [it for it in self.consumer.consume(50, 0.1) if not it.error()]:
                self.process(messages)
                self.active_at = time.monotonic()
            elif time.monotonic() > self.active_at + SILENCE:
                self.close()
        except (KafkaException, TimeoutError) as fault:
            print(f"  the processor connects again: {fault!r}", flush=True)
            self.close()

    def process(self, messages: list[Message]) -> None:
        while self.chance.random() < ABORTED:
            self.write_results(messages)
            self.retried(lambda: self.producer.abort_transaction(CALL))
        written = self.write_results(messages)
        self.retried(lambda: self.producer.commit_transaction(CALL))
        self.committed |= dict.fromkeys(written, time.time())

    def write_results(self, messages: list[Message]) -> list[str]:
        self.attempt += 1
        self.producer.begin_transaction()
        written = [f"{int(message.value())} {self.attempt}" for message in messages]
        for result in written:
            self.producer.produce(self.names.results, result, partition=self.chance.randrange(PARTITIONS))
        ends = {message.partition(): message.offset() + 1 for message in messages}
        offsets = [TopicPartition(self.names.inputs, index, end) for index, end in ends.items()]
        group = self.consumer.consumer_group_metadata()
        # This call ignores its timeout if the group's coordinator has left the metadata (librdkafka issues 5456 and 5511).
        self.retried(lambda: within(2 * CALL, lambda: self.producer.send_offsets_to_transaction(offsets, group, CALL)))
        self.producer.flush(CALL)
        return written

    def close(self) -> None:
        if self.is_connected:
            self.is_connected = False
            self.consumer.close()

    def end_transaction(self) -> None:
        """A stopped processor may have left one open."""
        self.connect()
        self.close()
