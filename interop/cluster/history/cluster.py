"""Three brokers and one or three controllers, connected through `Links`, and the faults of a plan."""
import dataclasses
import pathlib
import signal
import threading
import time

import nodes
from administration import allow
from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient, NewTopic, TopicMetadata
from connection import Connection
from jvm import FRUGAL
from nodes import KAFKA, KLAMM
from secured import Security
from wait import wait_for

from links import Links
from operations import Recorder
from plan import BROKERS, Fault

# Kafka's defaults, in milliseconds. On few cores nodes starve, so the suite multiplies them.
TIMEOUTS = {"broker.session.timeout.ms": 9_000, "initial.broker.registration.timeout.ms": 60_000,
            "controller.quorum.fetch.timeout.ms": 2_000, "controller.quorum.request.timeout.ms": 2_000,
            "controller.quorum.election.timeout.ms": 1_000}
SETTINGS = (
    "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,BETWEEN:PLAINTEXT,CONTROLLER:PLAINTEXT", "min.insync.replicas=2",
    "replica.lag.time.max.ms=10000", "offsets.topic.num.partitions=3", "offsets.topic.replication.factor=3",
    "transaction.state.log.num.partitions=3", "transaction.state.log.replication.factor=3",
    "transaction.state.log.min.isr=2", "auto.create.topics.enable=false", "num.io.threads=2",
    "log.cleaner.dedupe.buffer.size=2097152")
TOPIC, PARTITIONS = "history", 6
# Of all clients in a secured cluster.
USER = "writer"
# Segments are rolled, closed and recovered often.
TOPIC_CONFIG = {"min.insync.replicas": "2", "segment.ms": "60000", "segment.index.bytes": "65536"}
# Maximum number of seconds until a cluster without faults has all replicas in sync.
RECOVERY = 240
# Maximum number of seconds until a node has started. After a kill, a broker is registered only when the session of its
# previous process has ended, and when no link to the active controller is cut.
START = 360
PROGRAMS = {"klamm": dataclasses.replace(KLAMM, patience=START),
            "kafka": dataclasses.replace(KAFKA, options=("-Xmx256M", "-Xms64M", *FRUGAL), patience=START)}


class Cluster(nodes.Cluster):
    """`names` are the programs of the nodes, from node 1 on. Brokers may be controllers too."""

    MORE_LISTENERS = ("BETWEEN",)

    def __init__(self, home: pathlib.Path, controllers: tuple[int, ...], names: list[str], factor: int,
                 recorder: Recorder, is_secure: bool) -> None:
        self.recorder, self.is_over, self.links = recorder, threading.Event(), Links(self.pids)
        settings = [*SETTINGS, *(f"{name}={value * factor}" for name, value in TIMEOUTS.items())]
        between = dict.fromkeys(BROKERS, ("inter.broker.listener.name=BETWEEN",))
        programs = {node: PROGRAMS[name] for node, name in enumerate(names, 1)}
        super().__init__(home, BROKERS, controllers, programs, settings, between,
                         security=Security(home / "certificates") if is_secure else None)

    def pids(self) -> dict[int, int]:
        return {number: node.process.pid for number, node in self.nodes.items() if node.is_running()}

    def forwarded(self, node: int, port: int) -> int:
        return self.links.serve(node, port)

    def admin(self) -> AdminClient:
        return AdminClient({"bootstrap.servers": self.bootstrap, "log_level": 0, **self.login().librdkafka()})

    def give_rights(self) -> None:
        with Connection(self.nodes[1].bootstrap, login=self.login()) as admin:
            allow(admin, USER, f"Read,Write Topic {TOPIC}", "Read Group group-*", "Describe Group unused",
                  "Write TransactionalId writer-*")

    def create_topic(self) -> None:
        admin = self.admin()
        admin.create_topics([NewTopic(TOPIC, PARTITIONS, 3, config=TOPIC_CONFIG)], request_timeout=60)[TOPIC].result()
        self.wait_until_in_sync()

    def wait_until_in_sync(self) -> None:
        admin = self.admin()

        def is_in_sync() -> bool:
            state = str({name: describe(topic) for name, topic in admin.list_topics(timeout=10).topics.items()})
            assert "!" not in state and TOPIC in state, state
            return True

        wait_for("all replicas are in sync after the last fault", is_in_sync, RECOVERY, (AssertionError, KafkaException))

    def apply(self, fault: Fault) -> None:
        """Begins the fault, waits, and undoes it. Returns when killed nodes run again."""
        if fault.action == "restart":
            for node in fault.nodes:
                self.restart(node)
        elif fault.action == "kill":
            self.kill_at_once(fault.nodes)
            self.is_over.wait(fault.seconds)
            self.start(*fault.nodes)
        elif fault.action == "pause":
            self.signal(fault.nodes, signal.SIGSTOP)
            self.is_over.wait(fault.seconds)
            self.signal(fault.nodes, signal.SIGCONT)
        else:
            self.links.cut(fault.links)
            self.is_over.wait(fault.seconds)
            self.links.restore(fault.links)

    def kill_at_once(self, nodes: tuple[int, ...]) -> None:
        """The first is not dead before the last gets its signal."""
        self.signal(nodes, signal.SIGKILL)
        for node in nodes:
            self.nodes[node].process.wait()

    def signal(self, nodes: tuple[int, ...], number: int) -> None:
        for node in nodes:
            self.nodes[node].process.send_signal(number)

    def dump_threads(self) -> None:
        """Every node writes its threads to its log; those of Klamm also list the requests that wait for a response."""
        self.signal(tuple(self.nodes), signal.SIGQUIT)
        time.sleep(3)

    def restart(self, node: int) -> None:
        try:
            self.nodes[node].stop()
        except RuntimeError:
            # With a link cut, a broker cannot hand over its partitions. The node was killed.
            self.nodes[node].process.wait()
            self.recorder.add("fault", "plan", self.recorder.now(), result="info", detail=f"{node} did not stop")
        self.start(node)

    def close(self) -> None:
        self.is_over.set()
        self.kill()
        self.links.close()


def describe(topic: TopicMetadata) -> list[str]:
    """The replicas in sync of each partition. `!` marks those that lack a leader or a replica."""
    return [f"{sorted(part.isrs)}{'' if part.leader > 0 and len(part.isrs) == 3 else '!'}"
            for part in topic.partitions.values()] or ["!"]


class Lane(threading.Thread):
    """Applies faults one after the other, none before its second."""

    def __init__(self, cluster: Cluster, faults: list[Fault], recorder: Recorder) -> None:
        super().__init__()
        self.cluster, self.faults, self.recorder = cluster, faults, recorder
        self.failure: Exception | None = None

    def run(self) -> None:
        began = time.monotonic()
        try:
            for fault in self.faults:
                if self.cluster.is_over.wait(max(0.0, began + fault.second - time.monotonic())):
                    return
                start = self.recorder.now()
                self.cluster.apply(fault)
                self.recorder.add("fault", "plan", start, detail=str(fault))
        except Exception as failure:
            self.failure = failure
