"""parquet_files.py [--memory PARTITIONS]: a worker writes Parquet files to MinIO, and DuckDB and pyarrow read them."""
import json
import pathlib
import random
import sys
import tempfile
import time
from collections.abc import Iterable
from dataclasses import dataclass
from decimal import Decimal
from typing import Any

import duckdb
import pyarrow.parquet
from confluent_kafka import Producer
from connect_workers import Worker, worker_settings
from kafka import KafkaConsumer, OffsetAndMetadata, TopicPartition
from nodes import Dev
from parquet_columns import COLUMNS, COMPATIBLE, Schema, decimal, nested_schema, nested_value, optional, struct, unscaled
from stores import BUCKET, KEY_ID, SECRET, Minio
from usage import memory
from wait import wait_for

JSON = "org.apache.kafka.connect.json.JsonConverter"
EXTENSIONS = {"none": "", "snappy": ".snappy", "gzip": ".gz", "zstd": ".zstd", "lz4": ".lz4hadoop", "lz4_raw": ".lz4raw"}
DUCKDB = duckdb.connect(config={"autoinstall_known_extensions": False, "threads": 1})


@dataclass
class Pipeline:
    home: pathlib.Path
    bootstrap: str
    worker: Worker
    minio: Minio

    def produce(self, topic: str, records: Iterable[tuple[Schema, Any]]) -> None:
        producer = Producer({"bootstrap.servers": self.bootstrap, "enable.idempotence": True})
        for schema, payload in records:
            producer.produce(topic, json.dumps({"schema": schema, "payload": payload}), partition=0)
        assert producer.flush(60) == 0

    def generate(self, topic: str, count: int, settings: dict[str, str]) -> None:
        self.worker.create(f"{topic}-source", {
            "connector.class": "io.confluent.kafka.connect.datagen.DatagenConnector", "kafka.topic": topic, "value.converter": JSON,
            "iterations": str(count), "max.interval": "0", **settings})

    def sink(self, name: str, topic: str, flush_size: int, settings: dict[str, str]) -> None:
        self.worker.create(name, {
            "connector.class": "io.confluent.connect.s3.S3SinkConnector", "topics": topic, "topics.dir": name, "value.converter": JSON,
            "format.class": "io.confluent.connect.s3.format.parquet.ParquetFormat", "flush.size": str(flush_size),
            "store.url": f"http://127.0.0.1:{self.minio.port}", "s3.bucket.name": BUCKET, "s3.region": "us-east-1",
            "aws.access.key.id": KEY_ID, "aws.secret.access.key": SECRET, **settings})

    def download(self, name: str) -> list[str]:
        """The objects of a sink as local files, in the order of their names."""
        assert all(task["state"] != "FAILED" for task in self.worker.tasks(name)), self.worker.tasks(name)
        files = {key: self.home / f"{name}-{key.split('/')[-1]}" for key in sorted(self.minio.list(f"{name}/"))}
        for key, file in files.items():
            if not file.exists():
                file.write_bytes(self.minio.get(key))
        return [str(file) for file in files.values()]

    def files(self, name: str, rows: int) -> list[str]:
        """Waits until the objects have at least this many rows."""
        def complete() -> list[str] | None:
            # Listing the bucket more often would slow down the uploads.
            time.sleep(0.3)
            files = self.download(name)
            return files if sum(pyarrow.parquet.read_metadata(file).num_rows for file in files) >= rows else None

        return wait_for(f"{name} has {rows} rows", complete, 600)


def query(sql: str, *parameters: object) -> list[Any]:
    return DUCKDB.execute(sql, parameters).fetchall()


