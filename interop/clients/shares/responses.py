"""Sends the same random requests to Kafka and Klamm, and compares the responses.

Kafka completes some work after its response, such as the release of records when a session closes. So a seed with a
difference runs again with pauses between the requests, and fails if it differs each time.
"""
import collections
import contextlib
import pathlib
import random
import time
from collections.abc import Callable, Sequence
from typing import Any

from brokers import (ACCEPT, CLOSE, GAP, NOT_READY, OF_SHARE, OF_TRANSACTION, OPEN, PLAIN, REJECT, RELEASE, RENEW, SETTINGS,
                     Broker, Session, acknowledgements, counts_of, member_id)
from nodes import AUTHORIZER, KAFKA, KLAMM, single_node
from messages import ALL
from producing import batch
from record_batch import read_header
from wait import wait_for
from wire import Closed, Message

# Seconds after each request, in the attempts of a seed.
PAUSES = (0, 0.03, 0.15)
STEPS = 60
# Number of requests that are printed with a difference.
SHOWN = 12
TEXTS = ("error_message", "acknowledge_error_message")
# Lists without a defined order.
UNORDERED = ("topics", "partitions", "members", "subscribed")
# The errors that refuse a request before its session epoch is used.
REFUSALS = (42, 122, 123)
# The errors with which a response names the current leader.
NEW_LEADER = {6, 74}


class Difference(Exception):
    """Kafka and Klamm responded differently."""


def comparable(value: Any, field: str = "") -> Any:
    """Replaces batches by their offsets, and keeps those with acquired records."""
    if isinstance(value, dict):
        kept = {key: comparable(item, key) for key, item in value.items() if key not in TEXTS}
        if not NEW_LEADER & {value.get("error_code"), value.get("acknowledge_error_code")}:
            # Kafka has zeros here, which franz-go takes for broker 0.
            kept.pop("current_leader", None)
        if "records" in value:
            acquired = counts_of(value["acquired"])
            kept["records"] = [span for span in spans(value["records"] or b"")
                               if any(span[0] <= offset <= span[1] for offset in acquired)]
        return kept
    if isinstance(value, list):
        items = [comparable(item) for item in value]
        return sorted(items, key=repr) if field in UNORDERED else items
    return value


def response(broker: Broker, name: str, version: int, fields: Message) -> Message:
    try:
        answer = comparable(broker.ask(name, version, **fields))
    except (TimeoutError, Closed) as error:
        raise AssertionError(f"no response from port {broker.plain.port} to {name} v{version} {short(fields)}") from error
    if name == "ShareFetch" and not any(one["acknowledgements"] for topic in fields["topics"] for one in topic["partitions"]):
        # Kafka leaves out a new partition without records if all its locks are taken.
        answer["topics"] = [topic for topic in answer["topics"]
                            if any(one["error_code"] or one["acquired"] for one in topic["partitions"])]
    return answer


def spans(data: bytes) -> list[tuple[int, int]]:
    found, at = [], 0
    while len(data) - at >= 61:
        header, size = read_header(data, at)
        at += size
        if at <= len(data):
            found.append((header.base_offset, header.last_offset))
    return found


def short(value: Any) -> str:
    """Leaves out fields that are zero or empty."""
    if isinstance(value, dict):
        return "{" + " ".join(f"{key}={short(item)}" for key, item in value.items() if short(item) not in ("0", "[]", "{}")) + "}"
    return "[" + " ".join(map(short, value)) + "]" if isinstance(value, list) else str(value)


class Scenario:
    """A group and a topic with the same name on both brokers."""

    def __init__(self, brokers: Sequence[Broker], name: str, seed: int, pause: float) -> None:
        self.brokers, self.name, self.random, self.pause = brokers, name, random.Random(seed), pause
        self.history: list[str] = []
        self.compared: collections.Counter[str] = collections.Counter()

    def prepare(self) -> None:
        raise NotImplementedError

    def actions(self) -> dict[Callable[[], None], int]:
        """The steps with their weights."""
        raise NotImplementedError

    def run(self) -> None:
        self.prepare()
        actions = self.actions()
        for _ in range(STEPS):
            self.random.choices(list(actions), list(actions.values()))[0]()

    def rarely(self, one_in: int = 12) -> bool:
        return self.random.randrange(one_in) == 0

    def usually(self, usual: Any, *others: Any) -> Any:
        return self.random.choice(others) if self.rarely() else usual

    def ask(self, name: str, version: int | None = None, /, **fields: Any) -> Message:
        version = self.random.randint(ALL[name].first, ALL[name].last) if version is None else version
        kafka, klamm = (response(broker, name, version, fields) for broker in self.brokers)
        self.compare(f"{name} v{version} {short(fields)}", kafka, klamm)
        self.compared[name] += 1
        return kafka

    def compare(self, request: str, kafka: Any, klamm: Any) -> None:
        self.history.append(f"{request}\n      Kafka: {short(kafka)}")
        if kafka != klamm:
            raise Difference("\n    ".join(["", *self.history[-SHOWN:]]) + f"\n      Klamm: {short(klamm)}")
        time.sleep(self.pause)

    def describe_offsets(self) -> None:
        # Kafka fails without partitions, and retries an unknown partition for more than 30 s.
        topics = [{"name": self.usually(self.name, "missing"), "partitions": [0]}]
        self.ask("DescribeShareGroupOffsets", groups=[
            {"group_id": self.usually(self.name, "missing"), "topics": self.random.choice([topics, None])}])


