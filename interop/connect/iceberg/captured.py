"""A captured table of PostgreSQL under writes, DDL and kills. The Iceberg tables must equal it."""
import datetime
import decimal
import json
import uuid
from collections.abc import Callable
from typing import Any

from capture import has_left_snapshot
from postgres import Postgres
from stage import WITH_SCHEMAS, Sink, Stage, Topic
from tables import Row
from upserts import check_deletes, in_version
from wait import wait_for

# With EXTERNAL, PostgreSQL stores a long value outside its row without trying to compress it.
TABLE = """
    CREATE TABLE orders (id int PRIMARY KEY, region text, count int NOT NULL, ratio real, price numeric(10, 2), day date,
        clock time, local timestamp, moment timestamptz, token uuid, tags text[], body text, blob bytea,
        old int NOT NULL DEFAULT 0);
    ALTER TABLE orders ALTER body SET STORAGE EXTERNAL, ALTER blob SET STORAGE EXTERNAL"""
INSERT = """
    INSERT INTO orders SELECT n, 'region ' || n % 3, n, n / 8.0, n / 7.0, date '1960-01-01' + n * 50,
        time '00:00' + n * interval '61.000001 s', timestamp '1969-12-31' + n * interval '1 h 0.000001 s',
        timestamptz '2026-01-01 00:00+05:45' + n * interval '1.000001 s', md5(n::text)::uuid, ARRAY['a', NULL, n::text],
        CASE WHEN n % 5 = 0 THEN repeat(md5(n::text), 100) END,
        decode(repeat(md5(n::text), CASE WHEN n % 7 = 0 THEN 200 ELSE 1 END), 'hex')
    FROM generate_series({}, {}) n"""
TYPES = {"id": "int", "region": "string", "count": "int", "ratio": "float", "price": "decimal(38, 2)", "day": "date",
         "clock": "time", "local": "timestamp", "moment": "timestamptz", "token": "string", "tags": "list<string>",
         "body": "string", "blob": "binary", "old": "int"}
MIGRATIONS = (
    "ALTER TABLE orders ADD note text; UPDATE orders SET note = 'né ' || id WHERE id % 4 = 0",
    """ALTER TABLE orders ALTER count TYPE bigint, ALTER ratio TYPE float8;
       UPDATE orders SET count = count + 5e12, ratio = 0.1 WHERE id % 3 = 0""",
    "ALTER TABLE orders DROP old, ALTER count DROP NOT NULL; UPDATE orders SET count = NULL WHERE id % 10 = 0")
# For the values that PostgreSQL writes to JSON as texts, or that need no exact decimal.
PARSERS: dict[str, Callable[[Any], object]] = {
    "ratio": float, "day": datetime.date.fromisoformat, "clock": datetime.time.fromisoformat,
    "local": datetime.datetime.fromisoformat, "moment": datetime.datetime.fromisoformat, "blob": lambda it: bytes.fromhex(it[2:])}


class Shop:
    def __init__(self, stage: Stage, database: Postgres, topic: Topic) -> None:
        self.stage, self.database, self.topic, self.last_id = stage, database, topic, 0

    def insert(self, count: int) -> None:
        self.database.sql(INSERT.format(self.last_id + 1, self.last_id + count))
        self.last_id += count

    def change(self) -> None:
        """Most updates leave the long values alone, also twice in one transaction, after an insert, and with a new key."""
        part = self.stage.chance.randrange(8)
        self.insert(20)
        self.database.sql(f"""
            UPDATE orders SET price = price + 0.01, region = 'region {part % 3}' WHERE id % 4 = {part % 4};
            UPDATE orders SET body = repeat(md5(id || '{self.last_id}'), 100) WHERE id % 16 = {part};
            UPDATE orders SET count = count + 1 WHERE id % 8 = {part} OR id > {self.last_id - 20};
            UPDATE orders SET id = -id WHERE id % 17 = {part};
            DELETE FROM orders WHERE id % 19 = {part}""")

    def rows(self) -> list[Row]:
        rows = json.loads(self.database.sql("SELECT coalesce(json_agg(orders), '[]') FROM orders"), parse_float=decimal.Decimal)
        return [{name: PARSERS[name](value) if name in PARSERS and value is not None else value for name, value in row.items()}
                for row in rows]

    def compare(self, sinks: list[Sink], ignored: tuple[str, ...] = ()) -> None:
        """The topic is complete when it has a mark, which is the last change."""
        mark = uuid.UUID(int=self.stage.chance.getrandbits(128)).hex
        self.last_id += 1
        self.database.sql(f"INSERT INTO orders (id, count, body) VALUES ({self.last_id}, 0, '{mark}')")

        def end() -> int | None:
            assert not (failed := [it for it in self.stage.worker.tasks("source") if it["state"] == "FAILED"]), failed
            last = self.topic.last()
            return (last.offset() or 0) + 1 if last is not None and mark.encode() in (last.value() or b"") else None

        self.topic.ends = {0: wait_for("the topic has all changes", end)}
        for sink in sinks:
            sink.settle()
            sink.table.check(self.rows(), ignored=ignored)


def postgres(stage: Stage) -> None:
    """One sink writes format version 2, and one version 3 with partitions. A killed source repeats changes."""
    database, topic = stage.stack.enter_context(Postgres()), Topic(stage.broker, "shop.public.orders", 1)
    database.sql(TABLE)
    shop = Shop(stage, database, topic)
    shop.insert(100)
    stage.worker.create("source", {
        "connector.class": "io.debezium.connector.postgresql.PostgresConnector", "plugin.name": "pgoutput",
        "topic.prefix": "shop", "database.hostname": "127.0.0.1", "database.port": str(database.port),
        "database.user": "postgres", "database.dbname": "postgres", "skipped.operations": "none", **WITH_SCHEMAS})
    sinks = [stage.sink("flat", topic, WITH_SCHEMAS, in_version(2)),
             stage.sink("regions", topic, WITH_SCHEMAS, in_version(3), {"iceberg.tables.default-partition-by": "region"})]
    # A repeated snapshot could not report deleted rows.
    wait_for("the snapshot is committed", lambda: has_left_snapshot(stage.worker))
    shop.compare(sinks)
    sinks[0].table.check_types(TYPES)
    for number, migration in enumerate(MIGRATIONS):
        shop.change()
        database.sql(migration)
        shop.change()
        if number == 1:
            stage.crash()
    shop.compare(sinks, ignored=("old",))
    sinks[0].table.check_types(TYPES | {"note": "string", "count": "long", "ratio": "double"})
    shop.change()
    database.sql("TRUNCATE orders")
    shop.insert(30)
    shop.change()
    stage.crash()
    shop.change()
    shop.compare(sinks)
    database.sql("TRUNCATE orders")
    shop.compare(sinks)
    for sink, version in zip(sinks, (2, 3), strict=True):
        check_deletes(sink.table, version)
