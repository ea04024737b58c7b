"""Three nodes with LocalTieredStorage change from Kafka to Klamm and back, one by one, under transactional load."""
import itertools
import pathlib
import random
import shutil
import time

import catalogue
import numbered
from brokers import (EARLIEST, EARLIEST_LOCAL, EARLIEST_PENDING, LATEST, LATEST_TIERED, NODES, TIERED, WHOLLY_TIERED, Brokers,
                     NotReady, check_no_panic, quick_settings, segments_of)
from catalogue import COPIED, DELETING, METADATA_TOPIC
from dump import dump
from java_client import ISOLATIONS, Java, Reading, check_prefix, check_transactions, read_both_ways
from nodes import KAFKA, KLAMM, Cluster, Program
from producing import batch_of_values
from stores import STRICT_COPIES, directory_settings
from wait import wait_for

ORDERS, PARTITIONS = "orders", 3
SEGMENTS = segments_of(16_384)
# The node that loses replicas. When it starts, one of the others is Kafka and one is Klamm.
EMPTIED = 2

# For each timestamp of ListOffsets: offset, timestamp and leader epoch.
Answers = dict[int, tuple[int, int, int]]


class Switch:
    def __init__(self, cluster: Cluster, store: pathlib.Path, records: int) -> None:
        self.cluster, self.store, self.records = cluster, store, records
        self.brokers = Brokers(cluster.nodes)
        self.readings: tuple[Reading, ...] = ({}, {})
        # Of the topics that do not change.
        self.answers: dict[str, Answers] = {}

    def files(self, topic: str) -> list[pathlib.Path]:
        return list(self.store.glob(f"kafka-tiered-storage/{topic}-0-*/*"))

    def fill(self, program: Program) -> None:
        """Writes the topics that the other program takes over, while all nodes run this one."""
        for topic in (f"expired-{program.name}", f"deleted-{program.name}"):
            self.brokers.create(topic, 1, WHOLLY_TIERED | SEGMENTS)
            numbered.write(self.brokers, topic, 0, range(self.records))
        for topic, settings in ((f"partly-{program.name}", TIERED), (f"wholly-{program.name}", WHOLLY_TIERED)):
            self.brokers.create(topic, 1, settings | SEGMENTS)
            self.answers[topic] = self.fill_with_timestamps(topic, is_whole=settings is WHOLLY_TIERED)
        for topic in (f"expired-{program.name}", f"deleted-{program.name}"):
            self.brokers.wait_until_remote(topic)

    def fill_with_timestamps(self, topic: str, is_whole: bool) -> Answers:
        """Writes batches of ten in three leader epochs, with timestamps that are not in order."""
        chance, begin = random.Random(topic), int(time.time() * 1000) - 3_600_000
        times = [begin + 100 * number + chance.randrange(500) for number in range(self.records // 10)]
        for number, timestamp in enumerate(times):
            if number in (len(times) // 3, len(times) * 2 // 3):
                self.brokers.lead(NODES[number * 3 // (len(times) - 2)], topic)
            values = [numbered.value(topic, 0, 10 * number + it) for it in range(10)]
            self.brokers.produce(topic, 0, batch_of_values(values, timestamp))
        # A segment holds three batches.
        self.brokers.wait_until_remote(topic, end=None if is_whole else 10 * (len(times) - 3))
        asked = [0, max(times), max(times) + 1, *(timestamp + chance.randrange(2) for timestamp in chance.sample(times, 10))]
        answers = self.ask(topic, [EARLIEST, EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING, *asked])
        for timestamp in asked:
            expected = next(((10 * number, it) for number, it in enumerate(times) if it >= timestamp), (-1, -1))
            assert answers[timestamp][:2] == expected, f"{topic}, timestamp {timestamp}: {answers[timestamp]}, not {expected}"
        return answers

    def ask(self, topic: str, timestamps: list[int]) -> Answers:
        """The epoch of the log end is left out, because each election changes it."""
        found = {timestamp: self.brokers.list_offset(topic, 0, timestamp) for timestamp in timestamps}
        return {timestamp: (it.offset, it.timestamp, it.leader_epoch if it.offset < self.records else -1)
                for timestamp, it in found.items()}

    def check_old_topics(self, node: int) -> None:
        """As their leader, this node has the records and the answers of the node that wrote them."""
        for topic, expected in self.answers.items():
            def has_same_answers(topic: str = topic, expected: Answers = expected) -> bool:
                found = self.ask(topic, list(expected))
                # A new leader learns the end of the remote records in the background.
                if differences := {it: (expected[it], found[it]) for it in expected if found[it] != expected[it]}:
                    raise NotReady(f"expected and found: {differences}")
                return True

            self.brokers.lead(node, topic)
            wait_for(f"ListOffsets of {topic} on node {node}", has_same_answers, retried=NotReady)
            numbered.check((topic, 0), self.brokers.read(topic), range(self.records))

    def check_orders(self, node: int, writer: Java) -> None:
        """This node leads all partitions, copies a segment of each, and serves all earlier records from the store."""
        for partition in range(PARTITIONS):
            self.brokers.lead(node, ORDERS, partition)
        for partition, end in enumerate([self.brokers.offset(ORDERS, it, LATEST) for it in range(PARTITIONS)]):
            self.brokers.wait_until_remote(ORDERS, partition, end + 1)
            assert self.brokers.offset(ORDERS, partition, EARLIEST) == 0, f"the log start of partition {partition} has moved"
        self.read_orders(writer)

    def read_orders(self, writer: Java) -> None:
        ended = writer.outcomes()
        readings = read_both_ways(self.cluster.home, self.cluster.bootstrap, ORDERS)
        assert len(readings[1]) == PARTITIONS
        check_transactions(writer, ended, readings)
        for isolation, before, now in zip(ISOLATIONS, self.readings, readings):
            for partition, records in before.items():
                check_prefix(f"{isolation} of partition {partition}, before and now", records, now[partition])
        self.readings = readings

    def replicas_to_empty(self, program: Program) -> list[numbered.Place]:
        """Makes each of the other two nodes the leader of one half. Kafka loses the state of producers when it begins after
        remote segments, and then serves aborted records, so it keeps its replicas with open transactions."""
        places = [(topic, 0) for topic in self.answers] + ([(ORDERS, 0), (ORDERS, 1)] if program is KLAMM else [])
        for place, leader in zip(places, itertools.cycle(node for node in NODES if node != EMPTIED)):
            self.brokers.lead(leader, *place)
        return places

    def replace(self, node: int, program: Program) -> None:
        places = self.replicas_to_empty(program) if node == EMPTIED else []
        emptied = [self.cluster.data(node) / f"{topic}-{partition}" for topic, partition in places]
        if program is KAFKA:
            # For the same reason, the leaders keep the records that it misses.
            self.brokers.configure(ORDERS, {"local.retention.ms": "-2"})
        made = self.cluster.nodes[node]
        made.stop()
        for folder in emptied:
            shutil.rmtree(folder)
        shared = made.properties.read_text().replace(f"{STRICT_COPIES}\n", "")
        made.properties.write_text(shared + (f"{STRICT_COPIES}\n" if program is KAFKA else ""))
        made.program = program
        made.start()
        self.brokers.wait_until_in_sync()
        self.brokers.configure(ORDERS, WHOLLY_TIERED)
        for folder in emptied:
            first_epoch = (folder / "leader-epoch-checkpoint").read_text().splitlines()[2]
            assert first_epoch.endswith(" 0"), f"the leader epochs of {folder} begin with {first_epoch}"

    def remove(self, writer: Program) -> None:
        """Expires half of one topic that the other program has copied, and deletes another."""
        expired, deleted = f"expired-{writer.name}", f"deleted-{writer.name}"
        assert self.files(deleted)
        self.brokers.delete(deleted)
        before = [it for it in catalogue.segments(self.brokers, expired) if it.state == COPIED]
        kept = before[len(before) // 2:]
        self.brokers.configure(expired, {"retention.bytes": str(sum(it.size for it in kept))})
        start = kept[0].offsets.start
        wait_for(f"{expired} starts at {start}", lambda: self.brokers.offset(expired, 0, EARLIEST) == start)
        wait_for(f"only the retained files of {expired} are left",
                 lambda: {file.stem[21:] for file in self.files(expired)} == {it.id for it in kept})
        numbered.check((expired, 0), self.brokers.read(expired), range(start, self.records))
        wait_for(f"the files of {deleted} are gone", lambda: not self.files(deleted))
        assert all(it.state >= DELETING for it in catalogue.segments(self.brokers, deleted))

    def check_dump(self, segments: list[catalogue.Segment]) -> None:
        """Kafka's tool decodes every record that the suite has decoded."""
        text = dump(self.cluster.data(1).glob(f"{METADATA_TOPIC}-*/*.log"), "--remote-log-metadata-decoder")
        assert "Error at offset" not in text, text[text.index("Error at offset"):][:500]
        payloads = [line for line in text.splitlines() if "payload: RemoteLogSegmentMetadata" in line]
        for segment in segments:
            own = [line for line in payloads if segment.id in line]
            assert len(own) >= segment.records, (segment, own)
            assert f"startOffset={segment.offsets.start}, endOffset={segment.offsets[-1]}," in own[0], (segment, own[0])


def run(home: pathlib.Path, records: int) -> None:
    settings = [*quick_settings(3), *directory_settings(home / "store"), STRICT_COPIES]
    with Cluster(home, NODES, NODES, dict.fromkeys(NODES, KAFKA), settings) as cluster:
        switch = Switch(cluster, home / "store", records - records % 10)
        switch.brokers.create(ORDERS, PARTITIONS, WHOLLY_TIERED | segments_of(65_536))
        with Java(home, "transact", cluster.bootstrap, ORDERS) as writer:
            for old, new in ((KAFKA, KLAMM), (KLAMM, KAFKA)):
                switch.fill(old)
                if old is KAFKA:
                    wait_for("a long transaction is aborted", lambda: "long-1" in writer.outcomes())
                    switch.check_orders(NODES[-1], writer)
                for node in NODES:
                    switch.replace(node, new)
                    switch.check_orders(node, writer)
                    switch.check_old_topics(node)
                    print(f"node {node} is {new.name}: {sum(map(len, switch.readings[1].values())):,} records are read", flush=True)
                switch.remove(old)
        switch.brokers.wait_for_markers(ORDERS)
        for partition in range(PARTITIONS):
            switch.brokers.wait_until_remote(ORDERS, partition)
        switch.read_orders(writer)
        outcomes = list(writer.outcomes().values())
        committed = PARTITIONS * sum(count for is_committed, count in outcomes if is_committed)
        assert sum(map(len, switch.readings[0].values())) == committed
        segments = catalogue.segments(switch.brokers)
        switch.brokers.wait_until_in_sync()
        cluster.nodes[1].stop()
        switch.check_dump(segments)
        check_no_panic(cluster.nodes.values())
    print(f"switch: {len(outcomes):,} transactions, {sum(not it[0] for it in outcomes):,} of them aborted; {committed:,} committed "
          f"records, none lost; {len(segments):,} remote segments; {sum(map(len, switch.answers.values()))} answers of "
          "ListOffsets are equal", flush=True)
