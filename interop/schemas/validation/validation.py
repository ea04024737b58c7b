"""The Java producer and confluent-kafka write to a topic with schema validation. The broker asks a registry over TLS with a
password. That registry is a part of this suite, so that it can fail and count its requests."""
import base64
import http.server
import json
import pathlib
import ssl
import tempfile
import threading
import time

import confluent_kafka

from certificates import Authority, run
from clients.confluent import create_topic
from jvm import INTEROP, tool
from nodes import Dev

LOGIN = "broker:p@ss word"
SUBJECTS = {1: ["java-value", "python-value"], 2: ["other-value"], 3: ["java-value"], 4: ["python-value"]}
UNKNOWN = 99


class Registry(http.server.ThreadingHTTPServer):
    def __init__(self, context: ssl.SSLContext) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.socket = context.wrap_socket(self.socket, server_side=True)
        # The ids of all requests, and how many more requests for an id fail.
        self.asked: list[int] = []
        self.failures = {3: 3, 4: 3}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def answer(self, schema_id: int) -> tuple[int, object]:
        self.asked.append(schema_id)
        if self.asked.count(schema_id) <= self.failures.get(schema_id, 0):
            return 503, {"error_code": 50003, "message": "unavailable"}
        return (200, SUBJECTS[schema_id]) if schema_id in SUBJECTS else (404, {"error_code": 40403, "message": "not found"})


class Handler(http.server.BaseHTTPRequestHandler):
    server: Registry

    def do_GET(self) -> None:
        is_known = self.headers["Authorization"] == f"Basic {base64.b64encode(LOGIN.encode()).decode()}"
        status, answer = self.server.answer(int(self.path.split("/")[3])) if is_known else (401, {})
        body = json.dumps(answer).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        """Requests are not logged."""


def framed(schema_id: int) -> bytes:
    return b"\0" + schema_id.to_bytes(4) + b"data"


def check_java(bootstrap: str) -> None:
    batches = [[framed(1), framed(1)], [framed(1), b"text", framed(UNKNOWN), framed(2)], [framed(3)]]
    words = (",".join(value.hex() for value in batch) for batch in batches)
    lines = run(*tool(f"{INTEROP}/schemas/validation/Send.java", bootstrap, "java", *words)).decode().splitlines()
    needed = "; it needs a schema of subject java-value"
    assert lines[:2] + lines[3:] == [
        "offset 0", "offset 1",
        f"InvalidRecordException: The value begins with the magic byte 116 instead of 0{needed}",
        f"InvalidRecordException: The value has the unknown schema id {UNKNOWN}{needed}",
        f"InvalidRecordException: The value has the schema id 2 of another subject{needed}",
        "offset 2"], lines
    assert lines[2].startswith("KafkaException: Failed to append record because it was part of a batch"), lines
    print("Java: each invalid record has its own message; a batch is stored when the registry is back")


def send(producer: confluent_kafka.Producer, values: list[bytes | None]) -> list[object]:
    """The offset or the name of the error of each value."""
    results: list[object] = []
    for value in values:
        producer.produce("python", value, on_delivery=lambda error, sent: results.append(error.name() if error else sent.offset()))
    assert producer.flush(120) == 0
    return results


def check_python(producer: confluent_kafka.Producer) -> None:
    assert (results := send(producer, [framed(1), None])) == [0, 1], results
    results = send(producer, [framed(1), b"text", framed(UNKNOWN), framed(2)])
    assert results == ["_INVALID_DIFFERENT_RECORD", *["INVALID_RECORD"] * 3], results
    assert (results := send(producer, [framed(4), framed(1)])) == [2, 3], results
    print("confluent-kafka: the same")


def check_made_up_ids(producer: confluent_kafka.Producer, registry: Registry) -> None:
    before, started = len(registry.asked), time.monotonic()
    results = send(producer, [framed(schema_id) for schema_id in range(1000, 21_000)])
    lookups, seconds = len(registry.asked) - before, time.monotonic() - started
    assert not any(isinstance(result, int) for result in results)
    assert 0 < lookups <= 4 + 100 * seconds, f"{lookups} lookups in {seconds} s"
    print(f"{len(results)} made-up ids cause {lookups} lookups in {seconds:.1f} s")


def main(home: pathlib.Path) -> None:
    authority = Authority(home)
    identity = authority.issue("registry")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(identity.certificate, identity.key)
    registry = Registry(context)
    settings = [f"confluent.schema.registry.url=https://localhost:{registry.server_port}",
                "confluent.basic.auth.credentials.source=USER_INFO", f"confluent.basic.auth.user.info={LOGIN}",
                "confluent.ssl.truststore.type=PEM", f"confluent.ssl.truststore.location={authority.certificate}"]
    with Dev(settings) as broker:
        for topic in ("java", "python"):
            create_topic(broker.bootstrap, topic, 1, {"confluent.value.schema.validation": "true"})
        check_java(broker.bootstrap)
        producer = confluent_kafka.Producer({"bootstrap.servers": broker.bootstrap, "linger.ms": 60_000,
                                             "compression.type": "lz4", "enable.idempotence": True})
        producer.list_topics("python", 60)
        check_python(producer)
        assert [registry.asked.count(schema_id) for schema_id in (3, 4)] == [4, 4], registry.asked
        check_made_up_ids(producer, registry)
        assert "p@ss" not in broker.log()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="klamm-validation-") as folder:
        main(pathlib.Path(folder))
