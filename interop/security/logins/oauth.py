"""Nodes that log in to each other with OAuth tokens, which they get over HTTPS and renew."""
import pathlib
import subprocess
import time

from confluent_kafka.admin import AdminClient, NewTopic

from acknowledged import Records
from connection import Connection, NotAuthenticated
from nodes import KAFKA, KLAMM, Cluster, Program, variables
from provider import AUDIENCE, ISSUER, Provider
from renewal import SETTINGS
from sasl import bearer
from secured import NODE, OAUTHBEARER, PACKAGE, SCRAM_512, Login, Security, jaas, lines, password, store
from wait import PATIENCE, wait_for

# Of a token, in seconds.
LIFETIME = 15
JVM = 2
HANDLERS = f"{PACKAGE}.oauthbearer.OAuthBearer"


class Bearers(Cluster):
    """Two nodes that need each other for the quorum and for each record. Clients use SCRAM."""

    def __init__(self, home: pathlib.Path, program: Program) -> None:
        security = Security(home / "certificates")
        self.provider = Provider(home, security.authority.issue("provider"), LIFETIME)
        self.entry = {"clientId": NODE, "clientSecret": password(NODE)}
        of_listener = {"sasl.jaas.config": jaas(OAUTHBEARER, **self.entry, **store("truststore", "PEM", security.authority.certificate)),
                       "sasl.login.callback.handler.class": f"{HANDLERS}LoginCallbackHandler",
                       "sasl.server.callback.handler.class": f"{HANDLERS}ValidatorCallbackHandler"}
        own = [*(line for name in ("sasl_ssl", "controller") for line in lines(of_listener, f"listener.name.{name}.oauthbearer.")),
               *lines({"sasl.enabled.mechanisms": f"{SCRAM_512},{OAUTHBEARER}", "sasl.mechanism.inter.broker.protocol": OAUTHBEARER,
                       "sasl.mechanism.controller.protocol": OAUTHBEARER, "sasl.oauthbearer.jwks.endpoint.url": self.provider.keys_url,
                       "sasl.oauthbearer.token.endpoint.url": self.provider.token_url, "sasl.oauthbearer.expected.issuer": ISSUER,
                       "sasl.oauthbearer.expected.audience": AUDIENCE, "sasl.login.refresh.window.factor": 0.5,
                       "sasl.login.refresh.min.period.seconds": 0, "sasl.login.refresh.buffer.seconds": 0,
                       "connections.max.reauth.ms": LIFETIME * 1000})]
        super().__init__(home, [1, JVM], [1, JVM], {1: program, JVM: KAFKA}, SETTINGS, dict.fromkeys([1, JVM], own), security=security)
        for node in self.nodes.values():
            node.variables = self.provider.variables

    def accepts(self, token: str) -> bool:
        with Connection(self.nodes[1].bootstrap, login=Login(self.login().ca)) as connection:
            connection.handshake(OAUTHBEARER)
            return connection.exchange(bearer(token)) == b""


def accepts_new_key(cluster: Bearers) -> None:
    provider = cluster.provider
    token = provider.token("writer", {"kid": "second"}, provider.foreign_key)
    assert not cluster.accepts(token), "a token with an unknown key was accepted"
    provider.publish("second", provider.foreign_key)
    wait_for("the node has fetched the new key", lambda: cluster.accepts(token), retried=NotAuthenticated)


def refuses_unknown_provider(cluster: Bearers) -> None:
    """Without the trust store in its JAAS entry, a node trusts only public authorities."""
    node, entry = cluster.nodes[1], f"listener.name.sasl_ssl.oauthbearer.sasl.jaas.config={jaas(OAUTHBEARER, **cluster.entry)}"
    assert node.stop() == 0
    done = subprocess.run([*node.line(), "--override", entry], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=PATIENCE, env=variables())
    assert done.returncode != 0 and "unknown CA" in done.stdout + done.stderr, done.stdout + done.stderr


def run(home: pathlib.Path, program: Program) -> None:
    """A node of Klamm and one of Kafka vote and replicate with tokens that expire meanwhile."""
    with Bearers(home, program) as cluster:
        admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0, **cluster.login().librdkafka()})
        wait_for("both brokers are known", lambda: len(admin.list_topics(timeout=PATIENCE).brokers) == len(cluster.nodes))
        admin.create_topics([NewTopic(Records.TOPIC, 2, 2)])[Records.TOPIC].result(PATIENCE)
        with Records(cluster.bootstrap, 2, cluster.login().librdkafka()) as records:
            end = time.monotonic() + 2 * LIFETIME
            while time.monotonic() < end:
                records.wait_for_more()
        records.check()
        print(f"  {records.count} records, {len(cluster.provider.issued)} tokens, longest pause {records.longest_s:.1f} s", flush=True)
        if program is KLAMM:
            accepts_new_key(cluster)
            refuses_unknown_provider(cluster)
