"""The applications of a shop: a producer of orders in Avro, groups of consumers, and a Streams application."""
import dataclasses
import json
import os
import pathlib
import subprocess
import time
from typing import Any

from confluent_kafka import KafkaError, Message
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

from children import Child
from jvm import FRUGAL
from secured import lines
from sites import Site
from wait import PATIENCE
from worker import Worker

ORDERS, INVOICES, TOTALS = "shop-orders", "shop-invoices", "shop-totals"
APPLICATION = "shop-accounting"
CUSTOMERS = 7
VALUE = SerializationContext(ORDERS, MessageField.VALUE)
FIELDS = [{"name": name, "type": "long"} for name in ("id", "customer", "cents")]
# Between two orders, in seconds.
PAUSE = 0.03


def schema(version: int) -> str:
    """Each version has one more optional field."""
    optional = [{"name": f"note{number}", "type": "string", "default": ""} for number in range(1, version)]
    return json.dumps({"type": "record", "name": "Order", "fields": FIELDS + optional})


def order(number: int) -> dict[str, int]:
    return {"id": number, "customer": number * number % 11 % CUSTOMERS, "cents": number * 7919 % 10_000}


@dataclasses.dataclass(frozen=True)
class Place:
    """Where an application runs: a cluster with the application's login, and its registry."""
    site: Site
    registry: dict[str, Any]

    def registry_client(self) -> SchemaRegistryClient:
        return SchemaRegistryClient(dict(self.registry))


@dataclasses.dataclass(frozen=True)
class Acknowledgement:
    partition: int
    offset: int
    time: float


class Orders(Worker):
    """Writes orders from the id `first` on. `next` is the first id that it has not used."""

    def __init__(self, place: Place, first: int, version: int) -> None:
        super().__init__()
        self.next, self.acknowledged = first, dict[int, Acknowledgement]()
        self.serialize = AvroSerializer(place.registry_client(), schema(version))
        self.producer = place.site.producer({"enable.idempotence": True, "compression.type": "lz4"})

    def step(self) -> None:
        self.producer.produce(ORDERS, self.serialize(order(self.next), VALUE), str(self.next), on_delivery=self.delivered)
        self.next += 1
        self.producer.poll(0)
        time.sleep(PAUSE)

    def delivered(self, error: KafkaError | None, message: Message) -> None:
        assert error is None, error
        self.acknowledged[int(message.key())] = Acknowledgement(message.partition(), message.offset(), time.time())

    def close(self) -> None:
        assert self.producer.flush(PATIENCE) == 0


class Group(Worker):
    """Adds the id of each order or invoice to `seen`, with the time, and then commits."""

    def __init__(self, place: Place, name: str, topic: str, seen: list[tuple[int, float]]) -> None:
        super().__init__()
        self.seen, self.deserialize = seen, AvroDeserializer(place.registry_client())
        # A group without its offsets would skip records.
        is_new = not seen
        self.consumer = place.site.consumer(name, {"auto.offset.reset": "earliest" if is_new else "error",
                                                   "isolation.level": "read_committed"})
        self.consumer.subscribe([topic])

    def step(self) -> None:
        messages = self.consumer.consume(500, 0.5)
        for message in messages:
            assert message.error() is None, message.error()
            number = int(message.key())
            if message.topic() == ORDERS:
                assert order(number).items() <= self.deserialize(message.value(), VALUE).items()
            self.seen.append((number, time.time()))
        if messages:
            self.consumer.commit(asynchronous=False)

    def close(self) -> None:
        self.consumer.close()


class Accounting(Child):
    """The process of Accounting.java."""

    def __init__(self, home: pathlib.Path) -> None:
        self.home, self.state = home, home / "state"

    def start(self, place: Place) -> None:
        (file := self.home / "accounting.properties").write_text("\n".join(lines({
            "application.id": APPLICATION, "bootstrap.servers": place.site.bootstrap, "state.dir": self.state,
            "processing.guarantee": "exactly_once_v2", "commit.interval.ms": 500, "repartition.purge.interval.ms": 2000,
            "producer.transaction.timeout.ms": 60_000, "consumer.session.timeout.ms": 20_000, **place.site.login.java()})))
        classes = f"{os.environ['LINKS_WORK']}:{os.environ['STREAMS_JARS']}/*"
        line = ["java", "-Xmx256M", *FRUGAL, "-cp", classes, "Accounting", str(file)]
        with open(self.home / "accounting.log", "a") as log:
            self.process = subprocess.Popen(line, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait(PATIENCE)
