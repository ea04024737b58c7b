"""An order in each format and in three versions, with Confluent's serializers for it.

Each refers to the schema of an address. Version 2 is a compatible change; version 3 changes the type of `count`.
"""
import abc
import base64
import json
import pathlib
import tempfile
from collections.abc import Callable
from typing import Any

import grpc_tools
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from google.protobuf import descriptor_pb2, json_format, message_factory
from grpc_tools import protoc

Json = dict[str, Any]
# Takes an object or bytes, and a SerializationContext.
Serde = Callable[[Any, Any], Any]


def common(version: int) -> Json:
    return {"count": "many" if version == 3 else -7, "to": {"city": "Zürich \"Ω\" 🚚"}, "tags": ["a", ""]}


class Format(abc.ABC):
    """`tool` is a part of the console tools' names. `address` is the name and the subject of the reference."""

    tool: str
    schema_type: str
    address: str
    address_text: str
    properties: tuple[str, ...] = ()

    @abc.abstractmethod
    def text(self, version: int) -> str:
        """The schema of the order."""

    @abc.abstractmethod
    def line(self, version: int) -> Json:
        """An order as the console tools read and print it."""

    @abc.abstractmethod
    def value(self, version: int, reader: int) -> Any:
        """The same order in Python, after it was read with the version `reader`."""

    @abc.abstractmethod
    def serializer(self, registry: SchemaRegistryClient, version: int, settings: Json) -> Serde:
        """Confluent's."""

    @abc.abstractmethod
    def deserializer(self, registry: SchemaRegistryClient, version: int) -> Serde:
        """Confluent's, with this version as the reader's schema."""

    def references(self) -> list[Json]:
        return [{"name": self.address, "subject": self.address, "version": 1}]

    def schema(self, version: int) -> Schema:
        return Schema(self.text(version), self.schema_type, [SchemaReference(**each) for each in self.references()])


class Avro(Format):
    tool, schema_type, address = "avro", "AVRO", "shop.Address"
    address_text = json.dumps(
        {"type": "record", "name": "Address", "namespace": "shop", "fields": [{"name": "city", "type": "string"}]})

    def text(self, version: int) -> str:
        fields: list[Json] = [
            {"name": "count", "type": "string" if version == 3 else "int"},
            {"name": "to", "type": "shop.Address"},
            {"name": "tags", "type": {"type": "array", "items": "string"}},
            {"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]}},
            {"name": "prices", "type": {"type": "map", "values": "double"}},
            {"name": "seal", "type": "bytes"}]
        added = [{"name": "note", "type": ["null", "string"], "default": None}] if version > 1 else []
        return json.dumps({"type": "record", "name": "Order", "namespace": "shop", "fields": fields + added})

    def line(self, version: int) -> Json:
        added = {"note": {"string": "fragile"}} if version > 1 else {}
        return {**common(version), "state": "PAID", "prices": {"tea": 2.5}, "seal": "\x00\xff", **added}

    def value(self, version: int, reader: int) -> Json:
        added = {"note": "fragile" if version > 1 else None} if reader > 1 else {}
        return {**self.line(version), "seal": b"\x00\xff", **added}

    def serializer(self, registry: SchemaRegistryClient, version: int, settings: Json) -> Serde:
        return AvroSerializer(registry, self.schema(version), conf=settings)

    def deserializer(self, registry: SchemaRegistryClient, version: int) -> Serde:
        return AvroDeserializer(registry, self.schema(version))


class JsonSchema(Format):
    tool, schema_type, address = "json-schema", "JSON", "address.json"
    address_text = json.dumps({"type": "object", "properties": {"city": {"type": "string"}}, "required": ["city"]})

    def text(self, version: int) -> str:
        properties = {"count": {"type": "string" if version == 3 else "integer"}, "to": {"$ref": "address.json"},
                      "tags": {"type": "array", "items": {"type": "string"}}}
        added = {"note": {"type": "string"}} if version > 1 else {}
        return json.dumps({"$schema": "http://json-schema.org/draft-07/schema#", "title": "Order", "type": "object",
                           "properties": properties | added, "additionalProperties": False})

    def line(self, version: int) -> Json:
        return {**common(version), **({"note": "fragile"} if version > 1 else {})}

    def value(self, version: int, reader: int) -> Json:
        return self.line(version)

    def serializer(self, registry: SchemaRegistryClient, version: int, settings: Json) -> Serde:
        return JSONSerializer(self.schema(version), registry, conf=settings)

    def deserializer(self, registry: SchemaRegistryClient, version: int) -> Serde:
        return JSONDeserializer(self.schema(version), schema_registry_client=registry)


class Protobuf(Format):
    tool, schema_type, address = "protobuf", "PROTOBUF", "address.proto"
    address_text = 'syntax = "proto3"; package shop; message Address { string city = 1; }'
    properties = ("value.schema.full.name=shop.Order",)

    def __init__(self) -> None:
        self.classes = {version: self.compile(version) for version in (1, 2, 3)}

    def text(self, version: int) -> str:
        return f"""syntax = "proto3";
            package shop;
            import "address.proto";
            import "google/protobuf/timestamp.proto";
            message Shelf {{ string name = 1; }}
            message Order {{
              {"string" if version == 3 else "sint32"} count = 1;
              Address to = 2;
              repeated string tags = 3;
              State state = 4;
              map<string, double> prices = 5;
              bytes seal = 6;
              google.protobuf.Timestamp placed_at = 7;
              {"optional string note = 8;" if version > 1 else ""}
              enum State {{ NEW = 0; PAID = 1; }}
            }}"""

    def compile(self, version: int) -> Any:
        with tempfile.TemporaryDirectory() as name:
            folder = pathlib.Path(name)
            (folder / self.address).write_text(self.address_text)
            (folder / "order.proto").write_text(self.text(version))
            known = pathlib.Path(grpc_tools.__file__).parent / "_proto"
            code = protoc.main(["protoc", f"-I{folder}", f"-I{known}", "--include_imports",
                                f"--descriptor_set_out={folder / 'set'}", "order.proto"])
            assert code == 0
            files = descriptor_pb2.FileDescriptorSet.FromString((folder / "set").read_bytes())
        return message_factory.GetMessages(files.file)["shop.Order"]

    def line(self, version: int) -> Json:
        return {**common(version), "state": "PAID", "prices": {"tea": 2.5}, "placedAt": "2024-02-29T12:00:00Z",
                "seal": base64.b64encode(b"\x00\xff").decode(), **({"note": "fragile"} if version > 1 else {})}

    def value(self, version: int, reader: int) -> Any:
        return json_format.ParseDict(self.line(version), self.classes[reader]())

    def serializer(self, registry: SchemaRegistryClient, version: int, settings: Json) -> Serde:
        return ProtobufSerializer(self.classes[version], registry, settings)

    def deserializer(self, registry: SchemaRegistryClient, version: int) -> Serde:
        return ProtobufDeserializer(self.classes[version], schema_registry_client=registry)
