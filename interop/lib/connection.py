"""A connection for any request in any version, with the message classes of kafka-python."""
import itertools
import socket
import struct

from kafka.protocol import admin, consumer, metadata, producer, sasl
from kafka.protocol.api_header import ResponseClassRegistry

from sasl import authenticate
from secured import Login

MESSAGES = (admin, consumer, metadata, producer, sasl)


def message(name):
    """The request class of an API, for instance Fetch."""
    for module in MESSAGES:
        if hasattr(module, name + "Request"):
            return getattr(module, name + "Request")
    raise LookupError(name)


class Refused(Exception):
    """The broker does not serve this API."""


class NotAuthenticated(Exception):
    """The error code of SaslHandshake or SaslAuthenticate, and the broker's mechanisms or its message."""


class Connection:
    """`ask("Fetch", max_bytes=1, ...)` returns the response, by default in the newest version that both support."""

    def __init__(self, bootstrap, timeout=60, login=None):
        self.login = login or Login()
        # Of the SASL session; 0 if it does not end.
        self.lifetime_ms = 0
        host, port = bootstrap.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), timeout=timeout)
        if self.login.ca:
            self.socket = self.login.context().wrap_socket(self.socket, server_hostname=host)
        self.stream = self.socket.makefile("rb")
        self.ids = itertools.count(1)
        self.port, self.others = int(port), {}
        answer = self.send(message("ApiVersions")(version=3, client_software_name="interop",
                                                  client_software_version="1"))
        self.served = {api.api_key: (api.min_version, api.max_version) for api in answer.api_keys}
        if self.login.mechanism:
            self.authenticate(self.login)

    def authenticate(self, login):
        self.handshake(login.mechanism)
        authenticate(login, self.exchange)

    def handshake(self, mechanism, version=1):
        answer = self.ask("SaslHandshake", version, mechanism=mechanism)
        if answer.error_code:
            raise NotAuthenticated(answer.error_code, sorted(answer.mechanisms))

    def exchange(self, sent):
        answer = self.ask("SaslAuthenticate", auth_bytes=sent)
        if answer.error_code:
            raise NotAuthenticated(answer.error_code, answer.error_message)
        self.lifetime_ms = answer.session_lifetime_ms
        return bytes(answer.auth_bytes)

    def serves(self, name):
        return message(name).API_KEY in self.served

    def newest(self, name):
        kind = message(name)
        if kind.API_KEY not in self.served:
            raise Refused(name)
        return min(kind.valid_versions[1], self.served[kind.API_KEY][1])

    def ask(self, name, version=None, **fields):
        return self.send(build(name, self.newest(name) if version is None else version, fields))

    def send(self, request):
        request.with_header(correlation_id=next(self.ids), client_id="interop")
        self.socket.sendall(request.encode(header=True, framed=True))
        size = struct.unpack(">i", self.read(4))[0]
        kind = ResponseClassRegistry.get_response_class(request.header)
        answer = kind.decode(self.read(size), header=True)
        assert answer.header.correlation_id == request.header.correlation_id
        return answer

    def read(self, count):
        data = self.stream.read(count)
        if len(data) < count:
            raise ConnectionError("the broker closed the connection")
        return data

    def to(self, node):
        """The connection to a broker by its id: this one, or another that is closed with it."""
        ports = {broker.node_id: broker.port for broker in self.ask("Metadata", topics=[]).brokers}
        port = ports.get(node, self.port)
        if port == self.port:
            return self
        if port not in self.others:
            self.others[port] = Connection(f"127.0.0.1:{port}", login=self.login)
        return self.others[port]

    def leader(self, topic, partition):
        """The connection to the leader of a partition, or this one while the broker does not know the leader."""
        answer = self.ask("Metadata", topics=[{"name": topic, "topic_id": None}], allow_auto_topic_creation=False)
        leaders = {found.partition_index: found.leader_id for found in answer.topics[0].partitions}
        return self.to(leaders.get(partition))

    def close(self):
        for other in self.others.values():
            other.close()
        self.stream.close()
        self.socket.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


def build(name, version, fields):
    """A request from plain values; dicts become the structs of their fields."""
    kind = message(name)
    return kind(version=version, **{key: shaped(kind._struct.fields[key], value, version)
                                    for key, value in fields.items()})


def shaped(field, value, version):
    if isinstance(value, list) and field.is_struct_array():
        return [shaped_struct(field, item, version) for item in value]
    if isinstance(value, dict):
        return shaped_struct(field, value, version)
    return value


def shaped_struct(field, value, version):
    inner = {key: shaped(field.fields[key], item, version) for key, item in value.items()
             if field.fields[key].for_version_q(version)}
    return field.data_class(version=version, **inner)
