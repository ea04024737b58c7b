"""Requests of HTTP from a chosen address."""
import contextlib
import dataclasses
import http.client
import json
from collections.abc import Mapping
from typing import Any

from ledger import LOCAL
from registries import basic
from secured import ADMIN, password
from wait import PATIENCE, wait_for


@dataclasses.dataclass(frozen=True)
class Web:
    """`service` is the name in events."""
    service: str
    port: int

    def path(self, path: str) -> str:
        return f"/api/v1{path}" if self.service == "console" else path

    def call(self, route: str, body: object = None, user: str = ADMIN, source: str = LOCAL, secret: str = "",
             fields: Mapping[str, str] | None = None) -> tuple[int, Any]:
        """`route` is a method and a path. `secret` replaces the user's password."""
        method, path = route.split()
        headers = {"Content-Type": "application/json", "X-Klamm-Console": "1", **(fields or {})}
        if user:
            headers["Authorization"] = basic(user, secret or password(user))
        with contextlib.closing(http.client.HTTPConnection(LOCAL, self.port, PATIENCE, (source, 0))) as connection:
            connection.request(method, self.path(path), None if body is None else json.dumps(body), headers)
            response = connection.getresponse()
            text = response.read()
        return response.status, json.loads(text) if text.startswith((b"{", b"[")) else text.decode()

    def until(self, route: str, text: str = "", body: object = None) -> Any:
        """Repeats a request of a super user until it succeeds, and its response contains `text`."""
        def attempt() -> list[Any]:
            status, answer = self.call(route, body)
            assert status < 300 and text in json.dumps(answer), (status, answer)
            return [answer]
        return wait_for(f"{route} of {self.service} shows {text!r}", attempt, retried=(AssertionError, OSError))[0]
