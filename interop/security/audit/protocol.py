"""A client of Kafka's protocol with a chosen address, and Klamm's tagged fields for links, jobs and stray directories."""
import dataclasses
import socket
import struct
from collections.abc import Callable, Iterator
from typing import Any

import sasl
from schemas import APIS
from secured import Login
from wait import PATIENCE, wait_for
from wire import CLIENT_ID, Api, Connection, Field, Message, Writer, parse

PROPERTIES = "[] 0+\n      name string 0+\n      value string 0+"
LINK = f"""
klamm_link{{}} 0+ tag 19276
  action int8 0+
  link{{}} 0+
    name string 0+
    tag int32 0+
  validate_only bool 0+
  time_ms int64 0+
  definition{{}} 0+
    name string 0+
    state int8 0+
    tag int32 0+
    created_ms int64 0+
    source_cluster_id string 0+
    bootstrap_servers string[] 0+
    client{PROPERTIES}
    topics string[] 0+
    excluded_topics string[] 0+
    groups string[] 0+
    rate_bytes int64 0+
    since_ms int64 0+ = -1
    topic_configs{PROPERTIES}
    copies_acls bool 0+
    schemas_topic string 0+ null 0+
    registry_url string 0+ null 0+
  keeps_client bool 0+
  ends_link bool 0+
  topics[] 0+
  acls[] 0+
"""
LINK_RESULT = "klamm_link{} 0+ tag 19276\n  is_supported bool 0+\n  has_more bool 0+\n  refused[] 0+"
STRAY = "klamm_stray{} 2+ tag 19276\n  action int8 0+\n  log_dir string 0+\n  name string 0+\n  topic_id uuid 0+"
STRAY_RESULT = ("klamm_stray{} 2+ tag 19276\n  is_done bool 0+\n  error_code int16 0+\n  error_message string 0+ null 0+\n"
                "  end_offset int64 0+")
JOBS = "klamm_actions[] 0+ tag 19276\n  offset int64 0+\n  kind int8 0+\n  holder string 0+\n  ms int32 0+ = -1"
JOBS_RESULT = "klamm_outcomes int8[] 0+ tag 19276"


class TagWriter(Writer):
    """Also writes the tagged fields that have a value."""

    def struct(self, fields: list[Field], values: Message) -> None:
        tagged = {field.name: field for field in fields if field.tag >= 0 and field.name in values}
        super().struct([field for field in fields if field.tag < 0], {key: values[key] for key in values.keys() - tagged})
        if tagged:
            # Replaces the count of 0.
            self.out.seek(-1, 1)
            self.varint(len(tagged))
        for name, field in tagged.items():
            (inner := TagWriter(self.version, True)).value(field, values[name])
            self.varint(field.tag)
            self.varint(inner.out.tell())
            self.out.write(inner.out.getvalue())


class TaggedApi(Api):
    def encode(self, version: int, correlation_id: int, body: Message, client_id: str = CLIENT_ID) -> bytes:
        header = Api.encode(dataclasses.replace(self, request=[]), version, correlation_id, {}, client_id)[4:-1]
        (writer := TagWriter(version, True)).struct(self.request, body)
        return struct.pack(">i", len(header) + writer.out.tell()) + header + writer.out.getvalue()


def extend(name: str, asked: str, answered: str, depth: int = 0) -> None:
    """Adds a field to a request and one to its response. With `depth` 2, they are in the partitions of the topics."""
    api = APIS[name] = TaggedApi(**vars(APIS[name]))
    for fields, text in ((api.request, asked), (api.response, answered)):
        for _ in range(depth):
            fields = next(field.fields for field in fields if field.fields)
        fields += parse(text)


extend("AlterPartitionReassignments", LINK, LINK_RESULT)
extend("AlterReplicaLogDirs", STRAY, STRAY_RESULT)
extend("ShareAcknowledge", JOBS, JOBS_RESULT, depth=2)


def errors(value: Any) -> Iterator[int]:
    """All error codes of a response other than 0."""
    for key, item in value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ():
        yield from [item] if key == "error_code" and item else errors(item)


class Refused(Exception):
    """The broker has not accepted the login."""


class Client(Connection):
    def __init__(self, port: int, source: str = "127.0.0.1", login: Login | None = None) -> None:
        super().__init__("127.0.0.1", port)
        self.socket = socket.create_connection(self.address, PATIENCE, source_address=(source, 0))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if login and login.ca:
            self.socket = login.context().wrap_socket(self.socket, server_hostname="127.0.0.1")
        if login and login.mechanism:
            self.ok("SaslHandshake", mechanism=login.mechanism)
            sasl.authenticate(login, self.exchange)

    def exchange(self, message: bytes) -> bytes:
        answer = self.call("SaslAuthenticate", auth_bytes=message)
        if answer["error_code"]:
            self.close()
            raise Refused(answer["error_message"])
        return bytes(answer["auth_bytes"])

    def call(self, api: str, version: int | None = None, **body: Any) -> Message:
        return self.ask(APIS[api], APIS[api].last if version is None else version, body)

    def ok(self, api: str, version: int | None = None, **body: Any) -> Message:
        answer = self.call(api, version, **body)
        assert not any(errors(answer)), (api, answer)
        return answer

    def until(self, api: str, version: int | None = None, is_done: Callable[[Message], object] = bool, **body: Any) -> Message:
        """Repeats a request until its response has no error and `is_done`."""
        def attempt() -> Message:
            answer = self.ok(api, version, **body)
            assert is_done(answer), answer
            return answer
        return wait_for(f"{api} succeeds", attempt, retried=AssertionError, pause=0.01)