class Deliveries(Scenario):
    """Three members fetch and acknowledge the records of one partition."""

    def prepare(self) -> None:
        self.isolation = self.random.choice(["read_uncommitted", "read_uncommitted", "read_committed"])
        self.locks = self.random.choice([100, 2000]) if self.isolation == "read_uncommitted" else 4000
        # Whether the group has aborted records to skip. Klamm stores them at once, and continues after them in the same
        # fetch, so from then on offsets are not described, and fetches ask for all records.
        self.skips = False
        settings = {"share.auto.offset.reset": "earliest", "share.isolation.level": self.isolation,
                    "share.partition.max.record.locks": self.locks, "share.delivery.count.limit": self.random.choice([2, 3, 5])}
        self.history.append(short(settings))
        self.epochs = dict.fromkeys("abc", OPEN)
        self.held: dict[str, set[int]] = {member: set() for member in self.epochs}
        # Id, epoch and next sequence on each broker, while a transaction is open.
        self.producers: list[tuple[int, int, int]] = []
        self.end = 1
        # The first offsets of the batches outside of transactions.
        self.batches: list[int] = []
        self.staying: list[Session] = []
        for broker in self.brokers:
            broker.create(self.name)
            broker.configure(self.name, settings)
            broker.join(self.name, "a", self.name)
            # Kafka stores its start offset only with the first acknowledgement.
            broker.produce(self.name, batch([PLAIN]))
            # This session stays, because brokers unload the share partitions of a group without sessions.
            first = Session(broker, self.name, self.name)
            first.acknowledge(dict.fromkeys(first.take(1), ACCEPT))
            self.staying.append(first)
        self.produce()

    def actions(self) -> dict[Callable[[], None], int]:
        return {self.produce: 10, self.transact: 4, self.fetch: 24, self.acknowledge: 20, self.describe_offsets: 6,
                self.delete_records: 2}

    def delete_records(self) -> None:
        """Deletes whole batches before the locked records. Kafka would deliver the deleted records of a batch."""
        limit = min([self.brokers[0].end(self.name, 0, 1), *set().union(*self.held.values())])
        offset = self.random.choice([0, *(first for first in self.batches if first <= limit)][-3:])
        self.compare(f"DeleteRecords {offset}", *(
            broker.plain.ask("DeleteRecords", timeout_ms=60_000, topics=[
                {"name": self.name, "partitions": [{"partition_index": 0, "offset": offset}]},
            ]).topics[0].partitions[0].low_watermark for broker in self.brokers))
        # Kafka notices the new log start in a fetch that returns nothing, so only the sum of several fetches is compared.
        self.compare("Acquire and release all", *map(acquire_and_release, self.staying))

    def produce(self) -> None:
        count = self.random.choice([1, 2, 3, 5, 10, 20, 70])
        self.compare(f"Produce {count}", *(broker.produce(self.name, batch([PLAIN] * count)) for broker in self.brokers))
        self.batches.append(self.end)
        self.end += count

    def transact(self) -> None:
        """Writes to a transaction, or ends it."""
        if self.producers and not self.rarely(3):
            self.end_transaction(self.random.random() < 0.4)
            return
        self.producers = self.producers or [new_producer(broker, self.name) for broker in self.brokers]
        count = self.random.randint(1, 6)
        self.compare(f"Produce {count} in a transaction", *(
            broker.produce(self.name, batch([PLAIN] * count, producer=producer, is_transactional=True), 0, self.name)
            for broker, producer in zip(self.brokers, self.producers)))
        self.producers = [(producer, epoch, sequence + count) for producer, epoch, sequence in self.producers]
        self.end += count

    def end_transaction(self, is_committed: bool) -> None:
        self.end += 1
        for broker, (producer, epoch, _) in zip(self.brokers, self.producers):
            answer = broker.plain.ask("EndTxn", 5, transactional_id=self.name, producer_id=producer, producer_epoch=epoch,
                                      committed=is_committed)
            assert answer.error_code == 0, answer
        wait_for("the marker is written", lambda: all(broker.end(self.name, 0, 1) == self.end for broker in self.brokers))
        self.history.append(f"{'Commit' if is_committed else 'Abort'} at {self.end - 1}")
        self.producers = []
        self.skips |= self.isolation == "read_committed" and not is_committed

    def describe_offsets(self) -> None:
        if not self.skips:
            super().describe_offsets()

    def choose_acknowledgements(self, member: str, types: Sequence[int]) -> list[Message]:
        held = sorted(self.held[member])
        first = self.random.randrange(len(held) + 1) if self.rarely(2) else 0
        chosen = held[first:first + self.random.choice([1, 3, 10, 1000])]
        if self.rarely(4):
            chosen = [offset for offset in chosen if not self.rarely(3)]
        kinds = self.random.sample(list(types), self.random.choice([1, 1, 2, 3]))
        ranges = acknowledgements({offset: self.random.choice(kinds) for offset in chosen})
        if self.rarely(8):
            at = self.random.randrange(self.end + 3)
            ranges.insert(self.random.choice([0, len(ranges)]), self.random.choice([
                {"first": at, "last": at + self.random.randrange(8), "types": [kinds[0]]},
                {"first": at, "last": at, "types": [kinds[0]]},
                {"first": at, "last": at - 1, "types": [ACCEPT]},
                {"first": at, "last": at + 2, "types": [ACCEPT, REJECT]},
                {"first": at, "last": at, "types": self.random.choice([[], [5], [-1]])}]))
        return ranges

    def in_session(self, name: str, version: int, member: str, ranges: list[Message], **fields: Any) -> None:
        epoch = self.epochs[member]
        epoch = CLOSE if epoch != OPEN and self.rarely(16) else self.usually(epoch, epoch + 1, OPEN, epoch, CLOSE)
        topics = [{"topic_id": self.name, "partitions": [{"partition": 0, "acknowledgements": ranges}]}]
        if epoch > OPEN and not ranges and self.rarely(3):
            topics = []
        answer = self.ask(name, version, group_id=self.name, member_id=member_id(member), session_epoch=epoch, topics=topics,
                          **fields)
        if answer["error_code"] in REFUSALS:
            return
        self.epochs[member] = epoch + 1
        for partition in (one for topic in answer["topics"] if topic["topic_id"] == self.name for one in topic["partitions"]):
            if partition.get("acknowledge_error_code", partition["error_code"]) == 0:
                self.held[member] -= {offset for one in ranges for offset in range(one["first"], one["last"] + 1)
                                      if one["types"][(offset - one["first"]) % len(one["types"])] != RENEW}
            self.held[member] |= set(counts_of(partition.get("acquired", [])))
        if epoch == CLOSE:
            self.held[member] = set()
            time.sleep(0.02)

    def fetch(self) -> None:
        member, version = self.random.choice("abc"), self.random.choice([1, 2, 2, 2])
        # Kafka acquires while it still writes the acknowledgements. These must not change what can be acquired.
        has_ranges = self.locks > 100 and self.rarely(4)
        ranges = self.choose_acknowledgements(member, [ACCEPT, REJECT, GAP]) if has_ranges else []
        if version == 2 and self.rarely(15):
            self.in_session("ShareFetch", version, member, self.choose_acknowledgements(member, [RENEW, RENEW, ACCEPT]),
                            is_renewal=True, min_bytes=0, max_bytes=0, max_records=self.usually(0, 5))
            return
        max_records, max_bytes = self.random.choice([1, 2, 5, 12, 30, 500]), self.usually(1 << 20, 1, 300)
        self.in_session("ShareFetch", version, member, ranges, max_records=4000 if self.skips else max_records,
                        batch_size=self.random.choice([1, 4, 10, 500]), acquire_mode=self.random.randrange(2),
                        max_bytes=1 << 20 if self.skips else max_bytes, min_bytes=self.usually(1, 0),
                        forgotten=[{"topic_id": self.name, "partitions": [0]}] if self.rarely(30) else [])

    def acknowledge(self) -> None:
        member = self.random.choice([member for member, held in self.held.items() if held] or "abc")
        types = [ACCEPT, ACCEPT, RELEASE, RELEASE, RELEASE, REJECT, GAP, *([RENEW] * 3 if self.rarely(4) else [])]
        ranges = self.choose_acknowledgements(member, types)
        renews = any(RENEW in one["types"] for one in ranges)
        self.in_session("ShareAcknowledge", self.usually(2, 1), member, ranges, is_renewal=self.usually(renews, not renews))


