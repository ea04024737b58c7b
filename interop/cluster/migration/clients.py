"""Clients that use a cluster while its nodes are replaced, and check what they have seen."""
import random
import threading
import time
from collections.abc import Callable, Mapping
from typing import Self

from confluent_kafka import Consumer, KafkaException, Producer, ShareConsumer, TopicPartition

import wire
from acknowledged import PAUSE, Records
from connection import Connection
from messages.streams_groups import StreamsGroupHeartbeat
from topic_values import topic_values
from wait import PATIENCE, wait_for

# Number of records in one transaction. Every third transaction is aborted.
BATCH = 5
# Number of records between two commits of a group.
COMMIT_EVERY = 20


class Client:
    """Runs `step` on a thread of its own until it is stopped. A failed step is an error of the cluster."""

    def __init__(self) -> None:
        self.errors: list[str] = []
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self.run)

    def step(self) -> None:
        raise NotImplementedError

    def close(self) -> None:
        """Called on the client's thread after the last step."""

    def run(self) -> None:
        try:
            while not self.is_over.is_set():
                self.step()
            self.close()
        except Exception as error:
            self.errors.append(f"{type(error).__name__}: {error}")

    def __enter__(self) -> Self:
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.is_over.set()
        self.thread.join()


class Transactions(Client):
    """Writes numbered records in transactions, and notes which of these were committed."""

    TOPIC = "transactions"

    def __init__(self, bootstrap: str, security: Mapping[str, str]) -> None:
        super().__init__()
        self.bootstrap, self.security = bootstrap, security
        self.producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": "orders", "log_level": 0, **security})
        self.committed: list[int] = []
        self.number = self.count = 0
        self.longest_s = 0.0
        self.is_initialised = False

    def step(self) -> None:
        if not self.is_initialised:
            self.retry(self.producer.init_transactions)
            self.is_initialised = True
        began = time.monotonic()
        self.producer.begin_transaction()
        numbers = range(self.number, self.number + BATCH)
        self.number += BATCH
        self.count += 1
        for number in numbers:
            self.producer.produce(self.TOPIC, str(number), partition=0)
        if self.count % 3 == 0:
            self.producer.flush(PATIENCE)
            self.retry(self.producer.abort_transaction)
        else:
            self.commit(list(numbers))
        self.longest_s = max(self.longest_s, time.monotonic() - began)
        self.is_over.wait(PAUSE)

    def commit(self, numbers: list[int]) -> None:
        try:
            self.retry(self.producer.commit_transaction)
            self.committed += numbers
        except KafkaException as error:
            # The transaction has no effect: an application would write its records again.
            if not error.args[0].txn_requires_abort():
                raise
            self.retry(self.producer.abort_transaction)

    def retry(self, call: Callable[[float], None]) -> None:
        """Repeats a call for as long as the library says that it can succeed."""
        deadline = time.monotonic() + PATIENCE
        while True:
            try:
                call(PATIENCE)
                return
            except KafkaException as error:
                if not error.args[0].retriable() or time.monotonic() > deadline:
                    raise

    def check(self) -> None:
        """Readers see the committed transactions, in order, and nothing else."""
        assert not self.errors, self.errors
        found = [int(value) for value in topic_values(self.bootstrap, self.TOPIC, 1, security=self.security)[0]]
        assert found == self.committed, (
            f"lost: {sorted(set(self.committed) - set(found))[:10]}, not committed: {sorted(set(found) - set(self.committed))[:10]}")


class Group(Client):
    """The only member of a consumer group. It reads the topic of `Records` and commits its position."""

    def __init__(self, bootstrap: str, name: str, protocol: str, security: Mapping[str, str]) -> None:
        super().__init__()
        self.protocol = protocol
        self.consumer = Consumer({
            "bootstrap.servers": bootstrap, "group.id": f"readers-{name}", "group.protocol": protocol, "log_level": 0,
            "enable.auto.commit": False, "auto.offset.reset": "earliest", **security})
        self.consumer.subscribe([Records.TOPIC])
        self.seen: dict[int, set[int]] = {}
        self.next: dict[int, int] = {}
        self.committed: dict[int, int] = {}
        self.repeated = self.uncommitted = 0

    def step(self) -> None:
        message = self.consumer.poll(0.2)
        # The library reports connections that are lost, and repeats the request.
        if message is None or message.error():
            return
        partition, offset = message.partition() or 0, message.offset() or 0
        assert offset >= self.committed.get(partition, 0), (
            f"reads offset {offset} of partition {partition} again, which was committed")
        assert offset <= self.next.get(partition, 0), f"skips to offset {offset} of partition {partition}"
        self.repeated += offset < self.next.get(partition, 0)
        self.next[partition] = max(offset + 1, self.next.get(partition, 0))
        self.seen.setdefault(partition, set()).add(int(message.value() or 0))
        self.uncommitted += 1
        if self.uncommitted >= COMMIT_EVERY:
            self.commit()

    def commit(self) -> None:
        positions = [TopicPartition(Records.TOPIC, partition, offset) for partition, offset in self.next.items()]
        try:
            self.consumer.commit(offsets=positions, asynchronous=False)
        except KafkaException:
            return
        self.uncommitted = 0
        self.committed = {position.partition: position.offset for position in positions}

    def close(self) -> None:
        self.commit()
        self.consumer.close()

    def wait_until_read(self, acknowledged: list[set[int]]) -> None:
        """Returns when the group has read all these records, by partition, or has failed."""
        def is_over() -> bool:
            missing = (numbers - self.seen.get(partition, set()) for partition, numbers in enumerate(acknowledged))
            return bool(self.errors) or not any(missing)

        wait_for(f"the group with the protocol {self.protocol} has read everything", is_over)


