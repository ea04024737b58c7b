"""Compares /metrics with Kafka 4.4.0's metrics from a JMX exporter, after the same small workload.

    metrics.py                 starts Klamm, works with it, reads it in both formats, compares names, types and labels
    metrics.py --record RULES  does the same to Kafka with the exporter and its rules, and keeps the names as data
    metrics.py --record-beans  the same without rules
    metrics.py --rates         compares the rates of Klamm and Kafka under the same uneven load, for three minutes

The names in data/ are those that prometheus/jmx_exporter 1.0.1 gives with its own examples/kafka-kraft-3_0_0.yml. Those that
Klamm does not have are listed in left_out.json with the reason; those of kafka_exporter, and our own, in further.json.
beans-4.4.0.json has the names without rules, with the property `name` of the bean; left_out_beans.json says what is missing.
"""
import argparse
import contextlib
import dataclasses
import json
import os
import pathlib
import re
import sys
import tempfile
import time
import urllib.error
import urllib.request
from collections.abc import Iterator
from typing import Any

import confluent_kafka
from kafka import KafkaConsumer, KafkaProducer, TopicPartition
from kafka.admin import KafkaAdminClient, NewTopic
from prometheus_client.openmetrics.parser import text_string_to_metric_families as parse_openmetrics
from prometheus_client.parser import text_string_to_metric_families as parse_prometheus

from nodes import KAFKA, Cluster, Dev, free_port

HERE = pathlib.Path(__file__).parent
NAMES = HERE / "data" / "names-4.4.0.json"
BEANS = HERE / "data" / "beans-4.4.0.json"
OPENMETRICS = "application/openmetrics-text; version=1.0.0"
RECORDS, READ = 300, 150
# Kafka has a topic here only once something of it has failed.
LAZY = "kafka_server_brokertopicmetrics_failed.*"


def get(url, accept=None):
    request = urllib.request.Request(url, headers={"Accept": accept} if accept else {})
    try:
        with urllib.request.urlopen(request, timeout=60) as answer:
            return answer.status, answer.headers["Content-Type"], answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.headers["Content-Type"], error.read().decode()


class Work:
    """A topic, its records, a group that has read half of them and stays, a transaction that is committed and an open one,
    and a member of a consumer group (KIP-848)."""

    def __init__(self, bootstrap):
        KafkaAdminClient(bootstrap_servers=bootstrap).create_topics([NewTopic("orders", 3, 1), NewTopic("paid", 1, 1)])
        self.producer = KafkaProducer(bootstrap_servers=bootstrap)
        for number in range(RECORDS):
            self.producer.send("orders", b"x" * 100, partition=number % 3)
        self.producer.flush()
        self.member = KafkaConsumer("orders", bootstrap_servers=bootstrap, group_id="half", auto_offset_reset="earliest",
                                    enable_auto_commit=False, max_poll_records=50)
        seen, deadline = 0, time.monotonic() + 60
        while seen < READ and time.monotonic() < deadline:
            for records in self.member.poll(500).values():
                seen += len(records)
        assert seen == READ, f"{seen} of {READ} records"
        self.member.commit()
        self.transactions = [self.begin(bootstrap, name) for name in ("committed", "open")]
        self.transactions[0].commit_transaction(60)
        self.consumer = confluent_kafka.Consumer({
            "bootstrap.servers": bootstrap, "group.id": "consumer", "group.protocol": "consumer",
            "log_level": 0})
        self.consumer.subscribe(["paid"])
        while not self.consumer.assignment() and time.monotonic() < deadline:
            self.consumer.poll(0.1)
        self.reader = KafkaConsumer(bootstrap_servers=bootstrap)
        self.reader.assign([TopicPartition("orders", 0)])
        self.reader.seek_to_beginning()
        self.reader.poll(5000)

    def begin(self, bootstrap, name):
        """Begins a transaction with one record, in a separate topic."""
        producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap, "transactional.id": name, "log_level": 0})
        producer.init_transactions(60)
        producer.begin_transaction()
        producer.produce("paid", b"x")
        assert producer.flush(60) == 0
        return producer

    def close(self):
        self.consumer.close()
        self.transactions[1].abort_transaction(60)
        for client in (self.member, self.reader, self.producer):
            client.close()


class Series:
    """The samples of one text."""

    def __init__(self, families):
        self.types, self.labels, self.values = {}, {}, {}
        for family in families:
            for sample in family.samples:
                self.types[sample.name] = family.type
                self.labels.setdefault(sample.name, set()).add(tuple(sorted(sample.labels)))
                key = (sample.name, tuple(sorted(sample.labels.items())))
                assert key not in self.values, f"{key} is there twice"
                self.values[key] = sample.value

    def get(self, name, /, **labels):
        return self.values.get((name, tuple(sorted(labels.items()))))

    def sum(self, name, /, **labels):
        wanted = labels.items()
        return sum(value for (found, of), value in self.values.items() if found == name and wanted <= dict(of).items())


