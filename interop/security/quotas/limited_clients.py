"""Real clients with quotas that Kafka's kafka-configs has set. A slow machine only makes them slower, so only the shortest
possible time is checked."""
import concurrent.futures
import subprocess
import time
from collections.abc import Callable

import confluent_kafka

from connection import Connection
from jvm import tool
from throttles import FETCH, PRODUCE, fill, limit
from wait import PATIENCE

RATE, RECORD_BYTES, RECORDS = 20_000, 1_000, 320
# The records are the quota of 16 seconds. The window has at most 12, and up to five batches may be on their way.
SECONDS_MIN = 2
BATCH_BYTES = 4_000
VALUES = [str(number).encode().ljust(RECORD_BYTES) for number in range(RECORDS)]
# Returns the longest throttle time.
Transfer = Callable[[str, str], float]


def configs(bootstrap: str, *words: str) -> str:
    line = tool("org.apache.kafka.tools.ConfigCommand", "--bootstrap-server", bootstrap, *words)
    return subprocess.run(line, check=True, stdout=subprocess.PIPE, text=True).stdout


def librdkafka_writes(bootstrap: str, client_id: str) -> float:
    times, errors = [0.0], []
    producer = confluent_kafka.Producer({
        "bootstrap.servers": bootstrap, "client.id": client_id, "batch.size": BATCH_BYTES, "enable.idempotence": True,
        "throttle_cb": lambda event: times.append(event.throttle_time)})
    for value in VALUES:
        producer.produce("copies", value, on_delivery=lambda error, _: errors.append(error))
    producer.flush(PATIENCE)
    assert errors == [None] * RECORDS, errors
    return max(times)


def librdkafka_reads(bootstrap: str, client_id: str) -> float:
    times = [0.0]
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": bootstrap, "client.id": client_id, "group.id": client_id, "enable.auto.commit": False,
        "max.partition.fetch.bytes": BATCH_BYTES, "throttle_cb": lambda event: times.append(event.throttle_time)})
    consumer.assign([confluent_kafka.TopicPartition("originals", 0, 0)])
    values = [message.value() for message in consumer.consume(RECORDS, PATIENCE)]
    consumer.close()
    assert values == VALUES, f"{len(values)} records"
    return max(times)


def timed(transfer: Transfer, bootstrap: str, client_id: str) -> tuple[float, float]:
    begin = time.monotonic()
    return transfer(bootstrap, client_id), time.monotonic() - begin


def check(bootstrap: str) -> None:
    entity = ("--entity-type", "clients", "--entity-default")
    transfers: list[Transfer] = [librdkafka_writes, librdkafka_reads]
    with Connection(bootstrap) as admin:
        fill(admin, "copies", 1)
        fill(admin, "originals")
        writer = confluent_kafka.Producer({"bootstrap.servers": bootstrap, "batch.size": BATCH_BYTES, "enable.idempotence": True})
        for value in VALUES:
            writer.produce("originals", value)
        assert writer.flush(PATIENCE) == 0
        configs(bootstrap, "--alter", *entity, "--add-config", f"{PRODUCE}={RATE},{FETCH}={RATE}")
        for key in (PRODUCE, FETCH):
            limit(admin, {"client-id": "neighbour"}, key, 1e9)
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            described = pool.submit(configs, bootstrap, "--describe", *entity)
            limited = {each.__name__: pool.submit(timed, each, bootstrap, each.__name__) for each in transfers}
            for transfer in transfers:
                assert transfer(bootstrap, "neighbour") == 0, f"{transfer.__name__} is throttled below its quota"
            for name, outcome in limited.items():
                throttle, seconds = outcome.result()
                print(f"clients: {name} {RECORDS * RECORD_BYTES:,} bytes at {RATE:,} bytes/s in {seconds:.1f} s")
                assert throttle > 0 and seconds > SECONDS_MIN, f"{name} is not throttled"
        assert all(f"{key}={RATE}.0" in described.result() for key in (PRODUCE, FETCH)), described.result()
        for key in (PRODUCE, FETCH):
            limit(admin, {"client-id": None}, key, None)
