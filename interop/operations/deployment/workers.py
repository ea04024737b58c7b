"""The REST API of a Connect worker, and the wrong values for the chart's workers."""
import base64
import json
import ssl
import urllib.error
import urllib.request
from collections.abc import Mapping
from typing import Any

from wait import wait_for

LOGINS = {"secretName": "s", "users": [{"name": "ann"}]}
# Values of `connect`, other values, and what Helm has to say.
WRONG: list[tuple[dict[str, object], dict[str, object], str]] = [
    ({"replica": 1}, {}, "'replica' not allowed"),
    ({"config": {"group.id": "a b"}}, {}, "/connect/config/group.id"),
    ({"config": {"listeners": "http://:80"}}, {}, "the chart sets listeners"),
    ({"config": {"klamm.connect.access.acls.enable": False}}, {"auth": LOGINS}, "the chart sets klamm.connect.access.acls.enable"),
    ({"config": {"offset.storage.replication.factor": 4}}, {}, "offset.storage.replication.factor must be between"),
    ({"config": {"config.storage.replication.factor": 1}}, {}, "min.insync.replicas, 2,"),
    ({"config": {"status.storage.topic": "connect-configs"}}, {}, "three different topics"),
    ({"secrets": ["s"]}, {"auth": LOGINS}, "every connector could read s"),
    ({}, {"tls": {"secretName": "t"}, "config": {"listener.name.client.ssl.client.auth": "required"}}, "would be open"),
    ({"metricsUser": "bob"}, {"auth": LOGINS}, "bob is not in auth.users"),
    ({}, {"auth": LOGINS, "monitoring": {"podMonitor": True}}, "set connect.metricsUser"),
]
MISTAKES: list[tuple[object, str]] = [({"connect": {"enabled": True, **own}, **other}, text) for own, other, text in WRONG]


class Rest:
    def __init__(self, url: str, context: ssl.SSLContext | None = None, login: str = "") -> None:
        self.url, self.context = url, context
        self.fields = {"Content-Type": "application/json"}
        if login:
            self.fields["Authorization"] = f"Basic {base64.b64encode(login.encode()).decode()}"

    def call(self, method: str, path: str, body: object = None) -> tuple[int, str]:
        request = urllib.request.Request(self.url + path, None if body is None else json.dumps(body).encode(), self.fields, method=method)
        try:
            with urllib.request.urlopen(request, context=self.context, timeout=100) as response:
                return response.status, response.read().decode()
        except urllib.error.HTTPError as refusal:
            return refusal.code, refusal.read().decode()

    def create(self, name: str, config: Mapping[str, str]) -> Any:
        """Returns the status of the connector's task when it runs."""
        status, text = self.call("POST", "/connectors", {"name": name, "config": config})
        assert status == 201, text

        def running() -> Any:
            task = json.loads(self.call("GET", f"/connectors/{name}/tasks/0/status")[1])
            assert task.get("state") != "FAILED", task
            return task if task.get("state") == "RUNNING" else None

        return wait_for(f"{name} runs", running)
