"""What a scenario works with: topics, a worker with sinks, and tables."""
import contextlib
import dataclasses
import functools
import itertools
import json
import pathlib
import queue
import random
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from confluent_kafka import Consumer, KafkaError, Message, Producer, TopicCollection, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic, OffsetSpec
from connect_workers import Worker, worker_settings
from interception import Matcher, Proxy, Request
from judge import PLUG_INS
from panics import panics_in
from tables import Lake, Table
from wait import PATIENCE, wait_for

Settings = Mapping[str, str]
JSON = "org.apache.kafka.connect.json.JsonConverter"
# A killed worker is replaced soon, and a task that stops has time to finish on a busy machine.
WORKER = {"session.timeout.ms": "2500", "consumer.session.timeout.ms": "2500", "heartbeat.interval.ms": "250",
          "consumer.heartbeat.interval.ms": "250", "offset.flush.interval.ms": "200", "key.converter": JSON,
          "value.converter": JSON, "key.converter.schemas.enable": "false", "value.converter.schemas.enable": "false",
          "task.shutdown.graceful.timeout.ms": "60000"}
SINK = {"connector.class": "org.apache.iceberg.connect.IcebergSinkConnector", "iceberg.catalog.type": "rest",
        "iceberg.tables.auto-create-enabled": "true", "iceberg.tables.evolve-schema-enabled": "true",
        "iceberg.control.commit.interval-ms": "200"}
UPSERTS = {"iceberg.tables.upsert-mode-enabled": "true"}
WITH_SCHEMAS = {"key.converter": JSON, "key.converter.schemas.enable": "true",
                "value.converter": JSON, "value.converter.schemas.enable": "true"}


def table_properties(properties: Mapping[str, object]) -> dict[str, str]:
    """The settings with which the sink gives these to a new table."""
    return {f"iceberg.tables.auto-create-props.{name}": str(value) for name, value in properties.items()}


def encoded(content: object) -> bytes | None:
    return content if content is None or isinstance(content, bytes) else json.dumps(content).encode()


class Broker:
    """The clients of the broker that all scenarios share."""

    def __init__(self, bootstrap: str, registry: str) -> None:
        self.bootstrap, self.registry = bootstrap, registry
        self.settings: dict[str, Any] = {"bootstrap.servers": bootstrap, "log_level": 0}
        self.admin = AdminClient(self.settings)

    def producer(self, more: Mapping[str, object] | None = None) -> Producer:
        return Producer(self.settings | {"enable.idempotence": True, "partitioner": "murmur2_random"} | dict(more or {}))

    def consumer(self, group: str) -> Consumer:
        return Consumer(self.settings | {"group.id": group, "enable.auto.commit": False, "enable.partition.eof": True,
                                         "fetch.wait.max.ms": 10})


class Topic:
    def __init__(self, broker: Broker, name: str, partitions: int) -> None:
        self.broker, self.name, self.partitions = broker, name, partitions
        self.create()

    def create(self) -> None:
        def is_created() -> bool:
            return self.broker.admin.create_topics([NewTopic(self.name, self.partitions, 1)])[self.name].result() is None

        wait_for(f"{self.name} is created", is_created, retried=Exception)
        self.producer = self.broker.producer()
        # The offset after the last record that a sink must store, for each partition.
        self.ends: dict[int, int] = {}

    def recreate(self) -> None:
        self.broker.admin.delete_topics([self.name])[self.name].result()
        self.create()

    def id(self) -> str:
        """In Kafka's spelling."""
        described = self.broker.admin.describe_topics(TopicCollection([self.name]))[self.name].result()
        return str(described.topic_id).replace("+", "-").replace("/", "_")

    def send(self, values: Iterable[object], producer: Producer | None = None, is_kept: bool = True) -> None:
        """The partitions take turns. Anything but bytes and None is written as JSON."""
        producer = self.producer if producer is None else producer
        for number, value in enumerate(values):
            producer.produce(self.name, encoded(value), partition=number % self.partitions,
                             on_delivery=self.note if is_kept else None)
        assert producer.flush(PATIENCE) == 0

    def send_with_keys(self, records: Iterable[tuple[object, object]]) -> None:
        for key, value in records:
            self.producer.produce(self.name, encoded(value), encoded(key), on_delivery=self.note)
        assert self.producer.flush(PATIENCE) == 0

    def note(self, error: KafkaError | None, record: Message) -> None:
        assert error is None, error
        self.ends[record.partition() or 0] = (record.offset() or 0) + 1

    def high_watermarks(self) -> dict[int, int]:
        asked = {TopicPartition(self.name, partition): OffsetSpec.latest() for partition in range(self.partitions)}
        return {it.partition: found.result().offset for it, found in self.broker.admin.list_offsets(asked).items()}

    def last(self) -> Message | None:
        return next(reversed(self.read(max(0, self.high_watermarks()[0] - 1))), None)

    def read(self, first: int = 0) -> list[Message]:
        """The records of the first partition."""
        with contextlib.closing(self.broker.consumer("reader")) as consumer:
            consumer.assign([TopicPartition(self.name, 0, first)])
            records = []
            while not (record := wait_for(f"{self.name} is read", lambda: consumer.consume(1, 1))[0]).error():
                records.append(record)
            return records


