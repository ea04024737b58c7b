"""Records of each format become columns of the right types, and values that do not fit become dead letters."""
import base64
import datetime
import io
import json
import math
import struct
import uuid
from decimal import Decimal
from typing import Any

import fastavro
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from google.protobuf.json_format import ParseDict
from messages import compiled  # type: ignore[attr-defined]
from registries import Client
from stack import AVRO, JSON_SCHEMA, PROTOBUF, value_of
from stage import Sink, Stage, Topic
from tables import Filter, Row

EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)
TEXTS = ("", "plain", "né \"quoted\"\n", "\0", "\U0001f30d" * 40)
DOUBLES = (0.0, -0.0, 9.99, -1e308, 5e-324, math.inf, math.nan)


def single(number: float) -> float:
    """The nearest float of 32 bits."""
    return float(struct.unpack("f", struct.pack("f", number))[0])


def pick[T](values: tuple[T, ...], n: int) -> T:
    return values[n % len(values)]


def converter(stage: Stage, name: str) -> dict[str, str]:
    return {"value.converter": name, "value.converter.schema.registry.url": stage.broker.registry}


def framing(topic: Topic, schema: object, kind: str) -> bytes:
    """Registers the schema, whatever came before, and returns the beginning of its records."""
    registry = Client(topic.broker.registry)
    registry.ok("PUT", f"/config/{topic.name}-value", {"compatibility": "NONE"})
    return struct.pack(">bi", 0, registry.register(f"{topic.name}-value", json.dumps(schema), kind))


def avro_record(name: str, fields: dict[str, object]) -> dict[str, Any]:
    return {"type": "record", "name": name, "fields": [{"name": field, "type": kind} for field, kind in fields.items()]}


def send_avro(topic: Topic, fields: dict[str, object], rows: list[Row]) -> None:
    schema = avro_record("Event", fields)
    head, parsed = framing(topic, schema, "AVRO"), fastavro.parse_schema(schema)

    def encode(row: Row) -> bytes:
        fastavro.schemaless_writer(content := io.BytesIO(), parsed, row)
        return head + content.getvalue()

    topic.send(map(encode, rows))


def avro_fields(part: dict[str, object]) -> dict[str, object]:
    """`part` are the fields of the records in the list `parts`."""
    return {
        "n": "int", "big": "long", "ratio": "float", "real": "double", "is_set": "boolean", "text": ["null", "string"],
        "blob": "bytes", "colour": {"type": "enum", "name": "Colour", "symbols": ["RED", "BLUE"]},
        "price": {"type": "bytes", "logicalType": "decimal", "precision": 38, "scale": 3},
        "day": {"type": "int", "logicalType": "date"}, "clock": {"type": "int", "logicalType": "time-millis"},
        "moment": {"type": "long", "logicalType": "timestamp-millis"},
        "matrix": {"type": "array", "items": ["null", {"type": "array", "items": ["null", "long"]}]},
        "parts": ["null", {"type": "array", "items": avro_record("Part", part)}],
        "places": {"type": "map", "values": ["null", avro_record("Place", {
            "x": "double", "tags": {"type": "map", "values": "string"}})]}}


AVRO_TYPES = {
    "n": "int", "big": "long", "ratio": "float", "real": "double", "is_set": "boolean", "text": "string", "blob": "binary",
    "colour": "string", "price": "decimal(38, 3)", "day": "date", "clock": "time", "moment": "timestamptz",
    "matrix": "list<list<long>>", "parts": "list<struct<count: int, name: string>>",
    "places": "map<string, struct<tags: map<string, string>, x: double>>"}


