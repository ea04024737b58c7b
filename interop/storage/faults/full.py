"""Disks that fill up. Producers are refused, all else goes on, and the node resumes by itself."""
import contextlib
import os
import pathlib
import shutil
import time

import confluent_kafka
from confluent_kafka import TopicPartition

from broker import Broker, running
from records import STORAGE_ERROR, TOPIC
from wait import wait_for

SEGMENT_BYTES = 8 << 20


def flood(broker: Broker, partition: int) -> None:
    """Writes as fast as possible, with many large requests in flight, up to the first error."""
    errors: list[confluent_kafka.KafkaError | None] = []
    producer = confluent_kafka.Producer({**broker.records.client, "acks": 1, "retries": 0})
    while not any(errors):
        for _ in range(20):
            producer.produce(TOPIC, bytes(900_000), partition=partition,
                             on_delivery=lambda error, _: errors.append(error))
        producer.flush(30)
    assert {error.code() for error in errors if error} == {STORAGE_ERROR}, errors


def commit_offset(broker: Broker) -> None:
    consumer = confluent_kafka.Consumer({**broker.records.client, "group.id": "g"})
    consumer.commit(offsets=[TopicPartition(TOPIC, 0, 1)], asynchronous=False)
    consumer.close()


def filled_by_producers(kind: str) -> None:
    with running(kind, config={"segment.bytes": str(SEGMENT_BYTES)}) as broker:
        records = broker.records
        for partition, disk in zip((broker.good, broker.bad), broker.disks):
            assert records.write(partition, 10) is None
            flood(broker, partition)
            broker.wait_for_line(f"log directory {disk.path} is full")
            usage = shutil.disk_usage(disk.path)
            reserve = usage.total / 20
            # With the last batch, XFS may allocate about as much again as the segment has.
            assert reserve - usage.free < (SEGMENT_BYTES + (1 << 20) if kind == "xfs" else reserve / 2), usage
        commit_offset(broker)
        records.check_kept(broker.bad)
        broker.node.kill()
        broker.node.start()
        broker.wait_for_leaders(bad=1)
        records.check_kept(broker.bad)
        wait_for("producers are refused", lambda: records.write(broker.bad, size=900_000) == STORAGE_ERROR, 30)
        ends = [TopicPartition(TOPIC, broker.bad, confluent_kafka.OFFSET_END)]
        for deleted in records.admin.delete_records(ends).values():
            deleted.result(30)
        records.wait_until_written(broker.bad)
        assert not broker.lines("is offline")


def fill(directory: pathlib.Path) -> pathlib.Path:
    filler = directory / "filler"
    with open(filler, "wb", buffering=0) as file:
        for size in (1 << 20, 4096):
            with contextlib.suppress(OSError):
                while True:
                    file.write(bytes(size))
            os.fsync(file.fileno())
    return filler


def filled_by_another_program() -> None:
    """It takes the reserve too, also that of the metadata log."""
    with running("ext4", settings=["metadata.max.idle.interval.ms=20"]) as broker:
        records, partitions = broker.records, (broker.good, broker.bad)
        for partition in partitions:
            assert records.write(partition, 10) is None
        commit_offset(broker)
        fillers = [fill(disk.path) for disk in broker.disks]
        for partition in partitions:
            assert records.write(partition, 5, size=900_000) == STORAGE_ERROR
        # Long enough for the controller's idle records to need a new block.
        time.sleep(2)
        for partition in partitions:
            records.check_kept(partition)
        fillers[1].unlink()
        records.wait_until_written(broker.bad)
        broker.node.kill()
        fillers[1] = fill(broker.disks[1].path)
        broker.node.launch()
        broker.wait_for_line(f"waiting to start: log directory {broker.disks[0].path} has less than")
        fillers[0].unlink()
        broker.wait_for_leaders(bad=1)
        records.wait_until_written(broker.good)
        records.check_kept(broker.bad)
        fillers[1].unlink()
        records.wait_until_written(broker.bad)
        assert not broker.lines("is offline")
