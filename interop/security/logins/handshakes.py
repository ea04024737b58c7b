"""TLS handshakes of OpenSSL that succeed, fail or are never finished."""
import contextlib
import dataclasses
import re
import socket
import ssl

import asks
from broker import CERTIFICATE, MAIN, PREFIX, Broker
from cases import Cases, raises
from certificates import EXPIRED, NOT_YET_VALID, Authority, Identity
from exchanges import is_writer
from sasl import Scram
from secured import SCRAM_512, Login
from wait import PATIENCE, wait_for

# ApiVersions in version 0.
REQUEST = asks.framed(b"\0\x12\0\0\0\0\0\1\xff\xff")
ALERT = 21
# Number of connections that stop at each step.
STALLED = 20


def plain(broker: Broker, listener: str) -> socket.socket:
    return socket.create_connection(("127.0.0.1", broker.ports[1][listener]), timeout=PATIENCE)


def rest(connection: socket.socket) -> bytes:
    """What arrives until the broker closes the connection."""
    found = b""
    with contextlib.suppress(ConnectionError, ssl.SSLError):
        while more := connection.recv(4096):
            found += more
    return found


def context_for(login: Login, version: ssl.TLSVersion) -> ssl.SSLContext:
    context = login.context()
    context.set_ciphers("DEFAULT:@SECLEVEL=0")
    context.minimum_version = context.maximum_version = version
    return context


def is_served(broker: Broker, listener: str, context: ssl.SSLContext) -> bool:
    """In TLS 1.3 the client learns only after the handshake that its certificate was refused."""
    try:
        with context.wrap_socket(plain(broker, listener), server_hostname="localhost") as connection:
            connection.sendall(REQUEST)
            return bool(connection.recv(1))
    except (ssl.SSLError, ConnectionError):
        return False


def judges(broker: Broker, listener: str, identity: Identity | None, is_good: bool) -> None:
    for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
        context = context_for(dataclasses.replace(broker.anonymous(), identity=identity), version)
        assert is_served(broker, listener, context) == is_good, f"{'refused' if is_good else 'accepted'} with {version.name}"


def has_no_rights(broker: Broker, identity: Identity | None, listener: str) -> None:
    with broker.connect(dataclasses.replace(broker.anonymous(), identity=identity), listener) as connection:
        assert not asks.may_write(connection, f"{PREFIX}probe")


def refuses_old_version(broker: Broker) -> None:
    with raises((ssl.SSLError, ConnectionError)):
        context_for(broker.anonymous(), ssl.TLSVersion.TLSv1_1).wrap_socket(plain(broker, MAIN), server_hostname="localhost")


def answers_plaintext_with_alert(broker: Broker) -> None:
    with plain(broker, MAIN) as connection:
        connection.sendall(REQUEST)
        answer = rest(connection)
    assert answer[:1] == bytes([ALERT]), answer


def logs_expiry(broker: Broker, expired: Identity) -> None:
    """Lines that clients can provoke are limited, so the handshake is repeated until one appears."""
    def is_logged() -> bool:
        judges(broker, "MUTUAL", expired, False)
        return bool(re.search(r"(INFO|WARN) .*(certificate.*expired|expired.*certificate)", broker.node.log(), re.IGNORECASE))

    wait_for("the log names the expired certificate", is_logged)


