"""Requests to the coordinators of groups and transactions, with the codec of `wire`."""
import time
from collections.abc import Iterator
from typing import Any

import messages
from wire import Connection

# The coordinator is loading, is not there yet, or still writes the markers of the last transaction.
RETRIABLE = {14, 15, 16, 51}
TIMEOUT_S = 60


def errors(answer: Any) -> Iterator[int]:
    """All error codes of a response except 0."""
    if isinstance(answer, list):
        for item in answer:
            yield from errors(item)
    elif isinstance(answer, dict):
        for name, value in answer.items():
            if name.endswith("error_code"):
                yield from [value] if value else []
            else:
                yield from errors(value)


class Coordinators:
    """A connection to the only broker."""

    def __init__(self, bootstrap: str) -> None:
        host, _, port = bootstrap.rpartition(":")
        self.connection = Connection(host, int(port))

    def ask(self, api: str, version: int, **body: object) -> dict:
        """The response, without an error."""
        answer, found = self.ask_for_errors(api, version, **body)
        assert not found, (api, version, body, answer)
        return answer

    def refused(self, api: str, version: int, **body: object) -> set[int]:
        """The errors of the response."""
        return self.ask_for_errors(api, version, **body)[1]

    def ask_for_errors(self, api: str, version: int, **body: object) -> tuple[dict, set[int]]:
        deadline = time.monotonic() + TIMEOUT_S
        while True:
            answer = self.connection.ask(messages.ALL[api], version, body)
            found = set(errors(answer))
            if not found & RETRIABLE or time.monotonic() > deadline:
                return answer, found
            time.sleep(0.05)
