"""The readers of the Python clients, and of Klamm's console consumer; ../../README.md describes their input and output."""
import asyncio
import contextlib
import hashlib
import os
import subprocess
import sys
import threading
from collections.abc import Callable

# Prints offset, key and value, and returns whether this was the last record.
Show = Callable[..., bool]
output = threading.Lock()


def confluent(bootstrap: str, topic: str, isolation: str, show: Show) -> None:
    from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition

    settings = {"bootstrap.servers": bootstrap, "group.id": "unused", "enable.auto.commit": False, "isolation.level": isolation}
    with contextlib.closing(Consumer(settings)) as consumer:
        consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
        while True:
            record = consumer.poll(1)
            if record is None:
                continue
            assert not record.error(), record.error()
            if show(record.offset(), record.key(), record.value()):
                return


def kafka_python(bootstrap: str, topic: str, isolation: str, show: Show) -> None:
    from kafka import KafkaConsumer, TopicPartition

    # Version 2.0.2 has no isolation levels, and gives up on a broker after two seconds.
    wanted = {"isolation_level": isolation, "api_version_auto_timeout_ms": 30_000}
    settings = {name: value for name, value in wanted.items() if name in KafkaConsumer.DEFAULT_CONFIG}
    consumer = KafkaConsumer(bootstrap_servers=bootstrap.split(","), auto_offset_reset="earliest", **settings)
    with contextlib.closing(consumer):
        consumer.assign([TopicPartition(topic, 0)])
        for record in consumer:
            if show(record.offset, record.key, record.value):
                return


def aiokafka(bootstrap: str, topic: str, isolation: str, show: Show) -> None:
    from aiokafka import AIOKafkaConsumer

    async def read() -> None:
        async with AIOKafkaConsumer(topic, bootstrap_servers=bootstrap.split(","), auto_offset_reset="earliest",
                                    isolation_level=isolation) as consumer:
            async for record in consumer:
                if show(record.offset, record.key, record.value):
                    return

    asyncio.run(read())


def klamm(bootstrap: str, topic: str, isolation: str, show: Show) -> None:
    # The tool is killed together with this program.
    line = ["setpriv", "--pdeathsig", "KILL", os.environ["KLAMM_BIN"], "kafka-console-consumer", "--bootstrap-server", bootstrap,
            "--topic", topic, "--partition", "0", "--offset", "earliest", "--isolation-level", isolation]
    for setting in ("print.offset=true", "print.key=true", "null.literal="):
        line += ["--formatter-property", setting]
    with subprocess.Popen(line, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as tool:
        try:
            for text in tool.stdout or ():
                offset, key, value = text.rstrip(b"\n").split(b"\t")
                if show(int(offset.removeprefix(b"Offset:")), key, value):
                    return
        finally:
            tool.kill()
    raise RuntimeError("the console consumer has ended")


def run(job: str, bootstrap: str, topic: str, isolation: str) -> None:
    def say(*words: object) -> None:
        with output:
            print(job, *words, flush=True)

    def show(offset: int, key: bytes, value: bytes | None) -> bool:
        say(offset, key.hex(), hashlib.sha256(value or b"").hexdigest())
        return key == b"end"

    try:
        READERS[sys.argv[1]](bootstrap, topic, isolation, show)
    except Exception as error:
        say("error", repr(error))


READERS = {"confluent_kafka": confluent, "kafka": kafka_python, "aiokafka": aiokafka, "klamm": klamm}

if __name__ == "__main__":
    # Threads that import a package at the same time may see it incomplete.
    if sys.argv[1] != "klamm":
        __import__(sys.argv[1])
    for request in sys.stdin:
        threading.Thread(target=run, args=request.split(), daemon=True).start()
    os._exit(0)