@dataclasses.dataclass
class Sink:
    stage: Stage
    name: str
    topic: Topic
    settings: dict[str, str]

    @property
    def table(self) -> Table:
        return Table(self.stage.lake, self.settings["iceberg.tables"])

    @functools.cached_property
    def group(self) -> Consumer:
        """It only reads the offsets."""
        return self.stage.stack.enter_context(contextlib.closing(self.stage.broker.consumer(f"connect-{self.name}")))

    def configure(self, changes: Settings) -> None:
        self.settings |= changes
        path = f"/connectors/{self.name}/config"
        # A worker refuses requests while its group rebalances.
        status, body = wait_for(f"{self.name} is configured", lambda: settled(self.stage.worker.call("PUT", path, self.settings)))
        assert status in (200, 201), body

    def command(self, method: str, verb: str) -> None:
        path = f"/connectors/{self.name}/{verb}"
        status, body = wait_for(f"{verb} {self.name}", lambda: settled(self.stage.worker.call(method, path)))
        assert status < 300, body

    def stop(self) -> None:
        self.command("PUT", "stop")
        wait_for(f"{self.name} has stopped", lambda: not self.stage.worker.tasks(self.name))
        # The status loses a task at once, although that may still commit. It leaves its group last.
        group = f"connect-{self.name}"
        describe = self.stage.broker.admin.describe_consumer_groups
        wait_for(f"the tasks of {self.name} have ended", lambda: not describe([group])[group].result().members)

    def status(self) -> Any:
        return self.stage.worker.call("GET", f"/connectors/{self.name}/status?warnings=true")[1]

    def troubles(self) -> list[str]:
        """The warnings of the tasks, and the causes of their restarts."""
        tasks = self.status().get("tasks", [])
        return [str(text) for task in tasks for text in (*task.get("warnings", []), task.get("trace")) if text]

    def failure(self) -> str:
        return "\n".join(task["trace"] for task in self.stage.worker.tasks(self.name) if task["state"] == "FAILED")

    def wait[T](self, what: str, holds: Callable[[], T | None], seconds: float = PATIENCE) -> T:
        """Fails soon if a task does. The status is read rarely, because that keeps an unoptimised worker busy."""
        attempts = itertools.count(1)

        def checked() -> T | None:
            if not (found := holds()) and next(attempts) % 50 == 0:
                assert not (trace := self.failure()), f"{self.name} has failed: {trace}"
            return found

        try:
            return wait_for(f"{what} ({self.name})", checked, seconds, pause=0.02)
        except AssertionError as error:
            error.add_note(f"The status is {self.status()}.")
            raise

    def lag(self) -> int:
        ends = self.topic.ends
        committed = self.group.committed([TopicPartition(self.topic.name, partition) for partition in ends], PATIENCE)
        return sum(max(0, ends[it.partition] - max(0, it.offset)) for it in committed)

    def settle(self, seconds: float = PATIENCE) -> None:
        """Waits for the group's offsets, which promise that the table is complete."""
        self.wait("the group has no lag", lambda: self.lag() == 0, seconds)

    def catch(self, matches: Matcher, cause: Callable[[], object]) -> Request:
        """Returns the first matching request after the cause has begun. The sink waits for its response."""
        trap = self.stage.proxy.trap(matches)
        cause()
        return self.caught(trap)

    def caught(self, trap: queue.SimpleQueue[Request]) -> Request:
        return self.wait("the proxy has caught a request", lambda: None if trap.empty() else trap.get())


def settled(response: tuple[int, Any]) -> tuple[int, Any] | None:
    return None if response[0] in (409, 500) else response


@dataclasses.dataclass
class Stage:
    """The name of the scenario is the namespace of its tables, and the prefix of its topics and connectors."""
    name: str
    home: pathlib.Path
    broker: Broker
    lake: Lake
    chance: random.Random
    # It ends the scenario's processes.
    stack: contextlib.ExitStack
    workers: list[Worker] = dataclasses.field(default_factory=list)

    @functools.cached_property
    def proxy(self) -> Proxy:
        """All sinks reach the catalog through it."""
        return self.stack.enter_context(Proxy(self.lake.catalog.port))

    @property
    def worker(self) -> Worker:
        """The newest one."""
        return self.workers[-1] if self.workers else self.add_worker().start()

    def add_worker(self, jars: str | None = None, more: Settings | None = None) -> Worker:
        """A member of the scenario's group that does not run yet. With `jars` it is Java's, and has Apache's sink."""
        own = {"plugin.path": str(PLUG_INS)} if jars else {}
        settings = worker_settings(self.broker.bootstrap, f"{self.name}-workers") | WORKER | own | dict(more or {})
        self.workers.append(worker := Worker(self.home, f"worker-{len(self.workers)}", settings, jars))
        self.stack.push(worker)
        return worker

    def beside(self, name: str) -> Stage:
        """One with its own names and workers."""
        (self.home / name).mkdir()
        return dataclasses.replace(self, name=f"{self.name}_{name}", home=self.home / name, workers=[])

    def crash(self) -> None:
        self.worker.kill()
        self.worker.start()

    def topic(self, name: str, partitions: int = 1) -> Topic:
        return Topic(self.broker, f"{self.name}-{name}", partitions)

    def table(self, name: str) -> Table:
        return Table(self.lake, f"{self.name}.{name}")

    def sink(self, table: str, topic: Topic, *more: Mapping[str, str | None]) -> Sink:
        """Creates a connector for the table. None removes one of the usual settings."""
        catalog = self.lake.catalog.settings(self.proxy.server_port)
        settings: dict[str, str | None] = {"topics": topic.name, "iceberg.tables": self.table(table).name, **SINK,
                                           **{f"iceberg.catalog.{name}": value for name, value in catalog.items()}}
        for changes in more:
            settings |= changes
        sink = Sink(self, f"{self.name}-{table}", topic, {})
        sink.configure({name: value for name, value in settings.items() if value is not None})
        return sink

    def check_logs(self) -> None:
        for worker in self.workers:
            assert not (panics := panics_in(worker.log())), panics

    def say(self, text: str) -> None:
        print(f"{self.name}: {text}", flush=True)
