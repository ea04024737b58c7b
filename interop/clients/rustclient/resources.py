"""Memory of producers and consumers, and the traffic of an idle consumer."""
import concurrent.futures
import contextlib
import threading

from confluent_kafka import Producer

from broker import Broker
from connection import Connection
from formats import json_lines
from producing import batch_of_values
from programs import Program, rust
from wait import PATIENCE, wait_for

MIB = 1 << 20
PARTITIONS = 100
BUFFER_MEMORY = 16 * MIB
FETCH_MAX_BYTES = 2 * MIB
# Growth besides the records: stacks, the state of a compressor, and code that runs for the first time, which is about
# 3 MiB larger without optimisation.
OVERHEAD = 7 * MIB
# The backlog has this number of batches in each partition, and of records in each batch.
BATCHES, BATCH_RECORDS = 4, 3000
FETCH = 1
# By default, glibc keeps freed blocks of up to 32 MiB for each thread, so the peak would depend on the number of cores.
RETURNING_MEMORY = ("env", "MALLOC_MMAP_THRESHOLD_=131072")


def fill(producer: Program, lines: list[str]) -> int:
    """Gives lines to the producer until it fails, and returns the growth of its peak memory."""
    def write() -> None:
        with contextlib.suppress(BrokenPipeError):
            while True:
                producer.write(lines)

    def has_ended() -> bool:
        peaks.append(producer.peak_memory())
        return producer.process.poll() is not None or peaks[-1] > 20 * BUFFER_MEMORY

    peaks = [producer.peak_memory()]
    threading.Thread(target=write, daemon=True).start()
    wait_for("the producer's buffer is full", has_ended)
    assert "BufferFull" in producer.errors(), f"{producer.name} has {max(peaks)} bytes: {producer.errors()}"
    return max(peaks) - peaks[0]


def producer_memory(broker: Broker) -> str:
    orders = [f"{number}\t{line}" for number, line in enumerate(json_lines(20_000))]
    cases = {"tiny": ("none", [f"{number}\tx" for number in range(1000)]),
             "none": ("none", orders), "lz4": ("lz4", orders), "zstd": ("zstd", orders)}
    broker.create(PARTITIONS, topic := "buffer")
    with contextlib.ExitStack() as stack:
        producers = []
        for codec, lines in cases.values():
            settings = {"buffer.memory": BUFFER_MEMORY, "compression.type": codec, "max.block.ms": 3000}
            producers.append(stack.enter_context(Program(rust("keyed_producer"), broker.settings(settings), topic)))
            producers[-1].write(lines[:1])
        wait_for("each producer has stored a record", lambda: sum(broker.ends(topic, PARTITIONS)) == len(cases))
        with broker.nodes[1].paused(), concurrent.futures.ThreadPoolExecutor(len(cases)) as pool:
            growth = dict(zip(cases, pool.map(fill, producers, (lines for _, lines in cases.values()))))
    result = f"growth with buffer.memory of {BUFFER_MEMORY // MIB} MiB: {in_mib(growth)}"
    assert all(BUFFER_MEMORY / 2 < it < BUFFER_MEMORY * 1.25 + OVERHEAD for it in growth.values()), result
    return result


def write_backlog(broker: Broker, topic: str) -> None:
    """Sends the same batch again and again, which is much faster than a producer."""
    data = batch_of_values([b"tiny"] * BATCH_RECORDS)
    partitions = [{"index": index, "records": data} for index in range(PARTITIONS)]
    with Connection(broker.bootstrap) as connection:
        for _ in range(BATCHES):
            connection.ask("Produce", 9, acks=1, timeout_ms=60_000, transactional_id=None,
                           topic_data=[{"name": topic, "partition_data": partitions}])
    assert broker.ends(topic, PARTITIONS) == [BATCHES * BATCH_RECORDS] * PARTITIONS


def read_backlog(broker: Broker, topic: str, keeping: str) -> int:
    """Returns the growth of the consumer's peak memory."""
    settings = broker.settings({"group.id": f"{topic}-{keeping}", "fetch.max.bytes": FETCH_MAX_BYTES})
    line, records = [*RETURNING_MEMORY, *rust("read_backlog")], PARTITIONS * BATCHES * BATCH_RECORDS
    with Program(line, settings, topic, records, keeping) as consumer:
        consumer.wait_for("it is ready", lambda: consumer.lines)
        before = consumer.peak_memory()
        consumer.write([""])
        consumer.wait_for("it has read all records", lambda: consumer.lines[1:])
        growth = consumer.peak_memory() - before
        assert (consumer.finish()[1] == "0") == (keeping == "none"), consumer.lines
    return growth


def consumer_memory(broker: Broker) -> str:
    broker.create(PARTITIONS, topic := "backlog")
    write_backlog(broker, topic)
    growth = {keeping: read_backlog(broker, topic, keeping) for keeping in ("none", "detached", "attached")}
    result = f"growth with fetch.max.bytes of {FETCH_MAX_BYTES // MIB} MiB, by kept records: {in_mib(growth)}"
    # The next response may arrive while the application has the last record of the one before. Records that are not
    # detached keep all responses, which shows that the backlog is large enough.
    assert max(growth["none"], growth["detached"]) < 2 * FETCH_MAX_BYTES + OVERHEAD < growth["attached"], result
    return result


def in_mib(sizes: dict[str, int]) -> str:
    return ", ".join(f"{name} {size / MIB:.1f}" for name, size in sizes.items())


def idle(broker: Broker) -> str:
    def exchange(value: str, partitions: range) -> None:
        expected = len(consumer.lines) + len(partitions)
        for partition in partitions:
            producer.produce(topic, value, partition=partition)
        assert producer.flush(PATIENCE) == 0
        consumer.wait_for(f"it has read {value}", lambda: len(consumer.lines) == expected)

    def after_fetches(count: int) -> list[int]:
        """The sizes of all requests until then."""
        start = len(requests)
        consumer.wait_for("it fetches", lambda: sum(key == FETCH for key, _ in requests[start:]) >= count)
        return [size for _, size in requests[start:]]

    broker.create(500, topic := "idle")
    producer, requests = Producer(broker.settings()), broker.proxy.requests
    settings = {"bootstrap.servers": f"127.0.0.1:{broker.proxy.port}", "fetch.max.wait.ms": 100}
    with Program(rust("print_topic"), settings, topic, 500) as consumer:
        exchange("first", range(500))
        # These name the new positions.
        after_fetches(3)
        sizes = after_fetches(20)
        exchange("second", range(0, 500, 99))
    full = max(size for key, size in requests if key == FETCH)
    result = f"{len(sizes)} requests for 500 partitions have at most {max(sizes)} bytes; a full fetch has {full}"
    assert max(sizes) < 200, result
    return result
