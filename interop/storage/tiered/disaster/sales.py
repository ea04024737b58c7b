"""Avro records whose content follows from their numbers. The schemas differ only in the order of their fields, so a wrong
schema gives wrong values and no error."""
import functools
import json
import struct
from collections.abc import Sequence

from kafka.record.util import decode_varint, encode_varint

from registries import Client

SHOPS = 12
# The first two are registered in the old cluster, and the last one in the new cluster.
ORDERS = (("number", "shop", "amount"), ("amount", "number", "shop"), ("shop", "amount", "number"))


def sale(number: int) -> dict[str, int]:
    return {"number": number, "shop": number % SHOPS, "amount": 1 + number * 7919 % 1000}


def register(registry: Client, order: Sequence[str]) -> int:
    schema = {"type": "record", "name": "Sale", "fields": [{"name": name, "type": "long"} for name in order]}
    return registry.register("sales-value", json.dumps(schema))


def encode(number: int, schema_id: int, order: Sequence[str]) -> bytes:
    """Avro's longs have the same encoding as the varints in Kafka's records."""
    value = bytearray(struct.pack(">bi", 0, schema_id))
    for name in order:
        encode_varint(sale(number)[name], value.append)
    return bytes(value)


@functools.cache
def fields(registry: Client, schema_id: int) -> list[str]:
    return [field["name"] for field in json.loads(registry.ok("GET", f"/schemas/ids/{schema_id}")["schema"])["fields"]]


def check(registry: Client, number: int, value: bytes) -> None:
    """The schema that the registry has for the record's id must give the sale with this number."""
    found: dict[str, int] = {}
    position = 5
    for name in fields(registry, int.from_bytes(value[1:5])):
        found[name], position = decode_varint(value, position)
    assert found == sale(number), f"sale {number} is decoded as {found}"