class ShareGroup(Client):
    """The only member of a share group. It accepts the records of `Records`."""

    NAME = "readers-share"

    def __init__(self, bootstrap: str, security: Mapping[str, str]) -> None:
        super().__init__()
        self.consumer = ShareConsumer({"bootstrap.servers": bootstrap, "group.id": self.NAME, "log_level": 0, **security})
        self.consumer.subscribe([Records.TOPIC])
        self.seen: set[tuple[int, int]] = set()
        self.confirmed: set[tuple[int, int]] = set()

    def step(self) -> None:
        messages = [message for message in self.consumer.poll(0.2) if not message.error()]
        records = {(message.partition() or 0, int(message.value() or 0)) for message in messages}
        assert records.isdisjoint(self.confirmed), f"gets accepted records again: {sorted(records & self.confirmed)[:10]}"
        self.seen |= records
        if records:
            stored = {partition.partition for partition, error in self.consumer.commit_sync().items() if error is None}
            self.confirmed |= {record for record in records if record[0] in stored}

    def close(self) -> None:
        self.consumer.close()

    def wait_until_read(self, acknowledged: list[set[int]]) -> None:
        """Returns when the group has got all these records, by partition, or has failed."""
        wanted = {(partition, number) for partition, numbers in enumerate(acknowledged) for number in numbers}
        wait_for("the share group has read everything", lambda: bool(self.errors) or wanted <= self.seen)


class StreamsGroup(Client):
    """The only member of a streams group, without a login. It must keep its epoch and its tasks."""

    NAME = "readers-streams"
    ROLES = ("active_tasks", "standby_tasks", "warmup_tasks")
    # Errors of a coordinator that is not ready.
    NOT_READY = (14, 15, 16)

    def __init__(self, bootstrap: str, partitions: int) -> None:
        super().__init__()
        self.servers, self.chance = bootstrap.split(","), random.Random(1)
        self.all_tasks = [{"subtopology_id": "0", "partitions": list(range(partitions))}]
        self.epoch, self.has_tasks, self.heartbeats = 0, False, 0

    def heartbeat(self) -> dict | None:
        """None while the coordinator changes."""
        request: dict = {"group_id": self.NAME, "member_id": "member", "member_epoch": self.epoch,
                         **{role: [] for role in self.ROLES}, "active_tasks": self.all_tasks if self.has_tasks else [],
                         **dict.fromkeys(("client_tags", "task_offsets", "task_end_offsets"))}
        if not self.epoch:
            request |= {"rebalance_timeout_ms": 60_000, "process_id": "process", "topology": {
                "epoch": 0, "subtopologies": [{"subtopology_id": "0", "source_topics": [Records.TOPIC]}]}}
        try:
            with Connection(self.chance.choice(self.servers), timeout=5) as connection:
                found = connection.ask("FindCoordinator", key_type=0, coordinator_keys=[self.NAME]).coordinators[0]
            if found.error_code:
                return None
            with wire.Connection(found.host, found.port) as coordinator:
                answer = coordinator.ask(StreamsGroupHeartbeat, 1, request)
        except (OSError, wire.Closed):
            return None
        return None if answer["error_code"] in self.NOT_READY else answer

    def step(self) -> None:
        time.sleep(0.3)
        if answer := self.heartbeat():
            assert answer["error_code"] == 0, answer
            assert not self.has_tasks or (answer["member_epoch"], answer["active_tasks"]) == (self.epoch, None), answer
            self.epoch, self.heartbeats = answer["member_epoch"], self.heartbeats + 1
            self.has_tasks |= answer["active_tasks"] == self.all_tasks

    def wait_for_heartbeat(self) -> None:
        """Returns when the member has its tasks and the present coordinator has answered it, or it has failed."""
        before = self.heartbeats + 1
        wait_for("the streams group has its tasks", lambda: bool(self.errors) or (self.has_tasks and self.heartbeats > before))
        assert not self.errors, self.errors
