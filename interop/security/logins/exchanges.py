"""SASL exchanges message by message, with Kafka's error codes and texts."""
import base64
import contextlib
import dataclasses
import hmac
import re
import struct
import time

import asks
from administration import allow
from asks import ILLEGAL_SASL_STATE, SASL_AUTHENTICATION_FAILED, UNSUPPORTED_SASL_MECHANISM
from broker import CERTIFICATE, DELEGATION, PREFIX, Broker
from cases import Cases, raises
from connection import Connection, NotAuthenticated
from provider import AUDIENCE, HOUR, encoded
from sasl import Scram, authenticate, bearer
from secured import OAUTHBEARER, PLAIN, SCRAM_256, SCRAM_512, Login, Security, password
from wait import wait_for

# Kafka's default of `connection.failed.authentication.delay.ms`, in seconds.
DELAY = 0.1
API_VERSIONS, SASL_HANDSHAKE, LAST_API = 18, 17, 94
NOT_ALLOWED_FOR_TOKENS = 64


def refusal(mechanism: str) -> str:
    if mechanism == PLAIN:
        return "Authentication failed: Invalid username or password"
    return f"Authentication failed during authentication due to invalid credentials with SASL mechanism {mechanism}"


def check_is_closed(connection: Connection) -> None:
    """The broker closes the connection and sends nothing more. A time-out is no ConnectionError."""
    with raises(ConnectionError):
        connection.read(1)


def is_writer(broker: Broker, login: Login, listener: str = "SASL_SSL") -> None:
    with broker.connect(login, listener) as connection:
        broker.check_is_writer(connection)


def is_refused(broker: Broker, login: Login) -> None:
    with broker.connect(broker.anonymous()) as connection:
        began = time.monotonic()
        with raises(NotAuthenticated, SASL_AUTHENTICATION_FAILED, refusal(login.mechanism)):
            connection.authenticate(login)
        # Kafka's clock counts whole milliseconds.
        assert time.monotonic() - began > DELAY * 0.9, "the refusal was not delayed"
        check_is_closed(connection)


def lacks_mechanism(broker: Broker, mechanism: str) -> None:
    with broker.connect(Login(), "CLEAR") as connection:
        with raises(NotAuthenticated, UNSUPPORTED_SASL_MECHANISM, [PLAIN, SCRAM_256]):
            connection.handshake(mechanism)
        check_is_closed(connection)


def without_requests(broker: Broker, mechanism: str) -> None:
    """After version 0 of the handshake, the messages are frames without a header."""
    with broker.connect(broker.anonymous()) as connection:
        def exchange(sent: bytes) -> bytes:
            connection.socket.sendall(asks.framed(sent))
            return asks.unframed(connection)

        connection.handshake(mechanism, 0)
        authenticate(broker.login("writer", mechanism), exchange)
        broker.check_is_writer(connection)


def refuses_message(broker: Broker, mechanism: str, sent: bytes) -> None:
    with broker.connect(broker.anonymous()) as connection:
        connection.handshake(mechanism)
        with raises(NotAuthenticated, SASL_AUTHENTICATION_FAILED):
            connection.exchange(sent)
        check_is_closed(connection)


def refuses_other_nonce(broker: Broker) -> None:
    """CVE-2024-56128."""
    with broker.connect(broker.anonymous()) as connection:
        connection.handshake(SCRAM_256)
        scram = Scram(broker.login("writer", SCRAM_256))
        final = scram.final(connection.exchange(scram.first()), nonce="another")
        with raises(NotAuthenticated, SASL_AUTHENTICATION_FAILED):
            connection.exchange(final)


def refuses_repetition(broker: Broker) -> None:
    scram = Scram(broker.login("writer", SCRAM_512))
    with broker.connect(broker.anonymous()) as first, broker.connect(broker.anonymous()) as second:
        for connection in (first, second):
            connection.handshake(SCRAM_512)
        final = scram.final(first.exchange(scram.first()))
        first.exchange(final)
        second.exchange(scram.first())
        with raises(NotAuthenticated, SASL_AUTHENTICATION_FAILED):
            second.exchange(final)


