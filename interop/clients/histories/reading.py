"""The clients, and the processes in which they read."""
import concurrent.futures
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
CRASHED = "the process has crashed"
# Maximum number of jobs that a process runs at a time, without those that seem to hang.
JOBS_MAX = 6
# After this time without a record, in seconds, the running jobs seem to hang, and further ones begin.
SILENCE_SECONDS = 10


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
    # Maximum number of seconds in which its process reads nothing. A busy machine is slow, but makes progress.
    patience: float
    seems_to_hang: bool = False
    lines: list[Line] = dataclasses.field(default_factory=list)
    has_ended: bool = False
    error: str = ""

    def end(self, error: str = "") -> None:
        self.has_ended, self.error = True, error

    def take(self, text: str) -> None:
        """Takes a line of the reader without the number of the job."""
        if text.startswith("error "):
            self.end(text.strip()[:300])
            return
        offset, key, digest = text.strip().split(" ")
        line = Line(int(offset), bytes.fromhex(key), digest)
        self.lines.append(line)
        # A client may also repeat records without end.
        if line.key == END or len(self.lines) > self.topic.end:
            self.end()

    def failure(self, client: Client) -> str:
        lines = [line for line in self.lines if not (client.shows_markers and line.offset in self.topic.markers)]
        found = difference(self.topic.expected(self.isolation_level == COMMITTED), lines)
        return ", ".join(filter(None, (found, self.error)))


def read(client: Client, jobs: Sequence[Job]) -> None:
    """Runs the jobs in one process. If that crashes, each job that it has not ended gets its own, to find the cause."""
    def alone(job: Job) -> None:
        job.lines.clear()
        if crash := read_in_process(client, [job]):
            job.end(crash)

    if crash := read_in_process(client, jobs):
        unfinished = [job for job in jobs if not job.has_ended]
        with concurrent.futures.ThreadPoolExecutor(JOBS_MAX) as pool:
            list(pool.map(alone, unfinished))
        # A crash counts even if it does not happen again.
        if unfinished and not any(job.error.startswith(CRASHED) for job in unfinished):
            unfinished[0].end(crash)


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
            if supervise(jobs, process, output):
                return ""
        finally:
            process.kill()
            forwarder.join()
        errors.seek(0)
        return f"{CRASHED}: {' '.join(errors.read(300).split())}"


def supervise(jobs: Sequence[Job], process: subprocess.Popen[str], output: queue.SimpleQueue[str]) -> bool:
    """Begins the jobs and collects their lines. Returns whether the process has lived until all have ended."""
    assert process.stdin, "it is piped"
    begun = 0
    last_progress = time.monotonic()
    while not all(job.has_ended for job in jobs):
        running = [job for job in jobs[:begun] if not job.has_ended]
        # The first job runs alone while the process loads its code.
        room = JOBS_MAX if jobs[0].has_ended or jobs[0].seems_to_hang else 1
        if begun < len(jobs) and sum(not job.seems_to_hang for job in running) < room:
            job = jobs[begun]
            try:
                os.write(process.stdin.fileno(),
                         f"{begun} {job.topic.cluster.bootstrap} {job.topic.name} {job.isolation_level}\n".encode())
            except BrokenPipeError:
                return False
            begun += 1
            last_progress = time.monotonic()
            continue
        silence = time.monotonic() - last_progress
        for job in running:
            job.seems_to_hang |= silence > SILENCE_SECONDS
            if silence > job.patience:
                job.end(f"then nothing for {job.patience:.0f} s")
        try:
            number, _, text = output.get(timeout=0.1).partition(" ")
        except queue.Empty:
            continue
        if not number:
            return False
        job = jobs[int(number)]
        if not job.has_ended:
            job.take(text)
            last_progress = time.monotonic()
    return True
