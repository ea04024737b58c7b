"""Members of share and streams groups that consist of heartbeats only. kafka-python has no classes for these requests."""
import struct

from connection import Connection
from wait import wait_for

SHARE_HEARTBEAT, STREAMS_HEARTBEAT = (76, 1), (88, 0)
JOIN, LEAVE = 0, -1
WAIT = 30
# In flexible versions: a null string or array, the end of a struct, and a null struct.
NULL, END, ABSENT = b"\0", b"\0", b"\xff"


def integer(value: int) -> bytes:
    return struct.pack(">i", value)


def text(value: str) -> bytes:
    return bytes([len(value) + 1]) + value.encode()


def array(*items: bytes) -> bytes:
    return bytes([len(items) + 1]) + b"".join(items)


def after_text(data: bytes) -> bytes:
    return data[max(data[0], 1):]


class Member:
    """Joins, and stays until `leave` or the end of its session."""
    api: tuple[int, int]

    def __init__(self, bootstrap: str, group: str, name: str, topic: str) -> None:
        self.bootstrap, self.group, self.name, self.topic, self.epoch = bootstrap, group, name, topic, JOIN
        wait_for(f"{name} has an assignment in {group}", lambda: self.is_assigned(self.heartbeat()), WAIT)

    def fields(self) -> bytes:
        """The fields of a heartbeat after the epoch."""
        raise NotImplementedError

    def is_assigned(self, rest: bytes) -> bool:
        """`rest` has the fields of a response after its interval."""
        raise NotImplementedError

    def heartbeat(self) -> bytes:
        header = struct.pack(">hhih", *self.api, 1, len(self.name)) + self.name.encode() + END
        request = header + text(self.group) + text(self.name) + integer(self.epoch) + self.fields() + END
        with Connection(self.bootstrap) as connection:
            connection.socket.sendall(integer(len(request)) + request)
            response = connection.read(struct.unpack(">i", connection.read(4))[0])
        assert response[9:11] == b"\0\0", response
        rest = after_text(after_text(response[11:]))
        self.epoch = struct.unpack(">i", rest[:4])[0]
        return rest[8:]

    def leave(self) -> None:
        self.epoch = LEAVE
        self.heartbeat()


class ShareMember(Member):
    api = SHARE_HEARTBEAT

    def fields(self) -> bytes:
        return NULL + array(text(self.topic))

    def is_assigned(self, rest: bytes) -> bool:
        return rest[:1] != ABSENT and rest[1] > 1


class StreamsMember(Member):
    """Its application reads a topic, repartitions it, and has a store."""
    api = STREAMS_HEARTBEAT

    def fields(self) -> bytes:
        start = integer(0) + NULL + NULL
        if self.epoch != JOIN:
            return start + integer(-1) + ABSENT + NULL * 4 + ABSENT + NULL * 3 + b"\0"
        topology = b"\1" + integer(0) + array(*self.subtopologies()) + END
        return start + integer(60_000) + topology + array() * 3 + text("process") + ABSENT + array() + NULL * 2 + b"\0"

    def subtopologies(self) -> list[bytes]:
        repartition, changelog = (text(f"{self.group}-counts-{kind}") for kind in ("repartition", "changelog"))
        defaults, none = integer(0) + b"\0\0" + array() + END, array()
        return [text("0") + array(text(self.topic)) + none + none + array(repartition) + none + none + END,
                text("1") + none + none + array(changelog + defaults) + none + array(repartition + defaults) + none + END]

    def is_assigned(self, rest: bytes) -> bool:
        """No status follows two numbers, and then there are active tasks."""
        return rest[8] <= 1 and rest[9] > 1
