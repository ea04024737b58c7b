"""Writes the data that the brokers hand over."""
import dataclasses
import itertools
import random
import subprocess
import time

import confluent_kafka

import groups
import served
from administration import BROKER, TOPIC, alter, configure, create_topics, new_topic, restrict
from batch import Sequence
from jvm import tool
from topics import CODECS, COMPACTED, HOUR, LONG_AGO, MANY, RECENTLY, RETAINED, TOPICS


@dataclasses.dataclass
class Life:
    """State of a data directory that the suite keeps between brokers."""
    # The broker that formatted the data directory.
    first: str
    many: bool
    sequences: list = dataclasses.field(default_factory=list)
    round: int = 0
    # The last generation of each group.
    generations: dict = dataclasses.field(default_factory=dict)
    # Number of rounds in which members joined the groups.
    group_rounds: int = 0
    # The last description of each group.
    groups: dict = dataclasses.field(default_factory=dict)
    # The members of each group of KIP-848.
    members: dict = dataclasses.field(default_factory=dict)
    # The transactions that the last broker left open.
    transactions: list = dataclasses.field(default_factory=list)
    # What the last broker served, and what it answered to administrators.
    served: object = None
    told: dict = dataclasses.field(default_factory=dict)


def delete_topic(connection, name):
    answer = connection.ask("DeleteTopics", timeout_ms=30_000, topics=[{"name": name, "topic_id": None}])
    assert answer.responses[0].error_code == 0, answer.responses[0]


def delete_records(connection, topic, offset):
    answer = connection.ask("DeleteRecords", timeout_ms=30_000, topics=[
        {"name": topic, "partitions": [{"partition_index": 0, "offset": offset}]}])
    result = answer.topics[0].partitions[0]
    assert (result.error_code, result.low_watermark) == (0, offset), result


def producer(bootstrap, **settings):
    return confluent_kafka.Producer({
        "bootstrap.servers": bootstrap, "enable.idempotence": True, "linger.ms": 2, "batch.num.messages": 20,
        "partitioner": "murmur2_random", "log_level": 0, **{k.replace("_", "."): v for k, v in settings.items()}})


STAMPS = itertools.count()


def stamp(chance):
    """The next timestamp: two seconds after the last one, plus up to a minute at random."""
    return RECENTLY + 2000 * next(STAMPS) % (10 * HOUR) + chance.randrange(60_000)


def write(sender, topic, chance, count, null_values=True):
    """Writes records with and without keys, values and headers; their timestamps are out of order."""
    failures = []
    for number in range(count):
        noise = chance.randbytes(chance.randrange(20, 200)).hex()
        key = None if null_values and chance.random() < 0.1 else f"key-{chance.randrange(50)}"
        value = None if null_values and chance.random() < 0.05 else f"{number} {noise}"
        headers = [("n", str(number)), ("n", None), ("utf", "ä€")] if chance.random() < 0.5 else None
        sender.produce(topic, value, key, headers=headers, timestamp=stamp(chance),
                       on_delivery=lambda error, _: failures.append(error) if error else None)
        sender.poll(0)
    assert sender.flush(60) == 0 and not failures, (topic, failures[:3])


def write_everywhere(bootstrap, life, seed):
    """Writes to the topics that both brokers can fill. Each round has its own seed."""
    life.round += 1
    chance = random.Random(f"{seed} {life.round}")
    for codec in CODECS:
        write(producer(bootstrap, compression_type=codec), f"codec-{codec}", chance, 400)
    sender = producer(bootstrap)
    for topic in ("stamped", "trimmed", "retained", "groups"):
        write(sender, topic, chance, 400)
    write(sender, "settings", chance, 20)
    for topic in ("compacted", "compacted-and-deleted"):
        write_compacted(sender, topic, chance)
    if life.many:
        write(sender, "many", chance, 300)


def write_compacted(sender, topic, chance):
    """Writes twenty keys many times and deletes some of them at the end."""
    for number in range(500):
        key = f"key-{chance.randrange(20)}"
        value = None if number > 450 and chance.random() < 0.3 else chance.randbytes(60).hex()
        sender.produce(topic, value, key, timestamp=LONG_AGO + 1000 * number)
        if number % 10 == 9:
            assert sender.flush(60) == 0


def begin_sequences(connection, life):
    life.sequences = [Sequence.begin(connection, "sequences") for _ in range(3)]
    for number in range(60):
        life.sequences[number % 3].resume(connection, 1 + number % 4)


def check_sequences(connection, life):
    for sequence in life.sequences:
        sequence.check(connection)
    for number in range(15):
        life.sequences[number % 3].resume(connection)


def fill(connection, bootstrap, life, seed):
    """Creates and fills all topics through the first broker, with APIs that Kafka and Klamm serve."""
    topics = TOPICS | (MANY if life.many else {})
    create_topics(connection, *(new_topic(name, partitions, settings) for name, (partitions, settings) in topics.items()))
    begin_sequences(connection, life)
    write_everywhere(bootstrap, life, seed)
    sender = producer(bootstrap)
    for topic in ("doomed", "gone", "full-indexes"):
        write(sender, topic, random.Random(seed), 400)


def remove(connection):
    """Deletes records of one topic, and another topic."""
    delete_records(connection, "trimmed", 150)
    delete_topic(connection, "gone")