def avro_row(n: int) -> Row:
    return {"n": n, "big": pick((-2**63, 2**63 - 1, 2**53 + 1), n), "ratio": single(n / 7), "real": pick(DOUBLES, n),
            "is_set": n % 2 == 0, "text": pick((*TEXTS, None), n), "blob": bytes(range(256))[n:2 * n],
            "colour": pick(("RED", "BLUE"), n), "price": Decimal(pick(("0.000", "-0.001", "9.990", "9" * 35 + ".999"), n)),
            "day": pick((datetime.date.min, datetime.date(1969, 12, 31), datetime.date.max), n),
            "clock": pick((datetime.time.min, datetime.time(23, 59, 59, 999_000)), n),
            "moment": EPOCH + datetime.timedelta(milliseconds=(n - 20) * 10**11 - 1),
            "matrix": pick(([], [None], [[]], [[None, n], None, [1]]), n),
            "parts": pick((None, [], [{"name": None, "count": n}, {"name": "bolt", "count": -1}]), n),
            "places": pick(({}, {"": None}, {"a": {"x": 0.5, "tags": {}}, "b": {"x": 1.5, "tags": {"k": "v"}}}), n // 2)}


def avro(stage: Stage) -> None:
    """A second schema adds, widens and drops fields, also inside a list. Then the first schema returns."""
    topic, rows = stage.topic("events"), [avro_row(n) for n in range(60)]
    first = avro_fields({"name": ["null", "string"], "count": "int"})
    send_avro(topic, first, rows[:40])
    sink = stage.sink("events", topic, converter(stage, AVRO))
    sink.settle()
    sink.table.check_types(AVRO_TYPES)
    sink.table.check(rows[:40])
    second = avro_fields({"name": ["null", "string"], "count": "long", "weight": "double"})
    second |= {"n": "long", "ratio": "double", "extra": avro_record("Extra", {"note": "string"})}
    del second["colour"]
    wide = [avro_row(n) | {"n": 2**40 + n, "ratio": n / 7, "colour": None, "extra": {"note": "new"},
                           "parts": [{"name": "nut", "count": 2**40, "weight": 0.1}]} for n in range(20)]
    send_avro(topic, second, wide)
    send_avro(topic, first, rows[40:])
    sink.settle()
    sink.table.check_types(AVRO_TYPES | {"n": "long", "ratio": "double", "extra": "struct<note: string>",
                                         "parts": "list<struct<count: long, name: string, weight: double>>"})
    for where in (None, Filter("n", "<", 5), Filter("n", ">=", 2**40), Filter("text", "=", TEXTS[-1]), Filter("text", "=", None)):
        sink.table.check(rows + wide, where)


PROTO = """
syntax = "proto3";
import "google/protobuf/timestamp.proto";
message Event {
  enum Colour { RED = 0; BLUE = 1; }
  message Part { string name = 1; repeated sint32 sizes = 2; }
  int32 n = 1; sint64 big = 2; uint32 unsigned = 3; float ratio = 4; bool is_set = 5; optional string text = 6; bytes blob = 7;
  Colour colour = 8; google.protobuf.Timestamp moment = 9; repeated Part parts = 10; map<int64, Part> numbered = 11;
  Part main = 12; %s
}"""
PART = "struct<name: string, sizes: list<int>>"


def protobuf(stage: Stage) -> None:
    topic, rows = stage.topic("events"), list[Row]()
    registry = SchemaRegistryClient({"url": stage.broker.registry})

    def send(more_fields: str, more: Row) -> None:
        kind = compiled(PROTO % more_fields)["Event"]
        serialize = ProtobufSerializer(kind, registry)
        for n in range(len(rows), len(rows) + 20):
            part = {"name": pick(TEXTS, n), "sizes": [-n, n][:n % 3]}
            rows.append(row := {
                "n": n, "big": -2**63 + n, "unsigned": 2**32 - 1 - n, "ratio": single(n / 7), "is_set": n % 2 == 0,
                "text": pick((*TEXTS, None), n), "blob": bytes([n, 255])[:n % 3], "colour": pick(("RED", "BLUE"), n),
                "moment": EPOCH + datetime.timedelta(milliseconds=(n - 10) * 10**10 + 1), "parts": [part] * (n % 3),
                "numbered": {-n: part} if n % 2 else {}, "main": part if n % 4 else None, **more})
            as_json = row | {"blob": base64.urlsafe_b64encode(row["blob"]).decode(), "moment": row["moment"].isoformat()}
            topic.send([serialize(ParseDict(as_json, kind()), value_of(topic.name))])

    send("", {})
    sink = stage.sink("events", topic, converter(stage, PROTOBUF))
    sink.settle()
    send("double added = 13;", {"added": 9.99})
    sink.settle()
    sink.table.check_types({
        "n": "int", "big": "long", "unsigned": "long", "ratio": "float", "is_set": "boolean", "text": "string",
        "blob": "binary", "colour": "string", "moment": "timestamptz", "parts": f"list<{PART}>",
        "numbered": f"map<long, {PART}>", "main": PART, "added": "double"})
    sink.table.check(rows)


def json_schema(stage: Stage) -> None:
    topic = stage.topic("events")
    place = {"type": "object", "properties": {"x": {"type": "number"}, "name": {"type": ["string", "null"]}}}
    fields = {"n": {"type": "integer"}, "real": {"type": "number"}, "text": {"type": ["string", "null"]},
              "route": {"type": "array", "items": place},
              "counts": {"type": "object", "additionalProperties": {"type": "integer"}}}
    rows: list[Row] = [{"n": 2**62 + n, "real": pick((10, 9.99), n), "text": pick((*TEXTS, None), n),
                        "route": [{"x": n / 3, "name": None}] * (n % 3), "counts": {"a": n} if n % 2 else {}} for n in range(20)]
    sink = stage.sink("events", topic, converter(stage, JSON_SCHEMA))
    added = [row | {"is_new": True} for row in rows]
    for properties, batch in ((fields, rows), (fields | {"is_new": {"type": "boolean"}}, added)):
        head = framing(topic, {"type": "object", "properties": properties}, "JSON")
        topic.send(head + json.dumps(row).encode() for row in batch)
        sink.settle()
    sink.table.check_types({"n": "long", "real": "double", "text": "string", "route": "list<struct<name: string, x: double>>",
                            "counts": "map<string, long>", "is_new": "boolean"})
    sink.table.check(rows + added)


def plain_json(stage: Stage) -> None:
    """Types come from all records of the first commit, and fields that were only null or empty get their column later."""
    topic = stage.topic("events")
    rows: list[Row] = [
        {"n": 1, "price": 10, "late": None, "sizes": [1], "customer": {"name": "a"}, "lines": [{"sku": "x"}]},
        {"n": 2**63 - 1, "price": 9.99, "sizes": [None, 2.5], "customer": {"age": 3}, "lines": [{"count": 2}, None]},
        {"n": -3, "price": None, "sizes": [], "customer": None, "lines": None, "with space": "a", "Größe": 1}]
    topic.send(rows)
    sink = stage.sink("events", topic, {"iceberg.control.commit.interval-ms": "1000"})
    sink.settle()
    types = {"n": "long", "price": "double", "sizes": "list<double>", "customer": "struct<age: long, name: string>",
             "lines": "list<struct<count: long, sku: string>>", "with space": "string", "Größe": "long"}
    sink.table.check_types(types)
    sink.table.check(rows)
    rows += [{"n": 4, "late": True, "customer": {"address": {"lines": ["a", "b"]}}}, {"price": 7, "lines": [{"is_gift": False}]}]
    topic.send([*rows[3:], None])
    sink.settle()
    sink.table.check_types(types | {"late": "boolean", "lines": "list<struct<count: long, is_gift: boolean, sku: string>>",
                                    "customer": "struct<address: struct<lines: list<string>>, age: long, name: string>"})
    sink.table.check(rows)


STRICT = {"id": "long", "small": "int", "count": "long", "ratio": "float", "real": "double", "price": "decimal(5, 2)",
          "is_set": "boolean", "day": "date", "clock": "time", "local": "timestamp", "moment": "timestamptz", "token": "uuid"}
TOKEN = uuid.UUID("f81d4fae-7dec-11d0-a765-00a0c91e6bf6")
# The column, the value in JSON, and the value in the table.
FITTING = (
    ("small", -2**31, -2**31), ("count", 10.0, 10), ("ratio", 0.5, 0.5), ("real", 2**53, 2**53), ("price", 9.99, Decimal("9.99")),
    ("price", "-999.99", Decimal("-999.99")), ("price", 7, 7), ("day", "1969-12-31", datetime.date(1969, 12, 31)),
    ("day", 1, datetime.date(1970, 1, 2)), ("clock", "23:59:59.999999", datetime.time.max), ("token", str(TOKEN), TOKEN),
    ("local", "1969-12-31T23:59:59.999999", (EPOCH - datetime.timedelta(microseconds=1)).replace(tzinfo=None)),
    ("moment", "1970-01-01T05:45:00+05:45", EPOCH), ("moment", 1500, EPOCH + datetime.timedelta(seconds=1.5)))
UNFITTING = (
    ("small", 2**31), ("count", 9.99), ("count", "many"), ("count", 1e19), ("count", [1]), ("count", {"a": 1}),
    ("ratio", 16_777_217), ("ratio", 1e39), ("real", 2**53 + 1), ("price", 1.005), ("price", 1000), ("price", "0.001"),
    ("is_set", "perhaps"), ("day", "2026-02-30"), ("day", "2026-01-01T12:00:00"), ("day", 2**40), ("clock", 86_400_001),
    ("clock", "12:00:00.0000001"), ("local", "2026-01-01T00:00:00.123456789"), ("moment", 2**62), ("token", "f81d4fae"),
    ("id", None))


def bad_records(stage: Stage) -> None:
    """The columns of an existing table decide. A bad record leaves no value in any column."""
    topic, letters = stage.topic("events"), stage.topic("letters")
    stage.table("strict").create(STRICT, key=["id"])
    sink = stage.sink("strict", topic, {"iceberg.tables.evolve-schema-enabled": "false", "errors.tolerance": "all",
                                        "errors.deadletterqueue.topic.name": letters.name,
                                        "errors.deadletterqueue.context.headers.enable": "true"})
    good = [{"id": n, column: value} for n, (column, value, _) in enumerate(FITTING)]
    bad = [{"id": -1, "small": 1, "token": str(TOKEN), column: value} for column, value in UNFITTING]
    topic.send(stage.chance.sample([*good, *bad, 5, b"{"], len(good) + len(bad) + 2))
    sink.settle()
    reasons = {letter.value(): dict(letter.headers() or [])["__connect.errors.exception.message"] for letter in letters.read()}
    faults = [f"{record} fits, but: {reasons[text]!r}" for record in good if (text := json.dumps(record).encode()) in reasons]
    for record, (column, value) in zip(bad, UNFITTING, strict=True):
        reason = str(reasons.get(json.dumps(record).encode(), "no dead letter")).replace(" ", "")
        if column not in reason or (value is not None and STRICT[column].replace(" ", "") not in reason):
            faults.append(f"{value!r} in {column} of the type {STRICT[column]}: {reason}")
    assert not faults, "\n".join(faults)
    assert len(reasons) == len(bad) + 2, reasons
    sink.table.check_types(STRICT)
    sink.table.check({"id": n, column: stored} for n, (column, _, stored) in enumerate(FITTING))
    check_intolerance(sink)


def check_intolerance(sink: Sink) -> None:
    """Without `errors.tolerance=all`, the task stops before the bad record."""
    sink.stop()
    sink.configure({"errors.tolerance": "none"})
    sink.topic.send([{"id": 100, "count": 9.99}])
    sink.command("PUT", "resume")
    trace = sink.wait("the task has failed", sink.failure)
    assert all(word in trace.lower() for word in ("count", "long")) and sink.lag() == 1, trace
