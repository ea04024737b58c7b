"""The client program of kafka-python: protocol, framing of codecs and groups in pure Python."""
import logging
from collections.abc import Callable

from kafka import ConsumerRebalanceListener, KafkaAdminClient, KafkaConsumer, KafkaProducer, TopicPartition
from kafka.coordinator.assignors.cooperative_sticky import CooperativeStickyAssignor
from kafka.coordinator.assignors.range import RangePartitionAssignor
from kafka.coordinator.assignors.roundrobin import RoundRobinPartitionAssignor
from kafka.errors import KafkaError
from kafka.net.sasl.oauth import AbstractTokenProvider

import login
import program

STRATEGIES = {"range": RangePartitionAssignor, "roundrobin": RoundRobinPartitionAssignor,
              "cooperative-sticky": CooperativeStickyAssignor}


class Tokens(AbstractTokenProvider):
    def token(self) -> str:
        return login.token()


SECURITY = login.keywords(Tokens())


def connect(bootstrap: str) -> None:
    """The client logs why a connection failed, and tries again."""
    logging.basicConfig()
    admin = KafkaAdminClient(bootstrap_servers=bootstrap, **SECURITY)
    admin.list_topics()
    admin.close()


def produce(bootstrap, records, prefix, folder, codecs):
    records = list(program.read_records(records))
    for codec in codecs.split(","):
        producer = KafkaProducer(bootstrap_servers=bootstrap, linger_ms=20, batch_size=65_536,
                                 compression_type=None if codec == "none" else codec, **SECURITY)
        topic = f"{prefix}-{codec}"
        futures = [producer.send(topic, key=record.key, value=record.value, headers=record.headers,
                                 timestamp_ms=record.timestamp) for record in records]
        producer.flush(60)
        sent = [future.get(60) for future in futures]
        producer.close()
        program.write_acknowledgements(f"{folder}/{topic}", [(one.partition, one.offset) for one in sent])


class Listener(ConsumerRebalanceListener):
    def __init__(self, segments):
        self.segments = segments

    def on_partitions_assigned(self, assigned):
        program.say_partitions("assigned", assigned)

    def on_partitions_revoked(self, revoked):
        self.segments.flush()
        program.say_partitions("revoked", revoked)

    def on_partitions_lost(self, lost):
        program.say_partitions("lost", lost)


def consume(bootstrap, group, topics, strategy=None, instance=None, session="45000", count=None):
    """The client commits automatically: at intervals, before each rebalance, and when it closes."""
    more = {"partition_assignment_strategy": [STRATEGIES[strategy]]} if strategy else {}
    consumer = KafkaConsumer(
        bootstrap_servers=bootstrap, group_id=group, auto_offset_reset="earliest", auto_commit_interval_ms=500,
        max_poll_records=2000, session_timeout_ms=int(session), heartbeat_interval_ms=program.HEARTBEAT,
        group_instance_id=instance, **more, **SECURITY)
    stop, segments = program.told(), program.Segments()
    consumer.subscribe(topics.split(","), listener=Listener(segments))
    while not stop.is_set() and not (count and segments.count >= int(count)):
        try:
            # kafka-python 3.0 loses its assignment if the join ends between two polls.
            polled = consumer.poll(timeout_ms=20_000 if count and not consumer.assignment() else 200)
        except KafkaError as e:
            program.say("error", type(e).__name__)
            break
        for where, messages in polled.items():
            for m in messages:
                segments.add(where.topic, where.partition, m.offset, m.timestamp, m.key, m.value, m.headers)
        if not polled:
            segments.flush()
    segments.flush()
    consumer.close()


def offsets(bootstrap, group, topics):
    admin = KafkaAdminClient(bootstrap_servers=bootstrap, **SECURITY)
    committed = admin.list_group_offsets({group: None})[group]
    consumer = KafkaConsumer(bootstrap_servers=bootstrap, **SECURITY)
    wanted = [p for p in committed if p.topic in topics.split(",")]
    ends = consumer.end_offsets([TopicPartition(p.topic, p.partition) for p in wanted])
    for p in wanted:
        program.say("offset", p.topic, p.partition, committed[p].offset, ends[p])
    consumer.close()
    admin.close()


if __name__ == "__main__":
    mode, options = program.arguments()
    modes: dict[str, Callable] = {"connect": connect, "produce": produce, "consume": consume, "offsets": offsets}
    modes[mode](**options)
