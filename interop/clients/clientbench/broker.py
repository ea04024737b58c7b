"""One broker with a listener without TLS and one with it, and its topics."""
import contextlib
import itertools
import pathlib
import tempfile
from collections.abc import Iterator

from administration import create_topics, new_topic
from certificates import Authority
from connection import Connection
from nodes import Cluster
from secured import Login, lines, store
from served import LATEST, list_offset

PARTITIONS = 6
# The clients prefer different ciphers.
CIPHER = "TLS_AES_128_GCM_SHA256"


class TwoListeners(Cluster):
    MORE_LISTENERS = ("SSL",)


class Broker:
    def __init__(self, cluster: Cluster, authority: Authority, connection: Connection) -> None:
        self.ports, self.authority, self.connection = cluster.ports[1], authority, connection
        self.numbers = itertools.count()

    def listener(self, has_tls: bool) -> tuple[str, Login]:
        login = Login(self.authority.certificate if has_tls else None)
        return f"127.0.0.1:{self.ports[login.protocol]}", login

    @contextlib.contextmanager
    def topic(self, records: int) -> Iterator[str]:
        """A new topic. At the end it must have this number of records, and is deleted."""
        name = f"bench-{next(self.numbers)}"
        create_topics(self.connection, new_topic(name, PARTITIONS))
        yield name
        stored = sum(list_offset(self.connection, name, partition, LATEST)[0] for partition in range(PARTITIONS))
        assert stored == records, f"the broker has {stored} records, not {records}"
        deleted = self.connection.ask("DeleteTopics", version=5, topic_names=[name], timeout_ms=60_000)
        assert deleted.responses[0].error_code == 0, deleted


@contextlib.contextmanager
def running() -> Iterator[Broker]:
    with tempfile.TemporaryDirectory(prefix="klamm-clientbench-") as name:
        home = pathlib.Path(name)
        authority = Authority(home / "tls")
        settings = lines({**store("keystore", "PEM", authority.issue("broker").pem()), "ssl.cipher.suites": CIPHER,
                          "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
                          "ssl.enabled.protocols": "TLSv1.3", "log.segment.delete.delay.ms": 0,
                          "log.initial.task.delay.ms": 0, "offsets.topic.num.partitions": 1})
        with TwoListeners(home, [1], [1], settings=settings) as cluster, Connection(cluster.bootstrap) as connection:
            yield Broker(cluster, authority, connection)
