"""Asks a running registry whether schemas are valid and compatible."""
import contextlib
import http.client
import itertools
import json
from collections.abc import Iterator
from typing import Any

from nodes import Dev, free_port
from wait import wait_for

INVALID_SCHEMA = 42201


class Invalid(Exception):
    """The registry refuses a schema."""


class Registry:
    def __init__(self, port: int) -> None:
        self.connection = http.client.HTTPConnection("localhost", port, timeout=60)
        self.subjects = (f"subject-{number}" for number in itertools.count())

    def call(self, method: str, path: str, body: object = None) -> Any:
        data = None if body is None else json.dumps(body).encode()
        self.connection.request(method, path, data, {"Content-Type": "application/vnd.schemaregistry.v1+json"})
        response = self.connection.getresponse()
        answer = json.load(response)
        if response.status != 200 and answer["error_code"] == INVALID_SCHEMA:
            raise Invalid(answer["message"])
        assert response.status == 200, f"{method} {path} {body}: {answer}"
        return answer

    def register(self, kind: str, text: str) -> str:
        """Returns a new subject that has this schema."""
        subject = next(self.subjects)
        self.call("POST", f"/subjects/{subject}/versions", {"schemaType": kind, "schema": text})
        return subject

    def stored(self, subject: str) -> str:
        return self.call("GET", f"/subjects/{subject}/versions/1")["schema"]

    def reasons(self, subject: str, kind: str, reader: str) -> list[str]:
        """Why `reader` cannot read the data of the subject's schema; empty if it can."""
        path = f"/compatibility/subjects/{subject}/versions/1?verbose=true"
        answer = self.call("POST", path, {"schemaType": kind, "schema": reader})
        assert answer["is_compatible"] or answer["messages"], answer
        if not answer["is_compatible"] and answer["messages"][0].startswith(f"Invalid {kind} schema"):
            raise Invalid(answer["messages"][0])
        return [] if answer["is_compatible"] else answer["messages"]

    def is_up(self) -> bool:
        try:
            return self.call("GET", "/subjects") == []
        except ConnectionError:
            self.connection.close()
            return False


class DevWithRegistry(Dev):
    def __init__(self) -> None:
        super().__init__()
        self.registry_port = free_port()

    def line(self) -> list[str]:
        return [*super().line(), "--registry-port", str(self.registry_port)]


@contextlib.contextmanager
def running_registry() -> Iterator[Registry]:
    with DevWithRegistry() as node:
        registry = Registry(node.registry_port)
        wait_for("the registry answers", registry.is_up, 60)
        yield registry
