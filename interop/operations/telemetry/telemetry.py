"""Unmodified clients push their metrics (KIP-714), and another project's parsers read them from /metrics in both formats.

A producer and a consumer of Java and of librdkafka run until their metrics are there. Then the subscription changes, and
the running clients follow. older_clients.py has the clients with known faults.
"""
import contextlib
import subprocess
import urllib.request
from collections.abc import Callable, Iterator

from confluent_kafka import Consumer, Producer
from prometheus_client.openmetrics.parser import text_string_to_metric_families as parse_openmetrics
from prometheus_client.parser import text_string_to_metric_families as parse_prometheus

from connection import Connection
from jvm import tool
from nodes import Dev, free_port
from wait import wait_for

SUBSCRIPTION, PUSH_TELEMETRY = 16, 72
RECORDS = 25
# A metric of both producers.
BOTH_HAVE = "kafka_client_producer_connection_creation_total"
# A client id with the characters that the formats escape.
HOSTILE = 'rd-"producer"\\{x}'
# Labels and value of each sample, by its name.
Samples = dict[str, list[tuple[dict[str, str], float]]]


def scrape(port: int) -> Samples:
    samples: Samples = {}
    for accept, parse in (("text/plain", parse_prometheus), ("application/openmetrics-text; version=1.0.0", parse_openmetrics)):
        request = urllib.request.Request(f"http://127.0.0.1:{port}/metrics", headers={"Accept": accept})
        with urllib.request.urlopen(request, timeout=60) as answer:
            families = list(parse(answer.read().decode()))
        samples = {}
        for sample in (sample for family in families for sample in family.samples):
            samples.setdefault(sample.name, []).append((sample.labels, sample.value))
    return samples


def values(samples: Samples, name: str, client_id: str) -> list[float]:
    return [value for labels, value in samples.get(name, []) if labels["client_id"] == client_id]


def subscribe(broker: Dev, metrics: str) -> None:
    configs = [{"name": name, "config_operation": 0, "value": value} for name, value in (("metrics", metrics), ("interval.ms", "500"))]
    with Connection(broker.bootstrap) as admin:
        answer = admin.ask("IncrementalAlterConfigs", resources=[{"resource_type": SUBSCRIPTION, "resource_name": "s", "configs": configs}])
        assert answer.responses[0].error_code == 0, answer


def is_advertised(broker: Dev) -> bool:
    with Connection(broker.bootstrap) as connection:
        return PUSH_TELEMETRY in connection.served


@contextlib.contextmanager
def java(name: str, *arguments: str) -> Iterator[subprocess.Popen[str]]:
    with subprocess.Popen(tool(f"org.apache.kafka.tools.{name}", *arguments), stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


def check(broker: Dev, port: int, poll: Callable[[], object]) -> None:
    def scraped(holds: Callable[[Samples], bool]) -> Callable[[], Samples | None]:
        def look() -> Samples | None:
            poll()
            return samples if holds(samples := scrape(port)) else None
        return look

    expected = {"java-producer": ("producer_record_send_total", RECORDS), "java-consumer": ("consumer_fetch_manager_records_consumed_total", 2 * RECORDS),
                "rd-consumer": ("consumer_coordinator_assigned_partitions", 1), HOSTILE: ("producer_connection_creation_total", None)}
    for client_id, (name, value) in expected.items():
        def has_value(samples: Samples, name: str = name, client_id: str = client_id, value: int | None = value) -> bool:
            return any(value in (None, found) for found in values(samples, f"kafka_client_{name}", client_id))
        samples = wait_for(f"{client_id} has {name}", scraped(has_value), 90)
    software = {labels["client_id"]: labels["client_software_name"] for labels, _ in samples["klamm_telemetry_client_info"]}
    assert software["java-producer"] == "apache-kafka-java" and "python" in software["rd-consumer"], software
    print(f"telemetry: {samples['klamm_telemetry_series'][0][1]:.0f} series of {len(software)} clients in "
          f"{samples['klamm_telemetry_memory_bytes'][0][1]:.0f} bytes", flush=True)

    subscribe(broker, "org.apache.kafka.producer.connection.")
    def has_followed(samples: Samples) -> bool:
        names = [name for name in samples if name.startswith("kafka_client_")]
        return all(name.startswith("kafka_client_producer_connection_") for name in names) and len(samples.get(BOTH_HAVE, [])) == 2
    samples = wait_for("all clients follow the new subscription", scraped(has_followed), 90)
    for counter in ("invalid_pushes", "dropped_series"):
        assert samples[f"klamm_telemetry_{counter}_total"][0][1] == 0, counter


def main() -> None:
    port = free_port()
    with Dev([f"klamm.http.listener=127.0.0.1:{port}"]) as broker:
        assert not is_advertised(broker) and not any("telemetry_" in name for name in scrape(port))
        subscribe(broker, "*")
        wait_for("the APIs are advertised", lambda: is_advertised(broker))
        producer = Producer({"bootstrap.servers": broker.bootstrap, "client.id": HOSTILE})
        for _ in range(RECORDS):
            producer.produce("t", b"x")
        assert not producer.flush(60)
        consumer = Consumer({"bootstrap.servers": broker.bootstrap, "client.id": "rd-consumer", "group.id": "g"})
        consumer.subscribe(["t"])
        common = ("--bootstrap-server", broker.bootstrap, "--topic", "t", "--command-property")
        with (java("ConsoleProducer", *common, "client.id=java-producer", "--request-timeout-ms", "60000") as sending,
              java("consumer.ConsoleConsumer", *common, "client.id=java-consumer", "--from-beginning"), contextlib.closing(consumer)):
            print("x\n" * RECORDS, end="", file=sending.stdin, flush=True)
            check(broker, port, lambda: (producer.poll(0), consumer.poll(0.2)))
    print("telemetry: all clients were seen")


if __name__ == "__main__":
    main()
