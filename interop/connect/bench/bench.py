"""Processor time per record and memory of klamm-connect next to Java's worker. README.md has the method."""
import argparse
import contextlib
import dataclasses
import os
import pathlib
import statistics
import sys
import tempfile
import time
from collections.abc import Callable

from connect_workers import JAVA, PATIENCE, Worker, worker_settings
from nodes import Dev
from pipelines import Capture, ChangeSink, Mirror, MysqlCapture, Pipeline, Servers, Sink
from postgres import Postgres
from usage import memory
from wait import wait_for

# The options of Kafka's connect-distributed.sh.
KAFKA_JAVA = ["java", "-Xms256M", "-Xmx2G", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20",
              "-XX:InitiatingHeapOccupancyPercent=35", "-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15"]
RATIO_MAX, IDLE_MB_MAX = 0.3, 30
# Seconds without records before the memory is read.
IDLE_SECONDS = 3


@dataclasses.dataclass
class Case:
    records: int
    pipeline: Callable[[Servers, str], Pipeline]


CASES = {
    "capture": Case(100_000, lambda servers, name: Capture(servers, name, has_schemas=True)),
    "capture-plain": Case(100_000, lambda servers, name: Capture(servers, name, has_schemas=False)),
    "mysql": Case(100_000, lambda servers, name: MysqlCapture(servers, name, has_schemas=True)),
    "mysql-plain": Case(100_000, lambda servers, name: MysqlCapture(servers, name, has_schemas=False)),
    "sink": Case(100_000, Sink),
    "change-sink": Case(100_000, ChangeSink),
    "mirror": Case(600_000, lambda servers, name: Mirror(servers, name, 100)),
    "mirror-1k": Case(200_000, lambda servers, name: Mirror(servers, name, 1000)),
}


class Runner:
    """One worker with the connector of one case."""

    def __init__(self, worker: Worker, pipeline: Pipeline, name: str, records: int) -> None:
        self.worker, self.pipeline, self.name, self.records, self.done = worker, pipeline, name, records, 0
        # Microseconds of processor time per record, and records per second, in each measured round.
        self.costs: list[float] = []
        self.rates: list[float] = []
        worker.create(name, pipeline.config)
        worker.wait_for_tasks(name)
        # Change capture takes its snapshot now.
        time.sleep(IDLE_SECONDS)
        self.idle_mb = self.idle_again_mb = self.memory_mb("VmRSS")

    def processor_seconds(self) -> float:
        # The clock of the whole process, as clock_getcpuclockid returns it on Linux.
        return time.clock_gettime(~self.worker.process.pid << 3 | 2)

    def memory_mb(self, name: str) -> float:
        return memory(self.worker.process.pid)[name] / 1e6

    def round(self, is_measured: bool) -> None:
        self.worker.call("PUT", f"/connectors/{self.name}/pause")
        self.worker.wait_for_tasks(self.name, "PAUSED")
        self.pipeline.feed(range(self.done, self.done + self.records))
        self.done += self.records
        began, before = time.monotonic(), self.processor_seconds()
        self.worker.call("PUT", f"/connectors/{self.name}/resume")
        wait_for(f"the records of {self.name} have arrived", lambda: self.pipeline.has_arrived(self.done), PATIENCE)
        if is_measured:
            self.costs.append((self.processor_seconds() - before) * 1e6 / self.records)
            self.rates.append(self.records / (time.monotonic() - began))
        self.pipeline.finish_round(self.done)


