"""Each partition transform on each type. Readers skip files by their partition and bounds, so filters reveal wrong ones."""
import datetime
import decimal
import random
import uuid

from stage import Stage, encoded
from tables import READERS, Filter, Row, Table

COLUMNS = {"n": "long", "small": "int", "text": "string", "price": "decimal(12, 2)", "day": "date", "clock": "time",
           "local": "timestamp", "moment": "timestamptz", "token": "uuid", "is_set": "boolean"}
# The partition fields of each table.
SPECS = {
    "identities": ("identity(text)", "identity(day)", "identity(price)", "identity(moment)", "identity(is_set)"),
    "buckets": ("bucket[5](n)", "bucket[5](small)", "bucket[5](text)", "bucket[5](price)", "bucket[5](day)", "bucket[5](clock)",
                "bucket[5](local)", "bucket[5](moment)", "bucket[5](token)"),
    "truncations": ("truncate[10](n)", "truncate[7](small)", "truncate[2](text)", "truncate[50](price)", "void(day)"),
    "years": ("year(day)", "month(local)", "hour(moment)"),
    "days": ("month(day)", "year(local)", "day(moment)")}
# The same for a table that the sink creates, in the spelling of its setting.
CREATED = {"bucket(n, 4)": "bucket[4](n)", "truncate(text, 1)": "truncate[1](text)", "is_set": "identity(is_set)"}
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)
MOMENTS = [EPOCH + datetime.timedelta(microseconds=it) for it in (-1, 0, -3_600_000_000, -10**15, 1_774_000_000_123_456)]
# Values next to the edges of partitions, and texts that are awkward in a path.
VALUES: dict[str, list[object]] = {
    "n": [-11, -10, -1, 0, 2**40], "small": [-8, -1, 0, 7, 2**31 - 1], "text": ["", "a/b=c", "..", "ä\U0001f30d %2F+?#", "null"],
    "price": [decimal.Decimal(it) for it in ("-0.01", "0.00", "1.28", "-1.28", "9999999999.99")],
    "day": [it.date() for it in MOMENTS], "clock": [it.time() for it in MOMENTS],
    "local": [it.replace(tzinfo=None) for it in MOMENTS], "moment": list(MOMENTS),
    "token": [uuid.UUID(int=it) for it in (0, 1, 2**127 - 1, 2**127, 2**128 - 1)], "is_set": [True, False, True, False, True]}


def rows_of(chance: random.Random) -> list[Row]:
    """Each value occurs once, and so does a null."""
    columns = {name: chance.sample([*values, None], len(values) + 1) for name, values in VALUES.items()}
    return [dict(zip(columns, values, strict=True)) for values in zip(*columns.values(), strict=True)]


def as_json(row: Row) -> bytes | None:
    def text(value: object) -> object:
        if isinstance(value, datetime.date | datetime.time):
            return value.isoformat()
        return str(value) if isinstance(value, decimal.Decimal | uuid.UUID) else value

    return encoded({name: text(value) for name, value in row.items()})


def spec_of(table: Table) -> list[str]:
    loaded = table.load()
    return [f"{field.transform}({loaded.schema().find_column_name(field.source_id)})" for field in loaded.spec().fields]


def check_filters(table: Table, rows: list[Row], chance: random.Random) -> None:
    """Java runs all filters. The other readers are slower, so they get one for each partition field."""
    table.check(rows)
    for field in spec_of(table):
        column = field.partition("(")[2].removesuffix(")")
        filters = [Filter(column, "=", value) for value in (*VALUES[column], None)]
        if column not in ("token", "is_set"):
            filters += [Filter(column, sign, chance.choice(VALUES[column])) for sign in ("<", ">=")]
        for where in filters:
            table.check(rows, where, readers=["java"])
        # Arrow cannot compare UUIDs.
        table.check(rows, chance.choice(filters), readers=["duckdb"] if column == "token" else READERS[1:])


def partitioning(stage: Stage) -> None:
    topic, rows = stage.topic("events"), rows_of(stage.chance)
    topic.send(map(as_json, rows))
    for name, spec in SPECS.items():
        stage.table(name).create(COLUMNS, partitions=spec)
    existing = stage.sink("existing", topic, {"iceberg.tables": ",".join(stage.table(name).name for name in SPECS)})
    plain, plain_rows = stage.topic("plain"), [{name: row[name] for name in ("n", "text", "is_set")} for row in rows]
    plain.send(plain_rows)
    created = stage.sink("created", plain, {"iceberg.tables.default-partition-by": ",".join(CREATED)})
    existing.settle()
    created.settle()
    assert spec_of(created.table) == list(CREATED.values()), spec_of(created.table)
    check_filters(created.table, plain_rows, stage.chance)
    for name in SPECS:
        check_filters(stage.table(name), rows, stage.chance)
    # Another engine changes the partitioning under the running sink.
    changed = stage.table("years")
    with changed.load().update_spec() as update:
        update.remove_field("partition_1").add_identity("small")
    topic.send(map(as_json, more := rows_of(stage.chance)))
    existing.settle()
    check_filters(changed, rows + more, stage.chance)
