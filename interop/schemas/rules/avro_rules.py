"""Avro: validity, the stored text and compatibility must be the same as in Java's Avro."""
import json
import os
import pathlib
import random
import subprocess

from avro_schemas import Schemas
from jvm import FRUGAL
from tally import Tally
from verdicts import Invalid, Registry

READERS = 5


def ask_java(pairs: list[tuple[str, str]]) -> list[list[str]]:
    source = pathlib.Path(__file__).with_name("AvroReference.java")
    command = ["java", "-Xmx256M", *FRUGAL, "-cp", f"{os.environ['SCHEMARULES_JARS']}/*", str(source)]
    lines = "".join(f"{writer}\t{reader}\n" for writer, reader in pairs)
    output = subprocess.run(command, input=lines, stdout=subprocess.PIPE, text=True, check=True).stdout
    return [line.split("\t") for line in output.split("\n")[:-1]]


def related(rng: random.Random) -> list[tuple[str, str]]:
    """Pairs with the same writer. Both sides are changed, so that each change occurs in both directions."""
    schemas = Schemas(rng)
    original = schemas.outermost()
    writer = json.dumps(schemas.changed(original, rng.randrange(2)))
    return [(writer, json.dumps(schemas.changed(original, rng.randint(1, 3)))) for _ in range(READERS)]


def verdict(registry: Registry, subject: str | None, reader: str) -> tuple[str, object]:
    if subject is None:
        return "invalid writer", None
    try:
        reasons = registry.reasons(subject, "AVRO", reader)
    except Invalid as cause:
        return "invalid reader", cause
    return "incompatible" if reasons else "compatible", reasons


def run(registry: Registry, rng: random.Random, count: int, tally: Tally) -> None:
    pairs = [pair for _ in range(count // READERS) for pair in related(rng)]
    subjects: dict[str, str | None] = {}
    # Java's parser checks defaults.
    registry.call("PUT", "/config", {"validateNewSchemas": True})
    for (writer, reader), (expected, text) in zip(pairs, ask_java(pairs), strict=True):
        if writer not in subjects:
            subjects[writer] = register(registry, writer, text, tally)
        found, reasons = verdict(registry, subjects[writer], reader)
        tally.count(found)
        if found != expected:
            tally.fail(f"{found}, but Java says {expected}", writer=writer, reader=reader, reasons=reasons)
    registry.call("PUT", "/config", {"validateNewSchemas": None})
    tally.demand("compatible", count // 5)
    tally.demand("incompatible", count // 5)


def register(registry: Registry, schema: str, expected: str, tally: Tally) -> str | None:
    try:
        subject = registry.register("AVRO", schema)
    except Invalid:
        return None
    if (stored := registry.stored(subject)) == expected:
        tally.count("equal texts")
    else:
        tally.fail("the stored text differs", schema=schema, stored=stored, java=expected)
    return subject
