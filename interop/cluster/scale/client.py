"""The few requests that the measurements need, in old versions without tagged fields.

They do not use `wire`, whose time for 100,000 partitions would be a large part of the measured steps."""
import socket
import struct
import time
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from batches import record, with_header

# Maximum time for one step, in seconds.
PATIENCE = 600
PRODUCE, METADATA, CREATE_TOPICS, ELECT_LEADERS = (0, 3), (3, 1), (19, 2), (43, 0)
# UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER: the broker does not know yet that it leads.
RETRIED = (3, 6)
PARTITIONS_IN_REQUEST = 500

Partition = tuple[str, int]


class State(NamedTuple):
    leader: int
    replicas: tuple[int, ...]
    isr: tuple[int, ...]


def text(value: str) -> bytes:
    return struct.pack(">h", len(value)) + value.encode()


def batch(sequence: int) -> bytes:
    """One record of 100 bytes from an idempotent producer."""
    return with_header(record(b"x" * 100), 1, timestamps=[int(time.time() * 1000)], producer=(1, 0, sequence))


class Response:
    """Reads the fields of a response one after the other."""

    def __init__(self, data: bytes) -> None:
        self.data, self.at, self.received = data, 0, time.monotonic()

    def take(self, form: str) -> tuple[int, ...]:
        values = struct.unpack_from(">" + form, self.data, self.at)
        self.at += struct.calcsize(">" + form)
        return values

    def count(self) -> int:
        return self.take("i")[0]

    def text(self) -> str:
        size = max(self.take("h")[0], 0)
        self.at += size
        return self.data[self.at - size:self.at].decode()

    def ids(self) -> tuple[int, ...]:
        return self.take(f"{self.count()}i")


class Client:
    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=PATIENCE)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.reader = self.socket.makefile("rb")

    def send(self, api: tuple[int, int], body: bytes) -> None:
        message = struct.pack(">hhi", *api, 7) + text("scale") + body
        self.socket.sendall(struct.pack(">i", len(message)) + message)

    def receive(self) -> Response:
        size, = struct.unpack(">i", self.exactly(4))
        return Response(self.exactly(size)[4:])

    def exactly(self, size: int) -> bytes:
        data = self.reader.read(size)
        if len(data) < size:
            raise ConnectionError("the node has closed the connection")
        return data

    def create(self, topic: str, partitions: int, replicas: int) -> None:
        numbers = struct.pack(">ihiiib", partitions, replicas, 0, 0, PATIENCE * 1000, 0)
        self.send(CREATE_TOPICS, struct.pack(">i", 1) + text(topic) + numbers)
        code, = struct.unpack_from(">h", self.receive().data, 10 + len(topic))
        assert not code, f"creating {topic}: error {code}"

    def elect_preferred_leaders(self) -> None:
        self.send(ELECT_LEADERS, struct.pack(">ii", -1, PATIENCE * 1000))
        self.receive()

    def metadata(self, topic: str | None = None) -> Response:
        """Of one topic, or of all."""
        self.send(METADATA, struct.pack(">i", 1) + text(topic) if topic else struct.pack(">i", -1))
        return self.receive()

    def write(self, partitions: Iterable[Partition], offset: int, acks: int = 1) -> None:
        """Writes one record to each partition, which must get this offset."""
        data, left = batch(offset), list(partitions)
        while left:
            request, left = left[:PARTITIONS_IN_REQUEST], left[PARTITIONS_IN_REQUEST:]
            self.send(PRODUCE, produce_request(request, data, acks))
            for partition, code, got in produce_response(self.receive()):
                if code in RETRIED:
                    left.append(partition)
                else:
                    assert (code, got) == (0, offset), f"writing to {partition}: error {code}, offset {got}"


def produce_request(partitions: list[Partition], data: bytes, acks: int) -> bytes:
    topics: dict[str, list[bytes]] = {}
    for topic, number in partitions:
        topics.setdefault(topic, []).append(struct.pack(">ii", number, len(data)) + data)
    parts = (text(topic) + struct.pack(">i", len(batches)) + b"".join(batches) for topic, batches in topics.items())
    return struct.pack(">hhii", -1, acks, PATIENCE * 1000, len(topics)) + b"".join(parts)


def produce_response(response: Response) -> Iterator[tuple[Partition, int, int]]:
    """Error code and offset of each partition."""
    for _ in range(response.count()):
        topic = response.text()
        for _ in range(response.count()):
            number, code, offset, _ = response.take("ihqq")
            yield (topic, number), code, offset


def states(response: Response) -> dict[Partition, State]:
    """The partitions in a response to Metadata."""
    for _ in range(response.count()):
        response.take("i"), response.text(), response.take("i"), response.text()
    response.take("i")
    found = {}
    for _ in range(response.count()):
        _, topic, _ = response.take("h"), response.text(), response.take("b")
        for _ in range(response.count()):
            _, number, leader = response.take("hii")
            found[topic, number] = State(leader, response.ids(), response.ids())
    return found
