"""Kafka and Klamm admit the same clients of authorities with constraints, policies and revocation lists, and both take their
trust store from the options of Java."""
import functools
import http.server
import pathlib
import tempfile
import threading
from collections.abc import Mapping

from certificates import OF_AUTHORITY, STORE_PASSWORD, Authority, Identity, keytool, run
from nodes import KAFKA, KLAMM, Program
from secured import Login, store
from tls import node_with, principal

POLICY = "certificatePolicies = 1.3.9999.1"
NAMES = "nameConstraints = critical,"
# What an intermediate authority demands; the subject and a further extension of its client; whether that is admitted.
CASES = (
    (NAMES + "permitted;dirName:shop\n[shop]\nO=Shop", "/O=Shop/CN=ann", "", True),
    (NAMES + "permitted;dirName:shop\n[shop]\nO=Shop", "/O=Bank/CN=ann", "", False),
    (NAMES + "excluded;dirName:shop\n[shop]\nO=Shop", "/O=shop/CN=ann", "", False),
    (NAMES + "excluded;dirName:shop\n[shop]\nO=Kiosk", "/O=\N{KELVIN SIGN}iosk/CN=ann", "", False),
    (NAMES + "permitted;DNS:localhost,permitted;DNS:shop.test", "/CN=a.shop.test", "", True),
    (NAMES + "permitted;DNS:shop.test", "/CN=a.shop.test", "", False),
    (NAMES + "permitted;IP:127.0.0.0/255.0.0.0", "/CN=ann", "", True),
    (NAMES + "permitted;IP:10.0.0.0/255.0.0.0", "/CN=ann", "", False),
    (NAMES + "permitted;IP:127.0.0.1/255.0.0.0", "/CN=ann", "", False),
    (NAMES + "permitted;DNS:localhost.", "/CN=ann", "", False),
    (NAMES + "permitted;dirName:shop\n[shop]\nDC=shop", "/DC=Shop/CN=ann", "", False),
    (f"{POLICY}\npolicyConstraints = critical,requireExplicitPolicy:0", "/CN=ann", POLICY, True),
    (f"{POLICY}\npolicyConstraints = critical,requireExplicitPolicy:0", "/CN=ann", POLICY + "0", False),
    (f"{POLICY}\npolicyConstraints = critical,requireExplicitPolicy:0", "/CN=ann", "", False),
    (f"{POLICY}\ninhibitAnyPolicy = critical,0", "/CN=ann", POLICY, True),
    ("", "/CN=ann", "1.3.9999.2 = critical,ASN1:NULL", False),
)
REVOCATION = "-Dcom.sun.net.ssl.checkRevocation=true -Dcom.sun.security.enableCRLDP=true"


def check(home: pathlib.Path, root: Authority, node: Identity, options: str, clients: Mapping[Identity, bool]) -> None:
    """The listener has no trust store of its own."""
    trusted = home / "trusted.p12"
    keytool("-importcert", "-file", root.certificate, "-keystore", trusted, "-storepass", STORE_PASSWORD)
    options += f" -Djavax.net.ssl.trustStore={trusted} -Djavax.net.ssl.trustStorePassword={STORE_PASSWORD}"

    def admitted(program: Program) -> dict[str, bool]:
        (home / program.name).mkdir()
        cluster = node_with(home / program.name, {"CLIENTS": store("keystore", "PEM", node.pem())})
        cluster.nodes[1].program, cluster.nodes[1].variables = program, {"KAFKA_OPTS": options}
        with cluster:
            port = cluster.ports[1]["CLIENTS"]
            return {client.key.stem: bool(principal(port, Login(root.certificate, identity=client))) for client in clients}

    expected = {client.key.stem: is_admitted for client, is_admitted in clients.items()}
    for program in (KLAMM, KAFKA):
        found = admitted(program)
        assert found == expected, f"{program.name}: {[name for name in found if found[name] != expected[name]]}"


def constraints(home: pathlib.Path) -> None:
    root = Authority(home)
    clients = {Authority(home, "other").issue("stranger"): False}
    for number, (demand, subject, extension, is_admitted) in enumerate(CASES):
        issuer = Authority(home, f"ca-{number}", root, f"{OF_AUTHORITY}\n{demand}")
        clients[issuer.issue(f"case-{number}", subject, more=extension)] = is_admitted
    check(home, root, root.issue("node"), "", clients)
    print(f"{len(clients)} clients of authorities with constraints are treated as by Kafka")


def write_list(issuer: Authority, file: pathlib.Path, *revoked: Identity) -> None:
    index, config = file.with_suffix(".index"), file.with_suffix(".config")
    index.touch()
    config.write_text(f"[ca]\ndefault_ca = own\n[own]\ndatabase = {index}\ndefault_md = sha256\n")
    command = ("openssl", "ca", "-config", config, "-keyfile", issuer.key, "-cert", issuer.certificate)
    for identity in revoked:
        run(*command, "-revoke", identity.certificate)
    file.write_bytes(run("openssl", "crl", "-outform", "DER", given=run(*command, "-gencrl", "-crldays", 1)))


class Files(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_: object) -> None:
        """Requests are not printed."""


def revocation(home: pathlib.Path) -> None:
    root = Authority(home)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(Files, directory=str(home))) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()

        def issue(name: str, file: str) -> Identity:
            return root.issue(name, more=f"crlDistributionPoints = URI:http://127.0.0.1:{server.server_port}/{file}")

        valid, revoked = issue("valid", "own.crl"), issue("revoked", "own.crl")
        write_list(root, home / "own.crl", revoked)
        write_list(Authority(home / "impostor"), home / "forged.crl")
        refused = (revoked, issue("unknown", "absent.crl"), issue("forged", "forged.crl"), root.issue("unlisted"))
        check(home, root, valid, REVOCATION, {valid: True} | dict.fromkeys(refused, False))
        server.shutdown()
    print("revoked clients, and those whose state is unknown, are refused as by Kafka")


if __name__ == "__main__":
    for part in (constraints, revocation):
        with tempfile.TemporaryDirectory(prefix="klamm-tls-") as folder:
            part(pathlib.Path(folder))
