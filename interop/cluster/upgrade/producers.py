"""An idempotent producer, and the topics that get nothing else: a plain one, a compacted one and a tiered one."""
from collections.abc import Callable
from typing import Any

from confluent_kafka import KafkaError, Message

from deployment import PARTITIONS, Deployment
from ledger import Record, by_partition, check_topic, read, record_of
from sites import Site
from verdicts import require, without_repetitions
from versions import NEW, SLOW_PAUSE, CommandFailed
from wait import PATIENCE, wait_for
from workload import Loop, Workload

# Makes the arguments of `produce` from the number of a round.
Content = Callable[[int], dict[str, Any]]


def numbered(number: int) -> dict[str, Any]:
    return {"key": f"key-{number}", "value": f"value-{number}"}


class Writer:
    """Writes a record with acks=all to each partition in every round. No record may be refused.

    A round waits until `may_write` is true for its number."""

    def __init__(self, site: Site, topic: str, content: Content = numbered, partitions: int = PARTITIONS,
                 may_write: Callable[[int], bool] = lambda _: True) -> None:
        self.topic = topic
        self.content = content
        self.may_write = may_write
        self.producer = site.producer({"enable.idempotence": True, "compression.type": "lz4"})
        self.acknowledged: list[Record] = []
        self.rounds = 0
        # The last round that each partition has acknowledged.
        self.newest = [0] * partitions
        self.loop = Loop(f"the producer of {topic}", self.write_round).start()

    def write_round(self) -> None:
        self.producer.poll(0)
        if not self.may_write(self.rounds + 1):
            return
        self.rounds += 1

        def note(error: KafkaError | None, message: Message, number: int = self.rounds) -> None:
            assert error is None, f"{self.topic} refuses a record: {error}"
            record = record_of(message)
            assert number == self.newest[record.partition] + 1, f"{record} is acknowledged out of order"
            self.acknowledged.append(record)
            self.newest[record.partition] = number

        for partition in range(len(self.newest)):
            self.producer.produce(self.topic, partition=partition, on_delivery=note, **self.content(self.rounds))

    def write_more(self, rounds: int = 1) -> list[Record]:
        """Waits for further rounds, and returns what was acknowledged meanwhile."""
        known = len(self.acknowledged)
        wanted = self.rounds + rounds
        self.loop.wait_for("writes to every partition", lambda: min(self.newest) >= wanted)
        return self.acknowledged[known:]

    def finish(self) -> None:
        self.loop.stop()
        assert self.producer.flush(PATIENCE) == 0, f"{self.topic} does not acknowledge its last records"


class Topic(Workload):
    def __init__(self, cluster: Deployment, name: str, settings: dict[str, str] | None = None,
                 content: Content = numbered) -> None:
        self.cluster = cluster
        self.name = name
        cluster.site.create(name, PARTITIONS, settings)
        self.writer = Writer(cluster.site, name, content)

    def exercise(self) -> None:
        self.cluster.wait_until_all_lead(self.name)
        self.writer.write_more()

    def finish(self) -> None:
        self.writer.finish()

    def check(self, cluster: Deployment) -> None:
        check_topic(cluster.site, self.name, self.writer.acknowledged)

    def close(self) -> None:
        self.writer.loop.cancel()


class CompactedTopic(Topic):
    """Of four records, two replace the value of one key, one deletes that key, and one has a key of its own."""

    SETTINGS = (("cleanup.policy", "compact"), ("segment.ms", "1000"), ("min.cleanable.dirty.ratio", "0"))
    REPLACED = "replaced"

    def __init__(self, cluster: Deployment) -> None:
        super().__init__(cluster, "compacted", dict(self.SETTINGS), self.content)

    def content(self, number: int) -> dict[str, Any]:
        if number % 4 == 0:
            return numbered(number)
        return {"key": self.REPLACED, "value": None if number % 4 == 3 else f"value-{number}"}

    def exercise(self) -> None:
        super().exercise()
        replaced = {record for record in self.writer.write_more(2) if record.key == self.REPLACED}
        wait_for("new records are compacted", lambda: replaced.isdisjoint(read(self.cluster.site, self.name)), pause=SLOW_PAUSE)

    def problems(self, found: list[Record]) -> list[str]:
        acknowledged = by_partition(self.writer.acknowledged)
        latest = {(record.partition, record.key): record for record in acknowledged}
        listed = [f"{record} is lost" for record in set(latest.values()).difference(found)]
        listed += [f"{record} was never written" for record in set(found).difference(acknowledged)]
        if found != sorted(without_repetitions(found)):
            listed.append("records are repeated or out of order")
        return listed

    def check(self, cluster: Deployment) -> None:
        found = read(cluster.site, self.name)
        damaged = {"the last is lost": found[:-1], "the last is repeated": found + found[-1:], "the order is reversed": found[::-1],
                   "one is invented": [*found, Record(PARTITIONS, 0, "key", "value")]}
        require(f"the records of {self.name}", self.problems, found, damaged)


class TieredTopic(Topic):
    """Its segments have a few records each, and leave the disk as soon as the store has them."""

    SETTINGS = (("remote.storage.enable", "true"), ("local.retention.bytes", "1"), ("segment.ms", "2000"))

    def __init__(self, cluster: Deployment) -> None:
        super().__init__(cluster, "tiered", dict(self.SETTINGS))

    def exercise(self) -> None:
        super().exercise()
        offsets = {record.partition: record.offset for record in self.writer.write_more()}

        def are_only_remote() -> bool:
            partitions = NEW.ask(self.cluster.bootstrap, "topic describe", self.name)["partitions"]
            return all((it["local_start_offset"] or 0) > offsets[it["partition"]] for it in partitions)

        wait_for(f"only the store has the offsets {offsets} of {self.name}", are_only_remote, retried=CommandFailed, pause=SLOW_PAUSE)
