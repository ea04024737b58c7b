"""Opens thousands of connections in one process with epoll."""
import collections
import enum
import errno
import select
import socket
import ssl
import struct
import time
from collections.abc import Iterator

import logins

RESET = struct.pack("ii", 1, 0)
SCRAP = memoryview(bytearray(1 << 20))
# Number of source addresses of attacks. The honest clients use 127.0.0.1.
ADDRESSES = 200
WOULD_BLOCK = (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError)
# Numbers of TLS handshakes and logins of this process.
OPENINGS: collections.Counter[str] = collections.Counter()


class Stage(enum.Enum):
    """What a connection completes before it sends the bytes of the attack."""
    TCP = enum.auto()
    TLS = enum.auto()
    LOGIN = enum.auto()


def address(index):
    index %= ADDRESSES
    return f"127.0.{1 + index // 100}.{1 + index % 100}"


class Peer:
    """One connection. `out` has the bytes that remain to be sent; the attack may use `data`. `opening` has the
    remaining steps of TLS and the login."""
    __slots__ = ("answer", "answers", "armed", "asked", "data", "head", "left", "opening", "out", "reads", "socket")

    def __init__(self, connection, out, reads, data):
        self.socket, self.out, self.reads, self.data = connection, memoryview(out), reads, data
        self.left, self.head, self.answers, self.asked, self.armed = 0, b"", 0, 0.0, 0
        self.opening, self.answer = None, b""


