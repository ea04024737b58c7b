"""Kafka Connect copies the lines of a growing file into a topic exactly once, while its workers are killed.

Two workers of Kafka Connect, distributed and with `exactly.once.source.support`, run Kafka's own connector for files.
Lines are appended in parts. In the middle of each part the worker with the task is killed and started again. At the end a
`read_committed` consumer gets every line once and in order.

    run.sh             three brokers of Klamm
    run.sh --kill      a broker is killed and started as well
    run.sh --kafka     one of the brokers is Kafka 4.4.0
    run.sh --secure    SASL_SSL on all listeners; the workers have only the rights that Kafka documents
"""
import argparse
import functools
import json
import os
import pathlib
import random
import subprocess
import urllib.error
import urllib.request
from typing import Any

from confluent_kafka import Consumer, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

import applications
import dataset
import secured
from nodes import Cluster, free_port
from topic_values import topic_values
from wait import wait_for

JAVA = ["java", "-Xmx256M", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=info",
        "-cp", f"{os.environ['CONNECT']}/*", "org.apache.kafka.connect.cli.ConnectDistributed"]
WORKER = """\
bootstrap.servers={bootstrap}
group.id=connect
listeners=HTTP://127.0.0.1:{port}
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.storage.StringConverter
config.storage.topic=connect-configs
offset.storage.topic=connect-offsets
offset.storage.partitions=3
status.storage.topic=connect-status
exactly.once.source.support=enabled
scheduled.rebalance.max.delay.ms=0
session.timeout.ms=6000
heartbeat.interval.ms=1000
plugin.discovery=service_load
plugin.path={plugins}
"""
RIGHTS = ("Read Group connect", *(f"Read,Write,Create Topic connect-{name}" for name in ("configs", "offsets", "status")),
          "Write,Describe TransactionalId connect-cluster-connect", "Write Topic lines",
          "Write,Describe TransactionalId connect-lines-0")
# Number of parts, each with a kill, and of lines in a part.
PARTS, LINES = 4, 5000
# Maximum number of seconds until the connector works after a start or a kill.
PATIENCE = 240


class Worker:
    """A process of Kafka Connect."""

    def __init__(self, home: pathlib.Path, number: int, cluster: Cluster) -> None:
        self.port, self.log = free_port(), home / f"worker-{number}.log"
        self.properties = home / f"worker-{number}.properties"
        login = [line for prefix in ("", "producer.", "consumer.", "admin.")
                 for line in secured.lines(cluster.login(applications.USER).java(), prefix)]
        self.properties.write_text(
            WORKER.format(bootstrap=cluster.bootstrap, port=self.port, plugins=os.environ["CONNECT"]) + "\n".join(login))
        self.start()

    def start(self) -> None:
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen([*JAVA, str(self.properties)], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def ask(self, path: str, body: dict[str, str] | None = None) -> Any:
        """The answer of the REST interface, `None` while there is none."""
        request = urllib.request.Request(f"http://127.0.0.1:{self.port}{path}", method="PUT" if body else "GET",
                                         data=json.dumps(body).encode() if body else None,
                                         headers={"Content-Type": "application/json"})
        try:
            with urllib.request.urlopen(request, timeout=60) as answer:
                return json.load(answer)
        except (urllib.error.URLError, OSError):
            return None

    def runs_task(self) -> bool:
        """Whether this worker runs the connector's only task."""
        status = self.ask("/connectors/lines/status") or {}
        return any(task["state"] == "RUNNING" and task["worker_id"] == f"127.0.0.1:{self.port}"
                   for task in status.get("tasks", []))


def has_written(consumer: Consumer, some: int) -> bool:
    return consumer.get_watermark_offsets(TopicPartition("lines", 0), timeout=10)[1] > some


def committed(cluster: Cluster) -> list[str]:
    return topic_values(cluster.bootstrap, "lines", 1, security=cluster.login().librdkafka())[0]


def run(arguments: argparse.Namespace, home: pathlib.Path) -> None:
    lines = [line for _, line in dataset.load()[:PARTS * LINES]]
    source = home / "lines.csv"
    source.touch()
    with applications.brokers(arguments, home) as cluster:
        admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0, **cluster.login().librdkafka()})
        admin.create_topics([NewTopic("lines", 1, 3)])["lines"].result()
        applications.give_rights(cluster, *RIGHTS)
        workers: list[Worker] = []
        try:
            workers += (Worker(home, number, cluster) for number in range(2))
            copy(lines, source, cluster, workers, arguments)
        finally:
            for worker in workers:
                worker.kill()
    print(f"connect: {len(lines)} lines were copied exactly once")


def copy(lines: list[str], source: pathlib.Path, cluster: Cluster, workers: list[Worker],
         arguments: argparse.Namespace) -> None:
    chance = random.Random(arguments.seed)
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "unused", "log_level": 0,
                         **cluster.login().librdkafka()})
    connector = {"connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector", "tasks.max": "1",
                 "file": str(source), "topic": "lines", "batch.size": "50", "exactly.once.support": "required"}
    wait_for("the connector is created", lambda: workers[0].ask("/connectors/lines/config", connector),
             PATIENCE)
    for part in range(PARTS):
        at_work = wait_for("the task runs", lambda: next((one for one in workers if one.runs_task()), None),
                           PATIENCE)
        some = part * LINES + chance.randrange(LINES // 2)
        with open(source, "a") as file:
            file.writelines(f"{line}\n" for line in lines[part * LINES:(part + 1) * LINES])
        wait_for(f"{some} lines are written", functools.partial(has_written, consumer, some), PATIENCE, KafkaException)
        at_work.kill()
        if arguments.kill:
            applications.kill_one(cluster, chance)
        print(f"  killed after {len(committed(cluster))} lines", flush=True)
        at_work.start()
    wait_for("all lines are committed", lambda: len(committed(cluster)) >= len(lines), PATIENCE)
    found = committed(cluster)
    repeated = len(found) - len(set(found))
    assert found == lines, f"{len(found)} of {len(lines)} lines, {repeated} of them repeated"


if __name__ == "__main__":
    applications.main(__doc__, run)