def described(series):
    """Name by name: type and the sets of labels that occur; of Kafka's only."""
    return {name: [series.types[name], sorted(map(list, series.labels[name]))]
            for name in sorted(series.types) if name.startswith("kafka_")}


def compare_names(series):
    his, ours, faults = json.loads(NAMES.read_text()), described(series), []
    left_out = json.loads((HERE / "left_out.json").read_text())
    further = json.loads((HERE / "further.json").read_text())
    used = set()
    for name, (kind, labels) in his.items():
        if name not in ours:
            why = [entry["names"] for entry in left_out if re.fullmatch(entry["names"], name)]
            used.update(why)
            if not why:
                faults.append(f"{name} is not there")
            continue
        if ours[name][0] != kind:
            faults.append(f"{name} is a {ours[name][0]} instead of a {kind}")
        for of in ours[name][1]:
            if of not in labels and not re.fullmatch(LAZY, name):
                faults.append(f"{name} has labels {of}, Kafka's {labels}")
    faults += [f"left_out.json: {entry['names']} is not missing" for entry in left_out if entry["names"] not in used]
    own = {name for name in series.types if name not in his}
    faults += [f"{name} stands neither in Kafka's names nor in further.json" for name in sorted(own - set(further))]
    faults += [f"{name} of further.json is not there" for name in further if name not in own]
    print(f"{len(his)} names of Kafka: {len(set(ours) & set(his))} are there; {len(own)} further ones")
    return faults


def beans(series: Series) -> dict[str, list[list[str]]]:
    """The sets of labels by name and bean; of Kafka's only."""
    found: dict[str, set[tuple[str, ...]]] = {}
    for name, pairs in series.values:
        labels = dict(pairs)
        if name.startswith("kafka_"):
            found.setdefault(" ".join([name, labels.get("name", "")]).strip(), set()).add(tuple(sorted(labels)))
    return {name: sorted(map(list, labels)) for name, labels in sorted(found.items())}


def compare_beans(series: Series) -> list[str]:
    his, ours = json.loads(BEANS.read_text()), beans(series)
    left_out = json.loads((HERE / "left_out_beans.json").read_text())
    faults, used = [], set()
    for name, labels in his.items():
        if name not in ours:
            why = [entry["names"] for entry in left_out if re.fullmatch(entry["names"], name)]
            used.update(why)
            if not why:
                faults.append(f"{name} is not there")
            continue
        # Kafka has a topic here only once something of it has failed, and a series for each network thread.
        faults += [f"{name} has labels {of}, Kafka's {labels}" for of in ours[name]
                   if of not in labels and "Failed" not in name and "networkProcessor" not in labels[0]]
    faults += [f"left_out_beans.json: {entry['names']} is not missing" for entry in left_out if entry["names"] not in used]
    faults += [f"{name} is no name of Kafka" for name in ours if name not in his]
    print(f"{len(his)} names without rules: {len(set(ours) & set(his))} are there")
    return faults


def compare_bean_values(series: Series) -> list[str]:
    """What follows from the workload, in what kafka-ui and Cruise Control read."""
    faults, metrics = [], "kafka_server_BrokerTopicMetrics"
    for labels in ({"name": "MessagesInPerSec", "topic": "orders"}, {"name": "BytesInPerSec"}, {"name": "BytesOutPerSec"}):
        count, mean, *rates = (series.get(f"{metrics}_{attribute}", **labels) for attribute in
                               ("Count", "MeanRate", "OneMinuteRate", "FiveMinuteRate", "FifteenMinuteRate"))
        if not all(0 < rate < count for rate in (mean, *rates)):
            faults.append(f"{labels}: {count} with rates {mean} {rates}")
    if series.get(f"{metrics}_Count", name="MessagesInPerSec", topic="orders") != RECORDS:
        faults.append("messages in differ from the records")
    times = [series.get(f"kafka_network_RequestMetrics_{attribute}", name="TotalTimeMs", request="Produce")
             for attribute in ("Min", "50thPercentile", "999thPercentile")]
    if not 0 <= times[0] <= times[1] <= times[2]:
        faults.append(f"times of produces: {times}")
    # Cruise Control also reads these.
    attributes = ("Max", "Mean", "50thPercentile", "999thPercentile")
    read = [(f"kafka_network_RequestMetrics_{attribute}", {"name": time, "request": request}) for attribute in attributes
            for time in ("RequestQueueTimeMs", "LocalTimeMs", "TotalTimeMs")
            for request in ("Produce", "FetchConsumer", "FetchFollower")]
    read += [(f"kafka_log_LogFlushStats_{attribute}", {"name": "LogFlushRateAndTimeMs"})
             for attribute in (*attributes, "OneMinuteRate")]
    read += [("kafka_network_RequestChannel_Value", {"name": name}) for name in ("RequestQueueSize", "ResponseQueueSize")]
    read += [("kafka_server_KafkaRequestHandlerPool_OneMinuteRate", {"name": "RequestHandlerAvgIdlePercent"}),
             ("kafka_log_Log_Value", {"name": "Size", "topic": "orders", "partition": "0"})]
    return faults + [f"{name} {labels} is not there" for name, labels in read if series.get(name, **labels) is None]