def settle(folder, connection, broker):
    """Waits until Kafka's log cleaner and retention are idle."""
    if broker != "jvm":
        return
    deadline, before = time.monotonic() + 30, None
    while time.monotonic() < deadline:
        time.sleep(1)
        lines = sorted(line for file in folder.files("cleaner-offset-checkpoint")
                       for line in file.read_text().splitlines()[2:])
        starts = [served.list_offset(connection, topic, 0, served.EARLIEST)[0] for topic in RETAINED]
        if {line.split()[0] for line in lines} >= COMPACTED and (lines, starts) == before:
            return
        before = lines, starts
    raise AssertionError(f"the log cleaner is still busy after 30 s: {before}")


CHANGED = ("settings", {"retention.ms": "123456789012", "segment.jitter.ms": "2000"})


def change_settings(connection):
    """Changes settings of a topic and of the running broker."""
    alter(connection, TOPIC, *CHANGED)
    alter(connection, BROKER, "1", {"log.cleaner.threads": "1"})


def without_changed_settings(found):
    """The recording without the settings that `change_settings` changes."""
    if found.topic_configs is None:
        return found
    topic, settings = CHANGED
    topics = {name: {key: value for key, value in values.items() if name != topic or key not in settings}
              for name, values in found.topic_configs.items()}
    brokers = {name: {key: value for key, value in values.items() if key != "log.cleaner.threads"}
               for name, values in found.broker_configs.items()}
    return dataclasses.replace(found, topic_configs=topics, broker_configs=brokers)


def transactions(bootstrap, seed, rounds=12):
    """Writes transactions of two producers, committed and aborted, with other records between them."""
    chance = random.Random(seed)
    plain, reader = producer(bootstrap), consumer(bootstrap, "group-transactional")
    writers = [begin(bootstrap, f"transactional-{n}") for n in range(2)]
    for number in range(rounds):
        for writer in writers:
            writer.begin_transaction()
            write(writer, "transactions", chance, 25)
            send_offsets(writer, reader, number)
            if number % 4 == 1:
                write(writer, "compacted", chance, 5, null_values=False)
        write(plain, "transactions", chance, 10)
        for which, writer in enumerate(writers):
            (writer.abort_transaction if (number + which) % 3 == 0 else writer.commit_transaction)(60)


def send_offsets(writer, reader, offset):
    """Adds offsets of the reader's group to the transaction."""
    offsets = [confluent_kafka.TopicPartition("groups", p, offset, metadata=f"transaction {offset}") for p in range(2)]
    writer.send_offsets_to_transaction(offsets, reader.consumer_group_metadata(), 60)


def begin(bootstrap, transactional_id):
    writer = producer(bootstrap, transactional_id=transactional_id, transaction_timeout_ms=900_000)
    writer.init_transactions(60)
    return writer


def consumer(bootstrap, group, **settings):
    return confluent_kafka.Consumer({
        "bootstrap.servers": bootstrap, "group.id": group, "enable.auto.commit": False, "log_level": 0,
        "auto.offset.reset": "earliest", **{k.replace("_", "."): v for k, v in settings.items()}})


GROUPS = {"group-classic": "classic", "group-consumer": "consumer"}


def consume(bootstrap, group, protocol, count):
    """Reads records as a member of the group, commits and leaves. Returns first and committed offsets by partition."""
    member = consumer(bootstrap, group, group_protocol=protocol)
    member.subscribe(["groups"])
    first, left, deadline = {}, count, time.monotonic() + 60
    while left > 0:
        assert time.monotonic() < deadline, f"{group}: {left} records missing after 60 s"
        for message in member.consume(left, timeout=1):
            assert message.error() is None, message.error()
            first.setdefault(message.partition(), message.offset())
            left -= 1
    committed = {p.partition: p.offset for p in member.commit(asynchronous=False)}
    member.close()
    return first, committed


def commit_alone(connection):
    """Commits offsets with metadata for a group without members."""
    offsets = [{"partition_index": p, "committed_offset": 10 + p, "committed_leader_epoch": 0,
                "committed_metadata": f"kept {p}"} for p in range(2)]
    answer = connection.ask(
        "OffsetCommit", version=9, group_id="group-alone", generation_id_or_member_epoch=-1, member_id="",
        group_instance_id=None, topics=[{"name": "groups", "partitions": offsets}])
    assert all(p.error_code == 0 for topic in answer.topics for p in topic.partitions), answer


def share(bootstrap):
    """Reads records in a share group, with Kafka's console consumer."""
    done = subprocess.run(
        tool("org.apache.kafka.tools.consumer.ConsoleShareConsumer", "--bootstrap-server", bootstrap,
             "--topic", "groups", "--group", "group-share", "--max-messages", "30", "--timeout-ms", "30000"),
        stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0 and len(done.stdout.splitlines()) >= 30, done.stdout[-300:] + done.stderr[-2000:]


def fill_coordinators(connection, bootstrap, seed):
    """Writes transactions, groups of the classic protocol and of that of KIP-848, users and settings."""
    transactions(bootstrap, seed)
    for group, protocol in GROUPS.items():
        consume(bootstrap, group, protocol, 300)
    commit_alone(connection)
    configure(connection)


def fill_jvm(connection, bootstrap):
    """Has Kafka write ACLs, quotas and a share group."""
    restrict(connection)
    share(bootstrap)


def resume_with_coordinators(connection, bootstrap, seed):
    """Checks that groups resume at their committed offsets, and writes more transactions."""
    for group, protocol in GROUPS.items():
        committed = {p: offset for _, p, offset, *_ in groups.offsets(connection, group)}
        first, _ = consume(bootstrap, group, protocol, 60)
        for partition, offset in first.items():
            assert offset == committed.get(partition, 0), f"{group} resumed {partition} at {offset}, not at {committed}"
    transactions(bootstrap, seed, rounds=3)
