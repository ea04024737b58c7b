"""An OAuth provider on loopback: a key set, and tokens for client credentials."""
import base64
import http.server
import json
import pathlib
import ssl
import threading
import time
import urllib.parse

from certificates import KEYS, Identity, run
from secured import password

ISSUER, AUDIENCE, KEY_ID = "https://issuer.invalid", "kafka", "first"
# The client that gets tokens which have expired.
LATE = "late"
HOUR = 3600


def encoded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Provider(http.server.ThreadingHTTPServer):
    """With an `identity` it uses HTTPS. `issued` has all tokens that it has made; those for clients last `lifetime` seconds."""

    def __init__(self, folder: pathlib.Path, identity: Identity | None = None, lifetime: int = HOUR) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.key, self.foreign_key, self.issued = folder / "provider.key", folder / "foreign-provider.key", list[str]()
        self.lifetime, self.keys = lifetime, {"keys": list[dict[str, str]]()}
        for key in (self.key, self.foreign_key):
            run("openssl", "genpkey", *KEYS["rsa"], "-out", key)
        self.publish(KEY_ID, self.key)
        if identity:
            context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
            context.load_cert_chain(identity.certificate, identity.key)
            self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        origin = f"{'https' if identity else 'http'}://127.0.0.1:{self.server_port}"
        self.keys_url, self.token_url = f"{origin}/keys", f"{origin}/token"
        self.variables = {"KAFKA_OPTS": f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={self.keys_url},{self.token_url}"}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def publish(self, name: str, key: pathlib.Path) -> None:
        modulus = bytes.fromhex(run("openssl", "rsa", "-in", key, "-noout", "-modulus").decode().partition("=")[2])
        self.keys["keys"].append({"kty": "RSA", "use": "sig", "alg": "RS256", "kid": name, "n": encoded(modulus), "e": "AQAB"})

    def handle_error(self, *_: object) -> None:
        """Clients that do not trust the certificate end their connections."""

    def token(self, user: str, header: dict[str, str] | None = None, key: pathlib.Path | None = None, **changed: object) -> str:
        """A claim that is changed to None is left out."""
        now = int(time.time())
        claims = {"sub": user, "iss": ISSUER, "aud": AUDIENCE, "scope": "kafka", "iat": now - 2 * HOUR, "exp": now + HOUR, **changed}
        parts = ({"alg": "RS256", "typ": "JWT", "kid": KEY_ID, **(header or {})},
                 {name: value for name, value in claims.items() if value is not None})
        signed = ".".join(encoded(json.dumps(part).encode()) for part in parts)
        token = f"{signed}.{encoded(run('openssl', 'dgst', '-sha256', '-sign', key or self.key, given=signed.encode()))}"
        self.issued.append(token)
        return token


class Handler(http.server.BaseHTTPRequestHandler):
    server: Provider

    def do_GET(self) -> None:
        self.answer(200, self.server.keys)

    def do_POST(self) -> None:
        form = urllib.parse.parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
        user, _, secret = base64.b64decode(self.headers.get("Authorization", "").removeprefix("Basic ")).decode().partition(":")
        if form.get("grant_type") != ["client_credentials"] or secret != password(user):
            self.answer(401, {"error": "invalid_client"})
            return
        now, lifetime = int(time.time()), self.server.lifetime
        token = self.server.token(user, exp=now - HOUR) if user == LATE else self.server.token(user, iat=now, exp=now + lifetime)
        self.answer(200, {"access_token": token, "token_type": "Bearer", "expires_in": lifetime})

    def answer(self, status: int, content: object) -> None:
        body = json.dumps(content).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object, **__: object) -> None:
        """Requests are not logged."""
