"""The client's messages of SASL mechanisms: RFC 4616, 5802 and 7628."""
import base64
import hashlib
import hmac
import secrets
from collections.abc import Callable

from secured import PLAIN, SCRAM_256, SCRAM_512, Login

HASHES = {SCRAM_256: "sha256", SCRAM_512: "sha512"}
# Sends a message and returns the server's.
Exchange = Callable[[bytes], bytes]


def bearer(token: str, authorization_id: str = "") -> bytes:
    return f"n,{f'a={authorization_id}' if authorization_id else ''},\x01auth=Bearer {token}\x01\x01".encode()


class Scram:
    """One exchange."""

    def __init__(self, login: Login) -> None:
        self.login, self.hash, self.signature = login, HASHES[login.mechanism], b""
        name = login.user.replace("=", "=3D").replace(",", "=2C")
        self.bare = f"n={name},r={secrets.token_hex(12)}{',tokenauth=true' if login.is_delegated else ''}"

    def first(self) -> bytes:
        return f"n,,{self.bare}".encode()

    def final(self, challenge: bytes, nonce: str = "") -> bytes:
        """`nonce` replaces the server's."""
        fields = dict(field.split("=", 1) for field in challenge.decode().split(","))
        salted = hashlib.pbkdf2_hmac(self.hash, self.login.password.encode(), base64.b64decode(fields["s"]), int(fields["i"]))
        start = f"c=biws,r={nonce or fields['r']}"
        signed = f"{self.bare},{challenge.decode()},{start}".encode()
        key = hmac.digest(salted, b"Client Key", self.hash)
        mask = hmac.digest(hashlib.new(self.hash, key).digest(), signed, self.hash)
        self.signature = hmac.digest(hmac.digest(salted, b"Server Key", self.hash), signed, self.hash)
        return f"{start},p=".encode() + base64.b64encode(bytes(a ^ b for a, b in zip(key, mask)))


def authenticate(login: Login, exchange: Exchange) -> None:
    """With PLAIN or SCRAM."""
    if login.mechanism == PLAIN:
        exchange(f"\0{login.user}\0{login.password}".encode())
        return
    scram = Scram(login)
    last = exchange(scram.final(exchange(scram.first())))
    assert last == b"v=" + base64.b64encode(scram.signature), f"the server's signature is wrong: {last!r}"
