"""Many small commits with a short expiry: files, manifests, snapshots and objects stay bounded."""
import dataclasses
import functools
import statistics
import time

from catalogs import Catalog
from exactly_once import Events, apply_late
from interception import writes_records
from stage import UPSERTS, Sink, Stage, table_properties
from tables import Lake, Row, Table
from upserts import Accounts, apply, check_deletes, in_version

SNAPSHOTS_KEPT = 10
SHORT_LIVED = {"iceberg.control.commit.interval-ms": "10",
               **table_properties({"history.expire.max-snapshot-age-ms": 1,
                                   "history.expire.min-snapshots-to-keep": SNAPSHOTS_KEPT})}
# None of these depends on the number of commits. The catalog keeps 100 earlier files of metadata.
LIMITS = {"data files": 50, "delete files": 100, "manifests": 150, "snapshots": 120, "objects": 900, "unused objects": 20}
TABLES = {"appends": {}, "positions": in_version(2), "vectors": in_version(3)}
TRICKLE_SECONDS = 0.02


@dataclasses.dataclass
class Kept:
    """A table that follows the changes of `accounts`, as upserts or as appends."""
    sink: Sink
    accounts: Accounts
    # The number of changes at the last measurement.
    changes: int = 0
    peaks: dict[str, int] = dataclasses.field(default_factory=dict)

    @property
    def name(self) -> str:
        return self.sink.table.name.partition(".")[2]

    def state(self, changes: int | None = None) -> list[Row]:
        """The rows after this number of changes. Without upserts the sink ignores tombstones."""
        history, rows = self.accounts.history[:changes], dict[int, Row]()
        apply(rows, history)
        return list(rows.values()) if UPSERTS.items() <= self.sink.settings.items() else [row for _, row in history if row]

    def commits(self) -> int:
        return self.sink.stage.proxy.commits[self.name]

    def measure(self) -> None:
        self.changes = len(self.accounts.history)
        for name, count in sizes(self.sink.table).items():
            self.peaks[name] = max(count, self.peaks.get(name, 0))

    def check_snapshots(self) -> None:
        """Each has the rows after some number of changes. Its last changes may be tombstones, which leave no number."""
        table, history = self.sink.table, self.accounts.history
        snapshots = sorted(table.load().snapshots(), key=lambda it: it.sequence_number or 0)
        assert len(snapshots) > SNAPSHOTS_KEPT, f"{table.name} has only {len(snapshots)} snapshots, including the tagged one"
        for snapshot in snapshots:
            found = {row["n"] for row in table.rows("java", snapshot=snapshot.snapshot_id)}
            end = max(found) + 1
            while {row["n"] for row in self.state(end)} != found:
                assert end < len(history) and history[end][1] is None, f"{table.name} never was as in {snapshot}"
                end += 1
            if snapshot is snapshots[1]:
                table.check(self.state(end), snapshot=snapshot.snapshot_id)


def sizes(table: Table) -> dict[str, int]:
    loaded = table.load()
    objects, needed = table.lake.catalog.objects(loaded.location()), set(table.java("reachable"))
    assert needed <= objects, f"{table.name} lacks {needed - objects}"
    contents = [file["content"] for file in table.java("files")]
    return {"data files": contents.count("DATA"), "delete files": contents.count("POSITION_DELETES"),
            "manifests": contents.count("MANIFEST"), "snapshots": len(loaded.snapshots()), "objects": len(objects),
            "unused objects": len(objects - needed)}


def query_ms(table: Table) -> float:
    def once() -> float:
        began = time.perf_counter()
        table.lake.query(f"SELECT region, count(*), max(n) FROM lake.{table.name} GROUP BY region")
        return 1000 * (time.perf_counter() - began)

    return statistics.median(once() for _ in range(3))


def commit_until(tables: list[Kept], commits: int) -> None:
    """Sends a trickle of changes until each table has this number of commits."""
    accounts = tables[0].accounts

    def has_commit(kept: Kept, number: int) -> bool:
        if kept.commits() >= number:
            return True
        accounts.change(1)
        accounts.send([accounts.stage.chance.randrange(accounts.keys)])
        time.sleep(TRICKLE_SECONDS)
        return False

    for kept in tables:
        while (done := kept.commits()) < commits:
            kept.sink.wait("the table has another commit", functools.partial(has_commit, kept, done + 1))
    for kept in tables:
        kept.sink.settle()


