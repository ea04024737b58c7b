"""The commands of the example and OpenSearch, as processes that can be killed and started again."""
import contextlib
import json
import os
import pathlib
import subprocess
import tempfile
import urllib.request
from collections.abc import Iterator
from typing import Any, Self

from jvm import INTEROP
from nodes import free_port
from wait import wait_for

SOURCES = INTEROP.parent / "examples/wikimedia"
# Ignores the proxies of the environment.
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Process:
    """`with Process(...)` starts it, and kills it at the end. After a failure its log is printed."""

    def __init__(self, log: pathlib.Path, *line: object, **variables: str) -> None:
        self.log_file, self.line, self.variables = log, [str(word) for word in line], variables
        self.process: Any = None

    def start(self, *more: object) -> Self:
        with open(self.log_file, "a") as log:
            self.process = subprocess.Popen([*self.line, *map(str, more)], stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log, env=os.environ | self.variables)
        return self

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def restart(self, *more: object) -> None:
        self.assert_running()
        self.kill()
        self.start(*more)

    def assert_running(self) -> None:
        assert self.process.poll() is None, f"{self.log_file.name} has ended with {self.process.returncode}"

    def log(self) -> str:
        return self.log_file.read_text(errors="replace")

    def __enter__(self) -> Self:
        return self.start()

    def __exit__(self, kind: object, *_: object) -> None:
        self.kill()
        if kind:
            print(f"--- {self.log_file.name}\n{self.log()[-2000:]}", flush=True)


def example(log: pathlib.Path, *words: object, **variables: str) -> Process:
    return Process(log, os.environ["EXAMPLE"], *words, **variables)


class OpenSearch(Process):
    def __init__(self, log: pathlib.Path, folder: str) -> None:
        port = free_port()
        self.url = f"http://127.0.0.1:{port}"
        super().__init__(log, SOURCES / "opensearch.sh", "run", os.environ["OPENSEARCH_PREFIX"], folder, port)

    def ask(self, method: str, path: str, body: bytes | None = None) -> Any:
        request = urllib.request.Request(self.url + path, body, {"Content-Type": "application/json"}, method=method)
        with DIRECT.open(request, timeout=60) as response:
            return json.load(response)

    def wait_until_ready(self) -> None:
        def is_ready() -> bool:
            self.assert_running()
            return self.ask("GET", "/_cluster/health")["status"] != "red"

        wait_for("OpenSearch is ready", is_ready, 300, OSError)

    def count(self) -> int:
        self.ask("POST", "/wikimedia/_refresh")
        return self.ask("GET", "/wikimedia/_count")["count"]

    def documents(self) -> list[Any]:
        return self.ask("GET", "/wikimedia/_search?size=10000&version=true")["hits"]["hits"]


@contextlib.contextmanager
def opensearch(logs: pathlib.Path) -> Iterator[OpenSearch]:
    """It is still starting. Its folder is separate, because it may belong to another user."""
    with tempfile.TemporaryDirectory(prefix="klamm-opensearch-") as folder, OpenSearch(logs / "opensearch", folder) as made:
        yield made
