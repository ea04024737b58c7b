"""A topic of orders, which Confluent's Python client and Klamm's console tools write and read."""
import dataclasses
import json
import os
import subprocess
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.serialization import MessageField, SerializationContext

from formats import Format, Json
from wait import PATIENCE


@dataclasses.dataclass
class Topic:
    name: str
    format: Format
    bootstrap: str
    url: str

    def registry(self) -> SchemaRegistryClient:
        """A client with an empty cache."""
        return SchemaRegistryClient({"url": self.url})

    def versions(self) -> list[int]:
        return self.registry().get_versions(f"{self.name}-value")

    def python_writes(self, version: int, settings: Json | None = None) -> None:
        context = SerializationContext(self.name, MessageField.VALUE, [])
        serializer = self.format.serializer(self.registry(), version, settings or {})
        data = serializer(self.format.value(version, version), context)
        producer = Producer({"bootstrap.servers": self.bootstrap})
        producer.produce(self.name, data, headers=context.headers)
        assert producer.flush(PATIENCE) == 0

    def values(self, count: int) -> list[bytes]:
        consumer = Consumer({"bootstrap.servers": self.bootstrap, "group.id": self.name, "enable.auto.commit": False,
                             "fetch.wait.max.ms": 20})
        consumer.assign([TopicPartition(self.name, 0, OFFSET_BEGINNING)])
        records = consumer.consume(count, PATIENCE)
        consumer.close()
        assert [record.error() for record in records] == [None] * count
        return [record.value() for record in records]

    def python_reads(self, count: int, reader: int) -> list[Any]:
        deserializer = self.format.deserializer(self.registry(), reader)
        context = SerializationContext(self.name, MessageField.VALUE)
        return [deserializer(value, context) for value in self.values(count)]

    def tool(self, role: str, arguments: list[str], properties: list[str], lines: str
             ) -> subprocess.CompletedProcess[str]:
        words = [word for each in (f"schema.registry.url={self.url}", *properties) for word in ("--property", each)]
        line = [os.environ["KLAMM_BIN"], f"kafka-{self.format.tool}-console-{role}",
                "--bootstrap-server", self.bootstrap, "--topic", self.name, *arguments, *words]
        return subprocess.run(line, input=lines, capture_output=True, text=True, timeout=PATIENCE)

    def console_writes(self, version: int, *properties: str) -> str:
        """Returns the error, or nothing."""
        schema = [f"value.schema={self.format.text(version)}", f"value.refs={json.dumps(self.format.references())}"]
        ended = self.tool("producer", [], [*schema, *self.format.properties, *properties],
                          json.dumps(self.format.line(version)))
        return f"exit code {ended.returncode}: {ended.stderr}" if ended.returncode else ""

    def console_reads(self, count: int) -> list[Json]:
        ended = self.tool("consumer", ["--partition", "0", "--from-beginning", "--max-messages", str(count)], [], "")
        assert ended.returncode == 0, ended.stderr
        return [json.loads(line) for line in ended.stdout.splitlines()]
