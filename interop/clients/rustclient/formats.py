"""What a producer writes, compared with the Java client and librdkafka: partitions, bytes of values, batches."""
import collections
import json
import random

from confluent_kafka import Producer

import served
from broker import Broker
from connection import Connection
from programs import Program, java, run, rust
from wait import PATIENCE

PARTITIONERS = ("random", "consistent", "consistent_random", "murmur2", "murmur2_random", "fnv1a", "fnv1a_random")
PARTITIONS = 13
KEYS = [None, "", *(f"{'kü€😀'[:number % 5]}{number * 7919}" for number in range(300))]
# Each key is sent so often that one whose partition is random does not stay in one partition.
ROUNDS = 16

TEXTS = {"": '""', "plain": '"plain"', "Grüße € 😀": '"Grüße € 😀"'}
BYTES = {"": "[]", "00ff80": "[0, 255, 128]"}
SPECIAL = {"1.5": "1.5", "-0.0": "-0.0", "0.1": "0.1", "NaN": "NaN", "-Infinity": "-inf"}
# For each type, values as Java prints them and as Rust does.
VALUES = {
    **{f"i{bits}": {str(it): str(it) for it in (0, 258, -2, -2 ** (bits - 1), 2 ** (bits - 1) - 1)} for bits in (16, 32, 64)},
    "f32": {**SPECIAL, "3.4028235E38": "3.4028235e38", "1.4E-45": "1e-45"},
    "f64": {**SPECIAL, "1.7976931348623157E308": "1.7976931348623157e308", "4.9E-324": "5e-324"},
    "bool": {"true": "true", "false": "false"},
    "string": TEXTS, "str": TEXTS, "vec": BYTES, "slice": BYTES,
    "bytes": {"": 'b""', "00ff80": r'b"\0\xff\x80"'},
    "uuid": {"123e4567-e89b-42d3-a456-426614174000": "123e4567-e89b-42d3-a456-426614174000"},
    "unit": {"": "()"},
    "json": {'{"a":[1,2.5,null],"b":"ü\\n😀"}': r'Object {"a": Array [Number(1), Number(2.5), Null], "b": String("ü\n😀")}',
             "9007199254740993": "Number(9007199254740993)", "null": "Null"},
}


def places(broker: Broker, topic: str) -> dict[str | None, int | None]:
    """The partition of each key, or None if it is in several. A value is the index of its key."""
    found, partitions = collections.defaultdict(set), broker.values(topic, PARTITIONS)
    assert sum(map(len, partitions)) == ROUNDS * len(KEYS), f"{topic} has {sum(map(len, partitions))} records"
    for partition, values in enumerate(partitions):
        for value in values:
            found[KEYS[int(value)]].add(partition)
    return {key: min(partitions) if len(partitions) == 1 else None for key, partitions in found.items()}


def write_with_librdkafka(broker: Broker, topic: str, partitioner: str) -> None:
    producer = Producer(broker.settings({"partitioner": partitioner, "sticky.partitioning.linger.ms": 0}))
    for index, key in list(enumerate(KEYS)) * ROUNDS:
        producer.produce(topic, str(index), key)
    assert producer.flush(PATIENCE) == 0


def partitions(broker: Broker) -> str:
    lines = [f"{index:200}" if key is None else f"{key}\t{index:200}" for index, key in enumerate(KEYS)] * ROUNDS
    # After each batch, a producer chooses another partition for the records that may go to any.
    settings = broker.settings({"batch.size": 300, "partitioner.adaptive.partitioning.enable": "false"})
    for name in ("default", *PARTITIONERS):
        broker.create(PARTITIONS, ours := f"keys-{name}-rust", theirs := f"keys-{name}-other")
        if name == "default":
            run(java("Lines"), settings, theirs, lines)
        else:
            write_with_librdkafka(broker, theirs, name)
        run(rust("keyed_producer"), settings | ({} if name == "default" else {"partitioner": name}), ours, lines)
        found, expected = places(broker, ours), places(broker, theirs)
        wrong = {key: (found[key], expected[key]) for key in KEYS if found[key] != expected[key]}
        assert not wrong, f"{name}: {len(wrong)} keys are in other partitions: {list(wrong.items())[:5]}"
    return f"{len(KEYS)} keys are placed as by Java, and as by {len(PARTITIONERS)} partitioners of librdkafka"


def values(broker: Broker) -> str:
    broker.create(1, *(f"{writer}-{name}" for writer in ("java", "rust") for name in VALUES))
    in_java = [f"{name}\t{text}" for name, texts in VALUES.items() for text in texts]
    in_rust = [f"{name}\t{text}" for name, texts in VALUES.items() for text in texts.values()]
    with Program(java("Values"), broker.settings()) as theirs, Program(rust("typed_copy"), broker.settings()) as ours:
        theirs.write(in_java)
        theirs.input.close()
        for program, expected in ((ours, in_rust), (theirs, in_java)):
            found = program.finish()
            assert sorted(found) == sorted(expected), f"{program.name} differs in {set(found) ^ set(expected)}"
    return f"{len(in_java)} values of {len(VALUES)} types and their nulls go from Java to Rust and back"


def json_lines(count: int) -> list[str]:
    dice = random.Random(1)
    return [json.dumps({
        "order": number, "customer": f"customer-{dice.randrange(5000)}", "cents": dice.randrange(100_000),
        "state": dice.choice(("created", "paid", "shipped")), "time": 1_700_000_000_000 + number * 37,
        "address": {"country": dice.choice(("DE", "FR", "US")), "postcode": dice.randrange(100_000)}})
        for number in range(count)]


def stored_batches(broker: Broker, topic: str) -> list[served.Batch]:
    with Connection(broker.bootstrap) as connection:
        topic_id = connection.ask("Metadata", topics=[{"name": topic}]).topics[0].topic_id
        return served.fetch(connection, topic_id, topic, 0, 0, 0)[0]


def batches(broker: Broker) -> str:
    lines, results = json_lines(100_000), []
    for codec, attribute in (("lz4", 3), ("zstd", 4)):
        # Only its size ends a batch, however busy the machine is.
        settings, counts = broker.settings({"compression.type": codec, "linger.ms": 60_000}), []
        for name, line in (("rust", rust("keyed_producer")), ("java", java("Lines"))):
            broker.create(1, topic := f"batches-{codec}-{name}")
            run(line, settings, topic, lines)
            assert broker.values(topic, 1) == [lines], f"{topic} has other values"
            stored = stored_batches(broker, topic)
            assert {batch.attributes & 7 for batch in stored} == {attribute}, f"{topic} has another codec"
            counts.append(len(stored))
        results.append(f"{codec}: {counts[0]} batches, Java {counts[1]}")
        assert counts[0] <= counts[1], results[-1]
    return "; ".join(results)
