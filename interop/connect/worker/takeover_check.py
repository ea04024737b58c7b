"""`klamm-connect check` on a cluster of Java with connectors that cannot move, and what it says about its brokers."""
import argparse
import os
import pathlib
import subprocess

from connect_workers import PATIENCE, Worker, worker_settings
from nodes import Dev
from postgres import Postgres
from wait import wait_for

OWN_CLASS = "com.example.Archive"


def own_plugin(home: pathlib.Path) -> pathlib.Path:
    """Compiles a connector that only Java has, and returns its class path."""
    source, classes = home / "Archive.java", home / "classes"
    source.write_text("package com.example;\npublic class Archive extends org.apache.kafka.connect.file.FileStreamSinkConnector {}\n")
    subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-cp", f"{os.environ['CONNECT']}/*", "-d", classes, source], check=True)
    services = classes / "META-INF/services"
    services.mkdir(parents=True)
    (services / "org.apache.kafka.connect.sink.SinkConnector").write_text(OWN_CLASS)
    return classes


def create_connectors(java: Worker, database: Postgres, home: pathlib.Path) -> None:
    file = {"file": str(home / "copy"), "topics": "lines"}
    debezium = {"connector.class": "io.debezium.connector.postgresql.PostgresConnector", "topic.prefix": "shop",
                "database.hostname": "127.0.0.1", "database.port": str(database.port), "database.user": "postgres",
                "database.password": "hunter2", "database.dbname": "postgres"}
    connectors = {"archive": {"connector.class": OWN_CLASS, **file},
                  "custom": {**debezium, "plugin.name": "pgoutput", "snapshot.mode": "custom", "snapshot.mode.custom.name": "own"},
                  "decoderbufs": {**debezium, "plugin.name": "decoderbufs"},
                  "default-plugin": debezium,
                  "file": {"connector.class": "FileStreamSink", **file},
                  "pgoutput": {**debezium, "plugin.name": "pgoutput"}}
    for name, config in connectors.items():
        status, body = java.call("POST", "/connectors", {"name": name, "config": config, "initial_state": "STOPPED"})
        assert status == 201, body


def run_check(worker: Worker, *overrides: str) -> subprocess.CompletedProcess[str]:
    options = [word for override in overrides for word in ("--override", override)]
    # Ordinary requests retry for 60 s.
    return subprocess.run([os.environ["KLAMM_CONNECT_BIN"], "check", worker.properties, *options], capture_output=True, text=True,
                          timeout=40, check=False)


def assert_verdicts(checked: subprocess.CompletedProcess[str]) -> None:
    assert checked.returncode == 1 and "hunter2" not in checked.stdout + checked.stderr, checked
    *connectors, total = checked.stdout.replace("\n  ", " ").splitlines()
    expected = [("archive: cannot move", OWN_CLASS), ("custom: cannot move", "snapshot.mode"),
                ("decoderbufs: cannot move", "slot"), ("default-plugin: cannot move", "slot"), ("file: can move", ""),
                ("pgoutput: can move", "")]
    for line, (verdict, reason) in zip(connectors, expected, strict=True):
        assert line.startswith(verdict) and reason in line, checked.stdout
    assert total == "2 of 6 connectors can move."


def check(home: pathlib.Path, _: argparse.Namespace) -> None:
    jars = f"{own_plugin(home)}:{os.environ['CONNECT']}/*:{os.environ['CONNECT_ADDITIONS']}"
    with Dev() as broker:
        settings = worker_settings(broker.bootstrap)
        with Postgres() as database, Worker(home, "java", settings, jars) as java:
            create_connectors(java, database, home)
            assert_verdicts(run_check(java))
        misspelt = run_check(java, "config.storage.topic=conect-config")
        assert misspelt.returncode == 2 and "Did you mean connect-config?" in misspelt.stderr, misspelt
        outage(broker, Worker(home, "klamm", worker_settings(broker.bootstrap, "other")))


def outage(broker: Dev, worker: Worker) -> None:
    def has_health(status: int) -> bool:
        found, body = worker.call("GET", "/health")
        return found == status and f":{broker.port} is not reachable" in body["message"]

    with worker:
        broker.kill()
        checked = run_check(worker)
        first, last = checked.stderr.splitlines()
        assert checked.returncode == 2 and first.endswith(f"from {broker.bootstrap}") and "refused" in last, checked
        wait_for("/health names the broker", lambda: has_health(500), PATIENCE)
        broker.start()
        wait_for("the worker is healthy", lambda: "cannot" not in worker.call("GET", "/health")[1]["message"], PATIENCE)