def compare_values(series):
    faults = []

    def expect(what, found, expected):
        if found != expected:
            faults.append(f"{what} is {found} instead of {expected}")

    topic = {"topic": "orders"}
    expect("messages in", series.get("kafka_server_brokertopicmetrics_messagesin_total", **topic), RECORDS)
    expect("log ends", series.sum("kafka_log_log_logendoffset", **topic), RECORDS)
    expect("bytes in the log", series.sum("kafka_log_log_size", **topic),
           series.get("kafka_server_brokertopicmetrics_bytesin_total", **topic))
    expect("lag", series.get("kafka_consumergroup_lag_sum", consumergroup="half", **topic), RECORDS - READ)
    expect("offsets", series.get("kafka_consumergroup_current_offset_sum", consumergroup="half", **topic), READ)
    expect("members", series.get("kafka_consumergroup_members", consumergroup="half"), 1)
    expect("stable groups", series.get("kafka_server_group_coordinator_metrics_state_stable_classic_group_count"), 1)
    groups = "kafka_server_group_coordinator_metrics"
    expect("consumer groups", series.get(f"{groups}_protocol_consumer_group_count"), 1)
    expect("stable consumer groups", series.get(f"{groups}_state_stable_consumer_group_count"), 1)
    expect("rebalances of consumer groups", series.get(f"{groups}_consumer_group_rebalance_count"), 1)
    expect("offset commits", series.get(f"{groups}_offset_commit_count"), 3)
    expect("unreadable partitions", series.get(f"{groups}_state_failed_num_partitions"), 0)
    for state in ("CompleteCommit", "Ongoing"):
        expect(f"transactional ids in {state}", series.get("klamm_transactional_ids", state=state), 1)
    expect("refused partitions of transactions",
           series.get("kafka_server_addpartitionstotxnmanager_verificationfailurerate_count_total"), 0)
    expect("late transactions", series.get("kafka_server_replicamanager_partitionswithlatetransactionscount"), 0)
    expect("state of the broker's registration",
           series.get("kafka_controller_kafkacontroller_brokerregistrationstate", broker="1"), 30)
    expect("leaders", series.get("kafka_server_replicamanager_leadercount"),
           series.get("kafka_controller_kafkacontroller_globalpartitioncount"))
    expect("state", series.get("kafka_server_kafkaserver_brokerstate"), 3)
    for name in ("kafka_server_replicamanager_underreplicatedpartitions", "kafka_log_logmanager_offlinelogdirectorycount",
                 "kafka_server_brokertopicmetrics_failedproducerequests_total"):
        expect(name, series.get(name), 0)
    requests = series.sum("kafka_network_requestmetrics_requests_total", request="Produce")
    expect("timed produces", series.get("kafka_network_requestmetrics_totaltimems_count_total", request="Produce"), requests)
    total = series.get("kafka_network_requestmetrics_totaltimems", request="Produce", quantile="0.99")
    local = series.get("kafka_network_requestmetrics_localtimems", request="Produce", quantile="0.50")
    if not 0 < local <= total < 60_000:
        faults.append(f"a produce takes {local} ms of {total} ms")
    if series.sum("kafka_server_socket_server_metrics_connection_count", listener="PLAINTEXT") < 3:
        faults.append("fewer connections than clients")
    return faults


def compare_log(log):
    """Every line is an object, those before the settings were read too."""
    faults = []
    for line in log.splitlines():
        try:
            entry = json.loads(line)
        except ValueError:
            faults.append(f"no JSON: {line}")
            continue
        if not {"timestamp", "level", "logger", "message"} <= entry.keys() <= {"timestamp", "level", "logger", "message", "fields"}:
            faults.append(f"other fields: {line}")
    if not any("Kafka Server started" in line for line in log.splitlines()):
        faults.append("the log does not say that the server has started")
    return faults


