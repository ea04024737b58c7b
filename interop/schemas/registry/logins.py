"""TLS, passwords, tokens, certificates and ACLs: in two brokers, and in a process of its own beside them."""
import base64
import json
import os
import pathlib
import ssl
import subprocess
import time

from failover import running
from load import schema
from nodes import Cluster
from registries import Client, Registry, basic, embedded, registry_url
from secured import ADMIN, NODE, OAUTHBEARER, PLAIN, SCRAM_256, Login, Security, jaas, lines, password, store
from wait import wait_for

MECHANISMS = f"{PLAIN},{SCRAM_256},{OAUTHBEARER}"
# Certificates of nodes are those of the super user; the others are named like their users.
RULES = f"ssl.principal.mapping.rules=RULE:^CN=node-.*$/{NODE}/,RULE:^CN=(writer|reader)$/$1/"
BROKERS = ("offsets.topic.num.partitions=1", f"listener.name.schema_registry.{RULES}",
           "listener.name.schema_registry.ssl.client.auth=requested",
           f"listener.name.sasl_ssl.sasl.enabled.mechanisms={','.join([*Security.MECHANISMS, OAUTHBEARER])}",
           f"listener.name.sasl_ssl.oauthbearer.sasl.jaas.config={jaas(OAUTHBEARER, unsecuredLoginStringClaim_sub=NODE)}")


def bearer(user: str, seconds: int = 600) -> str:
    """An unsigned token, which Kafka's default validator accepts."""
    parts = ({"alg": "none"}, {"sub": user, "iat": int(time.time()) - 900, "exp": int(time.time()) + seconds})
    return "Bearer " + "".join(base64.urlsafe_b64encode(json.dumps(it).encode()).decode().rstrip("=") + "." for it in parts)


def acls(cluster: Cluster, *words: str) -> None:
    line = [os.environ["KLAMM_BIN"], "kafka-acls", "--bootstrap-server", cluster.bootstrap, *cluster.command_config(), *words]
    subprocess.run(line, check=True, stdout=subprocess.DEVNULL)


def check_logins(url: str, security: Security) -> None:
    context = security.login().context()
    for wrong in ("", basic(ADMIN, "wrong"), basic("unknown", password(ADMIN)), bearer(ADMIN, -600), "Bearer x", "Digest x"):
        status, answer = Client(url, context, wrong).call("GET", "/subjects")
        assert (status, answer["error_code"]) == (401, 401), (url, wrong, answer)
    unmapped = Login(security.authority.certificate, identity=security.authority.issue("stranger"))
    assert Client(url, unmapped.context()).call("GET", "/subjects")[0] == 401
    try:
        Client(url, ssl.create_default_context()).call("GET", "/subjects")
    except ssl.SSLCertVerificationError:
        return
    raise AssertionError("the certificate is not that of the test's authority")


def check_rights(url: str, security: Security, name: str) -> None:
    """`writer` may write the topic `own`, with each kind of credentials."""
    context, certified = security.login().context(), security.authority.issue("writer")
    secret = Client(url, context, basic(ADMIN, password(ADMIN))).register("secret-value", schema("secret"))
    writers = [Client(url, context, basic("writer", password("writer"))), Client(url, context, bearer("writer")),
               Client(url, Login(security.authority.certificate, identity=certified).context())]
    wait_for("the ACL applies", lambda: writers[0].call("GET", "/subjects/own-key/versions")[0] != 403)
    for number, writer in enumerate(writers):
        own = writer.register("own-value", schema(f"{name}_{number}"))
        assert writer.ok("GET", f"/schemas/ids/{own}") and writer.ok("GET", "/subjects") == ["own-value"]
        reference = {"schema": '["null","secret"]', "references": [{"name": "secret", "subject": "secret-value", "version": 1}]}
        for method, path, body in [("POST", "/subjects/secret-value/versions", {"schema": schema("x")}),
                                   ("GET", "/subjects/secret-value/versions/1", None), ("DELETE", "/subjects/own-value", None),
                                   ("POST", "/subjects/own-value/versions", reference),
                                   ("PUT", "/config", {"compatibility": "FULL"}), ("GET", f"/schemas/ids/{secret}", None)]:
            status, answer = writer.call(method, path, body)
            assert status == 403 or (status == 404 and "ids" in path), (url, number, method, path, answer)
    assert Client(url, context, basic("reader", password("reader"))).ok("GET", "/subjects") == []


def separate(home: pathlib.Path, cluster: Cluster, security: Security) -> Registry:
    """It is never the writer, so it forwards every change."""
    stores = {**store("keystore", "PKCS12", security.authority.issue("node-registry").pkcs12()),
              **store("truststore", "PEM", security.authority.certificate)}
    settings = [*lines(security.login(NODE).java(), "kafkastore."), *lines(stores), RULES, "leader.eligibility=false",
                "ssl.client.authentication=REQUESTED", "authentication.method=BASIC",
                f"authentication.sasl.mechanisms={MECHANISMS}", f"super.users=User:{ADMIN};User:{NODE}"]
    return Registry(home, "registry", cluster.bootstrap, settings, "https")


def run(home: pathlib.Path) -> None:
    security = Security(home)
    with Cluster(home, [1, 2], [1], settings=BROKERS, own={1: [embedded("https")], 2: [embedded("https")]},
                 security=security) as cluster, running([separate(home, cluster, security)]) as others:
        acls(cluster, "--add", "--allow-principal", "User:writer", "--operation", "Write", "--topic", "own")
        urls = [*map(registry_url, cluster.nodes.values()), *others]
        admin = Client(urls[0], security.login().context(), basic(ADMIN, password(ADMIN)))
        admin.ok("PUT", "/config", {"compatibility": "NONE"})
        for number, url in enumerate(urls):
            check_logins(url, security)
            check_rights(url, security, f"node{number}")
        for node in [*cluster.nodes.values(), *others.values()]:
            assert "password-" not in node.log() and "without credentials" not in node.log(), node.log()
            assert "Failed authentication" in node.log()
