"""Consumer groups: some that read all the time, and some that rest while a node is replaced."""
from confluent_kafka import KafkaException, TopicPartition

from deployment import OF_GROUP, PARTITIONS, Deployment
from ledger import Record, by_partition, record_of
from producers import Topic
from sites import Offsets, Site
from verdicts import require_equal, without_repetitions
from workload import Loop, Workload


def check_offsets(site: Site, group: str, expected: Offsets) -> None:
    require_equal(f"the offsets of {group}", sorted(expected.items()), sorted(site.committed(group).items()))


class Member:
    """The only member of a group. It commits after every poll, and must never get a committed record again."""

    def __init__(self, site: Site, topic: str, group: str, protocol: str) -> None:
        self.topic = topic
        self.group = group
        self.consumer = site.consumer(group, {"group.protocol": protocol, "fetch.wait.max.ms": 500})
        self.consumer.subscribe([topic])
        self.received: list[Record] = []
        # By partition: the offset after the last record that was received, and the last confirmed commit.
        self.positions: dict[int, int] = {}
        self.committed: dict[int, int] = {}
        self.loop = Loop(f"the group {group}", self.poll).start()

    def poll(self) -> None:
        for message in self.consumer.consume(1000, 0):
            # The library reports lost connections, and repeats the request.
            if message.error():
                continue
            record = record_of(message)
            assert record.offset >= self.committed.get(record.partition, 0), f"{record} is delivered after its commit"
            self.received.append(record)
            self.positions[record.partition] = max(record.offset + 1, self.positions.get(record.partition, 0))
        if self.positions != self.committed:
            self.commit()

    def commit(self) -> None:
        offsets = [TopicPartition(self.topic, partition, offset) for partition, offset in self.positions.items()]
        try:
            results = self.consumer.commit(offsets=offsets, asynchronous=False)
        except KafkaException:
            # The coordinator has moved. The next poll commits again.
            return
        self.committed |= {result.partition: result.offset for result in results if result.error is None}

    def wait_until_committed(self, records: list[Record]) -> None:
        last = {record.partition: record.offset for record in records}
        self.loop.wait_for(f"commits beyond {last}", lambda: all(self.committed.get(it, 0) > last[it] for it in last))


class Groups(Workload):
    """For each protocol, each node coordinates one group that reads the topic."""

    def __init__(self, topic: Topic, protocols: tuple[str, ...] = ("classic", "consumer")) -> None:
        self.topic = topic
        self.cluster = topic.cluster
        # Names that differ by one in their last character belong to neighbouring partitions of the coordinators' topic.
        self.names = {protocol: [f"{topic.name}-{protocol}-{number}" for number in self.cluster.nodes] for protocol in protocols}
        self.members = [Member(self.cluster.site, topic.name, name, protocol)
                        for protocol, names in self.names.items() for name in names]

    def exercise(self) -> None:
        for names in self.names.values():
            self.cluster.wait_until_all_coordinate(OF_GROUP, names)
        records = self.topic.writer.write_more()
        for member in self.members:
            member.wait_until_committed(records)

    def finish(self) -> None:
        """The topic must have finished."""
        for member in self.members:
            member.wait_until_committed(self.topic.writer.acknowledged)
            member.loop.stop()
            member.consumer.close()

    def check(self, cluster: Deployment) -> None:
        acknowledged = by_partition(self.topic.writer.acknowledged)
        ends = {(self.topic.name, record.partition): (record.offset + 1, "") for record in acknowledged}
        for member in self.members:
            received = by_partition(without_repetitions(member.received))
            require_equal(f"the records that {member.group} has received", acknowledged, received)
            check_offsets(cluster.site, member.group, ends)

    def close(self) -> None:
        for member in self.members:
            member.loop.cancel()


class RestingGroups(Workload):
    """They commit once in each stage. A running member would replace a lost offset before anyone could notice."""

    def __init__(self, topic: Topic) -> None:
        self.topic = topic
        self.cluster = topic.cluster
        self.names = [f"resting-{number}" for number in self.cluster.nodes]
        self.commit()

    def commit(self) -> None:
        offset = min(self.topic.writer.newest)
        self.offsets = {(self.topic.name, partition): (offset, f"note-{offset}") for partition in range(PARTITIONS)}
        for name in self.names:
            self.cluster.site.commit(name, self.offsets)

    def exercise(self) -> None:
        self.cluster.wait_until_all_coordinate(OF_GROUP, self.names)
        self.check(self.cluster)
        self.commit()

    def check(self, cluster: Deployment) -> None:
        for name in self.names:
            check_offsets(cluster.site, name, self.offsets)
