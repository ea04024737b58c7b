"""The REST API with the users and ACLs of a secured cluster, and secrets from a config provider."""
import argparse
import pathlib

import secured
from administration import allow
from connect_workers import Worker, worker_settings
from connection import Connection
from nodes import Cluster
from topic_values import topic_values
from wait import wait_for

SECRET = "correct-horse-battery"
USERS = ("operator", "viewer", "stranger")


def access(home: pathlib.Path, _: argparse.Namespace) -> None:
    (home / "secrets").write_text(f"size={SECRET}\n")
    with Cluster(home, [1], [1], security=secured.Security(home / "certificates", USERS),
                 settings=["offsets.topic.replication.factor=1", "offsets.topic.num.partitions=1"]) as cluster:
        with Connection(cluster.bootstrap, login=cluster.login()) as admin:
            allow(admin, "operator", "Alter Cluster kafka-cluster")
            allow(admin, "viewer", "Describe Cluster kafka-cluster")
        login = {f"{prefix}{name}": value for prefix in ("", "producer.", "consumer.", "admin.")
                 for name, value in cluster.login().java().items()}
        settings = {**worker_settings(cluster.bootstrap), **login, "klamm.connect.access.method": "BASIC", "config.providers": "file",
                    "config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider"}
        with Worker(home, "klamm", settings) as worker:
            operator, viewer, stranger = (f"{user}:{secured.password(user)}" for user in USERS)
            sink = {"connector.class": "FileStreamSink", "file": str(home / "out"), "topics": "t",
                    "consumer.override.ssl.key.password": "hunter2"}
            logins = (None, "operator:wrong", stranger, viewer, operator)
            assert [worker.call("PUT", "/connectors/a/config", sink, it)[0] for it in logins] == [401, 401, 403, 403, 201]
            assert [worker.call("GET", "/connectors", None, it)[0] for it in logins] == [401, 401, 403, 200, 200]
            wait_for("the tasks are stored", lambda: worker.call("GET", "/connectors/a/tasks", None, viewer)[1])
            for path in ("/a", "/a/config", "/a/tasks", "?expand=info"):
                shown = ["hunter2" in str(worker.call("GET", f"/connectors{path}", None, it)) for it in (viewer, operator)]
                assert shown == [False, True], path
            source = {"connector.class": "FileStreamSource", "topic": "t", "batch.size": f"${{file:{home}/secrets:size}}"}
            status, body = worker.call("PUT", "/connectors/b/config", source, operator)
            assert status == 400 and "batch.size" in str(body) and SECRET not in str(body), body
            source = {"connector.class": "FileStreamSource", "topic": "t", "file": f"{home}/${{file:{home}/secrets:size}}"}
            assert worker.call("PUT", "/connectors/b/config", source, operator)[0] == 201
            wait_for("the task runs", lambda: "RUNNING" in str(worker.call("GET", "/connectors/b/tasks/0/status", None, viewer)))
            assert worker.call("PUT", "/admin/loggers/org.apache.kafka.connect", {"level": "DEBUG"}, operator)[0] == 200
            assert worker.call("GET", "/admin/loggers/org.apache.kafka.connect.runtime", None, viewer)[1]["level"] == "DEBUG"
            assert worker.call("POST", "/connectors/b/tasks/0/restart", None, operator)[0] == 204
            wait_for("the task waits for its file again", lambda: worker.log().count("does not exist; waiting") == 2)
            stored = topic_values(cluster.bootstrap, "connect-config", 1, security=cluster.login().librdkafka())
            assert SECRET not in str(stored) + worker.log() and "hunter2" not in worker.log()
