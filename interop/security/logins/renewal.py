"""Certificates and their authority are replaced in a running cluster of Klamm and Kafka."""
import dataclasses
import pathlib
import shutil
import socket

from confluent_kafka.admin import AdminClient, NewTopic

import asks
from acknowledged import Records
from administration import allow
from certificates import Authority, Identity
from connection import Connection
from nodes import KAFKA, KLAMM, Cluster, Program
from secured import Login, Security, lines, store
from users import tool
from wait import PATIENCE, wait_for

PARTITIONS = 6
# The node of Kafka in the cluster of three.
JVM = 2
# Time-outs for a busy machine, on which handshakes take seconds.
SETTINGS = ("min.insync.replicas=2", "broker.session.timeout.ms=30000", "initial.broker.registration.timeout.ms=180000",
            "controller.quorum.fetch.timeout.ms=10000", "controller.quorum.request.timeout.ms=10000",
            "controller.quorum.election.timeout.ms=5000")


def replace(file: pathlib.Path, source: pathlib.Path) -> None:
    """In one step, as tools for certificates do."""
    pathlib.Path(shutil.copy(source, file.with_suffix(".new"))).replace(file)


class Renewed(Cluster):
    """Three nodes, or one if `program` is Kafka. Clients trust the first authority and the next one."""

    security: Security

    def __init__(self, home: pathlib.Path, program: Program) -> None:
        security, self.next = Security(home / "first"), Authority(home / "next", "next")
        self.both, self.trusted = home / "both.pem", home / "trusted.pem"
        self.both.write_text(security.authority.certificate.read_text() + self.next.certificate.read_text())
        shutil.copy(security.authority.certificate, self.trusted)
        nodes = [1, JVM, 3] if program is KLAMM else [JVM]
        # Kafka does not watch its files.
        own = {node: lines(store("truststore", "PEM", self.both if node == JVM else self.trusted)) for node in nodes}
        super().__init__(home, nodes, nodes, {JVM: KAFKA}, SETTINGS if program is KLAMM else (), own, security=security)
        self.stores = {node: security.keystore(node) for node in nodes}

    def login(self, user: str = "admin") -> Login:
        return dataclasses.replace(super().login(user), ca=self.both)

    def presents(self, node: int, identity: Identity) -> bool:
        """On all its listeners."""
        def certificate(port: int) -> bytes | None:
            plain = socket.create_connection(("127.0.0.1", port), timeout=PATIENCE)
            with self.login().context().wrap_socket(plain, server_hostname="127.0.0.1") as connection:
                return connection.getpeercert(True)

        return all(certificate(port) == identity.der() for port in self.ports[node].values())

    def configure(self, node: int, keystore: pathlib.Path) -> str:
        """Returns the error of kafka-configs, if there is one."""
        settings = ",".join(f"listener.name.{name.lower()}.ssl.keystore.location={keystore}" for name in self.ports[node])
        done = tool("kafka-configs", self.nodes[node].bootstrap, self.login().write(self.home / "admin.properties"),
                    "--alter", "--broker", str(node), "--add-config", settings)
        return done.stdout + done.stderr if done.returncode else ""

    def renew(self, node: int, identity: Identity, is_configured: bool) -> None:
        """With kafka-configs and a new file, or by replacing the file."""
        if is_configured:
            self.stores[node] = identity.pkcs12()
            assert not (error := self.configure(node, self.stores[node])), error
        else:
            replace(self.stores[node], identity.pkcs12())
        wait_for(f"node {node} presents its new certificate", lambda: self.presents(node, identity))

    def wait_until_in_sync(self) -> None:
        def is_in_sync(address: str) -> bool:
            with Connection(address, login=self.login()) as admin:
                topics = admin.ask("Metadata", topics=None).topics
            return bool(topics) and all(len(one.isr_nodes) == len(one.replica_nodes) for topic in topics for one in topic.partitions)

        wait_for("all replicas are in sync", lambda: all(is_in_sync(node.bootstrap) for node in self.nodes.values()), retried=OSError)


def refuses_bad_stores(cluster: Renewed, node: int, current: Identity) -> None:
    """The node keeps its certificate."""
    renamed = cluster.security.authority.issue(f"renamed-{node}").pkcs12()
    for keystore in (cluster.home / "missing.p12", cluster.both, renamed):
        assert cluster.configure(node, keystore), f"node {node} accepted {keystore.name}"
    assert cluster.presents(node, current)


def token_is_known_everywhere(cluster: Renewed) -> None:
    """Each node forwards one request for a token to the active controller."""
    addresses = [node.bootstrap for node in cluster.nodes.values()]
    tokens = [asks.create_token(address, cluster.login("writer")) for address in addresses]
    wait_for("all nodes accept all tokens", lambda: all(asks.is_accepted(address, token) for address in addresses for token in tokens))


def change_certificates(cluster: Renewed, records: Records) -> None:
    for node in cluster.nodes:
        identity = cluster.security.authority.issue(f"second-{node}", f"/CN=node-{node}")
        cluster.renew(node, identity, is_configured=node != 1)
        refuses_bad_stores(cluster, node, identity)
        records.wait_for_more()
    replace(cluster.trusted, cluster.both)
    for node in cluster.nodes:
        cluster.renew(node, cluster.next.issue(f"node-{node}", key="rsa"), is_configured=node == JVM)
        records.wait_for_more()
    # The other nodes must trust the next authority to connect again. Node 3 starts with its dynamic settings.
    for node in set(cluster.nodes) - {JVM}:
        cluster.wait_until_in_sync()
        assert cluster.nodes[node].stop() == 0
        cluster.start(node)
        assert cluster.presents(node, Identity(*(cluster.next.folder / f"node-{node}.{end}" for end in ("key", "crt"))))
        records.wait_for_more()
    cluster.wait_until_in_sync()


def run(home: pathlib.Path, program: Program) -> None:
    """Two nodes of Klamm and one of Kafka get new certificates and a new authority while records are written."""
    with Renewed(home, program) as cluster:
        admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0, **cluster.login().librdkafka()})
        with Connection(cluster.nodes[JVM].bootstrap, login=cluster.login()) as connection:
            wait_for("all brokers are known", lambda: len(connection.ask("Metadata", topics=[]).brokers) == len(cluster.nodes))
            allow(connection, "writer", f"Write,Read Topic {Records.TOPIC}", "Describe Group check")
        admin.create_topics([NewTopic(Records.TOPIC, PARTITIONS, len(cluster.nodes))])[Records.TOPIC].result(PATIENCE)
        token_is_known_everywhere(cluster)
        with Records(cluster.bootstrap, PARTITIONS, cluster.login("writer").librdkafka()) as records:
            records.wait_for_more()
            change_certificates(cluster, records)
        records.check()
        print(f"  {records.count} records, longest pause of a partition {records.longest_s:.1f} s", flush=True)
