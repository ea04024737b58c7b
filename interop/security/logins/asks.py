"""Requests that several scenarios send."""
import base64
import dataclasses
import hashlib
import struct
import time
from typing import Any

import administration
from connection import Connection, NotAuthenticated
from producing import batch_of_values, topic_data
from sasl import HASHES
from secured import SCRAM_256, SCRAM_512, Login
from wait import wait_for

TOPIC_AUTHORIZATION_FAILED, UNSUPPORTED_SASL_MECHANISM, ILLEGAL_SASL_STATE, SASL_AUTHENTICATION_FAILED = 29, 33, 34, 58
CREATE_DELEGATION_TOKEN, EXPIRE_DELEGATION_TOKEN = 38, 40
EPOCH = int(time.time() * 1000)
SCRAM_CODES = {SCRAM_256: 1, SCRAM_512: 2}


def framed(data: bytes) -> bytes:
    return struct.pack(">i", len(data)) + data


def unframed(connection: Connection) -> bytes:
    return connection.read(struct.unpack(">i", connection.read(4))[0])


def ask_bytes(connection: Connection, key: int, version: int, body: bytes) -> bytes:
    """For APIs that kafka-python does not know, in versions without tagged fields."""
    connection.socket.sendall(framed(struct.pack(">hhih", key, version, 0, -1) + body))
    return unframed(connection)[4:]


def create_topics(admin: Connection, *names: str) -> None:
    """Each has one partition with one replica."""
    administration.create_topics(admin, *map(administration.new_topic, names))


def produce(connection: Connection, topic: str, value: bytes = b"value", later_ms: int = 0) -> Any:
    """Returns the response. The record's timestamp is `later_ms` after EPOCH."""
    data = topic_data(topic, 0, batch_of_values([value], EPOCH + later_ms))
    return connection.ask("Produce", 8, transactional_id=None, acks=-1, timeout_ms=60_000, topic_data=data)


def may_write(connection: Connection, topic: str) -> bool:
    code = produce(connection, topic).responses[0].partition_responses[0].error_code
    assert code in (0, TOPIC_AUTHORIZATION_FAILED), code
    return code == 0


def is_accepted(address: str, login: Login) -> bool:
    try:
        Connection(address, login=login).close()
    except NotAuthenticated:
        return False
    return True


def set_password(admin: Connection, login: Login, iterations: int = 4096) -> None:
    """Returns when the broker accepts it."""
    salt = f"salt of {login.user}".encode()
    salted = hashlib.pbkdf2_hmac(HASHES[login.mechanism], login.password.encode(), salt, iterations)
    answer = admin.ask("AlterUserScramCredentials", deletions=[], upsertions=[
        {"name": login.user, "mechanism": SCRAM_CODES[login.mechanism], "iterations": iterations, "salt": salt,
         "salted_password": salted}])
    assert answer.results[0].error_code == 0, answer
    wait_for(f"{login.user} is accepted", lambda: is_accepted(f"127.0.0.1:{admin.port}", login))


def delete_user(admin: Connection, login: Login) -> None:
    """Returns when the broker refuses the user."""
    answer = admin.ask("AlterUserScramCredentials", upsertions=[],
                       deletions=[{"name": login.user, "mechanism": SCRAM_CODES[login.mechanism]}])
    assert answer.results[0].error_code == 0, answer
    wait_for(f"{login.user} is refused", lambda: not is_accepted(f"127.0.0.1:{admin.port}", login))


def create_token(address: str, owner: Login) -> Login:
    """Returns when the broker accepts the delegation token."""
    with Connection(address, login=owner) as connection:
        answer = ask_bytes(connection, CREATE_DELEGATION_TOKEN, 1, struct.pack(">iq", 0, -1))
    assert answer[:2] == b"\0\0", f"CreateDelegationToken: error {int.from_bytes(answer[:2])}"
    # The owner's type and name and three timestamps come first, the throttle time last.
    start = 2 + 2 + len("User") + 2 + len(owner.user.encode()) + 3 * 8 + 2
    end = start + int.from_bytes(answer[start - 2:start])
    token = dataclasses.replace(owner, user=answer[start:end].decode(), password=base64.b64encode(answer[end + 4:-4]).decode(),
                                is_delegated=True)
    wait_for("the token is accepted", lambda: is_accepted(address, token))
    return token


def expire_token(address: str, owner: Login, token: Login) -> None:
    """Returns when the broker refuses the token."""
    with Connection(address, login=owner) as connection:
        answer = ask_bytes(connection, EXPIRE_DELEGATION_TOKEN, 1, framed(base64.b64decode(token.password)) + struct.pack(">q", -1))
    assert answer[:2] == b"\0\0", f"ExpireDelegationToken: error {int.from_bytes(answer[:2])}"
    wait_for("the token is refused", lambda: not is_accepted(address, token))
