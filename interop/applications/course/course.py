"""The example wikimedia copies the events of its replay server into OpenSearch, while the consumers, the producer, the
broker and OpenSearch are killed. At the end each event is in the index exactly once."""
import contextlib
import json
import pathlib
import re
import subprocess
import tempfile
import time

import confluent_kafka

import stream
from bulks import Fault, Relay
from nodes import Dev, free_port
from processes import DIRECT, SOURCES, OpenSearch, Process, example, opensearch
from wait import wait_for

STARTED = time.monotonic()
MARKUP = '<script>alert("x")</script>'


def report(text: str) -> None:
    print(f"{time.monotonic() - STARTED:5.0f} s  {text}", flush=True)


class Pipeline:
    """The running parts. Events appear only in `release`, so that each fault meets some."""

    def __init__(self, stack: contextlib.ExitStack, home: pathlib.Path, index: OpenSearch) -> None:
        self.index, self.released, port = index, 0, free_port()
        self.broker = stack.enter_context(Dev())
        kafka = ("--bootstrap-server", self.broker.bootstrap)
        self.replay = stack.enter_context(example(home / "replay", "replay", "--port", port, "--rate", 1000, "--events", 0))
        self.producer = stack.enter_context(example(home / "producer", "produce", *kafka, "--stream", f"http://127.0.0.1:{port}/"))
        self.consumers: dict[str, Process] = {}
        self.relay = Relay(index, self.consumers)
        for name in ("consumer-1", "consumer-2"):
            self.consumers[name] = stack.enter_context(
                example(home / name, "index", *kafka, "--opensearch", self.relay.url(name), "--member", name))

    def release(self, count: int) -> None:
        """Restarts the replay server with more events, and waits until the producer reads them."""
        self.released += count
        self.replay.kill()
        before = len(self.starts())
        self.replay.start("--events", self.released)
        wait_for("the producer connects", lambda: len(self.starts()) > before)

    def starts(self) -> list[int]:
        """The first event of each connection."""
        return [int(first) for first in re.findall(r"from event (\d+)\n", self.replay.log())]

    def wait_for_index(self, after: str, more: int = 0) -> None:
        wanted = self.released + more
        wait_for(f"{wanted} documents after: {after}", lambda: self.index.count() >= wanted, 180, OSError)
        for process in (self.producer, *self.consumers.values()):
            process.assert_running()
        report(f"{wanted} documents; {after}")


def disturb(pipeline: Pipeline) -> None:
    pipeline.release(1200)
    pipeline.wait_for_index("the stream breaks in the middle of an event")
    for fault in (*Fault, *Fault):
        pipeline.relay.faults.put(fault)
        pipeline.release(300)
        pipeline.wait_for_index(fault.value)
        assert pipeline.relay.faults.empty()

    before = len(pipeline.starts())
    pipeline.release(900)
    pipeline.producer.restart()
    pipeline.wait_for_index("the producer is killed")
    assert all(first > 0 for first in pipeline.starts()[before:]), f"it has lost its position: {pipeline.starts()}"

    pipeline.broker.kill()
    pipeline.release(300)
    pipeline.broker.start()
    pipeline.wait_for_index("the broker is killed")

    pipeline.index.kill()
    pipeline.release(300)
    pipeline.index.start().wait_until_ready()
    pipeline.wait_for_index("OpenSearch is killed")


def send_unusual_records(pipeline: Pipeline) -> None:
    """Only the last one belongs in the index. The others are in the same partition, and must not stop it."""
    events = [[], {"meta": {"id": "x" * 513}}, {"meta": {"id": "test", "domain": "canary"}},
              {"meta": {"id": "invalid"}, "bot": "perhaps"},
              {"meta": {"id": 'a"\nb'}, "title": f"unusual {MARKUP}", "comment": "\x1b[2J", "timestamp": 1}]
    producer = confluent_kafka.Producer({"bootstrap.servers": pipeline.broker.bootstrap})
    for value in (None, b"\xff not JSON", *(json.dumps(event, indent=1).encode() for event in events)):
        producer.produce(stream.TOPIC, value, partition=0)
    assert producer.flush(60) == 0
    pipeline.wait_for_index("records that are not events are skipped", more=1)


def check_index(pipeline: Pipeline) -> None:
    documents = pipeline.index.documents()
    found = sorted(document["_source"]["meta"]["id"] for document in documents)
    wanted = [*(f"00000000-0000-4000-8000-{number:012}" for number in range(pipeline.released)), 'a"\nb']
    assert found == wanted, f"{len(found)} documents; missing or unexpected: {sorted({*found} ^ {*wanted})[:10]}"
    repeated = sum(document["_version"] > 1 for document in documents)
    assert repeated > 0, "no kill has made a consumer write an event again"
    report(f"each event is in the index once; {repeated} were written more than once")
    for consumer in pipeline.consumers.values():
        consumer.process.terminate()
        assert consumer.process.wait(60) == 0


def check_search(home: pathlib.Path, index: OpenSearch) -> None:
    port = free_port()
    with example(home / "page", "page", "--opensearch", index.url, "--port", port):
        url = f"http://127.0.0.1:{port}/?q=%22%3E%3Cscript%3E+unusual"
        page = wait_for("the search page", lambda: DIRECT.open(url).read().decode(), retried=OSError)
    assert "<script" not in page and "unusual &lt;script&gt;alert(&quot;x&quot;)" in page, page
    with example(home / "search", "search", "--opensearch", index.url, "--query", "unusual") as search:
        assert search.process.wait(60) == 0
        assert search.log().startswith("1 changes") and "\x1b" not in search.log()
    report("markup and control characters are shown as text")


def check_script(index: OpenSearch) -> None:
    index.ask("DELETE", "/wikimedia")
    done = subprocess.run([SOURCES / "run.sh", "--replay", "--opensearch", index.url, "--query", "rivers"],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=400)
    assert done.returncode == 0 and re.search(r'[1-9]\d* changes match "rivers"', done.stdout), done.stdout + done.stderr
    report("run.sh shows a search")


def main() -> None:
    with tempfile.TemporaryDirectory(prefix="klamm-course-") as folder, opensearch(home := pathlib.Path(folder)) as index:
        stream.check(home)
        report("the producer reads a stream over TLS")
        index.wait_until_ready()
        with contextlib.ExitStack() as stack:
            pipeline = Pipeline(stack, home, index)
            disturb(pipeline)
            send_unusual_records(pipeline)
            check_index(pipeline)
        check_search(home, index)
        check_script(index)


if __name__ == "__main__":
    main()
