"""A relay between the consumers and OpenSearch, which disturbs single bulk requests."""
import enum
import http.server
import json
import queue
import threading
import urllib.error
from collections.abc import Mapping
from typing import Any

from processes import OpenSearch, Process


class Fault(enum.Enum):
    KILL_BEFORE = "a consumer is killed before its request arrives"
    KILL_AFTER = "a consumer is killed after the write, before its commit"
    OVERLOAD = "OpenSearch refuses every second item of a request"


class Relay(http.server.ThreadingHTTPServer):
    """The path of a request begins with the name of its consumer."""

    def __init__(self, target: OpenSearch, consumers: Mapping[str, Process]) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.target, self.consumers = target, consumers
        # Each is applied to one bulk request.
        self.faults: queue.Queue[Fault] = queue.Queue()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def url(self, consumer: str) -> str:
        return f"http://127.0.0.1:{self.server_port}/{consumer}"

    def answer(self, method: str, path: str, body: bytes) -> Any:
        """None if the consumer was killed."""
        _, consumer, path = path.split("/", 2)
        try:
            fault = self.faults.get_nowait() if path.endswith("_bulk") else None
        except queue.Empty:
            return self.target.ask(method, f"/{path}", body)
        if fault is Fault.OVERLOAD:
            return self.overloaded(f"/{path}", body)
        answer = None if fault is Fault.KILL_BEFORE else self.target.ask(method, f"/{path}", body)
        if fault is None:
            return answer
        self.consumers[consumer].restart()
        return None

    def overloaded(self, path: str, body: bytes) -> Any:
        lines = body.splitlines(keepends=True)
        pairs = [action + event for action, event in zip(lines[::2], lines[1::2], strict=True)]
        items = [{"index": {"status": 429, "error": {"type": "rejected_execution_exception"}}}] * len(pairs)
        if pairs[1::2]:
            items[1::2] = self.target.ask("POST", path, b"".join(pairs[1::2]))["items"]
        return {"errors": True, "items": items}


class Handler(http.server.BaseHTTPRequestHandler):
    server: Relay

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        try:
            status, answer = 200, self.server.answer(self.command, self.path, body)
        except urllib.error.HTTPError as error:
            status, answer = error.code, json.load(error)
        except OSError:
            # OpenSearch is down: the connection is closed.
            return
        if answer is not None:
            self.send_response(status)
            self.end_headers()
            self.wfile.write(json.dumps(answer).encode())

    do_PUT = do_POST

    def log_message(self, *_: object) -> None:
        """Requests are not logged."""
