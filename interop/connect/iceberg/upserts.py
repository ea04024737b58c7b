"""Upserts and deletes, while the worker is killed and another engine rewrites the table and deletes from it."""
import dataclasses
import functools
from collections.abc import Iterable

import pyarrow
from interception import Request, compacts, writes_records
from stage import UPSERTS, Sink, Stage, Topic, table_properties
from tables import Filter, Row, Table

REGIONS = ("north", "south", None)
BY_REGION = {"iceberg.tables.default-partition-by": "region"}
# PyIceberg refuses a table with equality deletes.
WITH_EQUALITY_DELETES = ("java", "duckdb")


@dataclasses.dataclass
class Accounts:
    """Writes changes to a topic, and applies them to a dictionary."""
    stage: Stage
    topic: Topic
    keys: int = 300
    # The number of random bytes in each row.
    padding: int = 4
    rows: dict[int, Row] = dataclasses.field(default_factory=dict)
    # Each change has a number of its own in the column `n`, and None in place of the row if it is a tombstone.
    history: list[tuple[int, Row | None]] = dataclasses.field(default_factory=list)

    def send(self, keys: Iterable[int], deleting: float = 0.0) -> None:
        """An update chooses the region again, so most of them move their row to another partition."""
        chance, first = self.stage.chance, len(self.history)
        for key in keys:
            row = {"id": key, "n": len(self.history), "region": chance.choice(REGIONS),
                   "owner": f"né {chance.randbytes(self.padding).hex()}"}
            self.history.append((key, None if chance.random() < deleting else row))
        apply(self.rows, self.history[first:])
        self.topic.send_with_keys(({"id": key}, row) for key, row in self.history[first:])

    def change(self, count: int = 80) -> None:
        self.send(self.stage.chance.choices(range(self.keys), k=count), deleting=0.2)

    def delete_outside(self, table: Table, keys: list[int]) -> None:
        table.java("delete", column="id", values=keys)
        apply(self.rows, [(key, None) for key in keys])


def apply(rows: dict[int, Row], changes: Iterable[tuple[int, Row | None]]) -> None:
    for key, row in changes:
        if row is None:
            rows.pop(key, None)
        else:
            rows[key] = row


def in_version(version: int) -> dict[str, str]:
    return UPSERTS | table_properties({"format-version": version})


def check_deletes(table: Table, version: int, outside: int = 0) -> None:
    """Only the `outside` commits of another engine have added equality deletes."""
    loaded = table.load()
    assert loaded.format_version == version
    adding = [it for it in loaded.snapshots() if it.summary and it.summary["added-equality-delete-files"]]
    assert len(adding) == outside, adding
    assert outside or not table.files("EQUALITY_DELETES")
    formats = {file["format"] for file in table.files("POSITION_DELETES")}
    assert formats <= {"PUFFIN" if version == 3 else "PARQUET"}, formats


def upserts(version: int, stage: Stage) -> None:
    """Two tasks; kills; rewrites and equality deletes of another engine, also while a commit is on its way."""
    accounts = Accounts(stage, stage.topic("accounts", 4))
    accounts.send(range(accounts.keys))
    sink = stage.sink("accounts", accounts.topic, in_version(version), BY_REGION, {"tasks.max": "2"})
    table = sink.table
    for _ in range(3):
        sink.settle()
        accounts.change()
    sink.settle()
    table.check(accounts.rows.values())
    assert table.load().schema().identifier_field_names() == {"id"}
    sink.catch(writes_records, accounts.change).apply()
    stage.crash()
    accounts.change()
    sink.settle()
    table.check(accounts.rows.values(), Filter("region", "=", "south"))
    check_deletes(table, version)
    rewrite_during_commit(sink, accounts)
    delete_by_equality(sink, accounts)
    check_deletes(table, version, outside=1)
    if version == 2:
        overwrite(sink, accounts)
    table.check(accounts.rows.values())


def rewrite_during_commit(sink: Sink, accounts: Accounts) -> None:
    """The positions in the waiting commit refer to files that no longer exist."""
    commit = sink.catch(writes_records, accounts.change)
    rewrite(sink)
    assert commit.release() == 409
    sink.settle()
    sink.table.check(accounts.rows.values())


def rewrite(sink: Sink) -> None:
    """Java's rewrite rightly fails if a task or its maintenance commits meanwhile, so it is repeated."""
    def is_rewritten() -> bool:
        try:
            return bool(sink.table.java("rewrite"))
        except AssertionError as error:
            if "ValidationException" not in str(error):
                raise
            return False

    sink.wait("the table is rewritten", is_rewritten)


def delete_by_equality(sink: Sink, accounts: Accounts) -> None:
    """Some of the deleted keys return afterwards, and the old delete must not hit them."""
    deleted = sorted(accounts.rows)[::5]
    accounts.delete_outside(sink.table, deleted)
    accounts.send(deleted[::2])
    accounts.change()
    sink.settle()
    sink.table.check(accounts.rows.values(), readers=WITH_EQUALITY_DELETES)
    rewrite(sink)