def acquire_and_release(session: Session) -> list[tuple[int, int]]:
    """The available offsets with their delivery counts."""
    taken: dict[int, int] = {}
    empty = 0
    while empty < 3:
        found = session.fetch(4000, wait_ms=10)
        taken |= found
        empty = 0 if found else empty + 1
    if taken:
        session.acknowledge(dict.fromkeys(taken, RELEASE))
    return sorted(taken.items())


def new_producer(broker: Broker, name: str) -> tuple[int, int, int]:
    def initialized() -> tuple[int, int, int] | None:
        answer = broker.plain.ask("InitProducerId", 4, transactional_id=name, transaction_timeout_ms=600_000, producer_id=-1,
                                  producer_epoch=-1)
        return None if answer.error_code else (answer.producer_id, answer.producer_epoch, 0)

    broker.coordinator(OF_TRANSACTION, name)
    return wait_for("the producer has an id", initialized)


class Members(Scenario):
    """Members join and leave, and the group's offsets are changed. Each topic has one partition, and a member subscribes to
    one topic that exists, so that the assignors have no choice."""

    def prepare(self) -> None:
        self.topics = [self.name, f"{self.name}-other"]
        self.epochs = dict.fromkeys("abc", 0)
        for broker in self.brokers:
            for topic in self.topics:
                broker.create(topic)
                broker.produce(topic, batch([PLAIN] * 10))

    def actions(self) -> dict[Callable[[], None], int]:
        return {self.heartbeat: 12, self.leave_all: 2, self.describe: 4, self.describe_offsets: 4, self.alter_offsets: 3,
                self.delete_offsets: 2, self.delete: 1}

    def some_topics(self, most: int = 2) -> list[str]:
        return self.random.sample(self.topics, self.usually(self.random.randint(1, most), 0)) + self.usually([], ["missing"])

    def heartbeat(self) -> None:
        member = self.random.choice("abc")
        known = self.epochs[member]
        epoch = self.random.choice([0, -1, -1, -2, known - 1, known + 1]) if self.rarely(4) else known
        subscribed = self.some_topics(1) if self.rarely(4) or (epoch == 0 and not self.rarely()) else None
        answer = self.ask("ShareGroupHeartbeat", group_id=self.usually(self.name, "", self.name), member_epoch=epoch,
                          member_id=self.usually(member_id(member), "", member_id(member)), subscribed=subscribed,
                          rack_id=self.usually(None, "rack", ""))
        if answer["error_code"] == 0:
            self.epochs[member] = max(answer["member_epoch"], 0)
            # The coordinator initializes the partitions of new topics after its response.
            time.sleep(0.03 if subscribed else 0)

    def leave_all(self) -> None:
        for member in [member for member, epoch in self.epochs.items() if epoch]:
            self.ask("ShareGroupHeartbeat", group_id=self.name, member_id=member_id(member), member_epoch=-1, subscribed=None)
            self.epochs[member] = 0

    def describe(self) -> None:
        self.ask("ShareGroupDescribe", group_ids=[self.usually(self.name, "missing", "")], include_operations=self.rarely(2))

    def alter_offsets(self) -> None:
        # Never only an unknown partition, after which Kafka takes the others for new ones and starts them at offset 0.
        self.ask("AlterShareGroupOffsets", group_id=self.usually(self.name, ""), topics=[
            {"name": topic, "partitions": [{"partition": partition, "start_offset": self.random.randrange(12)}
                                           for partition in self.usually([0], [0, 7])]}
            for topic in self.some_topics()])

    def delete_offsets(self) -> None:
        self.ask("DeleteShareGroupOffsets", group_id=self.usually(self.name, "missing", ""),
                 topics=[{"name": topic} for topic in self.some_topics()])

    def delete(self) -> None:
        self.compare("DeleteGroups", *(broker.plain.ask("DeleteGroups", groups_names=[self.name]).results[0].error_code
                                       for broker in self.brokers))


