"""Share consumers of librdkafka; jobs.py describes the arguments and the output."""
import os
import sys
import threading
import time
import traceback

from confluent_kafka import AcknowledgeType, ShareConsumer


def tell(*words: object) -> None:
    os.write(1, (" ".join(map(str, words)) + "\n").encode())


def decide(job: str, count: int) -> AcknowledgeType:
    if job.startswith("reject"):
        return AcknowledgeType.REJECT
    fails = job.startswith("fail") or (job.startswith("retry") and count < 3)
    return AcknowledgeType.RELEASE if fails else AcknowledgeType.ACCEPT


def consume(bootstrap: str, topic: str, member: str) -> None:
    consumer = ShareConsumer({"bootstrap.servers": bootstrap, "group.id": member.split("/")[0], "check.crcs": True,
                              "share.acknowledgement.mode": "explicit", "max.poll.records": 20, "fetch.wait.max.ms": 100})
    consumer.subscribe([topic])
    while True:
        records = consumer.poll(1)
        if not records:
            continue
        for record in records:
            assert not record.error(), record.error()
            job, count = record.value().decode(), record.delivery_count()
            tell("got", member, record.partition(), record.offset(), count, time.time_ns() // 10**6, record.key().decode(), job)
            consumer.acknowledge(record, decide(job, count))
        tell("sent", member, time.time_ns() // 10**6)
        for partition, error in consumer.commit_sync().items():
            if error is None:
                tell("confirmed", member, partition.partition)


def fail(failure: threading.ExceptHookArgs) -> None:
    traceback.print_exception(failure.exc_value)
    os._exit(1)


if __name__ == "__main__":
    threading.excepthook = fail
    for name in sys.argv[3:]:
        threading.Thread(target=consume, args=(sys.argv[1], sys.argv[2], name)).start()
    sys.stdin.read()
    os._exit(0)