def overwrite(sink: Sink, accounts: Accounts) -> None:
    """PyIceberg writes the rows in another order. It cannot write format version 3."""
    sink.stop()
    table = sink.table.load()
    table.overwrite(pyarrow.Table.from_pylist(list(reversed(accounts.rows.values())), table.schema().as_arrow()))
    accounts.change()
    sink.command("PUT", "resume")
    sink.settle()


def next_compaction(sink: Sink, accounts: Accounts) -> Request:
    """Makes small commits with new keys until the sink wants to replace files."""
    trap = sink.stage.proxy.trap(compacts)

    def has_begun() -> bool:
        if trap.empty() and sink.lag() == 0:
            accounts.send([accounts.keys + len(accounts.history)])
        return not trap.empty()

    sink.wait("a compaction has begun", has_begun)
    return trap.get()


def compaction(version: int, stage: Stage) -> None:
    """Another engine deletes rows of the files that the sink is compacting. They must not return, then or later."""
    accounts = Accounts(stage, stage.topic("accounts"))
    accounts.send(range(accounts.keys))
    sink = stage.sink("accounts", accounts.topic, in_version(version), {"iceberg.control.commit.interval-ms": "50"})
    sink.settle()
    (first,) = {file["location"] for file in sink.table.files("DATA") if file["rows"] > accounts.keys / 2}
    before = lineage(sink.table) if version == 3 else {}
    commit = sink.catch(compacts, functools.partial(accounts.send, range(0, accounts.keys, 2), deleting=0.5))
    accounts.delete_outside(sink.table, list(range(1, accounts.keys, 10)))
    assert commit.release() == 409
    sink.settle()
    while first in {file["location"] for file in sink.table.files("DATA")}:
        next_compaction(sink, accounts).release()
    sink.settle()
    sink.table.check(accounts.rows.values(), readers=WITH_EQUALITY_DELETES)
    if version == 3:
        check_lineage(before, lineage(sink.table))


def lineage(table: Table) -> dict[int, tuple[int, int]]:
    """The id of each row and the sequence number of its last change, by its column `n`."""
    return {row["n"]: (row["_row_id"], row["_last_updated_sequence_number"]) for row in table.java("rows", lineage=True)}


def check_lineage(before: dict[int, tuple[int, int]], after: dict[int, tuple[int, int]]) -> None:
    kept = before.keys() & after.keys()
    changed = [(n, before[n], after[n]) for n in sorted(kept) if before[n] != after[n]]
    assert kept and not changed, f"the compaction has changed the lineage of {len(changed)} rows: {changed[:3]}"
    ids = {row_id for row_id, _ in after.values()}
    assert None not in ids and len(ids) == len(after), "row ids are missing or repeated"


def keys(stage: Stage) -> None:
    """A column names the operation. The key has two columns, from the table's identifier fields or from a setting."""
    chance, topic = stage.chance, stage.topic("changes")
    columns = {"shop": "string", "item": "long", "n": "long", "op": "string"}
    stage.table("identified").create(columns, key=("shop", "item"))
    settings = UPSERTS | {"iceberg.tables.cdc-field": "op"}
    sinks = [stage.sink("identified", topic, settings),
             stage.sink("configured", topic, settings, {"iceberg.tables.default-id-columns": "shop,item"})]
    # Parquet and Iceberg cut the bounds of long texts, and these differ only after the cut.
    shops = ["", "a", "ä" * 70 + "1", "ä" * 70 + "2", "\U0010ffff" * 20]
    rows: dict[tuple[str, int], Row] = {}
    for wave in range(6):
        changes: list[Row] = []
        for n in range(40):
            key = (chance.choice(shops[wave % 3:wave % 3 + 3]), chance.choice((-2**63, -1, 0, 1, 2**63 - 1)))
            operation = chance.choice("UUD") if key in rows else "I"
            changes.append({"shop": key[0], "item": key[1], "n": 100 * wave + n, "op": operation})
            rows[key] = changes[-1]
            if operation == "D":
                del rows[key]
        topic.send(changes)
        for sink in sinks:
            sink.settle()
    for sink in sinks:
        sink.table.check(rows.values())


def small_buffer(stage: Stage) -> None:
    """The changes of one interval are several times the buffer, so a key's old row may be in a file that is not committed."""
    accounts = Accounts(stage, stage.topic("accounts", 2), keys=8000, padding=200)
    accounts.change(16_000)
    limits = {"klamm.buffer.bytes": str(1 << 20), "iceberg.control.commit.interval-ms": "3000"}
    sinks = [stage.sink("upserts", accounts.topic, in_version(3), BY_REGION, limits),
             stage.sink("appends", accounts.topic, BY_REGION, limits)]
    for sink in sinks:
        sink.settle()
    sinks[0].table.check(accounts.rows.values())
    sinks[1].table.check(row for _, row in accounts.history if row)
