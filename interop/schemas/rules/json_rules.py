"""JSON Schema: if the registry calls a pair compatible, random documents of the writer must be valid for the reader.

Python's jsonschema decides what is valid. Confluent's rules, and so Klamm's, have exceptions, which are counted: a
document may match several branches of the reader's `oneOf`, and lack a required property that has a default. `format` is
ignored on both sides. For incompatible pairs, the run counts how often a document shows the incompatibility.
"""
import json
import random
from typing import Any

from jsonschema.validators import validator_for

from json_documents import Documents
from json_schemas import Schemas, subschemas
from tally import Tally
from verdicts import Registry

READERS = 6
ATTEMPTS = 60


def validator(schema: Any) -> Any:
    return validator_for(schema)(schema)


def with_exceptions(schema: Any) -> Any:
    """A schema that accepts what the exceptions allow."""
    schema = json.loads(json.dumps(schema))
    for part in list(subschemas(schema)):
        if "oneOf" in part:
            part["allOf"] = [*part.get("allOf", []), {"anyOf": part.pop("oneOf")}]
        declared = {name: value for name, value in part.get("properties", {}).items() if isinstance(value, dict)}
        part["required"] = [name for name in part.get("required", []) if "default" not in declared.get(name, {})]
    return schema


def valid_documents(schema: Any, rng: random.Random) -> list[Any]:
    documents = Documents(schema, rng)
    distinct = {json.dumps(document): document for document in (documents.attempt() for _ in range(ATTEMPTS))}
    return list(filter(validator(schema).is_valid, distinct.values()))


def judge(writer: Any, reader: Any, documents: list[Any], is_compatible: bool, tally: Tally) -> None:
    exact = validator(reader)
    rejected = (document for document in documents if not exact.is_valid(document))
    if not is_compatible:
        tally.count("incompatible with a document" if any(True for _ in rejected) else "incompatible without a document")
    elif not (refused := list(rejected)):
        tally.count("compatible")
    elif wrong := [document for document in refused if not validator(with_exceptions(reader)).is_valid(document)]:
        texts = {"writer": json.dumps(writer), "reader": json.dumps(reader), "document": json.dumps(wrong[0])}
        tally.fail("compatible, but the reader rejects a document", **texts)
    else:
        tally.count("compatible by an exception")


def run(registry: Registry, rng: random.Random, count: int, tally: Tally) -> None:
    for _ in range(count // READERS):
        schemas = Schemas(rng)
        original = schemas.outermost()
        writer = schemas.changed(original, rng.randrange(2))
        subject, documents = registry.register("JSON", json.dumps(writer)), valid_documents(writer, rng)
        if reasons := registry.reasons(subject, "JSON", json.dumps(writer | {"title": "new"})):
            tally.fail("a new title is incompatible", writer=json.dumps(writer), reasons=reasons)
        for _ in range(READERS):
            reader = schemas.changed(original, rng.randint(1, 2))
            judge(writer, reader, documents, not registry.reasons(subject, "JSON", json.dumps(reader)), tally)
    tally.demand("compatible", count // 5)
    tally.demand("incompatible with a document", count // 10)