def check_types(pipeline: Pipeline) -> None:
    """Row n has sample n of each column, or null."""
    schema = struct({"n": {"type": "int32"}} | {name: column.schema for name, column in COLUMNS.items()})
    rows = [{"n": n} | {name: it.samples[n][0] for name, it in COLUMNS.items() if n < len(it.samples)} for n in range(5)]
    pipeline.produce("types", [(schema, row) for row in rows])
    pipeline.sink("logical", "types", len(rows), {"klamm.parquet.types": "logical"})
    pipeline.sink("compatible", "types", len(rows), {})
    [file] = pipeline.files("logical", len(rows))
    table = pyarrow.parquet.read_table(file)
    # Python's own types lack nanoseconds and infinite times, so DuckDB also compares what pyarrow has read.
    DUCKDB.register("by_arrow", table)
    DUCKDB.read_parquet(file).create_view("by_duckdb")
    for name, column in COLUMNS.items():
        types = str(table[name].type), query(f'SELECT typeof("{name}") FROM by_duckdb')[0][0]
        assert types == (column.arrow_type, column.duckdb_type), (name, types)
        for view in ("by_arrow", "by_duckdb"):
            assert query(f'SELECT count("{name}") FROM {view}') == [(len(column.samples),)], (view, name)
            for n, (_, text) in enumerate(column.samples):
                # A filter also uses the statistics in the file.
                assert query(f'SELECT n FROM {view} WHERE "{name}" = ?::{column.duckdb_type}', text) == [(n,)], (view, name, text)
    [compatible] = pipeline.files("compatible", len(rows))
    check_compatible(pyarrow.parquet.read_table(compatible), table)
    assert query("SELECT typeof(unbounded) FROM read_parquet(?) LIMIT 1", compatible) == [("DOUBLE",)]


def check_compatible(table: pyarrow.Table, logical: pyarrow.Table) -> None:
    for name, column in COLUMNS.items():
        if name not in COMPATIBLE:
            assert table[name] == logical[name], name
            continue
        assert str(table[name].type) == COMPATIBLE[name], (name, table[name].type)
        for found, (sent, text) in zip(table[name].drop_null().to_pylist(), column.samples, strict=True):
            if name == "variable":
                found["value"] = unscaled(int.from_bytes(found["value"], signed=True))
            assert found == (Decimal(text) if isinstance(found, Decimal) else sent), (name, found)


def check_nesting_and_codecs(pipeline: Pipeline) -> None:
    rng = random.Random(1)
    schema = struct({f"c{number}": nested_schema(rng, 1 + number % 4) for number in range(40)}) | {"optional": False}
    values = [nested_value(rng, schema) for _ in range(200)]
    expected = [read for _, read in values]
    pipeline.produce("nested", [(schema, sent) for sent, _ in values])
    for codec in EXTENSIONS:
        pipeline.sink(codec, "nested", len(values), {"parquet.codec": codec})
    for codec, extension in EXTENSIONS.items():
        [file] = pipeline.files(codec, len(values))
        assert pipeline.minio.list(f"{codec}/") == {f"{codec}/nested/partition=0/nested+0+0000000000{extension}.parquet"}
        assert pyarrow.parquet.read_table(file).to_pylist(maps_as_pydicts="strict") == expected, codec
        # DuckDB does not support Hadoop's variant of LZ4.
        if codec != "lz4":
            assert query("FROM read_parquet(?)", file) == [tuple(row.values()) for row in expected], codec


def check_evolution_and_bad_records(pipeline: Pipeline) -> None:
    old = struct({"n": {"type": "int32"}, "price": decimal(0, 2)})
    new = struct({"n": {"type": "int64"}, "note": optional("string")})
    pipeline.produce("versions", [(old, {"n": 0, "price": unscaled(5)}), (old, {"n": 1, "price": unscaled(100)}),
                                  (new, {"n": 2, "note": "a"}), (optional("string"), "no struct"), (old, {"n": 4}), (new, {"n": 5})])
    expected = [(0, 5, None), (2, None, "a"), (4, None, None), (5, None, None)]
    # With NONE, the last record begins an object that stays open.
    for mode, objects, rows in [("NONE", 3, 3), ("BACKWARD", 2, 4), ("FORWARD", 2, 4), ("FULL", 2, 4)]:
        pipeline.sink(f"mode-{mode}", "versions", 4, {"schema.compatibility": mode, "errors.tolerance": "all"})
        files = pipeline.files(f"mode-{mode}", rows)
        assert len(files) == objects, files
        assert query("FROM read_parquet(?, union_by_name = true) ORDER BY n", files) == expected[:rows], mode


