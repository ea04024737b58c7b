"""Clients push their metrics to Kafka (KIP-714), where the plugin StoredMetrics decodes them."""
import json
import time
from typing import Any

import administration
from broker import Broker
from connection import Connection
from programs import Program, rust
from wait import wait_for

RECORDS = 100
SENT = "org.apache.kafka.producer.partition.record.send.total"
CONSUMED = "org.apache.kafka.consumer.partition.records.consumed.total"
POSITION = "org.apache.kafka.consumer.partition.position"
PREFIXES = ("org.apache.kafka.producer.partition.", "org.apache.kafka.consumer.partition.")


def points(broker: Broker, name: str = "") -> list[dict[str, Any]]:
    """The last line may be incomplete."""
    lines = broker.metrics_file.read_text().split("\n")[:-1] if broker.metrics_file.exists() else []
    return [point for point in map(json.loads, lines) if point["name"].startswith(name)]


def subscribe(broker: Broker, client_id: str) -> None:
    with Connection(broker.bootstrap) as connection:
        administration.alter(connection, administration.CLIENT_METRICS, client_id, {
            "interval.ms": "1000", "metrics": ",".join(PREFIXES), "match": f"client_id={client_id}"})
        wait_for("the broker has the subscription", lambda: connection.ask(
            "ListConfigResources", resource_types=[administration.CLIENT_METRICS]).config_resources)


def telemetry(broker: Broker) -> str:
    def has_arrived(count: int) -> bool:
        sums = [sum(point["value"] for point in points(broker, name)) for name in (SENT, CONSUMED)]
        assert max(sums) <= count, f"the differences add up to {sums}, for {count} records"
        return sums == [count, count] and points(broker, POSITION)[-1]["value"] == count

    broker.create(1, topic := "observed")
    subscribe(broker, topic)
    settings, started = {"bootstrap.servers": broker.bootstrap, "client.id": topic}, time.time_ns()
    with Program(rust("keyed_producer"), settings, topic) as producer, Program(rust("print_topic"), settings, topic, 1):
        producer.write(["first"] * RECORDS)
        producer.wait_for("the first records are counted", lambda: has_arrived(RECORDS))
        producer.write(["second"] * RECORDS)
        producer.wait_for("all records are counted", lambda: has_arrived(2 * RECORDS))
    pushed = points(broker)
    for point in pushed:
        is_counter = point["name"].endswith(".total")
        assert point["name"].startswith(PREFIXES), f"not subscribed: {point}"
        assert point["labels"] == {"topic": topic, "partition": "0"}, point
        assert point["kind"] == ("AGGREGATION_TEMPORALITY_DELTA" if is_counter else "GAUGE"), point
        assert point["is_monotonic"] == is_counter, point
        assert started - 1_000_000 <= point["start"] <= point["time"] <= time.time_ns(), point
    assert len({point["instance"] for point in pushed}) == 2, "each client keeps one instance id"
    return f"{len(pushed)} points of {len({point['name'] for point in pushed})} metrics are decoded"
