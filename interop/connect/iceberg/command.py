"""`klamm topic table` chooses the converters, and creates connectors that fill their tables."""
import datetime
import json
import os
import subprocess

from column_types import EPOCH, send_avro
from stage import Sink, Stage, Topic
from tables import Row
from upserts import Accounts


def topic_table(stage: Stage, table: str, topic: Topic, *options: str) -> Sink:
    catalog = stage.lake.catalog.settings()
    settings = {f"iceberg.catalog.{name}": value for name, value in catalog.items() if name.startswith(("s3.", "client."))}
    settings["iceberg.control.commit.interval-ms"] = "200"
    name = stage.table(table).name
    line = [os.environ["KLAMM_BIN"], "topic", "table", topic.name, "--catalog", catalog["uri"], "--name", name, *options,
            "--bootstrap-server", stage.broker.bootstrap, "--registry", stage.broker.registry, "--timeout", "120s",
            "--connect-url", f"http://{stage.worker.id}", *(f"--set={key}={value}" for key, value in settings.items())]
    printed = subprocess.check_output([*line, "--print", "--output", "json"], text=True)
    assert settings["iceberg.catalog.s3.secret-access-key"] not in printed
    assert f"iceberg-{name}" not in stage.worker.call("GET", "/connectors")[1], "--print has created the connector"
    subprocess.run(line, check=True, stdout=subprocess.DEVNULL)
    return Sink(stage, f"iceberg-{name}", topic, json.loads(printed)["config"])


def command(stage: Stage) -> None:
    """Upserts from plain JSON, and partitioned appends from Avro with microseconds, which Connect lacks."""
    accounts, events = Accounts(stage, stage.topic("accounts", 2), keys=30), stage.topic("events")
    accounts.change()
    rows: list[Row] = [{"n": n, "moment": EPOCH + datetime.timedelta(hours=10 * n, microseconds=n)} for n in range(9)]
    send_avro(events, {"n": "int", "moment": {"type": "long", "logicalType": "timestamp-micros"}}, rows)
    upserts = topic_table(stage, "accounts", accounts.topic, "--key", "id")
    appends = topic_table(stage, "events", events, "--partition-by", "day(moment)")
    accounts.change()
    for sink, expected in ((upserts, list(accounts.rows.values())), (appends, rows)):
        sink.settle()
        sink.table.check(expected)
    assert len(appends.table.files("DATA")) >= len({row["moment"].date() for row in rows})
