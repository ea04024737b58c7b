"""Klamm gives certificates the principals that Kafka's own classes compute, and works with certificates that people make
with single commands of keytool and openssl. `interop/security/logins` has stores, failing handshakes and renewals."""
import os
import pathlib
import ssl
import struct
import subprocess
import tempfile
from collections.abc import Mapping

from certificates import KEYS, STORE_PASSWORD, Authority, Identity, keytool, run
from connection import Connection
from jvm import INTEROP, tool
from nodes import Cluster, variables
from secured import Login, lines, store

# In the syntax of `openssl req -subj`.
SUBJECTS = (
    "/C=DE/ST=Bayern/L=München/O=Shop GmbH/OU=services/CN=Billing", "/DC=test/DC=shop/UID=ann/street=Weg 1/CN=Ann",
    "/CN=ann/emailAddress=ann@shop.test", "/serialNumber=17/title=Chef/GN=Ann/SN=Lee/postalCode=1/CN=ann",
    r'/O=a,b;c/OU=<"x">/CN=#1 \+ 2=3\\', "/O= padded /CN=two  spaces", "/O=Shop/OU=x+CN=both", r"/CN=kafka\/host.test",
    "/CN=日本語 😀", "/OU=services/OU=machines", "/CN=eve,OU=services,O=Shop")
RULES = (
    "DEFAULT", "RULE:^CN=(.*?),OU=services.*$/$1/L, RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/U,DEFAULT",
    r"RULE:^CN=([^,]*)\/(.*)$/$2\/$1/,RULE:CN=([^,]+),(.*)/$1@$3$12/", "RULE:(.*)/<$1>/",
    r"RULE:^(?!OU)(?<first>\w+)=(?i)(ANN|\w+).*/${first}-$2/")
TOKENS = "delegation.token.secret.key=only-to-learn-principals"
# CreateDelegationToken 1, for which kafka-python has no class: the header, no renewers, the default lifetime.
CREATE_TOKEN = struct.pack(">hhihiq", 38, 1, 1, -1, 0, -1)
# Of its response: the error, the owner's type, and the length of the owner's name.
OWNER = struct.Struct(">4xh2x4sh")


def node_with(home: pathlib.Path, listeners: Mapping[str, Mapping[str, str]]) -> Cluster:
    class WithListeners(Cluster):
        MORE_LISTENERS = tuple(listeners)

    protocols = ",".join(["PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT", *(f"{name}:SSL" for name in listeners)])
    own = [line for name, settings in listeners.items() for line in lines(settings, f"listener.name.{name.lower()}.")]
    return WithListeners(home, [1], [1], settings=[
        f"listener.security.protocol.map={protocols}", "ssl.client.auth=required", TOKENS, *own])


def principal(port: int, login: Login) -> str | None:
    """The owner of a new delegation token; None if the connection is refused."""
    try:
        with Connection(f"127.0.0.1:{port}", login=login) as connection:
            connection.socket.sendall(len(CREATE_TOKEN).to_bytes(4) + CREATE_TOKEN)
            response = connection.read(int.from_bytes(connection.read(4)))
    except (ssl.SSLError, ConnectionError):
        return None
    error, kind, length = OWNER.unpack_from(response)
    assert (error, kind) == (0, b"User"), response
    return str(response[OWNER.size:OWNER.size + length].decode())


def principals(home: pathlib.Path) -> None:
    authority = Authority(home)
    clients = [authority.issue(f"client-{number}", subject) for number, subject in enumerate(SUBJECTS)]
    stores = store("keystore", "PEM", authority.issue("node").pem()) | store("truststore", "PEM", authority.certificate)
    cases = [(f"RULES{number}", rules, client) for number, rules in enumerate(RULES) for client in clients]
    (home / "cases").write_text("".join(f"{client.certificate}\t{rules}\n" for _, rules, client in cases))
    of_kafka = run(*tool(f"{INTEROP}/security/tls/Principals.java", str(home / "cases"), jars="INTEROP_BROKER")).decode().splitlines()
    listeners = {name: stores | {"ssl.principal.mapping.rules": rules.replace("\\", "\\\\")} for name, rules, _ in cases}
    differences = []
    with node_with(home, listeners) as cluster:
        for (name, rules, client), line in zip(cases, of_kafka, strict=True):
            expected = None if line == "-" else bytes.fromhex(line).decode()
            if (found := principal(cluster.ports[1][name], Login(authority.certificate, identity=client))) != expected:
                differences.append(f"{rules}: Kafka {expected!r}, Klamm {found!r}")
    assert not differences, "\n".join(differences)
    print(f"{len(cases)} principals are those of Kafka")


