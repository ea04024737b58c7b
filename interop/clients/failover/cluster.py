"""A cluster of three Kafka brokers, each with its own host name, and the steps that scenarios apply to them."""
import concurrent.futures
import dataclasses
import pathlib
import time
from collections.abc import Callable
from typing import Self

import confluent_kafka
from confluent_kafka.admin import AdminClient, ClusterMetadata, NewTopic, TopicMetadata
from jvm import FRUGAL
from nodes import KAFKA, Node, free_port, server_properties
from wait import wait_for

# Broker ids by the names that steps use. No step changes broker 1, which is also the controller.
ROLES = {"leader": 2, "follower": 3, "coordinator": 3}
OFFSETS_TOPIC, OFFSETS_PARTITIONS = "__consumer_offsets", 3
SETTINGS = (f"offsets.topic.num.partitions={OFFSETS_PARTITIONS}", "offsets.topic.replication.factor=3",
            "auto.create.topics.enable=false", "auto.leader.rebalance.enable=false", "num.network.threads=2",
            "num.io.threads=2", "log.cleaner.dedupe.buffer.size=2097152", "connections.max.idle.ms=8000")
PROGRAM = dataclasses.replace(KAFKA, options=(
    "-Xmx256M", "-Xms64M", *FRUGAL, "-Dsun.net.inetaddr.ttl=0", "-Dsun.net.inetaddr.negative.ttl=0"))
# The partition that the broker `coordinator` leads.
OFFSETS_PARTITION = 0
# Size of the hosts file, padded with blanks.
HOSTS_BYTES = 1024


class Hosts:
    """The file that is /etc/hosts in this mount namespace."""

    def __init__(self, file: pathlib.Path) -> None:
        self.file = file
        self.addresses: dict[str, str] = {}

    def point(self, name: str, address: str | None) -> None:
        """Sets the address of a name, or removes the name."""
        self.addresses.pop(name, None)
        if address:
            self.addresses[name] = address
        lines = [f"{address} {name}\n" for name, address in self.addresses.items()]
        text = "".join(["127.0.0.1 localhost\n", *lines]).ljust(HOSTS_BYTES - 1) + "\n"
        # One write of constant length, so that readers never see an empty or partial file.
        with open(self.file, "r+b", buffering=0) as file:
            file.write(text.encode())


class Broker(Node):
    """A broker of the cluster. `do` queues a step of a scenario."""

    def __init__(self, number: int, home: pathlib.Path, controller: int, hosts: Hosts) -> None:
        self.number, self.home, self.controller, self.hosts = number, home, controller, hosts
        self.name = f"broker-{number}.test"
        super().__init__(home, number, 0, PROGRAM)
        self.address = f"127.0.0.{10 + number}"
        self.move_port()
        self.name_host()
        # One thread, so that a start waits for the stop before it.
        self.steps = concurrent.futures.ThreadPoolExecutor(1)
        self.done: list[concurrent.futures.Future[object]] = []

    def move_port(self) -> None:
        self.port = free_port()
        listeners, advertised = ({"PLAINTEXT": f"{host}:{self.port}"} for host in (self.address, self.name))
        controller = {"CONTROLLER": f"127.0.0.1:{self.controller}"}
        if self.number == 1:
            listeners |= controller
        self.properties.write_text(server_properties(
            self.number, listeners, {1: controller["CONTROLLER"]}, [self.home / f"data-{self.number}"], SETTINGS, advertised))

    @property
    def bootstrap(self) -> str:
        return f"{self.name}:{self.port}"

    # Steps, with `start`, `stop`, `kill`, `pause` and `resume` of `Node`.

    def unname(self) -> None:
        self.hosts.point(self.name, None)

    def name_host(self) -> None:
        self.hosts.point(self.name, self.address)

    def move(self) -> None:
        """Gives the broker another address and port, which it uses after its next start."""
        network, host = self.address.rsplit(".", 1)
        self.address = f"{network}.{int(host) + 10}"
        self.move_port()
        self.name_host()

    def do(self, step: str) -> None:
        self.done.append(self.steps.submit(getattr(self, {"name": "name_host"}.get(step, step))))

    def restore(self) -> None:
        """Undoes the steps: the broker runs and its name has an address."""
        self.name_host()
        if self.is_running():
            self.resume()
        else:
            self.start()

    def wait(self) -> None:
        """Waits until all queued steps are done; raises the error of a failed one."""
        done, self.done = self.done, []
        for step in done:
            step.result()

    def end(self) -> None:
        """Kills the broker, also when a queued step is just starting it."""
        while True:
            if self.is_running():
                self.kill()
            if all(step.cancel() or step.done() for step in self.done) and not self.is_running():
                return
            time.sleep(0.05)


class Cluster:
    """Context manager: three running brokers, which are killed at the end."""

    def __init__(self, home: pathlib.Path) -> None:
        self.hosts, controller = Hosts(home / "hosts"), free_port()
        self.brokers = {number: Broker(number, home, controller, self.hosts) for number in (1, 2, 3)}

    def __enter__(self) -> Self:
        try:
            for broker in self.brokers.values():
                broker.format()
            self.settle()
            self.create(OFFSETS_TOPIC, [[3, 2, 1], [2, 1, 3], [1, 3, 2]], {"cleanup.policy": "compact"})
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        for broker in self.brokers.values():
            broker.end()

    @property
    def bootstrap(self) -> str:
        """Brokers 2 and 3 come first, since scenarios stop them."""
        return ",".join(self.brokers[number].bootstrap for number in (2, 3, 1))

    def broker(self, role: str) -> Broker:
        return self.brokers[ROLES[role]]

    def admin(self) -> AdminClient:
        return AdminClient({"bootstrap.servers": self.brokers[1].bootstrap, "log_level": 0})

    def create(self, topic: str, replicas: list[list[int]], config: dict[str, str]) -> None:
        new = NewTopic(topic, len(replicas), replica_assignment=replicas, config=config)
        admin = self.admin()
        admin.create_topics([new])[topic].result(30)
        self.wait_for(lambda metadata: topic in metadata.topics and is_healthy(metadata.topics[topic]))

    def settle(self) -> None:
        """Restores all brokers, waits until all replicas are in sync, and elects the preferred leaders."""
        for broker in self.brokers.values():
            broker.do("restore")
        for broker in self.brokers.values():
            broker.wait()
        self.wait_for(lambda metadata: len(metadata.brokers) == 3 and all(map(is_healthy, metadata.topics.values())))
        admin = self.admin()
        admin.elect_leaders(confluent_kafka.ElectionType.PREFERRED, None).result(30)
        self.wait_for(lambda metadata: all(map(has_preferred_leaders, metadata.topics.values())))

    def wait_for(self, holds: Callable[[ClusterMetadata], bool]) -> None:
        admin = self.admin()
        wait_for("the cluster is healthy", lambda: holds(admin.list_topics(timeout=30)), 90)


def is_healthy(topic: TopicMetadata) -> bool:
    parts = topic.partitions.values()
    return len(parts) > 0 and all(part.leader > 0 and set(part.isrs) == set(part.replicas) for part in parts)


def has_preferred_leaders(topic: TopicMetadata) -> bool:
    return is_healthy(topic) and all(part.leader == part.replicas[0] for part in topic.partitions.values())
