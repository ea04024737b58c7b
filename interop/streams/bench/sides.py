"""The two programs, and their applications on a broker."""
import contextlib
import os
import pathlib
import select
import shutil
import subprocess
import time
from collections.abc import Mapping

from confluent_kafka import ConsumerGroupTopicPartitions, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic, OffsetSpec
from children import LoggedChild
from connection import Connection
from usage import memory
from wait import wait_for

RUST = os.environ["STREAMSBENCH_BIN"]
PROGRAMS = {
    "klamm": [RUST, "serve"],
    # This collector needs the least processor time. The threads of the compilers stay, so that their time can be read.
    "java": ["java", "-Xms1G", "-Xmx1G", "-XX:+UseParallelGC", "-XX:-UseDynamicNumberOfCompilerThreads",
             "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", os.environ["STREAMSBENCH_CLASSPATH"], "Bench"],
}
PARTITIONS = 4
# Maximum time for a round, in seconds.
PATIENCE = 600


class Broker:
    def __init__(self, bootstrap: str) -> None:
        self.bootstrap = bootstrap
        self.admin = AdminClient({"bootstrap.servers": self.bootstrap, "log_level": 0})

    def create(self, *topics: str) -> None:
        for created in self.admin.create_topics([NewTopic(topic, PARTITIONS) for topic in topics]).values():
            created.result()

    def load(self, kind: str, *numbers: int) -> None:
        subprocess.run([RUST, "load", self.bootstrap, kind, *map(str, numbers)], check=True)

    def digest(self, topic: str, which: str) -> str:
        return subprocess.check_output([RUST, "digest", self.bootstrap, topic, which], text=True).strip()

    def topics(self, prefix: str) -> list[str]:
        return [topic for topic in self.admin.list_topics().topics if topic.startswith(prefix)]

    def ends(self, topics: list[str]) -> int:
        """The sum of the end offsets."""
        asked = {TopicPartition(topic, number): OffsetSpec.latest() for topic in topics for number in range(PARTITIONS)}
        return sum(end.result().offset for end in self.admin.list_offsets(asked).values())

    def committed(self, group: str) -> int:
        """The sum of the committed offsets."""
        found = self.admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)])[group].result()
        return sum(max(partition.offset, 0) for partition in found.topic_partitions)

    def is_empty(self, group: str) -> bool:
        with Connection(self.bootstrap) as connection:
            listed = connection.ask("ListGroups", states_filter=["Empty"], types_filter=[])
        return any(it.group_id == group for it in listed.groups)


class Side(LoggedChild):
    """A process that runs one instance at a time."""
    # Those of the current case.
    broker: Broker
    settings: Mapping[str, object]

    def __init__(self, name: str, home: pathlib.Path) -> None:
        self.name, self.state, self.log_file = name, home / name, home / f"{name}.log"
        self.applications = 0
        self.launch()

    def launch(self) -> None:
        with open(self.log_file, "ab") as log:
            self.process = subprocess.Popen(PROGRAMS[self.name], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log,
                                            bufsize=0)

    def begin_case(self, broker: Broker, settings: Mapping[str, object]) -> None:
        """The JVM stays warm. The library gets a new process, whose peak of memory is that of the case."""
        self.broker, self.settings = broker, settings
        if self.name == "klamm":
            self.kill()
            self.launch()

    @property
    def application(self) -> str:
        return f"{self.name}-{self.applications}"

    @property
    def output(self) -> str:
        return f"results-{self.application}"

    def renew(self) -> None:
        """The next instance belongs to a new application, which has no state and reads the inputs from their start."""
        self.applications += 1
        self.broker.create(self.output)
        self.delete_state()

    def delete_state(self) -> None:
        shutil.rmtree(self.state, ignore_errors=True)

    def ask(self, line: str, expected: str) -> None:
        assert self.process.stdin and self.process.stdout
        self.process.stdin.write(f"{line}\n".encode())
        assert select.select([self.process.stdout], [], [], PATIENCE)[0], f"{self.name} is not {expected} in time"
        answer = self.process.stdout.readline().decode().strip()
        assert answer == expected, f"{self.name} is not {expected}: {answer or 'it has ended'}"

    def start(self, topology: str) -> None:
        """Returns when all tasks run."""
        settings = {"bootstrap.servers": self.broker.bootstrap, "application.id": self.application, "state.dir": self.state,
                    **self.settings}
        self.ask(" ".join([topology, self.output, *(f"{name}={value}" for name, value in settings.items())]), "running")

    def close(self) -> None:
        self.ask("", "closed")

    def wait_for_commit(self, inputs: list[str], but: int = 0) -> None:
        """Waits until at most `but` records of inputs and repartition topics are not committed."""
        internal = [topic for topic in self.broker.topics(f"{self.application}-") if not topic.endswith("-changelog")]

        def is_committed() -> bool:
            assert self.process.poll() is None, f"{self.name} has ended"
            # In this order: a commit can add records to repartition topics.
            return self.broker.committed(self.application) + but >= self.broker.ends(inputs + internal)

        wait_for(f"{self.name} has committed its input", is_committed, PATIENCE)

    def processor_seconds(self) -> float:
        """Of all threads, except the compilers of the JVM."""
        # The clock of the whole process, as clock_getcpuclockid returns it on Linux.
        return time.clock_gettime(~self.process.pid << 3 | 2) - self.compiler_seconds()

    def compiler_seconds(self) -> float:
        seconds = 0.0
        for thread in pathlib.Path(f"/proc/{self.process.pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if "CompilerThre" in (thread / "comm").read_text():
                    seconds += int((thread / "schedstat").read_text().split()[0]) / 1e9
        return seconds

    def memory_mb(self, name: str) -> float:
        return memory(self.process.pid)[name] / 1e6
