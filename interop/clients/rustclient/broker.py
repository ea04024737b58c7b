"""The broker of a run, with a second listener behind a proxy that notes requests."""
import contextlib
import dataclasses
import os
import pathlib
import socket
import threading
from collections.abc import Iterator

from confluent_kafka import Producer

import served
from administration import create_topics, new_topic
from connection import Connection
from nodes import FEW_PARTITIONS, KAFKA, KLAMM, Cluster
from relay import carry
from topic_values import topic_values
from wait import PATIENCE

SETTINGS = (*FEW_PARTITIONS, "auto.create.topics.enable=false", "inter.broker.listener.name=PLAINTEXT",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,PROXIED:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "group.min.session.timeout.ms=3000", "group.consumer.min.session.timeout.ms=3000",
            "group.consumer.min.heartbeat.interval.ms=300", "group.consumer.heartbeat.interval.ms=300")
# librdkafka logs a line for each client that asks Kafka which metrics it wants.
NO_PUSH = {"enable.metrics.push": "false"}


class Proxy:
    """Forwards connections to the port `target`."""

    def __init__(self, target: int) -> None:
        self.target = target
        self.entrance = socket.create_server(("127.0.0.1", 0))
        self.port: int = self.entrance.getsockname()[1]
        # API key and size of each request.
        self.requests: list[tuple[int, int]] = []
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            near, far = self.entrance.accept()[0], socket.create_connection(("127.0.0.1", self.target))
            threading.Thread(target=self.forward, args=(near, far), daemon=True).start()
            threading.Thread(target=carry, args=(far, near), daemon=True).start()

    def forward(self, near: socket.socket, far: socket.socket) -> None:
        with contextlib.suppress(OSError), near, near.makefile("rb") as frames:
            while size := frames.read(4):
                frame = size + frames.read(int.from_bytes(size))
                self.requests.append((int.from_bytes(frame[4:6]), len(frame)))
                far.sendall(frame)


class Broker(Cluster):
    """One node of Klamm, or of Kafka with the plugin StoredMetrics."""

    MORE_LISTENERS = ("PROXIED",)

    def __init__(self, home: pathlib.Path, is_kafka: bool) -> None:
        self.metrics_file = home / "pushed.jsonl"
        # The class path is this value and "/*".
        os.environ["BROKER_WITH_PLUGIN"] = f"{os.environ['JAVA_PROGRAMS']}:{os.environ['INTEROP_BROKER']}"
        program = dataclasses.replace(KAFKA, jars="BROKER_WITH_PLUGIN") if is_kafka else KLAMM
        plugin = ("metric.reporters=StoredMetrics", f"stored.metrics.file={self.metrics_file}") if is_kafka else ()
        super().__init__(home, [1], [1], {1: program}, [*SETTINGS, *plugin])

    def forwarded(self, node: int, port: int) -> int:
        if port != self.ports[node]["PROXIED"]:
            return port
        self.proxy = Proxy(port)
        return self.proxy.port

    def settings(self, more: dict[str, object] | None = None) -> dict[str, object]:
        """Those of a client."""
        return {"bootstrap.servers": self.bootstrap, **NO_PUSH, **(more or {})}

    def create(self, partitions: int, *topics: str) -> None:
        with Connection(self.bootstrap) as connection:
            create_topics(connection, *(new_topic(topic, partitions) for topic in topics))

    def values(self, topic: str, partitions: int, isolation: str = "read_committed") -> list[list[str]]:
        return topic_values(self.bootstrap, topic, partitions, isolation, NO_PUSH)

    def ends(self, topic: str, partitions: int) -> list[int]:
        with Connection(self.bootstrap) as connection:
            return [served.list_offset(connection, topic, index, served.LATEST)[0] for index in range(partitions)]

    @contextlib.contextmanager
    def load(self, topic: str, partitions: int) -> Iterator[None]:
        """Meanwhile librdkafka writes 0, 1, 2 and so on to the partitions in turn, up to 1,000 records per second. The key
        is the partition."""
        producer, is_over = Producer(self.settings({"enable.idempotence": True})), threading.Event()

        def write() -> None:
            count = 0
            while not is_over.wait(0.02):
                for number in range(count, count := count + 20):
                    producer.produce(topic, str(number), str(number % partitions), number % partitions)
                producer.poll(0)

        writer = threading.Thread(target=write)
        writer.start()
        try:
            yield
        finally:
            is_over.set()
            writer.join()
        assert producer.flush(PATIENCE) == 0
