"""Workers of Kafka Connect, of Klamm or of Java, and their REST API."""
import base64
import json
import os
import pathlib
import subprocess
import urllib.error
import urllib.request
from collections.abc import Iterable, Mapping
from typing import Any, Self

from children import LoggedChild
from nodes import free_port
from wait import wait_for

JAVA = ["java", "-Xmx256M", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
CLASSES = {"distributed": "ConnectDistributed", "standalone": "ConnectStandalone"}
STRINGS = "org.apache.kafka.connect.storage.StringConverter"
# Maximum number of seconds until a worker runs its tasks.
PATIENCE = 180


def worker_settings(bootstrap: str, group: str = "connect", replicas: int = 1) -> dict[str, str]:
    """Those of a worker that notices quickly when another has failed."""
    topics = {f"{kind}.storage.{name}": value for kind in ("config", "offset", "status")
              for name, value in (("topic", f"{group}-{kind}"), ("replication.factor", str(replicas)))}
    return {"bootstrap.servers": bootstrap, "group.id": group, "key.converter": STRINGS, "value.converter": STRINGS, **topics,
            "offset.storage.partitions": "3", "scheduled.rebalance.max.delay.ms": "0", "session.timeout.ms": "6000",
            "heartbeat.interval.ms": "500", "consumer.session.timeout.ms": "6000", "consumer.heartbeat.interval.ms": "500"}


class Worker(LoggedChild):
    """A process that `with` starts and kills. With `jars` it is Java's."""

    def __init__(self, home: pathlib.Path, name: str, settings: Mapping[str, str], jars: str | None = None,
                 mode: str = "distributed", files: Iterable[pathlib.Path] = ()) -> None:
        self.port, self.log_file, self.properties = free_port(), home / f"{name}.log", home / f"{name}.properties"
        own = {"plugin.discovery": "service_load"} if jars else {"klamm.connect.file.folders": str(home)}
        settings = {"listeners": f"http://127.0.0.1:{self.port}", **own, **settings}
        self.properties.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        program = [*JAVA, "-cp", f"{jars}/*", f"org.apache.kafka.connect.cli.{CLASSES[mode]}"] if jars \
            else [os.environ["KLAMM_CONNECT_BIN"], mode]
        self.line = [*program, str(self.properties), *map(str, files)]

    @property
    def id(self) -> str:
        return f"127.0.0.1:{self.port}"

    def start(self) -> Self:
        with open(self.log_file, "ab") as log:
            self.process = subprocess.Popen(self.line, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

        def is_ready() -> bool:
            if self.process.poll() is not None:
                raise RuntimeError(f"the worker has ended:\n{self.log()[-3000:]}")
            return self.call("GET", "/health")[0] == 200

        try:
            wait_for("the worker is ready", is_ready, PATIENCE, OSError)
        except BaseException:
            self.kill()
            raise
        return self

    def stop(self) -> int:
        self.process.terminate()
        return self.process.wait(60)

    def __enter__(self) -> Self:
        return self.start()

    def call(self, method: str, path: str, body: object = None, login: str | None = None) -> tuple[int, Any]:
        """The status and the body of a response. `login` is `user:password`."""
        headers = {"Content-Type": "application/json"}
        if login:
            headers["Authorization"] = f"Basic {base64.b64encode(login.encode()).decode()}"
        data = None if body is None else json.dumps(body).encode()
        try:
            response = urllib.request.urlopen(urllib.request.Request(f"http://{self.id}{path}", data, headers, method=method),
                                              timeout=120)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            text = response.read()
            return response.status, json.loads(text) if text.startswith((b"{", b"[")) else text.decode()

    def create(self, name: str, config: Mapping[str, str]) -> None:
        status, body = self.call("PUT", f"/connectors/{name}/config", config)
        assert status in (200, 201), body

    def tasks(self, name: str) -> list[dict[str, Any]]:
        status, body = self.call("GET", f"/connectors/{name}/status")
        return body["tasks"] if status == 200 else []

    def wait_for_tasks(self, name: str, state: str = "RUNNING") -> list[dict[str, Any]]:
        def found() -> list[dict[str, Any]] | None:
            tasks = self.tasks(name)
            return tasks if all(task["state"] == state for task in tasks) else None

        return wait_for(f"the tasks of {name} are {state}", found, PATIENCE)
