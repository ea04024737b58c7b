"""The clients, and the processes in which they read."""
import dataclasses
import os
import pathlib
import queue
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Mapping, Sequence

from jvm import FRUGAL
from nodes import variables
from topic import END, Line, Topic, difference

COMMITTED, UNCOMMITTED = "read_committed", "read_uncommitted"
# Maximum number of jobs of a process that have begun within the last `STAGGER_SECONDS` and still run. So a process is not
# flooded, and jobs that hang do not hold back the others.
JOBS_MAX, STAGGER_SECONDS = 8, 2
# Maximum time for which the first job runs alone, while the process loads its code.
WARM_UP_SECONDS = 10


@dataclasses.dataclass(frozen=True)
class Client:
    line: Sequence[str]
    isolation_levels: Sequence[str] = (COMMITTED, UNCOMMITTED)
    variables: Mapping[str, str] = dataclasses.field(default_factory=dict)
    # Whether it passes transaction markers to the application as if they were records. They are not compared then.
    shows_markers: bool = False


def all_clients() -> dict[str, Client]:
    readers = pathlib.Path(__file__).parent / "readers"
    shared, built = os.environ["INTEROP_WORK"], os.environ["HISTORIES_WORK"]
    java = ["java", "-Xmx512M", *FRUGAL, "-cp"]
    # The JVM starts much faster without the other jars of the broker.
    broker = pathlib.Path(os.environ["INTEROP_BROKER"])
    jars = [str(jar) for name in ("kafka-clients", "slf4j-api") for jar in broker.glob(f"{name}-*")]
    python = [sys.executable, f"{readers}/python/reader.py"]
    old_python = [f"{shared}/old-python-clients/bin/python", "-I", python[1]]
    return {
        "java-4.4": Client([*java, ":".join((f"{built}/java", *jars)), "Reader"]),
        "java-2.1": Client([*java, f"{built}/java:{built}/old-java/*", "Reader"]),
        "librdkafka": Client([*python, "confluent_kafka"]),
        "librdkafka-1.9": Client([*old_python, "confluent_kafka"]),
        "kafka-python": Client([*python, "kafka"]),
        "kafka-python-2.0": Client([*old_python, "kafka"], [UNCOMMITTED], shows_markers=True),
        "aiokafka": Client([*python, "aiokafka"]),
        "kafkajs": Client(["node", f"{readers}/node/reader.js"], variables={"NODE_PATH": f"{shared}/node/node_modules"}),
        "franz-go": Client([f"{built}/go-reader", "franz-go"]),
        "sarama": Client([f"{built}/go-reader", "sarama"]),
        # These two do not hide aborted records.
        "kafka-go": Client([f"{built}/go-reader", "kafka-go"], [UNCOMMITTED], shows_markers=True),
        "rskafka": Client([f"{built}/rust/debug/rskafka-reader"], [UNCOMMITTED]),
        "klamm": Client([*python, "klamm"]),
    }


@dataclasses.dataclass
class Job:
    """A client reads a topic from its start."""
    topic: Topic
    isolation_level: str
    # Maximum number of seconds.
    patience: float
    began: float = 0
    lines: list[Line] = dataclasses.field(default_factory=list)
    has_ended: bool = False
    error: str = ""

    def end(self, error: str = "") -> None:
        self.has_ended, self.error = True, error

    def take(self, client: Client, text: str) -> None:
        """Takes a line of the reader without the number of the job."""
        if text.startswith("error "):
            self.end(text.strip()[:300])
            return
        offset, key, digest = text.strip().split(" ")
        line = Line(int(offset), bytes.fromhex(key), digest)
        if not (client.shows_markers and line.offset in self.topic.markers):
            self.lines.append(line)
        if line.key == END or len(self.lines) > len(self.topic.written):
            self.end()

    def failure(self) -> str:
        found = difference(self.topic.expected(self.isolation_level == COMMITTED), self.lines)
        return ", ".join(filter(None, (found, self.error)))


def read(client: Client, jobs: Sequence[Job]) -> None:
    """Runs the jobs in one process. If that crashes, each job that it has not ended gets its own, to find the cause."""
    if not (crash := read_in_process(client, jobs)):
        return
    unfinished = [job for job in jobs if not job.has_ended]
    if len(jobs) == 1:
        jobs[0].end(crash)
        return
    for job in unfinished:
        job.lines.clear()
        read(client, [job])


def read_in_process(client: Client, jobs: Sequence[Job]) -> str:
    """Returns the beginning of the reader's error output if it has crashed."""
    output: queue.SimpleQueue[str] = queue.SimpleQueue()
    with (tempfile.TemporaryFile("w+", errors="replace") as errors,
          subprocess.Popen(client.line, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True, bufsize=1,
                           env=variables() | dict(client.variables)) as process):
        def forward() -> None:
            for text in process.stdout or ():
                output.put(text)
            output.put("")

        forwarder = threading.Thread(target=forward)
        forwarder.start()
        try:
            if supervise(client, jobs, process, output):
                return ""
        finally:
            process.kill()
            forwarder.join()
        errors.seek(0)
        return f"the process has crashed: {' '.join(errors.read(300).split())}"


def supervise(client: Client, jobs: Sequence[Job], process: subprocess.Popen[str], output: queue.SimpleQueue[str]) -> bool:
    """Begins the jobs and collects their lines. Returns whether the process has lived until all have ended."""
    assert process.stdin, "it is piped"
    begun = 0
    while not all(job.has_ended for job in jobs):
        now = time.monotonic()
        running = [job for job in jobs[:begun] if not job.has_ended]
        is_warming_up = begun == 1 and running and now - jobs[0].began < WARM_UP_SECONDS
        if begun < len(jobs) and not is_warming_up and sum(now - job.began < STAGGER_SECONDS for job in running) < JOBS_MAX:
            job = jobs[begun]
            job.began = now
            try:
                os.write(process.stdin.fileno(),
                         f"{begun} {job.topic.cluster.bootstrap} {job.topic.name} {job.isolation_level}\n".encode())
            except BrokenPipeError:
                return False
            begun += 1
            continue
        for job in running:
            if now - job.began > job.patience:
                job.end(f"no end within {job.patience:.0f} s")
        try:
            number, _, text = output.get(timeout=0.1).partition(" ")
        except queue.Empty:
            continue
        if not number:
            return False
        if not jobs[int(number)].has_ended:
            jobs[int(number)].take(client, text)
    return True