class States(Scenario):
    """The requests that leaders and group coordinators send to the share coordinator."""

    def prepare(self) -> None:
        self.state_epoch, self.leader_epoch, self.start = 1, 0, 0
        for broker in self.brokers:
            broker.create(self.name)

    def actions(self) -> dict[Callable[[], None], int]:
        return {self.initialize: 2, self.write: 12, self.read: 8, self.summarize: 4, self.delete: 1}

    def of_partition(self, name: str, **fields: Any) -> None:
        partitions = [] if self.rarely(40) else [{"partition": self.usually(0, 0, 0, 7, -1), **fields}]
        self.ask(name, group_id=self.usually(self.name, self.name, self.name, ""),
                 topics=[{"topic_id": self.usually(self.name, self.name, "missing"), "partitions": partitions}])

    def around(self, value: int) -> int:
        return self.usually(value, value - 1, value + 1, -1)

    def initialize(self) -> None:
        self.state_epoch += self.random.randrange(2)
        self.start = self.random.choice([-1, 0, 5, 20])
        # Without a start offset the epoch is new, because Klamm ignores a late copy of the first request on purpose.
        self.state_epoch += 3 * (self.start == -1)
        self.of_partition("InitializeShareGroupState", state_epoch=self.around(self.state_epoch) if self.start >= 0
                          else self.state_epoch, start_offset=self.start)

    def write(self) -> None:
        self.start += self.random.choice([0, 0, 0, 1, 4])
        self.leader_epoch += self.rarely()
        ranges, at = [], max(self.start - 3, 0)
        for _ in range(self.random.randrange(4)):
            first = at + self.random.randrange(8)
            at = first + self.random.randint(1, 8)
            ranges.append({"first": first, "last": at - 1, "state": self.random.choice([0, 0, 2, 3, 4]),
                           "count": self.random.randint(1, 3)})
        # Klamm refuses a higher epoch than the stored one on purpose.
        stored = self.ask("ReadShareGroupStateSummary", group_id=self.name, topics=[
            {"topic_id": self.name, "partitions": [{"partition": 0}]}])["topics"][0]["partitions"][0]["state_epoch"]
        self.of_partition("WriteShareGroupState", state_epoch=min(self.around(self.state_epoch), stored), ranges=ranges,
                          leader_epoch=self.around(self.leader_epoch), start_offset=self.around(self.start),
                          complete_count=self.random.randint(-1, 9))

    def read(self) -> None:
        self.of_partition("ReadShareGroupState", leader_epoch=self.around(self.leader_epoch))

    def summarize(self) -> None:
        self.of_partition("ReadShareGroupStateSummary", leader_epoch=self.around(self.leader_epoch))

    def delete(self) -> None:
        self.of_partition("DeleteShareGroupState")