def hides_unknown_user(broker: Broker) -> None:
    """The first answer for an unknown user looks like that for a known one, and its salt is the same each time."""
    def salt_and_iterations(user: str) -> list[bytes]:
        with broker.connect(broker.anonymous()) as connection:
            connection.handshake(SCRAM_512)
            return connection.exchange(Scram(broker.login(user)).first()).split(b",")[1:]

    known, unknown = salt_and_iterations("writer"), salt_and_iterations("stranger")
    assert unknown == salt_and_iterations("stranger") and unknown != salt_and_iterations("no one else")
    assert unknown[1] == known[1], (unknown, known)


def logs_impatient_guess(broker: Broker) -> None:
    """A client leaves during the delay of its refusal. Lines are limited, so it tries until one appears."""
    def is_logged() -> bool:
        with broker.connect(broker.anonymous()) as connection, contextlib.suppress(TimeoutError):
            connection.handshake(PLAIN)
            connection.socket.settimeout(DELAY / 10)
            connection.exchange(b"\0impatient\0guess")
        return bool(re.search(r"WARN .*Failed authentication.*impatient", broker.node.log()))

    wait_for("the log names the user", is_logged, retried=NotAuthenticated)


def serves_nothing_before(broker: Broker, steps: int) -> None:
    """A request for metadata or with records gets no data after 0, 1 or 2 of the three steps of SCRAM."""
    def describes(to: Connection) -> bool:
        return bool(to.ask("Metadata", 4, topics=None, allow_auto_topic_creation=False).brokers)

    def writes(to: Connection) -> bool:
        return asks.produce(to, f"{PREFIX}probe").responses[0].partition_responses[0].error_code != ILLEGAL_SASL_STATE

    for request in (describes, writes):
        with broker.connect(broker.anonymous()) as connection:
            if steps > 0:
                connection.handshake(SCRAM_512)
            if steps > 1:
                connection.exchange(Scram(broker.login()).first())
            try:
                assert not request(connection), "the request was served"
            except ConnectionError:
                continue
            check_is_closed(connection)


def closes_for_every_api(broker: Broker) -> None:
    for key in set(range(LAST_API + 1)) - {API_VERSIONS, SASL_HANDSHAKE}:
        with broker.connect(Login(), "CLEAR") as connection, raises(ConnectionError):
            asks.ask_bytes(connection, key, connection.served.get(key, (0,))[0], bytes(64))


def refuses_large_frame(broker: Broker) -> None:
    with broker.connect(broker.anonymous()) as connection:
        connection.socket.sendall(struct.pack(">i", 1 << 20))
        check_is_closed(connection)


def refuses_handshake(broker: Broker, login: Login, listener: str) -> None:
    with broker.connect(login, listener) as connection, raises(NotAuthenticated, ILLEGAL_SASL_STATE):
        connection.handshake(SCRAM_512)


def mechanisms(broker: Broker) -> None:
    """PLAIN and SCRAM: right and wrong credentials, malformed messages, requests before the authentication."""
    secret = password("writer")
    with Cases() as case:
        for mechanism in Security.MECHANISMS:
            case(mechanism, is_writer, broker, broker.login("writer", mechanism))
            case(f"{mechanism} after version 0", without_requests, broker, mechanism)
            case(f"{mechanism}, wrong password", is_refused, broker, broker.wrong_password(mechanism))
            case(f"{mechanism}, unknown user", is_refused, broker, broker.login("stranger", mechanism))
            for sent in (b"\xff\xfe", secret.encode(), b"\0writer\0", f"admin\0writer\0{secret}".encode(), b"n,a=admin,n=writer,r=abc"):
                case(f"{mechanism}, message {sent!r}", refuses_message, broker, mechanism, sent)
        case("without TLS", is_writer, broker, dataclasses.replace(broker.login("writer", SCRAM_256), ca=None), "CLEAR")
        for mechanism in (SCRAM_512, "GSSAPI", "plain", ""):
            case(f"mechanism {mechanism!r}", lacks_mechanism, broker, mechanism)
        for steps in range(3):
            case(f"requests after {steps} steps", serves_nothing_before, broker, steps)
        case("second handshake", refuses_handshake, broker, broker.login(), "SASL_SSL")
        case("handshake without SASL", refuses_handshake, broker, broker.login("writer", CERTIFICATE), "MUTUAL")
        for check in (refuses_other_nonce, refuses_repetition, closes_for_every_api, refuses_large_frame,
                      *([hides_unknown_user, logs_impatient_guess] if broker.is_klamm else [])):
            case(check.__name__, check, broker)


