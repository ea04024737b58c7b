"""Two databases, a broker and a worker, with the connectors of the recipe."""
import contextlib
import dataclasses
import json
import os
import pathlib
import re
import subprocess
import urllib.request
from collections.abc import Iterable, Iterator
from typing import Any

from connect_workers import Worker, worker_settings
from nodes import Dev, free_port
from postgres import Postgres
from wait import wait_for

RECIPE = pathlib.Path(__file__).resolve().parents[3] / "docs/connect/recipes/copy-database.md"
SOURCE = "shop"
SINK = "shop-copy"
# A killed worker is replaced soon, and its successor repeats only a part of the records.
WORKER = {"session.timeout.ms": "3000", "consumer.session.timeout.ms": "3000", "offset.flush.interval.ms": "1000"}
# The small tables have several chunks, and their snapshots begin between the waves.
SNAPSHOTS = {"incremental.snapshot.chunk.size": "8", "klamm.catalog.check.interval.ms": "300"}


class Broker(Dev):
    """Its registry keeps its port in a restart."""

    def __init__(self) -> None:
        super().__init__(["group.min.session.timeout.ms=1000", "group.initial.rebalance.delay.ms=0"])
        self.registry_port = free_port()

    def line(self) -> list[str]:
        return [*super().line(), "--console-port", "off", "--registry-port", str(self.registry_port)]


@dataclasses.dataclass
class Pipeline:
    source: Postgres
    copy: Postgres
    broker: Broker
    worker: Worker

    def create_connectors(self, converter: str) -> None:
        registry = f"http://127.0.0.1:{self.broker.registry_port}"
        blocks = re.findall(r"```json\n(.*?)```", RECIPE.read_text(), re.DOTALL)
        source, sink, avro, avro_names = map(json.loads, blocks)
        if converter == "avro":
            avro |= {f"{role}.converter.schema.registry.url": registry for role in ("key", "value")}
            source["config"] |= avro | avro_names
            sink["config"] |= avro
            request = urllib.request.Request(f"{registry}/config", b'{"compatibility": "NONE"}',
                                             {"Content-Type": "application/json"}, method="PUT")
            wait_for("the registry is ready", lambda: urllib.request.urlopen(request, timeout=30).read(), retried=OSError)
        self.worker.create(SOURCE, source["config"] | SNAPSHOTS | {
            "database.hostname": "127.0.0.1", "database.port": str(self.source.port), "database.dbname": "postgres",
            "database.user": "postgres", "database.password": "hunter2"})
        self.worker.create(SINK, sink["config"] | {
            "connection.url": f"jdbc:postgresql://127.0.0.1:{self.copy.port}/postgres",
            "connection.username": "postgres", "connection.password": "hunter2"})

    def command(self, connector: str, verb: str) -> None:
        wait_for(f"{verb} {connector}", lambda: self.worker.call("PUT", f"/connectors/{connector}/{verb}")[0] < 300)

    def failure(self, connector: str) -> str:
        """Empty unless its task has stopped for good."""
        return "\n".join(task["trace"] for task in self.worker.tasks(connector) if task["state"] == "FAILED")

    def statuses(self) -> str:
        return "\n".join(str(self.worker.call("GET", f"/connectors/{it}/status?warnings=true")[1]) for it in (SOURCE, SINK))

    def stop_sink(self) -> None:
        self.command(SINK, "stop")
        others = "SELECT count(*) FROM pg_stat_activity WHERE client_port > 0 AND pid <> pg_backend_pid()"
        wait_for("the sink has stopped", lambda: not self.worker.tasks(SINK) and self.copy.sql(others) == "0")

    def verify(self, tables: Iterable[str], wait_s: int) -> dict[str, Any]:
        """The result of `klamm connector verify` for each of these tables."""
        selected = [f"--table={table}" for table in tables]
        if not selected:
            return {}
        line = [os.environ["KLAMM_BIN"], "connector", "verify", SINK, "--connect-url", f"http://{self.worker.id}",
                "--bootstrap-server", self.broker.bootstrap, "--output", "json", "--wait", f"{wait_s}s", *selected]
        done = subprocess.run(line, text=True, capture_output=True, timeout=600)
        assert done.stdout, done.stderr
        results = {result["table"]: result for result in json.loads(done.stdout)["tables"]}
        assert len(results) == len(selected), f"verify has compared {list(results)} instead of {selected}"
        is_equal = not any(it["different"] or it["unverified"] or it["problems"] for it in results.values())
        assert (done.returncode == 0) == is_equal, f"verify has the exit code {done.returncode}: {done.stdout}"
        return results


@contextlib.contextmanager
def started(home: pathlib.Path) -> Iterator[Pipeline]:
    with Postgres() as source, Postgres() as copy, Broker() as broker:
        for server, zone in (source, "Asia/Kathmandu"), (copy, "America/St_Johns"):
            server.sql(f"CREATE EXTENSION hstore; ALTER DATABASE postgres SET TimeZone = '{zone}'")
        with Worker(home, "worker", worker_settings(broker.bootstrap) | WORKER) as worker:
            yield Pipeline(source, copy, broker, worker)
