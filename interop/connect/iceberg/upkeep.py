"""Many small commits with a short expiry: files, manifests, snapshots and objects stay bounded."""
import dataclasses
import statistics
import time

from catalogs import Catalog
from exactly_once import Events, apply_late
from interception import writes_records
from stage import Sink, Stage, table_properties
from tables import Lake, Row, Table
from upserts import Accounts, apply, check_deletes, in_version

SNAPSHOTS_KEPT = 10
SHORT_LIVED = {"iceberg.control.commit.interval-ms": "10",
               **table_properties({"history.expire.max-snapshot-age-ms": 1, "history.expire.min-snapshots-to-keep": SNAPSHOTS_KEPT})}
# None of these depends on the number of commits. The catalog keeps 100 earlier files of metadata.
LIMITS = {"data files": 50, "delete files": 100, "manifests": 150, "snapshots": 120, "objects": 900, "unused objects": 20}


@dataclasses.dataclass
class Kept:
    """A table that follows the changes of `accounts`, as upserts or as appends."""
    sink: Sink
    accounts: Accounts
    has_upserts: bool
    peaks: dict[str, int] = dataclasses.field(default_factory=dict)

    def state(self, changes: int | None = None) -> list[Row]:
        """The rows after this number of changes. Without upserts the sink ignores tombstones."""
        history, rows = self.accounts.history[:changes], dict[int, Row]()
        apply(rows, history)
        return list(rows.values()) if self.has_upserts else [row for _, row in history if row]

    def commits(self) -> int:
        return self.sink.stage.proxy.commits[self.sink.table.name.partition(".")[2]]

    def wait_for_commit(self, number: int) -> None:
        self.sink.wait(f"the table has {number} commits", lambda: self.commits() >= number)

    def measure(self) -> None:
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
        table.lake.duckdb.execute(f"SELECT region, count(*), max(n) FROM lake.{table.name} GROUP BY region").fetchall()
        return 1000 * (time.perf_counter() - began)

    return statistics.median(once() for _ in range(3))


def commit_until(tables: list[Kept], commits: int) -> None:
    """Sends a few changes whenever all tables have committed the previous ones."""
    accounts = tables[0].accounts
    while min(counts := [kept.commits() for kept in tables]) < commits:
        accounts.change(3)
        accounts.send([accounts.stage.chance.randrange(accounts.keys)])
        for kept, count in zip(tables, counts, strict=True):
            kept.wait_for_commit(count + 1)
    for kept in tables:
        kept.sink.settle()


def run_upkeep(stage: Stage, commits: int, limits: dict[str, int], versions: dict[str, int]) -> None:
    """`versions` are the tables with upserts, and their format versions."""
    accounts = Accounts(stage, stage.topic("changes"))
    accounts.send(range(accounts.keys))
    tables = [Kept(stage.sink("appends", accounts.topic, SHORT_LIVED), accounts, has_upserts=False),
              *(Kept(stage.sink(name, accounts.topic, SHORT_LIVED, in_version(version)), accounts, has_upserts=True)
                for name, version in versions.items())]
    commit_until(tables, 5)
    tagged = [(kept.sink.table.java("tag", name="early"), kept.state()) for kept in tables]
    checkpoints = [*range(500, commits, 500), commits]
    for checkpoint in checkpoints:
        commit_until(tables, checkpoint)
        # Stopped, because the maintenance would delete files while they are counted.
        for kept in tables:
            kept.sink.stop()
            kept.measure()
        stage.say(f"after {checkpoint} commits DuckDB needs " + ", ".join(f"{query_ms(it.sink.table):.0f}" for it in tables) + " ms")
        for kept in tables if checkpoint < commits else ():
            kept.sink.command("PUT", "resume")
    for kept, (snapshot, rows) in zip(tables, tagged, strict=True):
        stage.say(f"{kept.sink.table.name} had at most " + ", ".join(f"{count} {name}" for name, count in kept.peaks.items()))
        kept.sink.table.check(kept.state())
        kept.sink.table.check(rows, snapshot=snapshot)
        kept.check_snapshots()
    for name, version in versions.items():
        check_deletes(stage.table(name), version)
    excess = [(kept.sink.table.name, name, kept.peaks[name]) for kept in tables for name in limits if kept.peaks[name] > limits[name]]
    assert not excess, f"above the limits {limits}: {excess}"


def upkeep(stage: Stage, commits: int = 300) -> None:
    """Appends, position deletes and deletion vectors, with a tag near the beginning."""
    run_upkeep(stage, commits, LIMITS, {"positions": 2, "vectors": 3})


def foreign_table(stage: Stage) -> None:
    """The sink maintains a table that it has not created only if it is told to, and deletes nothing without `gc.enabled`."""
    expiry = {"history.expire.max-snapshot-age-ms": "1"}
    columns = {"id": "long", "n": "long", "region": "string", "owner": "string"}
    accounts, often = Accounts(stage, stage.topic("changes")), {"iceberg.control.commit.interval-ms": "10"}
    stage.table("left").create(columns, properties=expiry)
    stage.table("shared").create(columns, properties=expiry | {"gc.enabled": "false"})
    tables = [Kept(stage.sink(name, accounts.topic, often, {"klamm.iceberg.maintenance": mode}), accounts, has_upserts=False)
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
    sink = stage.sink("events", events.topic, {"tasks.max": "2", "iceberg.tables.default-partition-by": "kind"})
    sink.settle()
    events.send(20, note="a new column")
    sink.settle()
    apply_late(sink, sink.catch(writes_records, lambda: events.send(1)))
    sink.settle()
    sink.table.check(events.rows)
    # SeaweedFS refuses the files of deletion vectors.
    run_upkeep(stage, 40, LIMITS | {"data files": 25, "snapshots": 40}, {"positions": 2})
