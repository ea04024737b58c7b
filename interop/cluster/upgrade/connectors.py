"""Two Connect workers in one group, which copy a growing file through a topic into another file."""
import os
import pathlib

from connect_workers import PATIENCE, Worker, worker_settings
from deployment import Deployment
from ledger import read
from verdicts import require_equal, without_repetitions
from versions import OLD, SLOW_PAUSE, Version
from wait import wait_for
from workload import Loop, Workload

# There are two pipelines, so that each worker has tasks. These are the names of their topics.
PIPELINES = ("lines-1", "lines-2")
CONNECTORS = [f"{topic}-{end}" for topic in PIPELINES for end in ("source", "sink")]
# The exit code of a worker after SIGTERM.
TERMINATED = 143


class Connectors(Workload):
    def __init__(self, cluster: Deployment, home: pathlib.Path) -> None:
        self.cluster = cluster
        self.home = home
        home.mkdir()
        settings = worker_settings(cluster.bootstrap, replicas=len(cluster.nodes))
        settings |= {"exactly.once.source.support": "enabled", "status.storage.partitions": "3"}
        self.workers = [Worker(home, f"worker-{number}", settings) for number in (1, 2)]
        self.running: list[Worker] = []
        self.lines: list[str] = []
        self.loop = Loop("the writer of the connectors' files", self.append_line)

    def start(self) -> None:
        for worker in self.workers:
            self.launch(worker, OLD)
        self.append_line()
        for topic in PIPELINES:
            self.cluster.site.create(topic)
            self.create(f"{topic}-source", {"connector.class": "FileStreamSource", "file": str(self.home / f"{topic}.in"),
                                            "topic": topic, "exactly.once.support": "required"})
            self.create(f"{topic}-sink", {"connector.class": "FileStreamSink", "file": str(self.home / f"{topic}.out"),
                                          "topics": topic})
        self.loop.start()

    def create(self, name: str, config: dict[str, str]) -> None:
        def is_created() -> bool:
            self.workers[0].create(name, config)
            return True

        # A worker refuses changes during the rebalance that the previous connector has caused.
        wait_for(f"{name} is created", is_created, retried=AssertionError)

    def launch(self, worker: Worker, version: Version) -> None:
        worker.line[0] = os.environ[version.connect_variable]
        worker.start()
        self.running.append(worker)

    def stop(self, worker: Worker) -> None:
        code = worker.stop()
        assert code == TERMINATED, f"{worker.log_file.stem} has stopped with exit code {code}"
        self.running.remove(worker)

    def restart(self, index: int, version: Version) -> None:
        self.stop(self.workers[index])
        self.launch(self.workers[index], version)

    def append_line(self) -> None:
        line = f"line-{len(self.lines)}"
        for topic in PIPELINES:
            with open(self.home / f"{topic}.in", "a") as file:
                file.write(f"{line}\n")
        self.lines.append(line)

    def output(self, topic: str) -> list[str]:
        return (self.home / f"{topic}.out").read_text().splitlines()

    def tasks(self) -> list[dict[str, str]]:
        tasks = [task for name in CONNECTORS for task in self.workers[0].tasks(name)]
        failed = [task for task in tasks if task["state"] == "FAILED"]
        assert not failed, f"tasks have failed: {failed}"
        return tasks

    def wait_until_copied(self, line: str) -> None:
        def is_copied() -> bool:
            self.tasks()
            return all(line in self.output(topic) for topic in PIPELINES)

        wait_for(f"the sinks write {line}", is_copied, PATIENCE, FileNotFoundError, SLOW_PAUSE)

    def exercise(self) -> None:
        def are_spread() -> bool:
            busy = [task["worker_id"] for task in self.tasks() if task["state"] == "RUNNING"]
            return len(busy) == len(CONNECTORS) and set(busy) == {worker.id for worker in self.workers}

        wait_for("both workers run tasks", are_spread, PATIENCE, pause=SLOW_PAUSE)
        self.wait_until_copied(f"line-{len(self.lines)}")

    def finish(self) -> None:
        self.loop.stop()
        self.wait_until_copied(self.lines[-1])
        for worker in self.workers:
            self.stop(worker)

    def check(self, cluster: Deployment) -> None:
        for topic in PIPELINES:
            require_equal(f"the records of {topic}", self.lines, [record.value for record in read(cluster.site, topic)])
            # The file sink writes the records after its last commit again, and a commit can fail while a node stops.
            require_equal(f"the output of {topic}-sink", self.lines, without_repetitions(self.output(topic)))

    def close(self) -> None:
        self.loop.cancel()
        for worker in self.running:
            worker.kill()