def check_crashes(pipeline: Pipeline) -> None:
    """With exactly-once delivery in Datagen, the files equal those of a run without crashes."""
    count = 3000
    orders = {"quickstart": "orders", "random.seed": "1"}
    pipeline.generate("calm", count, orders)
    pipeline.sink("calm", "calm", count, {})
    expected = query("FROM read_parquet(?)", pipeline.files("calm", count))
    assert [row[1] for row in expected] == list(range(count))
    pipeline.generate("crashed", count, orders | {"max.interval": "10"})
    pipeline.sink("crashed", "crashed", 20, {})
    for rows in (100, 1500):
        pipeline.files("crashed", rows)
        pipeline.worker.kill()
        pipeline.worker.start()
    assert query("FROM read_parquet(?)", pipeline.files("crashed", count)) == expected


def check_repeated_upload(pipeline: Pipeline) -> None:
    """A successor finds an object and its unfinished plan. It writes the same records, although flush.size has changed."""
    schema = struct({"n": {"type": "int32"}})
    pipeline.produce("planned", [(schema, {"n": n}) for n in range(4)])
    pipeline.sink("predecessor", "planned", 3, {"topics.dir": "successor"})
    pipeline.files("successor", 3)
    # confluent-kafka would append a zero byte to the metadata.
    group = KafkaConsumer(bootstrap_servers=pipeline.bootstrap, group_id="connect-successor", enable_auto_commit=False)
    group.commit({TopicPartition("planned", 0): OffsetAndMetadata(0, "klamm-s3:3:0", -1)})
    group.close()
    pipeline.sink("successor", "planned", 1, {})
    files = pipeline.files("successor", 4)
    assert pipeline.minio.get(min(pipeline.minio.list("successor/"))) == pathlib.Path(files[0]).read_bytes()
    assert [query("FROM read_parquet(?)", file) for file in files] == [[(0,), (1,), (2,)], [(3,)]]


def measure_memory(pipeline: Pipeline, partitions: int) -> None:
    """Records have about 1 kB and do not compress. Only the default buffer ends objects."""
    types: dict[str, object] = {f"c{number}": {"type": "bytes", "arg.properties": {"length": 250}} for number in range(4)}
    types["n"] = {"type": "int", "arg.properties": {"iteration": {"start": 0}}}
    schema = {"type": "record", "name": "r", "fields": [{"name": name, "type": kind} for name, kind in types.items()]}
    creation = {"topic.creation.default.partitions": str(partitions), "topic.creation.default.replication.factor": "1"}
    pipeline.generate("large", 400_000, {"schema.string": json.dumps(schema), "schema.keyfield": "n", **creation})
    client = Producer({"bootstrap.servers": pipeline.bootstrap})
    wait_for("the topic exists", lambda: "large" in client.list_topics().topics)
    pipeline.sink("large", "large", 10**9, {})
    files = pipeline.files("large", 260_000)
    peak = memory(pipeline.worker.process.pid)["VmHWM"]
    [(rows, distinct)] = query("SELECT count(*), count(DISTINCT n) FROM read_parquet(?)", files)
    assert rows == distinct
    print(f"{rows} rows in {len(files)} objects; the worker's peak memory was {peak >> 20} MiB")


def main() -> None:
    checks = [check_types, check_nesting_and_codecs, check_evolution_and_bad_records, check_repeated_upload, check_crashes]
    query("SET TimeZone = 'UTC'")
    with tempfile.TemporaryDirectory() as folder, Minio(pathlib.Path(folder)) as minio, Dev() as broker:
        home = pathlib.Path(folder)
        exactly_once = {"exactly.once.source.support": "enabled", "consumer.isolation.level": "read_committed"}
        with Worker(home, "worker", worker_settings(broker.bootstrap) | exactly_once) as worker:
            pipeline = Pipeline(home, broker.bootstrap, worker, minio)
            if sys.argv[1:2] == ["--memory"]:
                measure_memory(pipeline, int(sys.argv[2]))
                return
            for check in checks:
                check(pipeline)
                print(f"ok {check.__name__}", flush=True)


if __name__ == "__main__":
    main()
