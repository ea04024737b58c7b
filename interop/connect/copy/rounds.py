"""A round runs many seeds through one pair of connectors, and judges each seed."""
import concurrent.futures
import dataclasses
import functools
import json
import random
import re
import time

from faults import Fault
from pipeline import SINK, SOURCE, Pipeline
from scripts import script_of
from spoiling import spoil
from tables import Tables, differences, execute, read_tables

# Number of seconds without a new state of the copy after which it is wrong. A task may wait 30 s for its restart, and a
# busy source 60 s for its next look at the catalog.
PATIENCE = 75
# How the trace of a sink ends that has stopped only some topics.
OTHERS_GO_ON = re.compile(r"\. (?:This topic waits|(\d+) topics wait) for a restart.*", re.DOTALL)


@dataclasses.dataclass
class Outcome:
    # equal, stopped, WRONG; or hidden, if a stop that does not name the seed has kept its rows back.
    kind: str
    detail: str = ""


def seed_of(table: str) -> int:
    return int(table.partition(".")[0].removeprefix("seed"))


def is_about(cause: str, table: str) -> bool:
    topic = re.sub(r"[^A-Za-z0-9._-]", "_", table)
    return bool(re.search(rf"({re.escape(topic)}|{re.escape(table)})\b", cause))


class Round:
    def __init__(self, pipeline: Pipeline, seeds: list[int]) -> None:
        self.pipeline = pipeline
        self.scripts = [script_of(seed) for seed in seeds]
        self.chance = random.Random(seeds[0])
        self.outcomes = {seed: Outcome("equal") for seed in seeds}

    def run(self, converter: str, faults: list[Fault]) -> dict[int, Outcome]:
        source = self.pipeline.source
        execute(source, "".join(script.setup for script in self.scripts))
        self.pipeline.create_connectors(converter)
        for index, fault in enumerate(faults):
            time.sleep(self.chance.uniform(0, 1.5))
            fault(self.pipeline, functools.partial(execute, source, "".join(it.waves[index] for it in self.scripts)))
        self.verify_during_changes(self.settle())
        self.verify_spoilt(self.freeze())
        return self.outcomes

    def judge(self, table: str, kind: str, detail: str) -> None:
        if self.outcomes[seed_of(table)].kind != "WRONG":
            self.outcomes[seed_of(table)] = Outcome(kind, detail)

    def of_equal_seeds(self, tables: Tables) -> Tables:
        return {name: rows for name, rows in tables.items() if self.outcomes[seed_of(name)].kind == "equal"}

    def read_copy(self) -> Tables:
        return read_tables(self.pipeline.copy)

    def stops(self) -> tuple[list[str], bool]:
        """The causes in the status, and whether they may keep back tables that they do not name."""
        if trace := self.pipeline.failure(SOURCE):
            return [trace], True
        trace = self.pipeline.failure(SINK)
        if ending := OTHERS_GO_ON.search(trace):
            causes = trace[:ending.start()].split(". Also ")
            return causes, int(ending[1] or 1) > len(causes)
        return ([trace], True) if trace else ([], False)

    def has_snapshots(self) -> bool:
        status, body = self.pipeline.worker.call("GET", f"/connectors/{SOURCE}/offsets")
        return status != 200 or "klamm_snapshots" in json.dumps(body)

    def settle(self) -> Tables:
        """Waits until each table is equal or stopped, or nothing new happens. Returns the tables of the equal seeds."""
        source = self.of_equal_seeds(read_tables(self.pipeline.source))
        first_seen: dict[int, float] = {}
        while True:
            different = differences(source, self.read_copy())
            causes, hides_others = self.stops()
            stopped = {table: cause for table in source for cause in causes if is_about(cause, table)}
            first_seen.setdefault(hash(str(different)), time.monotonic())
            is_late = time.monotonic() - max(first_seen.values()) > PATIENCE
            if hides_others or is_late or (different.keys() <= stopped.keys() and not self.has_snapshots()):
                break
            time.sleep(1)
        assert different or not is_late, f"the snapshots do not end\n{self.pipeline.statuses()}"
        assert not any("panic" in cause for cause in causes), causes
        if hides_others:
            for table in source:
                self.judge(table, "hidden", causes[0])
        elif wrong := different.keys() - stopped.keys():
            print(self.pipeline.statuses(), flush=True)
            for table in wrong:
                self.judge(table, "WRONG", f"{table}\n{different[table]}")
        for table, cause in stopped.items():
            self.judge(table, "stopped", cause)
        return self.of_equal_seeds(source)

    def freeze(self) -> Tables:
        """Stops the sink while the copies are equal. A late snapshot or repeated events can disturb them for a moment."""
        for _ in range(5):
            source = self.settle()
            self.pipeline.stop_sink()
            if not differences(source, self.read_copy()):
                return source
            self.pipeline.command(SINK, "resume")
        raise AssertionError("the copies keep changing, although their source does not")

    def verify_during_changes(self, tables: Tables) -> None:
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            running = pool.submit(self.pipeline.verify, [name for name, rows in tables.items() if rows], PATIENCE)
            execute(self.pipeline.source, "".join(script.ending for script in self.scripts))
        unequal = {table: it for table, it in running.result().items() if it["different"] or it["unverified"] or it["problems"]}
        if unequal:
            for table in unequal.keys() & self.settle().keys():
                # Events that are repeated after a crash can alter the copy during the comparison, which verify must report.
                result = self.pipeline.verify([table], PATIENCE)[table] if unequal[table]["problems"] else unequal[table]
                if result["different"] or result["unverified"] or result["problems"]:
                    self.judge(table, "WRONG", f"the copy is equal, but verify reports {result}")

    def verify_spoilt(self, tables: Tables) -> None:
        filled = {name: rows for name, rows in tables.items() if rows}
        damages = spoil(self.pipeline.source, self.pipeline.copy, filled, self.chance) if filled else {}
        for table, result in self.pipeline.verify(damages, 0).items():
            if not damages[table].is_reported_by(result):
                self.judge(table, "WRONG", f"for {damages[table]}, verify reports {result}")
