"""A table is copied through a topic into another database, while the worker, the broker and the database are killed."""
import argparse
import pathlib
import random

from connect_workers import PATIENCE, Worker, worker_settings
from nodes import Dev
from postgres import Postgres
from wait import wait_for

ROWS = 10_000
TABLE = "create table orders (id int primary key, note text, price numeric(10, 2), day date)"
DIGEST = "select count(*), md5(string_agg(orders::text, ',' order by id)) from orders"
JSON = "org.apache.kafka.connect.json.JsonConverter"


def change(database: Postgres, chance: random.Random) -> None:
    """One transaction with updates, deletes, changed keys and inserts."""
    part, mark = chance.randrange(16), chance.randrange(10**6)
    database.sql(f"""update orders set note = 'ü''{mark}', price = price + 0.01 where id % 16 = {part};
        delete from orders where id % 256 = {part + 16};
        update orders set id = -id where id % 512 = {part + 64};
        insert into orders select (select max(id) from orders) + n, null, n, '2026-01-01' from generate_series(1, 500) n""")


def capture(home: pathlib.Path, options: argparse.Namespace) -> None:
    chance = random.Random(options.seed)
    with Dev() as broker, Postgres() as database:
        database.sql("create database copy")
        database.sql(TABLE, "copy")
        database.sql(f"{TABLE}; insert into orders select n, 'row ' || n, n / 7.0, date '1960-01-01' + n "
                     f"from generate_series(1, {ROWS}) n")
        settings = {**worker_settings(broker.bootstrap), "key.converter": JSON, "value.converter": JSON}
        with Worker(home, "klamm", settings) as worker:
            create_connectors(worker, database)

            def kill(victim: str) -> None:
                stop, start = {"worker": (worker.kill, worker.start), "broker": (broker.kill, broker.start),
                               "database": (database.crash, database.start)}[victim]
                stop()
                start()

            def copied() -> str:
                return database.sql(DIGEST, "copy")

            # The first kills come during the snapshot. It is repeated, so it cannot report deleted rows, and none are deleted.
            for victim in ("database", "broker", "worker"):
                worker.wait_for_tasks("source")
                kill(victim)
            wait_for("the snapshot is copied", lambda: copied() == database.sql(DIGEST), PATIENCE)
            wait_for("the snapshot is committed", lambda: has_left_snapshot(worker), PATIENCE)
            for victim in chance.sample(["worker", "broker", "database"] * 2, 6):
                before = copied()
                change(database, chance)
                wait_for("a change is copied", lambda before=before: copied() != before, PATIENCE)  # type: ignore[misc]
                change(database, chance)
                kill(victim)
            wait_for("the tables are equal", lambda: copied() == database.sql(DIGEST), PATIENCE)
            database.sql("create table other as select generate_series(1, 100000)", "copy")
            end = database.sql("select pg_current_wal_lsn()")
            wait_for("the idle slot releases the WAL",
                     lambda: database.sql(f"select confirmed_flush_lsn >= '{end}' from pg_replication_slots") == "t", PATIENCE)
            assert "hunter2" not in worker.log()
            print(f"capture: {copied().split('|')[0]} rows are equal after 9 kills")


def has_left_snapshot(worker: Worker) -> bool:
    offsets = worker.call("GET", "/connectors/source/offsets")[1].get("offsets")
    return bool(offsets) and (not offsets[0]["offset"].get("snapshot") or offsets[0]["offset"].get("snapshot_completed"))


def create_connectors(worker: Worker, database: Postgres) -> None:
    worker.create("sink", {
        "connector.class": "io.confluent.connect.jdbc.JdbcSinkConnector", "topics": "shop.public.orders",
        "connection.url": f"jdbc:postgresql://127.0.0.1:{database.port}/copy", "connection.user": "postgres",
        "connection.password": "hunter2", "table.name.format": "orders", "insert.mode": "upsert", "pk.mode": "record_key",
        "delete.enabled": "true", "transforms": "row", "transforms.row.type": "io.debezium.transforms.ExtractNewRecordState"})
    worker.create("source", {
        "connector.class": "io.debezium.connector.postgresql.PostgresConnector", "plugin.name": "pgoutput", "topic.prefix": "shop",
        "database.hostname": "127.0.0.1", "database.port": str(database.port), "database.user": "postgres",
        "database.password": "hunter2", "database.dbname": "postgres"})
