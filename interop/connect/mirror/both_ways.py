"""One process runs the flows between two clusters in both directions, and no record returns to its source."""
import os
import pathlib
import subprocess
import tempfile

from confluent_kafka import Producer

from nodes import Dev
from topic_values import topic_values
from wait import wait_for

INTERNAL = ("offset.storage", "status.storage", "config.storage", "checkpoints.topic", "heartbeats.topic", "offset-syncs.topic")


def main(home: pathlib.Path, a: Dev, b: Dev) -> None:
    producers = {name: Producer({"bootstrap.servers": broker.bootstrap}) for name, broker in (("A", a), ("B", b))}
    for name, producer in producers.items():
        producer.produce("orders", f"from {name}", partition=0)
        assert producer.flush(60) == 0
    (home / "mm2.properties").write_text("\n".join([
        "clusters = A, B", f"A.bootstrap.servers = {a.bootstrap}", f"B.bootstrap.servers = {b.bootstrap}", "A->B.enabled = true",
        "B->A.enabled = true", "replication.factor = 1", "refresh.topics.interval.seconds = 1",
        *(f"{topic}.replication.factor = 1" for topic in INTERNAL)]))
    with subprocess.Popen([os.environ["KLAMM_CONNECT_BIN"], "mirror-maker", home / "mm2.properties"],
                          env=os.environ | {"CONNECT_LOG4J_ROOT_LOGLEVEL": "WARN"}) as process:
        try:
            def has(name: str, topic: str) -> bool:
                assert process.poll() is None, "klamm-connect has ended"
                return topic in producers[name].list_topics(timeout=60).topics

            wait_for("the copies exist", lambda: has("B", "A.orders") and has("A", "B.orders"))
            wait_for("the records are copied", lambda: [topic_values(b.bootstrap, "A.orders", 1), topic_values(a.bootstrap, "B.orders", 1)]
                     == [[["from A"]], [["from B"]]])
            # Heartbeats are copied like other topics, so both flows have looked for new topics by now.
            wait_for("the heartbeats are copied", lambda: has("B", "A.heartbeats") and has("A", "B.heartbeats"))
            assert not has("A", "B.A.orders") and not has("B", "A.B.orders")
        finally:
            process.terminate()
    assert process.returncode == 143


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="klamm-mirror-") as folder, Dev() as first, Dev() as second:
        main(pathlib.Path(folder), first, second)