def judge_klamm():
    port = free_port()
    os.environ["KLAMM_LOG_FORMAT"] = "json"
    with Dev([f"klamm.http.listener=127.0.0.1:{port}"]) as broker:
        url = f"http://127.0.0.1:{port}"
        work = Work(broker.bootstrap)
        faults = [f"{path} answers {get(url + path)[:3:2]}" for path in ("/livez", "/healthz", "/readyz")
                  if get(url + path)[0] != 200]
        status, kind, text = get(url + "/metrics", OPENMETRICS)
        assert status == 200 and kind.startswith("application/openmetrics-text"), (status, kind)
        series = Series(parse_openmetrics(text))
        status, kind, text = get(url + "/metrics")
        assert status == 200 and kind.startswith("text/plain"), (status, kind)
        plain = Series(parse_prometheus(text))
        faults += [f"only one format has {name}" for name in sorted(set(series.labels) ^ set(plain.labels))]
        begin = time.monotonic()
        for dialect, other in (("a", "kafka_consumergroup_lag"), ("e", "kafka_log_log_size")):
            if other in get(f"{url}/metrics?dialect={dialect}")[2]:
                faults.append(f"dialect {dialect} has {other}")
        for kind in (None, OPENMETRICS):
            text = get(f"{url}/metrics?dialect=d", kind)[2]
            found = Series((parse_openmetrics if kind else parse_prometheus)(text))
        faults += compare_beans(found) + compare_bean_values(found)
        print(f"looks in {(time.monotonic() - begin) * 1000:.0f} ms")
        faults += compare_names(series) + compare_values(series)
        work.close()
        faults += compare_log(broker.log())
    return faults


@contextlib.contextmanager
def kafka_with_exporter(rules: str) -> Iterator[tuple[str, str]]:
    """Its address and that of its metrics."""
    metrics = free_port()
    agent = f"-javaagent:{os.environ['EXPORTER']}={metrics}:{rules}"
    program = dataclasses.replace(KAFKA, options=("-Xmx512M", agent))
    with (tempfile.TemporaryDirectory(prefix="kafka-metrics-") as home,
          Cluster(pathlib.Path(home), [1], [1], {1: program}) as cluster):
        yield cluster.bootstrap, f"http://localhost:{metrics}/metrics"


def record(rules: str) -> Series:
    """What Kafka has after the same work."""
    with kafka_with_exporter(rules) as (bootstrap, page):
        work = Work(bootstrap)
        series = Series(parse_openmetrics(get(page, OPENMETRICS)[2]))
        work.close()
    return series


def without_rules() -> str:
    file = pathlib.Path(tempfile.mkdtemp(prefix="exporter-")) / "rules.yml"
    file.write_text("{}\n")
    return str(file)


def keep(file: pathlib.Path, names: dict[str, Any]) -> None:
    lines = ",\n".join(f"{json.dumps(name)}: {json.dumps(entry)}" for name, entry in names.items())
    file.write_text("{\n" + lines + "\n}\n")
    print(f"{len(names)} names kept")


def compare_rates() -> int:
    """A minute of load, one with a quarter of it, and one without any; scraped as Prometheus does by default."""
    port, name = free_port(), "kafka_server_BrokerTopicMetrics"
    settings = [f"klamm.http.listener=127.0.0.1:{port}", "klamm.metrics.dialects=d"]
    faults = 0
    with kafka_with_exporter(without_rules()) as (bootstrap, page), Dev(settings) as broker:
        pages = [page, f"http://127.0.0.1:{port}/metrics"]
        producers = [KafkaProducer(bootstrap_servers=each) for each in (bootstrap, broker.bootstrap)]
        # Klamm's rates begin with the first scrape.
        for each in pages:
            get(each)
        for second in range(180):
            for producer in producers:
                for _ in range((40, 10, 0)[second // 60]):
                    producer.send("orders", b"x" * 100, partition=0)
                producer.flush()
            time.sleep(1)
            if second % 15 == 14:
                found = [Series(parse_prometheus(get(page)[2])) for page in pages]
                rates = [[series.get(f"{name}_{minutes}MinuteRate", name="MessagesInPerSec", topic="orders")
                          for minutes in ("One", "Five", "Fifteen")] for series in found]
                is_wrong = any(abs(his - ours) > 0.15 * max(his, ours) + 0.5 for his, ours in zip(*rates, strict=True))
                faults += is_wrong
                print(f"{second + 1:4} s  Kafka {[round(rate, 2) for rate in rates[0]]}"
                      f"  Klamm {[round(rate, 2) for rate in rates[1]]}{'  WRONG' if is_wrong else ''}")
    return 1 if faults else 0


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--record", metavar="RULES")
    parser.add_argument("--record-beans", action="store_true")
    parser.add_argument("--rates", action="store_true")
    arguments = parser.parse_args()
    if arguments.record:
        return keep(NAMES, described(record(arguments.record)))
    if arguments.record_beans:
        return keep(BEANS, beans(record(without_rules())))
    if arguments.rates:
        return compare_rates()
    faults = judge_klamm()
    for fault in faults:
        print(fault)
    print("metrics: " + (f"{len(faults)} faults" if faults else "all well"))
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
