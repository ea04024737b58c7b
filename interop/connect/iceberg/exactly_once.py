"""Appends under kills, pauses and lost responses: each committed record is in its table once."""
import dataclasses
import re
import urllib.request
from collections.abc import Callable, Collection

from interception import Matcher, Request, failure, loads_table, writes_records
from stage import Sink, Stage, Topic
from tables import Row
from wait import PATIENCE, wait_for

KINDS = ("click", "view", "sale")


@dataclasses.dataclass
class Events:
    """Writes numbered records, and keeps them."""
    stage: Stage
    topic: Topic
    rows: list[Row] = dataclasses.field(default_factory=list)

    def new(self, count: int, **more: object) -> list[Row]:
        chance = self.stage.chance
        rows = [{"n": len(self.rows) + n, "kind": chance.choice(KINDS), "amount": chance.randrange(10**6), **more}
                for n in range(count)]
        self.rows += rows
        return rows

    def send(self, count: int = 60, **more: object) -> None:
        self.topic.send(self.new(count, **more))


def started(stage: Stage, tasks: int = 1) -> tuple[Events, Sink]:
    events = Events(stage, stage.topic("events", 2 * tasks))
    events.send()
    sink = stage.sink("events", events.topic, {"tasks.max": str(tasks), "iceberg.tables.default-partition-by": "kind"})
    sink.settle()
    return events, sink


def kills(stage: Stage) -> None:
    """Three tasks create one table, and are killed before a commit, after one, and wherever they happen to be."""
    events, sink = started(stage, tasks=3)
    for is_applied in (False, True):
        commit = sink.catch(writes_records, events.send)
        if is_applied:
            commit.apply()
        stage.crash()
        commit.respond(None)
        events.send()
        sink.settle()
        sink.table.check(events.rows, readers=["java"])
    for _ in range(10):
        events.send(500)
    stage.crash()
    events.send()
    sink.settle()
    sink.table.check(events.rows)


def pauses(stage: Stage) -> None:
    """A worker is frozen just before it loads the table, or while its commit is on the way. Another takes its tasks."""
    events, sink = started(stage)
    for matches, status in ((loads_table, 200), (writes_records, 409)):
        frozen, request = stage.worker, sink.catch(matches, events.send)
        with frozen.paused():
            stage.add_worker().start()
            events.send()
            sink.settle()
            assert request.release() == status, "the catalog has accepted the commit of a replaced task"
        frozen.wait_for_tasks(sink.name)
        events.send()
        sink.settle()
        # A clean stop commits whatever the replaced task may still have.
        frozen.stop()
        events.send()
        sink.settle()
        sink.table.check(events.rows)


def lost_responses(stage: Stage) -> None:
    """Commits are applied, dropped or applied late, and the sink cannot tell which from the response."""
    events, sink = started(stage)
    for is_applied in (True, False):
        for response in (failure(500), failure(503), failure(504), None):
            commit = sink.catch(writes_records, events.send)
            if is_applied:
                assert commit.apply()[0] == 200
            commit.respond(response)
            sink.settle()
            sink.table.check(events.rows, readers=["java"])
    for disturb in (apply_late, apply_twice, apply_and_rewrite):
        disturb(sink, sink.catch(writes_records, events.send))
        sink.settle()
        sink.table.check(events.rows, readers=["java"])
    sink.table.check(events.rows)


def apply_late(sink: Sink, commit: Request) -> None:
    """The first attempt arrives after the sink has looked for it, and just before the second."""
    second = sink.catch(writes_records, lambda: commit.respond(failure(504)))
    assert commit.apply()[0] == 200
    assert second.release() == 409, "the catalog has accepted both attempts"


def apply_twice(_: Sink, commit: Request) -> None:
    """A load balancer repeats the request, so the sink gets a conflict with its own commit."""
    assert commit.apply()[0] == 200
    assert commit.release() == 409, "the catalog has accepted a commit twice"


def apply_and_rewrite(sink: Sink, commit: Request) -> None:
    """When the sink looks, its snapshot has expired, and its files were rewritten."""
    assert commit.apply()[0] == 200
    sink.table.java("rewrite")
    table = sink.table.load()
    old = [it.snapshot_id for it in table.snapshots() if it.snapshot_id != table.metadata.current_snapshot_id]
    table.maintenance.expire_snapshots().by_ids(old).commit()
    commit.respond(failure(502))


def outage(stage: Stage) -> None:
    """A catalog that is down appears in the status, and causes no dead letters."""
    events, letters = Events(stage, stage.topic("events")), stage.topic("letters")
    sink = stage.sink("events", events.topic, {"errors.tolerance": "all", "errors.deadletterqueue.topic.name": letters.name})
    events.send()
    sink.settle()
    check_metrics(sink, len(events.rows))
    stage.proxy.guard = lambda _: failure(503)
    events.send(20, note="a new column")
    sink.wait("the status names the catalog", lambda: "catalog" in str(sink.troubles()))
    assert sink.lag() == 20
    stage.proxy.guard = lambda _: None
    sink.settle()
    sink.wait("the status is clean", lambda: not sink.troubles())
    sink.table.check(events.rows)
    assert not letters.read()


