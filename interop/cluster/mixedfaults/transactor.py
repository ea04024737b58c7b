"""A transactional producer of librdkafka; transactions.py describes its commands. Arguments: bootstrap servers, id."""
import sys
from typing import Any

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

SECONDS = 30


class Transactor:
    def __init__(self, bootstrap: str, name: str) -> None:
        self.settings: dict[str, Any] = {
            "bootstrap.servers": bootstrap, "transactional.id": name, "transaction.timeout.ms": SECONDS * 1000, "linger.ms": 0,
            "reconnect.backoff.max.ms": 1_000, "topic.metadata.refresh.interval.ms": 5_000}
        self.producer: Any = None

    def init(self) -> None:
        self.producer = Producer(self.settings)
        self.producer.init_transactions(SECONDS)

    def begin(self) -> None:
        self.producer.begin_transaction()

    def commit(self) -> None:
        self.producer.commit_transaction(SECONDS)

    def abort(self) -> None:
        self.producer.abort_transaction(SECONDS)

    def send(self, topic: str, partition: str, name: str, key: str, value: str | None = None) -> int:
        reports = []
        self.producer.produce(topic, value, key, int(partition), headers={"id": name},
                              on_delivery=lambda error, message: reports.append((error, message.offset())))
        self.producer.flush(SECONDS)
        error, offset = reports[0] if reports else ("no acknowledgement", None)
        if error:
            raise KafkaException(error)
        return -1 if offset is None else offset

    def offset(self, topic: str, partition: str, group: str) -> None:
        # Only a consumer can describe its group. Without servers, it connects nowhere.
        consumer = Consumer({"group.id": group, "log_level": 0})
        metadata = consumer.consumer_group_metadata()
        consumer.close()
        self.producer.send_offsets_to_transaction([TopicPartition(topic, int(partition), 1)], metadata, SECONDS)


def main() -> None:
    transactor = Transactor(*sys.argv[1:])
    for line in sys.stdin:
        command, *arguments = line.split()
        try:
            result = getattr(transactor, command)(*arguments)
            print("ok" if result is None else f"ok {result}", flush=True)
        # After a fatal error, the binding raises it from within a callback, which Python reports as SystemError.
        except (KafkaException, SystemError) as error:
            print("error", *str(error.__cause__ or error).split(), flush=True)


if __name__ == "__main__":
    main()