def measure(case: str, servers: Servers, home: pathlib.Path, options: argparse.Namespace) -> dict[str, Runner]:
    """Prints a row for each worker."""
    jars = {"klamm": None, "java": os.environ["CONNECT_CHANGE_SINK" if case == "change-sink" else "CONNECT"]}
    if options.alone or (case == "sink" and not options.jdbc):
        del jars["java"]
    elif case == "sink":
        jars["java"] = f"{jars['java']}/*:{options.jdbc}"
    runners = {}
    with contextlib.ExitStack() as stack:
        for kind, folder in jars.items():
            name = f"{kind}_{case.replace('-', '_')}"
            settings = {key: value for key, value in worker_settings(servers.target, name).items() if not key.endswith(".ms")}
            worker = Worker(home, name, settings | dict(it.split("=", 1) for it in options.set), folder)
            if folder:
                worker.line[:len(JAVA)] = KAFKA_JAVA
            records = max(1, int(CASES[case].records * options.scale))
            runners[kind] = Runner(stack.enter_context(worker), CASES[case].pipeline(servers, name), name, records)
        for kind, runner in runners.items():
            for _ in range(options.warm_up if kind == "java" else 0):
                runner.round(is_measured=False)
        for number in range(options.rounds):
            for runner in list(runners.values())[::-1 if number % 2 else 1]:
                runner.round(is_measured=True)
        time.sleep(IDLE_SECONDS)
        for kind, runner in runners.items():
            runner.idle_again_mb = runner.memory_mb("VmRSS")
            rounds = ratios(runners) if kind == "klamm" else []
            ratio = f"{statistics.median(rounds):.2f} ({min(rounds):.2f} to {max(rounds):.2f})" if rounds else ""
            print(f"| {case} | {kind} | {statistics.median(runner.costs):.2f} | {ratio} | {statistics.median(runner.rates):,.0f} "
                  f"| {runner.idle_mb:.0f} | {runner.memory_mb('VmHWM'):.0f} | {runner.idle_again_mb:.0f} |", flush=True)
    return runners


def ratios(runners: dict[str, Runner]) -> list[float]:
    java = runners["java"].costs if "java" in runners else []
    return [ours / theirs for ours, theirs in zip(runners["klamm"].costs, java, strict=False)]


def missed_targets(case: str, runners: dict[str, Runner]) -> list[str]:
    missed = []
    if not (rounds := ratios(runners)):
        missed.append(f"{case}: not compared with Java's worker")
    elif statistics.median(rounds) > RATIO_MAX:
        missed.append(f"{case}: more than {RATIO_MAX} of Java's processor time")
    if max(runners["klamm"].idle_mb, runners["klamm"].idle_again_mb) > IDLE_MB_MAX:
        missed.append(f"{case}: more than {IDLE_MB_MAX} MB when idle")
    return missed


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cases", nargs="+", choices=CASES, default=list(CASES))
    parser.add_argument("--rounds", type=int, default=3, help="number of measured rounds")
    parser.add_argument("--warm-up", type=int, default=5, help="number of rounds of Java's worker before them")
    parser.add_argument("--scale", type=float, default=1, help="factor for the number of records in a round")
    parser.add_argument("--jdbc", metavar="FOLDER", help="the jars of Aiven's JDBC connector, for Java's worker in the case sink")
    parser.add_argument("--set", action="append", default=[], metavar="NAME=VALUE", help="a setting of both workers")
    parser.add_argument("--alone", action="store_true", help="measure only klamm-connect")
    parser.add_argument("--check", action="store_true", help="exit with 1 if a target is missed")
    options = parser.parse_args()
    print("| Case | Worker | CPU per record, µs | Ratio | Records per second | Idle, MB | Peak, MB | Idle again, MB |\n"
          "|---|---|--:|--:|--:|--:|--:|--:|")
    missed = []
    for case in options.cases:
        with (tempfile.TemporaryDirectory() as home, Dev() as source, Dev() as target, Postgres() as database,
              contextlib.ExitStack() as others):
            servers = Servers(database, source.bootstrap, target.bootstrap, others)
            missed += missed_targets(case, measure(case, servers, pathlib.Path(home), options))
    print(*missed, sep="\n")
    sys.exit(1 if missed and options.check else 0)


if __name__ == "__main__":
    main()
