"""Apache's sink and Klamm's take turns with one connector, and create equal tables from the same records."""
import base64
import datetime
import decimal
import os

from column_types import EPOCH
from stage import WITH_SCHEMAS, Sink, Stage
from tables import Row

# Apache's coordinator waits this long for tasks that have not joined its topic yet.
APACHE = {"iceberg.control.commit.interval-ms": "500", "iceberg.control.commit.timeout-ms": "2000",
          "iceberg.kafka.session.timeout.ms": "6000", "iceberg.kafka.heartbeat.interval.ms": "500"}
LOGICAL = "org.apache.kafka.connect.data"
FIELDS: dict[str, Row] = {
    "n": {"type": "int64"}, "tiny": {"type": "int8"}, "short": {"type": "int16"}, "ratio": {"type": "float"},
    "text": {"type": "string", "optional": True}, "blob": {"type": "bytes"},
    "price": {"type": "bytes", "name": f"{LOGICAL}.Decimal", "parameters": {"scale": "2"}},
    "day": {"type": "int32", "name": f"{LOGICAL}.Date"}, "clock": {"type": "int32", "name": f"{LOGICAL}.Time"},
    "moment": {"type": "int64", "name": f"{LOGICAL}.Timestamp"}, "sizes": {"type": "array", "items": {"type": "double"}},
    "flags": {"type": "map", "keys": {"type": "string"}, "values": {"type": "boolean"}},
    "place": {"type": "struct", "optional": True, "fields": [{"field": "x", "type": "int32"}]}}
SCHEMA = {"type": "struct", "fields": [{"field": name, **kind} for name, kind in FIELDS.items()]}


def record_and_row(n: int) -> tuple[Row, Row]:
    same = {"n": n, "tiny": n % 100, "short": -n, "ratio": n / 4, "text": f"né {n}" if n % 3 else None,
            "sizes": [n / 3] * (n % 3), "flags": {"odd": n % 2 == 1}, "place": {"x": n} if n % 2 else None}
    blob, moment = n.to_bytes(2), EPOCH + datetime.timedelta(hours=n, milliseconds=1)
    payload = {"blob": base64.b64encode(blob).decode(), "price": base64.b64encode(blob).decode(), "day": n, "clock": n * 1000,
               "moment": n * 3_600_000 + 1}
    row = {"blob": blob, "price": decimal.Decimal(n).scaleb(-2), "day": EPOCH.date() + datetime.timedelta(days=n),
           "clock": (EPOCH + datetime.timedelta(seconds=n)).time(), "moment": moment}
    return {"schema": SCHEMA, "payload": same | payload}, same | row


def control_topic(stage: Stage) -> dict[str, str]:
    return {"iceberg.control.topic": stage.topic("control").name}


def takeover(stage: Stage) -> None:
    """Klamm's second turn begins with offsets in the table that are behind those of the group."""
    topic, rows = stage.topic("events", 2), list[Row]()

    def send() -> None:
        records, new_rows = zip(*map(record_and_row, range(len(rows), len(rows) + 50)), strict=True)
        topic.send(records)
        rows.extend(new_rows)

    def complete(sink: Sink) -> None:
        """Apache's sink commits the group's offsets before the table has the records."""
        sink.settle()
        sink.wait("the table has all records", lambda: sink.table.committed_rows() >= len(rows))
        sink.table.check(rows)

    send()
    stage.add_worker(os.environ["CONNECT"]).start()
    settings = WITH_SCHEMAS | {"iceberg.tables.default-partition-by": "day(moment)"}
    sink = stage.sink("events", topic, settings, APACHE, control_topic(stage))
    complete(sink)
    for jars in (None, os.environ["CONNECT"], None):
        stage.worker.stop()
        send()
        stage.add_worker(jars).start()
        complete(sink)
    assert not sink.troubles(), sink.troubles()
    own = stage.sink("own", topic, settings)
    complete(own)
    theirs, ours = sink.table.load(), own.table.load()
    own.table.check_types(sink.table.types())
    assert [(it.name, it.required) for it in ours.schema().fields] == [(it.name, it.required) for it in theirs.schema().fields]
    assert ours.spec() == theirs.spec() and ours.format_version == theirs.format_version