def advance(tables: list[Kept], commits: int) -> None:
    """The sinks are stopped afterwards, because their maintenance would delete files while these are counted."""
    for kept in tables:
        kept.sink.command("PUT", "resume")
    commit_until(tables, commits)
    for kept in tables:
        kept.sink.stop()
        kept.measure()
    times = ", ".join(f"{query_ms(kept.sink.table):.0f} ms for {kept.name}" for kept in tables)
    tables[0].sink.stage.say(f"after {commits} commits DuckDB needs {times}")


def run_upkeep(stage: Stage, goals: dict[str, int], limits: dict[str, int]) -> None:
    """`goals` are the numbers of commits for some tables of TABLES."""
    accounts = Accounts(stage, stage.topic("changes"))
    accounts.send(range(accounts.keys))
    tables = [Kept(stage.sink(name, accounts.topic, SHORT_LIVED, TABLES[name]), accounts) for name in goals]
    commit_until(tables, 3)
    for kept in tables:
        kept.sink.stop()
    tagged = [(kept.sink.table.java("tag", name="early"), kept.state()) for kept in tables]
    for commits in sorted({*goals.values(), *range(500, max(goals.values()), 500)}):
        advance([kept for kept in tables if commits <= goals[kept.name]], commits)
    for kept, (snapshot, rows) in zip(tables, tagged, strict=True):
        stage.say(f"{kept.name} had at most " + ", ".join(f"{count} {name}" for name, count in kept.peaks.items()))
        kept.sink.table.check(kept.state(kept.changes))
        kept.sink.table.check(rows, snapshot=snapshot)
        kept.check_snapshots()
        check_deletes(kept.sink.table, 3 if kept.name == "vectors" else 2)
    excess = [(kept.name, name, kept.peaks[name]) for kept in tables for name in limits if kept.peaks[name] > limits[name]]
    assert not excess, f"above the limits {limits}: {excess}"


def upkeep(is_full: bool, stage: Stage) -> None:
    """Appends, position deletes and deletion vectors, with a tag near the beginning."""
    run_upkeep(stage, dict.fromkeys(TABLES, 5000) if is_full else {"appends": 300, "positions": 60, "vectors": 60}, LIMITS)


def foreign_table(stage: Stage) -> None:
    """The sink maintains a table that it has not created only if it is told to, and deletes nothing without `gc.enabled`."""
    expiry = {"history.expire.max-snapshot-age-ms": "1"}
    columns = {"id": "long", "n": "long", "region": "string", "owner": "string"}
    accounts, often = Accounts(stage, stage.topic("changes")), {"iceberg.control.commit.interval-ms": "10"}
    stage.table("left").create(columns, properties=expiry)
    stage.table("shared").create(columns, properties=expiry | {"gc.enabled": "false"})
    tables = [Kept(stage.sink(name, accounts.topic, often, {"klamm.iceberg.maintenance": mode}), accounts)
              for name, mode in (("left", "auto"), ("shared", "true"))]
    commit_until(tables, 25)
    for kept in tables:
        kept.sink.stop()
        kept.measure()
        kept.sink.table.check(kept.state())
    (left, shared), commits = (kept.peaks for kept in tables), stage.proxy.commits
    assert left["snapshots"] == left["data files"] == commits["left"], left
    assert shared["snapshots"] > commits["shared"] > shared["data files"], shared


def second_catalog(seaweedfs: Catalog, shared: Stage) -> None:
    """Appends, upserts and maintenance with SeaweedFS as catalog and store."""
    stage = dataclasses.replace(shared, lake=Lake(seaweedfs, shared.lake.judge))
    events = Events(stage, stage.topic("events", 2))
    events.send()
    # One task, because SeaweedFS can accept two simultaneous commits, and then keeps only one of them.
    sink = stage.sink("events", events.topic, {"iceberg.tables.default-partition-by": "kind"})
    sink.settle()
    events.send(20, note="a new column")
    sink.settle()
    apply_late(sink, sink.catch(writes_records, lambda: events.send(1)))
    sink.settle()
    sink.table.check(events.rows)
    # SeaweedFS refuses the files of deletion vectors.
    run_upkeep(stage, {"appends": 40, "positions": 40}, LIMITS | {"data files": 25, "snapshots": 30})