def check_metrics(sink: Sink, rows: int) -> None:
    with urllib.request.urlopen(f"http://{sink.stage.worker.id}/metrics", timeout=PATIENCE) as response:
        series = re.findall(rf'^(\w+){{.*table="{sink.table.name}".*}} (\S+)$', response.read().decode(), re.MULTILINE)

    def has(word: str, holds: Callable[[float], bool]) -> bool:
        return any(word in name and holds(float(value)) for name, value in series)

    assert has("records_total", lambda value: value == rows), series
    assert has("commits", lambda value: value == sink.stage.proxy.commits["events"]), series
    assert has("data_files", lambda value: value == len(sink.table.files("DATA"))), series
    assert has("commit_timestamp", lambda value: value > 1e9), series


def transactions(stage: Stage) -> None:
    """Aborted records never arrive, and those of an open transaction only after its commit."""
    events, sink = started(stage)
    producer = stage.broker.producer({"transactional.id": stage.name, "transaction.timeout.ms": 600_000})
    producer.init_transactions()

    def write(rows: list[Row], is_kept: bool) -> None:
        producer.begin_transaction()
        events.topic.send(rows, producer, is_kept)

    for is_kept in (False, True, False, False, True):
        write(events.new(40) if is_kept else [{"n": -1, "aborted": True}] * 40, is_kept)
        (producer.commit_transaction if is_kept else producer.abort_transaction)()
    sink.settle()
    complete = list(events.rows)
    write(events.new(40), is_kept=True)
    sink.command("POST", "restart?includeTasks=true")
    sink.table.check(complete)
    producer.commit_transaction()
    sink.settle()
    sink.table.check(events.rows)


def routing(stage: Stage) -> None:
    """Fixed and dynamic routes. The worker is killed when some tables have a batch and one has not."""
    events = Events(stage, stage.topic("events", 2))
    fixed = {"click": "browsing", "view": "browsing", "sale": "sales"}
    routes = {f"iceberg.table.{stage.name}.{table}.route-regex": pattern
              for table, pattern in (("browsing", "click|view"), ("sales", "sale"))}
    sinks = [stage.sink("fixed", events.topic, routes, {"iceberg.tables.route-field": "kind",
                                                        "iceberg.tables": f"{stage.name}.browsing,{stage.name}.sales"}),
             stage.sink("dynamic", events.topic, {"iceberg.tables.route-field": "target", "iceberg.tables": None,
                                                  "iceberg.tables.dynamic-enabled": "true"})]

    def send() -> None:
        rows = events.new(90)
        for row in rows:
            row["target"] = f"{stage.name}.{row['kind']}"
        events.topic.send(rows)

    traps = [[stage.proxy.trap(writes_to(tables)) for _ in range(2)] for tables in (("browsing", "sales"), KINDS)]
    send()
    for sink, (first, second) in zip(sinks, traps, strict=True):
        sink.caught(first).release()
        sink.caught(second)
    stage.crash()
    send()
    for sink in sinks:
        sink.settle()
    for table in ("browsing", "sales"):
        stage.table(table).check(row for row in events.rows if fixed[row["kind"]] == table)
    for kind in KINDS:
        stage.table(kind).check(row for row in events.rows if row["kind"] == kind)


def writes_to(tables: Collection[str]) -> Matcher:
    return lambda request: request.table in tables and writes_records(request)


def recreated_topic(stage: Stage) -> None:
    """The new topic is longer than the old one, so only its id reveals it."""
    events, sink = started(stage)
    old = list(events.rows)
    sink.stop()
    events.topic.recreate()
    events.send(150)
    sink.command("PUT", "resume")
    trace = wait_for("the task has failed", sink.failure)
    assert "klamm.iceberg.new.topic.ids" in trace and events.topic.id() in trace, trace
    sink.table.check(old)
    sink.configure({"klamm.iceberg.new.topic.ids": events.topic.id()})
    wait_for("the task runs again", lambda: not sink.failure())
    sink.settle()
    sink.table.check(events.rows)
    # The setting remains, and must not make the next start repeat the topic.
    sink.stop()
    sink.command("DELETE", "offsets")
    events.send()
    sink.command("PUT", "resume")
    sink.settle()
    sink.table.check(events.rows)


def branch(stage: Stage) -> None:
    """The sink commits to a branch of its own, and loses a response there."""
    events = Events(stage, stage.topic("events"))
    sink = stage.sink("events", events.topic, {"iceberg.tables.default-commit-branch": "audit"})
    events.send()
    sink.settle()
    apply_late(sink, sink.catch(writes_records, events.send))
    sink.settle()
    references = sink.table.load().refs()
    assert list(references) == ["audit"], references
    sink.table.check(events.rows, snapshot=references["audit"].snapshot_id)
