"""Reads a topic to its end."""
from collections.abc import Mapping

from confluent_kafka import Consumer, TopicPartition

from secured import OPEN

# Maximum number of seconds without a record or the end of a partition.
WAIT = 90


def topic_values(bootstrap: str, topic: str, partitions: int, isolation: str = "read_committed",
                 security: Mapping[str, str] = OPEN) -> list[list[str]]:
    """The values of each partition."""
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "check", "enable.auto.commit": False,
                         "isolation.level": isolation, "enable.partition.eof": True, **security})
    consumer.assign([TopicPartition(topic, partition, 0) for partition in range(partitions)])
    values: list[list[str]] = [[] for _ in range(partitions)]
    ended: set[int] = set()
    while len(ended) < partitions:
        message = consumer.poll(WAIT)
        assert message is not None, f"{topic} has no end"
        if message.error():
            ended.add(message.partition())
        else:
            values[message.partition()].append(message.value().decode())
    consumer.close()
    return values
