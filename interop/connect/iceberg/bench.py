"""Processor time next to Apache's sink, and memory next to `klamm.buffer.bytes`. The figures are printed, not judged."""
import os
import statistics
import time
from collections.abc import Iterable, Iterator

from connect_workers import JAVA, Worker
from stage import UPSERTS, Sink, Stage, Topic
from takeover import APACHE, control_topic
from usage import memory, processor_seconds

MIB = 1 << 20
BUFFER_MIB = 64
# It shares no factor with the number of keys, so its multiples visit each key once.
PRIME = 2_654_435_761
WARM_UP_ROUNDS, ROUNDS = 3, 3
IDLE_SECONDS = 10
# Maximum number of seconds for one load.
PATIENCE = 3600
# The heap and the collector of Kafka's connect-distributed.sh.
SERVER_JAVA = ["java", "-Xms256M", "-Xmx2G", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20"]
# In place of the short times with which the scenarios notice failures.
CALM = {"session.timeout.ms": "10000", "heartbeat.interval.ms": "3000", "consumer.session.timeout.ms": "45000",
        "consumer.heartbeat.interval.ms": "3000", "offset.flush.interval.ms": "5000"}


def pour(topic: Topic, records: Iterable[tuple[bytes | None, bytes]]) -> None:
    """Writes without a report for each record, which would take longer than the sink."""
    producer = topic.broker.producer({"linger.ms": 50, "compression.type": "lz4"})
    for number, (key, value) in enumerate(records, 1):
        producer.produce(topic.name, value, key, partition=-1 if key else number // 1000 % topic.partitions)
        if number % 50_000 == 0:
            producer.flush()
    assert producer.flush(PATIENCE) == 0
    topic.ends = topic.high_watermarks()


def totals(sink: Sink, expressions: str) -> tuple[int, ...]:
    return tuple(sink.stage.lake.query(f"SELECT {expressions} FROM lake.{sink.table.name}")[0].values())


def orders(stage: Stage, count: int) -> list[tuple[None, bytes]]:
    chance = stage.chance
    text = ('{"id":%d,"customer":"customer-%d","product":"%032x","quantity":%d,"price":%d.%02d,"is_paid":true,"created":%d,'
            '"address":{"city":"city-%d","zip":%d}}')
    return [(None, (text % (n, chance.randrange(10**5), chance.getrandbits(128), n % 9, chance.randrange(500), n % 99 + 1,
                            1_800_000_000_000 + n, n % 300, chance.randrange(10**5))).encode()) for n in range(count)]


def microseconds_per_record(sink: Sink, records: list[tuple[None, bytes]]) -> float:
    """The connector is paused while its input is written, and measured until the table has it."""
    worker, wanted = sink.stage.worker, sink.table.committed_rows() + len(records)
    sink.command("PUT", "pause")
    worker.wait_for_tasks(sink.name, "PAUSED")
    pour(sink.topic, records)
    before = processor_seconds(worker.process.pid)
    sink.command("PUT", "resume")
    while sink.table.committed_rows() < wanted:
        # Requests for the status cost the worker time, so they are rare.
        assert not (trace := sink.failure()), trace
        time.sleep(1)
    seconds = processor_seconds(worker.process.pid) - before
    sink.settle()
    assert sink.table.committed_rows() == wanted
    return seconds / len(records) * 1e6


def idle_milliseconds(sink: Sink) -> float:
    """The processor time of one second without records. A round includes it while it waits for the commit."""
    before = processor_seconds(sink.stage.worker.process.pid)
    time.sleep(IDLE_SECONDS)
    return (processor_seconds(sink.stage.worker.process.pid) - before) / IDLE_SECONDS * 1000


def contender(stage: Stage, name: str, jars: str | None) -> Sink:
    own = stage.beside(name)
    worker = own.add_worker(jars, CALM)
    if jars:
        worker.line[:len(JAVA)] = SERVER_JAVA
    worker.start()
    sink = own.sink("orders", own.topic("orders", 6), APACHE, control_topic(own), {"iceberg.control.commit.interval-ms": "5000"})
    worker.wait_for_tasks(sink.name)
    return sink


def processor(scale: float, stage: Stage) -> None:
    """One task of each sink appends the same records of plain JSON, in turns."""
    records = orders(stage, int(1_000_000 * scale))
    apache, klamm = contender(stage, "apache", os.environ["CONNECT"]), contender(stage, "klamm", None)
    rounds = [[microseconds_per_record(sink, records) for sink in (apache, klamm)] for _ in range(WARM_UP_ROUNDS + ROUNDS)]
    for number, (theirs, ours) in enumerate(rounds):
        kind = "warm-up" if number < WARM_UP_ROUNDS else "round"
        stage.say(f"{kind}: Apache {theirs:.2f} µs and Klamm {ours:.2f} µs for each of {len(records):,} records")
    ratio = statistics.median(ours / theirs for theirs, ours in rounds[WARM_UP_ROUNDS:])
    stage.say(f"Klamm needs {ratio:.2f} of Apache's processor time; the peaks of resident memory are "
              f"{peak_mib(klamm.stage.worker)} and {peak_mib(apache.stage.worker)} MiB")
    stage.say(f"without records, Apache needs {idle_milliseconds(apache):.0f} ms a second, "
              f"and Klamm {idle_milliseconds(klamm):.0f}")
    sums = "count(*), sum(id), sum(address.zip), sum(hash(product, price))"
    assert totals(klamm, sums) == totals(apache, sums)


def peak_mib(worker: Worker) -> int:
    return memory(worker.process.pid)["VmHWM"] // MIB


def buffered(stage: Stage, topic: Topic, settings: dict[str, str]) -> tuple[Sink, int]:
    """A sink whose interval is long enough for its buffer to fill, and the memory of the idle worker."""
    idle = peak_mib(stage.add_worker(more=CALM).start())
    limits = {"klamm.buffer.bytes": str(BUFFER_MIB * MIB), "iceberg.control.commit.interval-ms": "30000"}
    return stage.sink("table", topic, settings, limits), idle


def report(sink: Sink, idle: int, what: str) -> None:
    began = time.monotonic()
    sink.settle(PATIENCE)
    worker = sink.stage.worker
    sink.stage.say(f"{what}: a peak of {peak_mib(worker)} MiB with a buffer of {BUFFER_MIB} MiB, and {idle} MiB when idle; "
                   f"{time.monotonic() - began:.0f} s, {processor_seconds(worker.process.pid):.0f} s of processor time so far, "
                   f"{len(sink.table.files('DATA')):,} data files")


def many_partitions(scale: float, stage: Stage) -> None:
    """Random records of 1 kB go to 1,000 partitions of a table in turn."""
    topic, count = stage.topic("events"), int(400_000 * scale)
    pour(topic, ((None, b'{"n":%d,"part":%d,"text":"%s"}' % (n, n % 1000, stage.chance.randbytes(500).hex().encode()))
                 for n in range(count)))
    sink, idle = buffered(stage, topic, {"iceberg.tables.default-partition-by": "part"})
    report(sink, idle, f"{count:,} records in 1,000 partitions")
    assert totals(sink, "count(*), sum(n), count(*) FILTER (part = n % 1000)") == (count, sum(range(count)), count)


def versions(keys: Iterable[int], version: int) -> Iterator[tuple[bytes, bytes]]:
    return ((b'{"id":%d}' % key, b'{"id":%d,"version":%d}' % (key, version)) for key in keys)


def many_keys(scale: float, stage: Stage) -> None:
    """The keys come in a scattered order, so that bounds exclude no file. Then every hundredth is updated."""
    topic, count = stage.topic("accounts"), int(10_000_000 * scale)
    pour(topic, versions((n * PRIME % count for n in range(count)), 0))
    sink, idle = buffered(stage, topic, UPSERTS)
    report(sink, idle, f"{count:,} keys")
    pour(topic, versions(updated := range(0, count, 100), 1))
    report(sink, idle, f"{len(updated):,} updates")
    assert totals(sink, "count(*), sum(id), sum(version)") == (count, sum(range(count)), len(updated))