class Swarm:
    """Connections to the broker, with counts of responses and errors. Attacks may set the callbacks `on_answer(peer)`,
    `on_sent(peer)` and `on_closed(peer)`. With `keeps_answers`, `peer.answer` is the response in `on_answer`."""

    def __init__(self, target, port=None, stage=Stage.LOGIN, keeps_answers=False):
        self.target, self.port, self.keeps_answers = target, port or target.port, keeps_answers
        self.stage = stage if target.ca and not port else Stage.TCP
        # The connections that have an `opening`.
        self.unfinished = set()
        self.poller, self.peers, self.counts = select.epoll(), {}, collections.Counter()
        self.on_answer = self.on_sent = self.on_closed = lambda peer: None

    def open(self, out=b"", reads=True, data=None, buffer=None, stage=None):
        connection = socket.socket()
        connection.setblocking(False)
        if buffer:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, buffer)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        connection.setsockopt(socket.IPPROTO_IP, 24, 1)  # IP_BIND_ADDRESS_NO_PORT
        connection.bind((address(self.counts["opened"]), 0))
        self.counts["opened"] += 1
        peer = Peer(connection, out, reads, data)
        code = connection.connect_ex((self.target.host, self.port))
        if code not in (0, errno.EINPROGRESS):
            self.counts[f"not opened: {errno.errorcode.get(code, code)}"] += 1
            connection.close()
            return None
        self.peers[connection.fileno()] = peer
        peer.asked = time.monotonic()
        self.poller.register(connection, 0)
        self.arm(peer, True)
        if (stage := stage or self.stage) != Stage.TCP:
            peer.opening = self.opening(peer, stage)
            self.unfinished.add(peer)
        return peer

    def opening(self, peer: Peer, stage: Stage) -> Iterator[int]:
        """Begins when the connection is established, and yields the events that it waits for."""
        login = self.target.login
        peer.socket = logins.context(login).wrap_socket(peer.socket, server_hostname=self.target.host,
                                                        do_handshake_on_connect=False)
        yield from logins.shake_hands(peer.socket)
        OPENINGS["handshakes"] += 1
        if stage == Stage.LOGIN:
            yield from logins.step(peer.socket, logins.handshake(login.mechanism))
            yield from logins.step(peer.socket, logins.token(logins.plain(login.user, login.password)))
            OPENINGS["logins"] += 1

    def advance(self, peer: Peer) -> None:
        """Takes the next step of an opening."""
        number = peer.socket.fileno()
        try:
            peer.armed = next(peer.opening)
            self.poller.modify(number, peer.armed)
        except StopIteration:
            self.unfinished.remove(peer)
            peer.opening, peer.asked = None, time.monotonic()
            self.write(peer)
        except OSError as error:
            if isinstance(error, logins.Refused):
                OPENINGS["logins refused"] += 1
            # A socket that could not be wrapped has lost its number.
            self.lost(peer, number)

    def arm(self, peer, first=False):
        wanted = select.EPOLLRDHUP | (select.EPOLLIN if peer.reads else 0) | (
            select.EPOLLOUT if first or len(peer.out) else 0)
        if wanted != peer.armed:
            peer.armed = wanted
            self.poller.modify(peer.socket, wanted)

    def send(self, peer, data):
        peer.out = memoryview(bytes(peer.out) + data) if len(peer.out) else memoryview(data)
        peer.asked = time.monotonic()
        self.write(peer)

    def write(self, peer):
        if peer.opening:
            return
        try:
            while len(peer.out):
                peer.out = peer.out[peer.socket.send(peer.out[:1 << 18]):]
        except WOULD_BLOCK:
            pass
        except OSError:
            self.lost(peer)
            return
        self.arm(peer)
        if not len(peer.out):
            self.on_sent(peer)

    def close(self, peer, reset=False):
        """Closes a connection from the side of the attack."""
        if self.peers.pop(peer.socket.fileno(), None) is None:
            return
        self.unfinished.discard(peer)
        if reset:
            peer.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET)
        peer.socket.close()

    def lost(self, peer, number=None):
        """Handles a connection that the broker has closed."""
        if self.peers.pop(number or peer.socket.fileno(), None) is not None:
            self.unfinished.discard(peer)
            peer.socket.close()
            self.counts["closed by the broker"] += 1
            self.on_closed(peer)

    def read(self, peer):
        try:
            count = peer.socket.recv_into(SCRAP)
        except WOULD_BLOCK:
            return
        except OSError:
            count = 0
        if count == 0:
            self.lost(peer)
            return
        self.counts["bytes read"] += count
        at = 0
        while at < count:
            if peer.left == 0:
                piece = SCRAP[at:min(count, at + 4 - len(peer.head))]
                peer.head, peer.answer, at = peer.head + piece.tobytes(), b"", at + len(piece)
                if len(peer.head) < 4:
                    break
                peer.left, peer.head = struct.unpack(">i", peer.head)[0], b""
                if peer.left <= 0:
                    self.counts["strange answers"] += 1
                    self.close(peer)
                    return
            taken = min(peer.left, count - at)
            if self.keeps_answers:
                peer.answer += SCRAP[at:at + taken].tobytes()
            peer.left -= taken
            at += taken
            if peer.left == 0:
                peer.answers += 1
                self.counts["answers"] += 1
                self.on_answer(peer)

    def turn(self, wait):
        """Handles the next events; waits for them up to `wait` seconds."""
        for number, event in self.poller.poll(wait, 512):
            peer = self.peers.get(number)
            if peer is None:
                continue
            if peer.opening:
                self.advance(peer)
                continue
            if event & select.EPOLLIN and peer.reads:
                self.read(peer)
            elif event & (select.EPOLLRDHUP | select.EPOLLHUP | select.EPOLLERR):
                self.lost(peer)
                continue
            if event & select.EPOLLOUT and peer.socket.fileno() == number:
                self.write(peer)

    def run(self, seconds, every=None):
        """Handles events for `seconds`. Calls `every()` at least twenty times a second."""
        end = time.monotonic() + seconds
        while (now := time.monotonic()) < end:
            self.turn(min(0.05, end - now))
            if every:
                every()

    def open_all(self, count, out=b"", reads=True, at_a_time=64, **others):
        """Opens `count` connections in groups of `at_a_time`, so that they fit into the listener's backlog. With
        TLS, each group waits for the handshakes of the previous one, and the duration of the attack limits the number."""
        end = time.monotonic() + self.target.seconds
        for index in range(count):
            self.open(out(index) if callable(out) else out, reads, **others)
            if index % at_a_time == at_a_time - 1 or index == count - 1:
                self.turn(0.005)
                while self.unfinished:
                    if time.monotonic() > end:
                        return
                    self.turn(0.005)

    def close_all(self):
        for peer in list(self.peers.values()):
            self.close(peer)

    def report(self, *keys):
        return {key: self.counts[key] for key in keys if self.counts[key]}