def certificates(broker: Broker) -> None:
    """Client certificates in TLS 1.2 and 1.3, their principals, old versions of TLS, plaintext on a TLS port."""
    issue, subject, writer = broker.authority.issue, broker.subject("writer"), broker.login("writer", CERTIFICATE)
    good = {kind: issue(f"writer-{kind}", subject, key=kind) for kind in ("rsa", "ec-384", "ed25519")}
    good["intermediate"] = Authority(broker.authority.folder, "middle", broker.authority).issue("writer-below", subject)
    good["any usage"] = issue("writer-any", subject, usage="anyExtendedKeyUsage")
    good["critical policy"] = issue("writer-policy", subject, more="certificatePolicies = critical,2.23.140.1.2.1")
    lists = Authority(broker.authority.folder, "lists", broker.authority, "basicConstraints = critical,CA:TRUE\nkeyUsage = cRLSign")
    bad = {"encryption": issue("writer-encrypts", subject, key="rsa", more="keyUsage = keyEncipherment"),
           "Netscape server's": issue("writer-netscape", subject, more="nsCertType = server"),
           "unauthorised issuer's": lists.issue("writer-listed", subject),
           "expired": issue("writer-expired", subject, validity=EXPIRED),
           "future": issue("writer-future", subject, validity=NOT_YET_VALID),
           "server's": issue("writer-server", subject, usage="serverAuth"), "foreign": broker.foreign.issue("writer", subject),
           "forged": Authority(broker.home / "same-name").issue("writer", subject)}
    with Cases() as case:
        for name, identity in good.items():
            case(f"{name} certificate", judges, broker, "MUTUAL", identity, True)
            case(f"principal of {name}", is_writer, broker, dataclasses.replace(writer, identity=identity), "MUTUAL")
        for listener in ("MUTUAL", "REQUESTED", "BOTH"):
            case(f"no certificate on {listener}", judges, broker, listener, None, listener == "REQUESTED")
            for name, identity in bad.items():
                case(f"{name} certificate on {listener}", judges, broker, listener, identity, False)
        case("requested and given", is_writer, broker, writer, "REQUESTED")
        case("requested and not given", has_no_rights, broker, None, "REQUESTED")
        case("no rule matches", has_no_rights, broker, issue("machine", "/OU=machines/CN=writer"), "MUTUAL")
        case("a comma in the name", has_no_rights, broker, issue("comma", "/CN=writer,OU=people,O=x"), "MUTUAL")
        case("SASL decides the principal", is_writer, broker,
             dataclasses.replace(broker.login("writer"), identity=broker.identities["reader"]), "BOTH")
        case("TLS 1.1", refuses_old_version, broker)
        case("plaintext", answers_plaintext_with_alert, broker)
        if broker.is_klamm:
            case("log", logs_expiry, broker, bad["expired"])


def client_hello(broker: Broker) -> bytes:
    sent = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        broker.anonymous().context().wrap_bio(ssl.MemoryBIO(), sent, server_hostname="localhost").do_handshake()
    return sent.read()


def stall(broker: Broker, stack: contextlib.ExitStack) -> dict[str, socket.socket]:
    """A connection that stops at each step before the end of the authentication."""
    stalled, hello = {}, client_hello(broker)
    for name, sent in {"nothing": b"", "half a ClientHello": hello[:100], "a ClientHello": hello}.items():
        stalled[name] = stack.enter_context(plain(broker, MAIN))
        stalled[name].sendall(sent)
    for steps, name in enumerate(("ApiVersions", "SaslHandshake", "the first message of SCRAM", "half a frame")):
        connection = stack.enter_context(broker.connect(broker.anonymous()))
        if steps > 0:
            connection.handshake(SCRAM_512)
        if steps > 1:
            connection.exchange(Scram(broker.login()).first())
        if steps > 2:
            connection.socket.sendall(REQUEST[:7])
        stalled[name] = connection.socket
    return stalled


def unfinished(broker: Broker) -> None:
    """Connections that stop during TLS or SASL do not hold up others, and Klamm closes them."""
    with contextlib.ExitStack() as stack:
        idle = stack.enter_context(broker.connect(broker.login("writer")))
        stalled = [stall(broker, stack) for _ in range(STALLED)]
        is_writer(broker, broker.login("writer"))
        # Kafka keeps them for `connections.max.idle.ms`.
        for connections in stalled if broker.is_klamm else ():
            for name, connection in connections.items():
                try:
                    rest(connection)
                except TimeoutError:
                    raise AssertionError(f"a connection stays open after {name}") from None
        broker.check_is_writer(idle)
