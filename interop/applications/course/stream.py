"""The producer reads a stream like Wikimedia's: over TLS, in chunks, with everything that the format allows."""
import http.server
import pathlib
import ssl
import threading
from typing import Any

import confluent_kafka

from certificates import Authority
from nodes import Dev
from processes import example
from wait import wait_for

TOPIC = "wikimedia.recentchange"
# The status and the body of each response in turn. The second ends in the middle of an event.
RESPONSES = [
    (503, b""),
    (200, b"\xef\xbb\xbfid: 1\r\ndata: one\r\n\r\n:ok\n\nid:2\ndata:two\ndata: lines\n\nevent: error\ndata: ignored\n\n"
          b"id: 3\ndata: " + b"x" * 1_000_000 + b"\n\nid: 4\ndata: cut off\n"),
    (200, b"id: 4\ndata: vier \xc3\xa4\n\n"),
]


class Stream(http.server.ThreadingHTTPServer):
    def __init__(self, context: ssl.SSLContext) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.socket = context.wrap_socket(self.socket, server_side=True)
        self.requests: list[Any] = []
        # Once it is set, the stream does not exist.
        self.is_over = threading.Event()
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Stream

    def do_GET(self) -> None:
        turn = len(self.server.requests)
        self.server.requests.append(self.headers)
        if turn >= len(RESPONSES):
            self.server.is_over.wait()
        status, body = RESPONSES[turn] if turn < len(RESPONSES) else (404, b"")
        self.send_response(status)
        self.send_header("Content-Type", "text/event-stream; charset=utf-8")
        self.send_header("Transfer-Encoding", "chunked")
        self.send_header("Connection", "close")
        self.end_headers()
        for chunk in (body[:2], body[2:50], body[50:]) if len(body) > 50 else filter(None, [body]):
            self.wfile.write(b"%x\r\n%s\r\n" % (len(chunk), chunk))
        self.wfile.write(b"0\r\n\r\n")

    def log_message(self, *_: object) -> None:
        """Requests are not logged."""


def values(broker: Dev, count: int) -> list[str]:
    consumer = confluent_kafka.Consumer(
        {"bootstrap.servers": broker.bootstrap, "group.id": "check", "auto.offset.reset": "earliest"})
    consumer.subscribe([TOPIC])
    found = [(record.value() or b"").decode() for record in consumer.consume(count, 60)]
    consumer.close()
    return sorted(found)


def check(home: pathlib.Path) -> None:
    authority = Authority(home, "stream")
    identity = authority.issue("localhost")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(identity.certificate, identity.key)
    with Dev() as broker, Stream(context) as stream:
        words = ("produce", "--bootstrap-server", broker.bootstrap, "--stream", f"https://localhost:{stream.server_port}/")
        with example(home / "distrustful", *words) as producer:
            wait_for("the certificate is refused", lambda: "UnknownIssuer" in producer.log())
        with example(home / "trustful", *words, SSL_CERT_FILE=str(authority.certificate)) as producer:
            wait_for("all responses are read", lambda: len(stream.requests) > len(RESPONSES))
            assert (found := values(broker, 3)) == ["one", "two\nlines", "vier ä"], found
            stream.is_over.set()
            assert producer.process.wait(60) == 1 and "404 Not Found" in producer.log()
        stream.shutdown()
    assert [request["Last-Event-ID"] for request in stream.requests] == [None, None, "3", "4"]
    assert stream.requests[0]["User-Agent"].startswith("klamm-wikimedia-example/")