def wait_for_coordinators(broker: Broker) -> None:
    """Returns when all partitions of both coordinators are loaded."""
    broker.create("first")
    broker.coordinator(OF_SHARE, broker.state_key("first", "first"))
    for group in map(str, range(40)):
        broker.ask_group(group, "ShareGroupDescribe", group_ids=[group])

    def is_loaded(group: str) -> bool:
        answer = broker.ask("ReadShareGroupStateSummary", group_id=group, topics=[{"topic_id": "first", "partitions": [{}]}])
        return answer["topics"][0]["partitions"][0]["error_code"] not in NOT_READY

    wait_for("the share coordinator is loaded", lambda: all(map(is_loaded, map(str, range(40)))))


def difference(brokers: Sequence[Broker], kind: type[Scenario], seed: int, compared: collections.Counter[str]) -> str:
    """The difference of the last attempt; empty if an attempt has none."""
    found = ""
    for attempt, pause in enumerate(PAUSES):
        scenario = kind(brokers, f"{kind.__name__.lower()}-{seed}-{attempt}", seed, pause)
        try:
            scenario.run()
        except Difference as error:
            found = f"{kind.__name__}, seed {seed}:{error}"
        else:
            compared.update(scenario.compared)
            return ""
    return found


def run(home: pathlib.Path, seeds: range) -> None:
    compared: collections.Counter[str] = collections.Counter()
    failures = 0
    with contextlib.ExitStack() as stack:
        brokers = []
        for program in (KAFKA, KLAMM):
            (home / program.name).mkdir()
            settings = [*SETTINGS, *AUTHORIZER, "klamm.group.share.assignment=divided"]
            cluster = stack.enter_context(single_node(home / program.name, program, settings))
            brokers.append(stack.enter_context(Broker(cluster.bootstrap)))
            wait_for_coordinators(brokers[-1])
        for seed in seeds:
            for kind in (Deliveries, Members, States):
                if found := difference(brokers, kind, seed, compared):
                    print(found, flush=True)
                    failures += 1
    print(f"responses: {compared.total()} are equal, of {len(compared)} APIs")
    assert not failures, f"{failures} scenarios differ"
