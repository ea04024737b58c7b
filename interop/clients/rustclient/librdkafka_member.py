"""`librdkafka_member.py SETTINGS TOPIC` does what group_member.rs does, with librdkafka."""
import pathlib
import signal
import sys
import threading

from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition


def assigned(_: Consumer, partitions: list[TopicPartition]) -> None:
    for partition in partitions:
        print(f"assigned {partition.topic}-{partition.partition}", flush=True)


def revoked(consumer: Consumer, partitions: list[TopicPartition]) -> None:
    for partition in partitions:
        print(f"revoked {partition.topic}-{partition.partition}", flush=True)
    try:
        consumer.commit(asynchronous=False)
    except KafkaException as error:
        if error.args[0].code() != KafkaError._NO_OFFSET:
            raise


def main() -> None:
    is_over = threading.Event()
    signal.signal(signal.SIGINT, lambda *_: is_over.set())
    settings = dict(line.split("=", 1) for line in pathlib.Path(sys.argv[1]).read_text().splitlines())
    consumer = Consumer({**settings, "enable.auto.commit": False})
    consumer.subscribe([sys.argv[2]], on_assign=assigned, on_revoke=revoked)
    while not is_over.is_set():
        if (message := consumer.poll(0.1)) is not None:
            assert message.error() is None, message.error()
            print(f"record {message.topic()}-{message.partition()} {message.offset()}", flush=True)
    consumer.close()


if __name__ == "__main__":
    main()
