"""The users of a node with `--secure`, and their connections with TLS and SASL."""
import functools
import pathlib
import select
import socket
import ssl
import struct
from collections.abc import Generator, Iterator

import messages
from sasl import authenticate
from secured import PLAIN, SCRAM_512, Login, password

# The first may only write and read its topic, the second may do anything with other topics, with groups and with
# transactional ids, and the third has no rights. None has rights on the cluster.
HONEST, ATTACKER, OUTSIDER = USERS = ("honest", "attacker", "outsider")
HANDSHAKE, AUTHENTICATE = messages.ALL["SaslHandshake"], messages.ALL["SaslAuthenticate"]


class Refused(OSError):
    """The broker has answered a step of a login with an error."""


def login_of(ca: str, user: str) -> Login:
    """Without `ca` the node has no security. Attacks use PLAIN, because SCRAM would cost them more than the broker."""
    mechanism = PLAIN if user in (ATTACKER, OUTSIDER) else SCRAM_512
    return Login(pathlib.Path(ca), mechanism, user, password(user)) if ca else Login()


@functools.cache
def context(login: Login) -> ssl.SSLContext:
    return login.context()


def handshake(mechanism: str) -> bytes:
    return HANDSHAKE.encode(1, 0, {"mechanism": mechanism})


def token(sent: bytes) -> bytes:
    return AUTHENTICATE.encode(1, 0, {"auth_bytes": sent})


def plain(user: str, secret: str) -> bytes:
    return f"\0{user}\0{secret}".encode()


def receive(connection: socket.socket, count: int) -> Generator[int, None, bytes]:
    """Yields the event of epoll that it waits for, if the socket does not block."""
    data = b""
    while len(data) < count:
        try:
            piece = connection.recv(count - len(data))
        except ssl.SSLWantReadError:
            yield select.EPOLLIN
            continue
        if not piece:
            raise ConnectionError("the broker closed the connection")
        data += piece
    return data


def step(connection: socket.socket, request: bytes) -> Generator[int, None, bytes]:
    """One request of a login, and its response."""
    connection.sendall(request)
    size, = struct.unpack(">i", (yield from receive(connection, 4)))
    answer = yield from receive(connection, size)
    if error := struct.unpack_from(">h", answer, 4)[0]:
        raise Refused(f"login: error {error}")
    return answer


def shake_hands(connection: ssl.SSLSocket) -> Iterator[int]:
    """The TLS handshake of a socket that does not block."""
    while True:
        try:
            connection.do_handshake()
            return
        except ssl.SSLWantReadError:
            yield select.EPOLLIN
        except ssl.SSLWantWriteError:
            yield select.EPOLLOUT


def connected(address: tuple[str, int], login: Login, patience: float) -> socket.socket:
    """A blocking connection that is ready for requests."""
    def ask(request: bytes) -> bytes:
        try:
            next(step(connection, request))
        except StopIteration as end:
            return end.value
        raise AssertionError("a blocking socket did not wait")

    connection = socket.create_connection(address, timeout=patience)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    if login.ca:
        connection = context(login).wrap_socket(connection, server_hostname=address[0])
        ask(handshake(login.mechanism))
        authenticate(login, lambda sent: AUTHENTICATE.decode(1, 0, ask(token(sent)))["auth_bytes"])
    return connection
