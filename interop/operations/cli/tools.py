"""The command lines of Klamm's tools and of Kafka's."""
import os
import pathlib
import subprocess

import jvm

TOOLS = "org.apache.kafka.tools"
CLASSES = {
    "kafka-acls": f"{TOOLS}.AclCommand",
    "kafka-delegation-tokens": f"{TOOLS}.DelegationTokenCommand",
    "kafka-topics": f"{TOOLS}.TopicCommand",
    "kafka-console-producer": f"{TOOLS}.ConsoleProducer",
    "kafka-console-consumer": f"{TOOLS}.consumer.ConsoleConsumer",
    "kafka-consumer-groups": f"{TOOLS}.consumer.group.ConsumerGroupCommand",
    "kafka-configs": f"{TOOLS}.ConfigCommand",
    "kafka-get-offsets": f"{TOOLS}.GetOffsetShell",
    "kafka-groups": f"{TOOLS}.GroupsCommand",
    "kafka-delete-records": f"{TOOLS}.DeleteRecordsCommand",
    "kafka-dump-log": f"{TOOLS}.DumpLogSegments",
    "kafka-leader-election": f"{TOOLS}.LeaderElectionCommand",
    "kafka-log-dirs": f"{TOOLS}.LogDirsCommand",
    "kafka-cluster": f"{TOOLS}.ClusterTool",
    "kafka-features": f"{TOOLS}.FeatureCommand",
    "kafka-metadata-quorum": f"{TOOLS}.MetadataQuorumCommand",
    "kafka-metadata-shell": "org.apache.kafka.shell.MetadataShell",
    "kafka-reassign-partitions": f"{TOOLS}.reassign.ReassignPartitionsCommand",
    "kafka-replica-verification": f"{TOOLS}.ReplicaVerificationTool",
    "kafka-broker-api-versions": f"{TOOLS}.BrokerApiVersionsCommand",
    "kafka-storage": "kafka.tools.StorageTool",
    "kafka-transactions": f"{TOOLS}.TransactionsCommand",
    "kafka-producer-perf-test": f"{TOOLS}.ProducerPerformance",
    "kafka-consumer-perf-test": f"{TOOLS}.ConsumerPerformance",
    "kafka-verifiable-producer": f"{TOOLS}.VerifiableProducer",
    "kafka-verifiable-consumer": f"{TOOLS}.VerifiableConsumer",
    "kafka-e2e-latency": f"{TOOLS}.EndToEndLatency",
    "kafka-client-metrics": f"{TOOLS}.ClientMetricsCommand",
    "kafka-console-share-consumer": f"{TOOLS}.consumer.ConsoleShareConsumer",
    "kafka-share-consumer-perf-test": f"{TOOLS}.ShareConsumerPerformance",
    "kafka-share-groups": f"{TOOLS}.consumer.group.ShareGroupCommand",
    "kafka-streams-application-reset": f"{TOOLS}.StreamsResetter",
    "kafka-streams-groups": f"{TOOLS}.streams.StreamsGroupCommand",
    "kafka-verifiable-share-consumer": f"{TOOLS}.VerifiableShareConsumer",
}
# Tools that are shell scripts, or start with one.
SCRIPTS = ("kafka-server-start", "kafka-server-stop", "kafka-broker-api-versions")


def environment(folder):
    """The same environment for all tools, independent of the user's."""
    return {"PATH": os.environ["PATH"], "HOME": str(folder), "LC_ALL": "C.UTF-8", "TZ": "UTC",
            "LOG_DIR": str(folder / "logs"), "KAFKA_HEAP_OPTS": "-Xmx512M -Xms64M",
            "KAFKA_JVM_PERFORMANCE_OPTS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xlog:disable"}


class Ours:
    """Links to the program, by the names of Kafka's scripts."""
    has_scripts = True

    def __init__(self, home):
        self.bin = home / "bin"
        klamm = os.path.abspath(os.environ["KLAMM_BIN"])
        done = subprocess.run([klamm, "install-links", str(home)], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        if done.returncode:
            self.bin.mkdir(exist_ok=True)
            for name in (*CLASSES, *SCRIPTS):
                (self.bin / f"{name}.sh").symlink_to(klamm) if not (self.bin / f"{name}.sh").exists() else None

    def line(self, tool, words):
        return [str(self.bin / f"{tool}.sh"), *words]

    def can(self, tool):
        return True


class Jvm:
    """Kafka's tools. They are the jars of Maven Central, which has no shell scripts, unless INTEROP_KAFKA names the folder
    of a Kafka 4.4.0 distribution."""

    def __init__(self, home):
        kafka = os.environ.get("INTEROP_KAFKA")
        self.kafka = pathlib.Path(kafka) if kafka else None
        self.has_scripts = self.kafka is not None
        self.bin = self.kafka / "bin" if kafka else home / "bin"
        self.home = home

    def line(self, tool, words):
        if self.kafka and tool in SCRIPTS:
            return [str(self.bin / f"{tool}.sh"), *words]
        return ["java", "-Xmx256M", *jvm.FRUGAL, *self.archive(tool), "-Xlog:disable",
                f"-Dlog4j2.configurationFile={jvm.INTEROP}/lib/kafka-tools/log4j2.xml",
                "-cp", self.classpath(), CLASSES[tool], *words]

    def classpath(self):
        return f"{self.kafka}/libs/*" if self.kafka else f"{os.environ['INTEROP_TOOLS']}/*"

    def archive(self, tool):
        """Keeps the loaded classes for the next run, which halves the start time. The file is removed with the jars."""
        kept = pathlib.Path(os.environ["INTEROP_TOOLS"]) / f"cli-{'distribution' if self.kafka else 'maven'}-{tool}.jsa"
        return [f"-XX:SharedArchiveFile={kept}"] if kept.exists() else [f"-XX:ArchiveClassesAtExit={kept}"]

    def can(self, tool):
        # Kafka's metadata shell hangs in about one of six starts on a busy machine, so its jar is not fetched.
        return self.kafka is not None or (tool in CLASSES and tool != "kafka-metadata-shell")