def accepts_bearer(broker: Broker, token: str) -> None:
    with broker.connect(broker.anonymous()) as connection:
        connection.handshake(OAUTHBEARER)
        assert connection.exchange(bearer(token)) == b""
        assert 0 < connection.lifetime_ms <= HOUR * 1000, f"the session lasts {connection.lifetime_ms} ms"
        broker.check_is_writer(connection)


def refuses_bearer(broker: Broker, token: str) -> None:
    """The server sends the status as a challenge, and fails after the client's acknowledgement."""
    with broker.connect(broker.anonymous()) as connection:
        connection.handshake(OAUTHBEARER)
        status = connection.exchange(bearer(token))
        assert status == b'{"status":"invalid_token"}', status
        with raises(NotAuthenticated, SASL_AUTHENTICATION_FAILED, status.decode()):
            connection.exchange(b"\x01")
        check_is_closed(connection)


def bearers(broker: Broker) -> None:
    """OAUTHBEARER: tokens with each wrong claim, key and algorithm."""
    token, now = broker.provider.token, int(time.time())
    good, other = token("writer").split("."), token("admin").split(".")
    symmetric = token("writer", {"alg": "HS256"}).rpartition(".")[0]
    public = base64.urlsafe_b64decode(broker.provider.keys["keys"][0]["n"] + "==")
    bad = {
        "expired": token("writer", exp=now - HOUR), "not yet valid": token("writer", nbf=now + HOUR // 2),
        "no expiry": token("writer", exp=None), "no subject": token("writer", sub=None),
        "other audience": token("writer", aud="other"), "no audience": token("writer", aud=None),
        "other issuer": token("writer", iss="https://other.invalid"), "no issuer": token("writer", iss=None),
        "foreign key": token("writer", key=broker.provider.foreign_key), "unknown key": token("writer", {"kid": "second"}),
        "changed claims": f"{good[0]}.{other[1]}.{good[2]}", "no signature": f"{good[0]}.{good[1]}.",
        "algorithm none": token("writer", {"alg": "none"}).rpartition(".")[0] + ".",
        "public key as a secret": f"{symmetric}.{encoded(hmac.digest(public, symmetric.encode(), 'sha256'))}", "no JWT": "opaque"}
    with Cases() as case:
        case("valid", accepts_bearer, broker, ".".join(good))
        case("several audiences and scopes", accepts_bearer, broker, token("writer", aud=["other", AUDIENCE], scope=["a", "b"]))
        case("other authorization id", refuses_message, broker, OAUTHBEARER, bearer(".".join(good), "admin"))
        for name, refused in bad.items():
            case(name, refuses_bearer, broker, refused)


def user_changes(broker: Broker, user: str, mechanism: str) -> None:
    first = broker.login(user, mechanism)
    second = dataclasses.replace(first, password=password(f"{user} again"))
    broker.secrets.add(second.password)
    with broker.connect() as admin:
        asks.set_password(admin, first)
        allow(admin, user, f"Write Topic {PREFIX}*")
        with broker.connect(first) as old:
            asks.set_password(admin, second, 8192)
            is_refused(broker, first)
            is_writer(broker, second)
            asks.delete_user(admin, second)
            # A session outlasts its credentials.
            broker.check_is_writer(old)


def token_changes(broker: Broker) -> None:
    owner = broker.login("writer")
    token = asks.create_token(broker.address(), owner)
    broker.secrets.add(token.password)
    for mechanism in (SCRAM_256, SCRAM_512):
        is_writer(broker, dataclasses.replace(token, mechanism=mechanism))
    is_refused(broker, dataclasses.replace(token, is_delegated=False))
    is_refused(broker, dataclasses.replace(token, password=broker.login("reader", DELEGATION).password))
    is_refused(broker, dataclasses.replace(owner, is_delegated=True))
    with broker.connect(token) as connection:
        answer = asks.ask_bytes(connection, asks.CREATE_DELEGATION_TOKEN, 1, struct.pack(">iq", 0, -1))
        assert int.from_bytes(answer[:2]) == NOT_ALLOWED_FOR_TOKENS, answer
    asks.expire_token(broker.address(), owner, token)


def accounts(broker: Broker) -> None:
    """SCRAM users and delegation tokens are created, changed and removed while the node runs."""
    with Cases() as case:
        case("user", user_changes, broker, "newcomer", SCRAM_256)
        case("user with escaped characters", user_changes, broker, "a,b=c@d", SCRAM_512)
        case("token", token_changes, broker)