def of_keytool(home: pathlib.Path, kind: str, algorithm: str) -> dict[str, str]:
    """A self-signed certificate with the host in its common name. The key store is its own trust store."""
    file = home / f"{algorithm}.{kind}"
    keytool("-genkeypair", "-keyalg", algorithm, "-dname", "CN=localhost", "-keystore", file, "-storetype", kind,
            "-storepass", STORE_PASSWORD, "-keypass", STORE_PASSWORD)
    return store("keystore", kind, file) | store("truststore", kind, file)


def of_openssl(home: pathlib.Path, is_self_signed: bool) -> dict[str, str]:
    """`req -x509` writes the certificate of a CA, `x509 -req` one of version 1."""
    ca, own = (Identity(home / f"{name}-{is_self_signed}.key", home / f"{name}-{is_self_signed}.crt") for name in ("ca", "own"))
    for identity in (ca, own):
        run("openssl", "genpkey", *KEYS["rsa"], "-out", identity.key)
    run("openssl", "req", "-x509", "-key", ca.key, "-subj", "/CN=localhost" if is_self_signed else "/CN=ca", "-out", ca.certificate)
    request = run("openssl", "req", "-new", "-key", own.key, "-subj", "/CN=localhost")
    run("openssl", "x509", "-req", "-CA", ca.certificate, "-CAkey", ca.key, "-set_serial", "1", "-out", own.certificate, given=request)
    trusted = ca.certificate.with_suffix(".trusted.p12")
    run("openssl", "pkcs12", "-export", "-nokeys", "-in", ca.certificate, "-out", trusted, "-passout", f"pass:{STORE_PASSWORD}")
    return store("keystore", "PKCS12", (ca if is_self_signed else own).pkcs12()) | store("truststore", "PKCS12", trusted)


def home_made(home: pathlib.Path) -> None:
    """The node and the tool have the same stores."""
    listeners = {"JKS_EC": of_keytool(home, "JKS", "EC"), "PKCS12_RSA": of_keytool(home, "PKCS12", "RSA"),
                 "AUTHORITY": of_openssl(home, True), "VERSION_1": of_openssl(home, False)}
    cluster = node_with(home, listeners)
    properties = cluster.nodes[1].properties
    properties.write_text(properties.read_text().replace("://127.0.0.1", "://localhost"))
    with cluster:
        for name, settings in listeners.items():
            for version, host in (("TLSv1.2", "localhost"), ("TLSv1.3", "localhost"), ("TLSv1.3", "127.0.0.1")):
                file = home / "client.properties"
                file.write_text("\n".join(["security.protocol=SSL", f"ssl.enabled.protocols={version}", *lines(settings)]))
                done = subprocess.run([os.environ["KLAMM_BIN"], "kafka-topics", "--list", "--command-config", file,
                                       "--bootstrap-server", f"{host}:{cluster.ports[1][name]}"],
                                      capture_output=True, text=True, env=variables())
                printed = done.stdout + done.stderr
                assert done.returncode == 0 if host == "localhost" else "wrong host name" in printed, f"{name}, {version}: {printed}"
    print(f"{len(listeners)} home-made certificates work for the node and its client")


if __name__ == "__main__":
    for part in (home_made, principals):
        with tempfile.TemporaryDirectory(prefix="klamm-tls-") as folder:
            part(pathlib.Path(folder))
