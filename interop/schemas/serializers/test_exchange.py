"""Confluent's Python serializers and Klamm's console tools read each other's records, with references and versions."""
import itertools
from collections.abc import Iterator

import pytest
from confluent_kafka.schema_registry import Schema, SchemaRegistryError, header_schema_id_serializer

from formats import Avro, JsonSchema, Protobuf
from nodes import Dev
from registries import registry_url
from topic import Topic

NUMBERS = itertools.count()


class OnFreePorts(Dev):
    def line(self) -> list[str]:
        return [*super().line(), "--registry-port", "0"]


@pytest.fixture(scope="module")
def addresses() -> Iterator[tuple[str, str]]:
    """Of the broker and of its registry."""
    with OnFreePorts(["num.partitions=1"]) as node:
        yield node.bootstrap, registry_url(node)


@pytest.fixture(params=[Avro(), JsonSchema(), Protobuf()], ids=lambda each: each.tool)
def topic(request: pytest.FixtureRequest, addresses: tuple[str, str]) -> Topic:
    new = Topic(f"orders-{next(NUMBERS)}", request.param, *addresses)
    new.registry().register_schema(new.format.address, Schema(new.format.address_text, new.format.schema_type))
    return new


def test_the_console_reads_what_python_writes(topic: Topic) -> None:
    topic.python_writes(1)
    topic.python_writes(2)
    topic.python_writes(2, {"schema.id.serializer": header_schema_id_serializer})
    assert topic.console_reads(3) == [topic.format.line(version) for version in (1, 2, 2)]
    assert topic.versions() == [1, 2]


def test_python_reads_what_the_console_writes(topic: Topic) -> None:
    assert (topic.console_writes(1), topic.console_writes(2)) == ("", "")
    assert topic.python_reads(2, reader=2) == [topic.format.value(version, 2) for version in (1, 2)]


def test_both_find_the_schemas_of_the_other(topic: Topic) -> None:
    # Python registers a descriptor, in which types have their full names, and the console the text as it was written.
    normalizes = topic.format.schema_type == "PROTOBUF"
    topic.python_writes(1, {"normalize.schemas": normalizes})
    assert topic.console_writes(1, "auto.register.schemas=false", f"normalize.schemas={normalizes}") == ""
    assert topic.console_writes(2, f"normalize.schemas={normalizes}") == ""
    topic.python_writes(2, {"auto.register.schemas": False, "normalize.schemas": normalizes})
    # JSON may differ in spacing and escapes, so only its id is compared.
    values = [value[:5] if topic.format.schema_type == "JSON" else value for value in topic.values(4)]
    assert values[0] == values[1] != values[2] == values[3]


def test_both_write_with_the_latest_version(topic: Topic) -> None:
    topic.python_writes(2)
    topic.python_writes(1, {"auto.register.schemas": False, "use.latest.version": True})
    assert topic.console_writes(1, "auto.register.schemas=false", "use.latest.version=true") == ""
    assert len({value[:5] for value in topic.values(3)}) == 1
    assert topic.python_reads(3, reader=2)[1:] == [topic.format.value(1, 2)] * 2


def test_an_incompatible_version_is_refused_for_both(topic: Topic) -> None:
    topic.python_writes(2)
    with pytest.raises(SchemaRegistryError) as refusal:
        topic.python_writes(3)
    assert refusal.value.http_status_code == 409
    error = topic.console_writes(3)
    assert f"subject {topic.name}-value after version 1" in error and "count" in error
    assert topic.versions() == [1]
