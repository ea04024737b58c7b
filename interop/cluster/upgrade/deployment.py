"""Clusters whose nodes change their version as docs/operations/production.md describes."""
import pathlib
import re
from collections.abc import Iterable

from confluent_kafka import KafkaException

from connection import Connection
from nodes import Cluster, free_port
from secured import Login
from sites import Site
from versions import NEW, OLD, SLOW_PAUSE, CommandFailed, Version
from wait import PATIENCE, wait_for

NODES = (1, 2, 3)
# Of most topics, including the internal ones. Each node then leads one partition.
PARTITIONS = 3
# Key types of FindCoordinator.
OF_GROUP, OF_TRANSACTION, OF_SHARE = range(3)


def settings(replicas: int) -> list[str]:
    """Replication as in the guide for production, and intervals that let the background work run in every stage."""
    in_sync = min(replicas, 2)
    lines = [f"default.replication.factor={replicas}", f"min.insync.replicas={in_sync}", "auto.create.topics.enable=false",
             "log.cleaner.backoff.ms=500", "log.cleaner.dedupe.buffer.size=4194304", "log.initial.task.delay.ms=500",
             "log.retention.check.interval.ms=1000", "group.share.heartbeat.interval.ms=1000",
             "group.share.min.heartbeat.interval.ms=1000"]
    for topic in ("transaction.state.log", "share.coordinator.state.topic"):
        lines += [f"{topic}.num.partitions={PARTITIONS}", f"{topic}.replication.factor={replicas}", f"{topic}.min.isr={in_sync}"]
    return [*lines, f"offsets.topic.num.partitions={PARTITIONS}", f"offsets.topic.replication.factor={replicas}"]


class Deployment(Cluster):
    """Nodes that are brokers and dynamic voters, each with a Schema Registry. `with` starts and kills them."""

    def __init__(self, home: pathlib.Path, numbers: tuple[int, ...], version: Version, cluster_id: str,
                 more_settings: Iterable[str] = ()) -> None:
        home.mkdir()
        self.registries = {number: f"http://127.0.0.1:{free_port()}" for number in numbers}
        own = {number: [f"klamm.schema.registry.listeners={url}"] for number, url in self.registries.items()}
        # A registry that starts with the first node creates the groups' topic while the other nodes are still fenced. That
        # node would then lead all its partitions, and coordinate all groups.
        shared = [*settings(len(numbers)), "controller.quorum.auto.join.enable=true", "klamm.schema.registry.lazy.start=true",
                  *more_settings]
        super().__init__(home, numbers, numbers, dict.fromkeys(numbers, version.program), shared, own, first=numbers[0])
        for number, node in self.nodes.items():
            node.cluster_id = cluster_id
            node.variables["KLAMM_STATUS_FILE"] = str(self.status_file(number))
        self.versions = dict.fromkeys(numbers, version)
        self.site = Site(self.bootstrap, Login(), len(numbers))

    def status_file(self, number: int) -> pathlib.Path:
        return self.home / f"{number}.status"

    def wait_until_formed(self) -> None:
        """The health check does not know about a node that has never joined."""
        def has_all_voters() -> bool:
            return len(self.versions[1].ask(self.bootstrap, "cluster quorum")["voters"]) == len(self.nodes)

        wait_for("all nodes are voters", has_all_voters, retried=CommandFailed, pause=SLOW_PAUSE)
        wait_for("all nodes are brokers", lambda: len(self.site.admin.list_topics(timeout=5).brokers) == len(self.nodes),
                 retried=KafkaException)
        self.versions[1].run(self.bootstrap, f"cluster health --wait {PATIENCE}s")

    def restart(self, number: int, version: Version) -> None:
        """Stops a node cleanly, starts this version on its data, and waits until the cluster is healthy."""
        node = self.nodes[number]
        status = self.status_file(number)
        # The only node of a cluster is never safe to stop.
        if len(self.nodes) > 1:
            wait_for(f"node {number} is safe to stop", lambda: "stop: safe" in status.read_text().splitlines(),
                     retried=FileNotFoundError)
        code = node.stop()
        assert code == 0, f"the {self.versions[number].name} node {number} has stopped with exit code {code}"
        # As systemd does, so that the next process is not judged by the status of this one.
        status.unlink(missing_ok=True)
        node.program = version.program
        self.versions[number] = version
        node.start()
        version.run(self.bootstrap, f"cluster health --wait {PATIENCE}s")

    def active_controller(self) -> int:
        def leader() -> int | None:
            found = NEW.ask(self.bootstrap, "cluster quorum")["leader"]
            return found if found in self.nodes else None

        return wait_for("a controller is active", leader, retried=CommandFailed, pause=SLOW_PAUSE)

    def give_controller_to_majority(self) -> None:
        """Restarts the active controller if no other node has its version. One of the others is then elected, so the two
        mixed stages of an upgrade have active controllers of different versions."""
        def is_of_majority() -> bool:
            active = self.active_controller()
            version = self.versions[active]
            if list(self.versions.values()).count(version) > 1:
                return True
            self.restart(active, version)
            return False

        wait_for("the active controller has the version of the majority", is_of_majority, 3 * PATIENCE)

    def spread_leaders(self) -> None:
        """Gives a restarted node its partitions back, which the controller would do only after minutes."""
        def are_preferred() -> bool:
            NEW.run(self.bootstrap, "kafka-leader-election --election-type preferred --all-topic-partitions")
            return all(it.leader == it.replicas[0] for topic in self.site.partitions().values() for it in topic)

        wait_for("the preferred replicas lead", are_preferred, retried=CommandFailed, pause=SLOW_PAUSE)

    def wait_until_all_lead(self, topic: str) -> None:
        """Without this check, a stage could pass although one version has done none of the work."""
        def leaders() -> set[int]:
            return {partition.leader for partition in self.site.partitions().get(topic, ())}

        wait_for(f"every node leads a partition of {topic}", lambda: leaders() == set(self.nodes))

    def wait_until_all_coordinate(self, key_type: int, keys: list[str]) -> None:
        def coordinators() -> set[int]:
            with Connection(self.nodes[1].bootstrap) as connection:
                answer = connection.ask("FindCoordinator", key_type=key_type, coordinator_keys=keys)
            return {coordinator.node_id for coordinator in answer.coordinators}

        wait_for(f"every node coordinates one of {keys}", lambda: coordinators() == set(self.nodes), pause=SLOW_PAUSE)

    def one_node_of_each_version(self) -> list[int]:
        numbers = {version: number for number, version in self.versions.items()}
        return [numbers[version] for version in (OLD, NEW) if version in numbers]

    def feature_levels(self) -> dict[str, str]:
        """The finalized ones. A later version may know more features, which are then at level 0."""
        printed = NEW.run(self.bootstrap, "kafka-features describe")
        levels = dict(re.findall(r"Feature: (\S+).*FinalizedVersionLevel: (\S+)", printed))
        assert "metadata.version" in levels, printed
        return {name: level for name, level in levels.items() if level != "0"}
