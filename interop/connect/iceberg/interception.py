"""A proxy in front of a catalog. A scenario can catch one request, and decide when and whether it is applied and answered."""
import collections
import contextlib
import dataclasses
import http.client
import http.server
import json
import queue
import threading
from collections.abc import Callable
from typing import Any, Self

from wait import PATIENCE

# The status and the body.
Response = tuple[int, bytes]
OWN_FIELDS = ("host", "connection", "accept-encoding", "transfer-encoding", "upgrade", "http2-settings")


def failure(status: int) -> Response:
    return status, json.dumps({"error": {"message": "planted by the suite", "type": "ServerError", "code": status}}).encode()


@dataclasses.dataclass
class Request:
    proxy: Proxy
    method: str
    path: str
    fields: dict[str, str]
    body: bytes
    responses: queue.SimpleQueue[Response | None] = dataclasses.field(default_factory=queue.SimpleQueue)

    @property
    def table(self) -> str:
        """The name without the namespace, or an empty one."""
        return self.path.partition("?")[0].partition("/tables/")[2]

    @property
    def operation(self) -> str | None:
        """That of the last snapshot which the request adds."""
        updates = json.loads(self.body).get("updates", []) if self.method == "POST" and self.table else []
        operations = [update["snapshot"]["summary"]["operation"] for update in updates if update["action"] == "add-snapshot"]
        return operations[-1] if operations else None

    def apply(self) -> Response:
        """Sends the request to the catalog, and leaves the client waiting."""
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.proxy.target, timeout=PATIENCE)) as connection:
            connection.request(self.method, self.path, self.body or None, self.fields)
            response = connection.getresponse()
            body = response.read()
        if response.status == 200 and writes_records(self):
            with self.proxy.lock:
                self.proxy.commits[self.table] += 1
        return response.status, body

    def respond(self, response: Response | None) -> None:
        """None closes the connection."""
        self.responses.put(response)

    def release(self) -> int:
        """Lets the request take its normal course, and returns its status."""
        self.respond(response := self.apply())
        return response[0]


Matcher = Callable[[Request], bool]


def writes_records(request: Request) -> bool:
    return request.operation not in (None, "replace")


def compacts(request: Request) -> bool:
    """A merge of manifests has the same operation, but removes no data file."""
    return request.operation == "replace" and b'"deleted-data-files"' in request.body


def loads_table(request: Request) -> bool:
    return request.method == "GET" and bool(request.table)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Proxy

    def handle(self) -> None:
        # Scenarios kill the clients.
        with contextlib.suppress(OSError):
            super().handle()

    def relay(self) -> None:
        length = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(length)
        fields = {name.lower(): value for name, value in self.headers.items() if name.lower() not in OWN_FIELDS}
        request = Request(self.server, self.command, self.path, fields, body)
        response = self.server.response_to(request) if len(body) == length else None
        if response is None:
            self.close_connection = True
            return
        self.send_response(response[0])
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(response[1])))
        self.end_headers()
        self.wfile.write(b"" if self.command == "HEAD" else response[1])

    do_GET = do_HEAD = do_POST = do_DELETE = relay

    def log_message(self, *_: Any) -> None:
        pass


class Proxy(http.server.ThreadingHTTPServer):
    """`with` runs it on a free port. `target` is the catalog's port on this machine."""

    def __init__(self, target: int) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.target, self.lock = target, threading.Lock()
        self.traps: list[tuple[Matcher, queue.SimpleQueue[Request]]] = []
        # The applied commits with records, by table.
        self.commits = collections.Counter[str]()
        # It sees each request first, and may respond instead of the catalog.
        self.guard: Callable[[Request], Response | None] = lambda _: None

    def __enter__(self) -> Self:
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def trap(self, matches: Matcher) -> queue.SimpleQueue[Request]:
        """The next matching request is put into the queue, and waits for the scenario."""
        caught = queue.SimpleQueue[Request]()
        with self.lock:
            self.traps.append((matches, caught))
        return caught

    def response_to(self, request: Request) -> Response | None:
        if response := self.guard(request):
            return response
        with self.lock:
            trap = next((trap for trap in self.traps if trap[0](request)), None)
            if trap:
                self.traps.remove(trap)
        if not trap:
            return request.apply()
        trap[1].put(request)
        return request.responses.get()
