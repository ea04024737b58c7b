"""The command lines of both versions, against nodes of both versions."""
from connectors import CONNECTORS, Connectors
from deployment import PARTITIONS, Deployment
from ledger import read
from linked import NAME as LINK, RECORDS
from schemas import SUBJECT
from verdicts import require_equal
from versions import NEW, OLD, Version
from wait import PATIENCE, wait_for
from work_queue import GROUP, TOPIC
from workload import Workload

COMMANDS = "commands"
# A week, to which each change adds a millisecond.
RETENTION_MS = 604_800_000


class Commands(Workload):
    def __init__(self, cluster: Deployment, connectors: Connectors) -> None:
        self.cluster = cluster
        self.connect_urls = [f"http://{worker.id}" for worker in connectors.workers]
        cluster.site.create(COMMANDS, PARTITIONS)
        # The values that were written, by partition.
        self.values: list[list[str]] = [[] for _ in range(PARTITIONS)]
        self.retention_ms = RETENTION_MS

    def exercise(self) -> None:
        self.cluster.wait_until_all_lead(COMMANDS)
        for version in (OLD, NEW):
            for number in self.cluster.one_node_of_each_version():
                self.change(version, number)
                self.inspect(version, number)
            for url in self.connect_urls:
                self.expect(version, 1, f"connector list --connect-url {url}", *CONNECTORS)

    def expect(self, version: Version, number: int, command: str, *words: str) -> None:
        printed = version.run(self.cluster.nodes[number].bootstrap, command)
        missing = [word for word in words if word not in printed]
        assert not missing, f"the {version.name} klamm {command} does not print {missing}:\n{printed}"

    def change(self, version: Version, number: int) -> None:
        """Writes to the partition that this node leads, and changes a setting through it."""
        partition = next(it.id for it in self.cluster.site.partitions()[COMMANDS] if it.replicas[0] == number)
        value = f"{version.name}-{self.retention_ms}"
        self.expect(version, number, f"record produce {COMMANDS} {value} --partition {partition}")
        self.values[partition].append(value)
        self.retention_ms += 1
        self.expect(version, number, f"config set topic {COMMANDS} retention.ms={self.retention_ms}")
        wait_for("the setting has changed", self.has_last_setting)

    def has_last_setting(self) -> bool:
        return bool(self.cluster.site.topic_settings(COMMANDS)["retention.ms"] == str(self.retention_ms))

    def inspect(self, version: Version, number: int) -> None:
        self.expect(version, number, f"cluster health --wait {PATIENCE}s")
        self.expect(version, number, f"record consume {COMMANDS}", *self.all_values())
        self.expect(version, number, f"kafka-topics --describe --topic {COMMANDS}", f"PartitionCount: {PARTITIONS}")
        self.expect(version, number, f"group describe {GROUP}", TOPIC)
        self.expect(version, number, f"group jobs {GROUP}", "scheduled")
        self.expect(version, number, f"link describe {LINK}", RECORDS)
        self.expect(version, number, f"schema list --registry {self.cluster.registries[number]}", SUBJECT)

    def all_values(self) -> list[str]:
        return [value for values in self.values for value in values]

    def check(self, cluster: Deployment) -> None:
        require_equal(f"the records of {COMMANDS}", self.all_values(), [record.value for record in read(cluster.site, COMMANDS)])
