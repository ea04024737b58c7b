"""Generates writes, commits, mistakes and faults from a seed, and notes them in the ledger."""
import itertools
import random
import time
from collections.abc import Callable

from brokers import EARLIEST, NODES, TIERED, Brokers, segments_of
from nodes import Cluster
from producing import batch
from restore import bucket_options, commit, restore, wait_for_point
from stores import Minio
from undo.ledger import GROUP, Topic, now_ms
from wait import wait_for
from wire import text_of

COMPACTED = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": "1000"}
# The number of partitions and the settings. A broker uses packs when more than four of its partitions have new records.
TOPICS = {"events": (12, {"retention.ms": "86400000"}), "table": (3, COMPACTED | segments_of(2048)),
          "orders": (3, TIERED | segments_of(3072)), "clicks": (15, TIERED)}
EXPIRING = ("events", "orders", "clicks")
WRONG_RETENTION = {"retention.ms": "1"}


class History:
    def __init__(self, cluster: Cluster, minio: Minio, seed: int) -> None:
        self.cluster, self.minio, self.brokers, self.random = cluster, minio, Brokers(cluster.nodes), random.Random(seed)
        self.numbers = itertools.count(1)
        self.living: dict[str, Topic] = {}
        # Each with the last time at which it existed.
        self.deleted: list[tuple[Topic, int]] = []
        # The times at which the store had everything.
        self.saved: list[int] = []
        for name in TOPICS:
            self.create(name)

    def create(self, name: str) -> None:
        count, settings = TOPICS[name]
        topic = self.living[name] = Topic(name, count)
        # Its lives differ in a setting.
        settings = settings | {"max.message.bytes": str(1000 + len(self.deleted))}
        with topic.changing({"settings": settings}):
            self.brokers.create(name, count, settings)
        self.brokers.partitions(name)
        topic.id = text_of(self.brokers.topics(name)[0].topic_id)

    def save(self) -> int:
        """Waits for two rounds, because a recovery point does not cover the settings and log starts of its own."""
        for _ in range(2):
            wait_for_point(self.cluster, self.minio)
        wait_for("the store has the last records of deleted topics", lambda: all(self.has_ends(it) for it, _ in self.deleted))
        self.saved.append(moment())
        return self.saved[-1]

    def has_ends(self, topic: Topic) -> bool:
        preview = restore(self.cluster, [*bucket_options(self.minio), "--dry-run", "--topic", topic.name, f"--topic-id={topic.id}",
                                         "--as", "preview"])
        return [it["end_offset"] for it in preview["topics"][0]["partitions"]] == [len(it) for it in topic.records]

    def saved_until(self, at: int) -> int:
        return max(it for it in self.saved if it <= at)

    def write(self, topic: Topic, partition: int, value: Callable[[], bytes | None]) -> None:
        """Each batch has its own producer id, so that a repeated request adds nothing."""
        written, timestamp = topic.records[partition], now_ms()
        records = [(timestamp, b"key %d" % self.random.randrange(8), value()) for _ in range(self.random.randint(1, 3))]
        data = batch(((key, value, []) for _, key, value in records), producer=(next(self.numbers), 0, 0), timestamp=timestamp)
        with topic.changing({("end", partition): len(written) + len(records)}):
            assert self.brokers.produce(topic.name, partition, data) == len(written)
        written += records

    def commit(self, topic: Topic, offsets: list[int]) -> None:
        with topic.changing({("commit", partition): offset for partition, offset in enumerate(offsets)}):
            commit(self.brokers, GROUP, {(topic.name, partition): offset for partition, offset in enumerate(offsets)})

    def work(self) -> None:
        """Writes and commits for some rounds of the backup."""
        for number in range(100):
            topic = self.random.choice(list(self.living.values()))
            self.write(topic, self.random.choice(topic.partitions), lambda: b"%-60d" % next(self.numbers))
            if number % 8 == 7:
                self.commit(topic, [self.random.randint(topic.last(("commit", it)) or 0, len(topic.records[it]))
                                    for it in topic.partitions])
            time.sleep(0.01)

    # Each of the following steps returns the topic that it has affected.

    def choose(self, *names: str) -> Topic:
        return self.living[self.random.choice(names or list(self.living))]

    def delete_records(self) -> Topic:
        topic = self.choose(*EXPIRING)
        for partition in topic.partitions:
            start = self.random.randint(topic.last(("start", partition)), len(topic.records[partition]))
            with topic.changing({("start", partition): start}):
                self.brokers.of_leader(topic.name, partition, "DeleteRecords", 2, timeout_ms=50_000, topics=[
                    {"name": topic.name, "partitions": [{"partition_index": partition, "offset": start}]}])
        return topic

    def shorten_retention(self) -> Topic:
        topic = self.choose(*EXPIRING)
        settings, ends = topic.last("settings"), {("start", it): len(topic.records[it]) for it in topic.partitions}
        with topic.changing({"settings": settings | WRONG_RETENTION} | ends):
            self.brokers.configure(topic.name, WRONG_RETENTION)
            wait_for(f"{topic.name} is empty",
                     lambda: all(self.brokers.offset(topic.name, it, EARLIEST) == end for (_, it), end in ends.items()))
        with topic.changing({"settings": settings | {"retention.ms": "604800000"}}):
            self.brokers.configure(topic.name, {"retention.ms": "604800000"})
        return topic

    def write_garbage(self) -> Topic:
        topic = self.living["table"]
        for partition in [*topic.partitions] * 15:
            self.write(topic, partition, lambda: self.random.choice((None, self.random.randbytes(60))))
        return topic

    def reset_group(self) -> Topic:
        topic = self.choose()
        self.commit(topic, [self.random.choice((0, len(records))) for records in topic.records])
        return topic

    def delete(self) -> Topic:
        """Only the deletion itself saves the last records."""
        topic = self.choose()
        self.save()
        for partition in topic.partitions:
            self.write(topic, partition, lambda: b"last")
        self.deleted.append((self.living.pop(topic.name), moment()))
        with topic.changing({"settings": None} | topic.each("commit", None)):
            self.brokers.delete(topic.name)
        wait_for(f"{topic.name} is gone", lambda: not any(self.brokers.topics(topic.name, node=it)[0].partitions for it in NODES))
        return topic

    def recreate(self) -> Topic:
        """It ends with a wait, because a kill may lose the last records of a topic that was just deleted."""
        topic = self.delete()
        self.create(topic.name)
        self.work()
        self.save()
        return topic

    def move_leaders(self) -> Topic:
        topic = self.choose()
        for partition in self.random.sample(topic.partitions, 3):
            self.brokers.lead(self.random.choice(NODES), topic.name, partition)
        return topic

    def kill(self) -> Topic:
        """The others take over and work, and the node gets its partitions back."""
        node = self.random.choice(NODES)
        self.cluster.nodes[node].kill()
        wait_for(f"node {node} is fenced", lambda: all(
            len(self.brokers.to(other).ask("Metadata", topics=[]).brokers) == 2 for other in NODES if other != node))
        self.work()
        self.cluster.start(node)
        self.brokers.wait_until_in_sync()
        self.brokers.to().ask("ElectLeaders", election_type=0, timeout_ms=50_000, topic_partitions=None)
        return self.choose()


def moment() -> int:
    """A time that no request shares."""
    time.sleep(0.002)
    found = now_ms()
    time.sleep(0.002)
    return found
