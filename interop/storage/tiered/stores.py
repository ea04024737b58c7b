"""The stores of the suite, and the settings that select them: MinIO on loopback, and a directory of LocalTieredStorage."""
import base64
import contextlib
import hashlib
import hmac
import http.client
import os
import pathlib
import socket
import subprocess
import sys
import time
import urllib.parse
from collections.abc import Iterator, Mapping
from typing import Self
from xml.etree import ElementTree

from children import Child
from nodes import free_port
from wait import PATIENCE, wait_for

BUCKET, PREFIX, REGION = "archive", "cluster/", "us-east-1"
URL = f"s3://{BUCKET}/{PREFIX}"
# The beginning of the keys of saved settings, ACLs and offsets.
BACKUP = f"{PREFIX}klamm-backup/"
# The same for the records that no segment has.
RECORDS = f"{PREFIX}klamm-records/"
KEY_ID, SECRET = "tiered-suite", "secret-of-the-tiered-suite"
KMS_KEY = "key-of-the-suite"
# For nodes of Kafka whose leaders change; see StrictTransferer.java. Klamm refuses the setting.
STRICT_COPIES = "rsm.config.transferer.class=StrictTransferer"
S3_ERRORS = (OSError, http.client.HTTPException, AssertionError)


def bucket_settings(port: int) -> list[str]:
    """`port` is that of MinIO or of a proxy."""
    return [f"klamm.remote.storage.url={URL}", f"klamm.remote.storage.endpoint=http://127.0.0.1:{port}",
            f"klamm.remote.storage.region={REGION}", f"rsm.config.storage.aws.access.key.id={KEY_ID}",
            f"rsm.config.storage.aws.secret.access.key={SECRET}"]


def directory_settings(directory: pathlib.Path) -> list[str]:
    """For Kafka and Klamm."""
    directory.mkdir(exist_ok=True)
    work = os.environ["TIERED_WORK"]
    return ["remote.log.storage.system.enable=true", f"rsm.config.dir={directory}",
            "remote.log.storage.manager.class.name=org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
            f"remote.log.storage.manager.class.path={work}/plug-in/*:{work}/classes",
            "remote.log.metadata.manager.listener.name=PLAINTEXT"]


def signed(method: str, host: str, path: str, query: str, body: bytes, secret: str, key_id: str = KEY_ID,
           service: str = "s3") -> dict[str, str]:
    """The header fields of a request with Signature Version 4."""
    now, digest = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()), hashlib.sha256(body).hexdigest()
    fields = {"host": host, "x-amz-content-sha256": digest, "x-amz-date": now}
    names, scope = ";".join(fields), f"{now[:8]}/{REGION}/{service}/aws4_request"
    request = "\n".join((method, path, query, *(f"{name}:{value}" for name, value in fields.items()), "", names, digest))
    key = f"AWS4{secret}".encode()
    for text in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(request.encode()).hexdigest()}"):
        key = hmac.digest(key, text.encode(), "sha256")
    return fields | {"authorization": f"AWS4-HMAC-SHA256 Credential={key_id}/{scope}, SignedHeaders={names}, Signature={key.hex()}"}


def call(port: int, method: str, path: str, parameters: Mapping[str, str] | None = None, body: bytes = b"",
         secret: str = SECRET) -> bytes:
    """Sends a signed request to a server of S3 on loopback."""
    host, path = f"127.0.0.1:{port}", urllib.parse.quote(path)
    query = urllib.parse.urlencode(sorted((parameters or {}).items()), quote_via=urllib.parse.quote)
    with contextlib.closing(http.client.HTTPConnection(host, timeout=PATIENCE)) as connection:
        connection.request(method, f"{path}?{query}", body, signed(method, host, path, query, body, secret))
        response = connection.getresponse()
        content = response.read()
    assert response.status < 300, f"{method} {path}: {response.status} {content[:300]!r}"
    return content


class Minio(Child):
    """`with Minio(home)` starts a server with an empty bucket. If it `yields`, it and its proxies run only on idle cores."""

    def __init__(self, home: pathlib.Path, yields: bool = False, has_kms: bool = False) -> None:
        self.has_kms = has_kms
        self.launcher = ["chrt", "--idle", "0"] if yields else []
        self.home, self.port, self.secret = home / "minio", free_port(), SECRET
        self.home.mkdir()

    def __enter__(self) -> Self:
        try:
            self.start()
            self.call("PUT", f"/{BUCKET}")
        except BaseException:
            self.kill()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def start(self, secret: str = SECRET, data: str = "data") -> None:
        """With another secret it refuses the nodes; with another folder for its data it lacks the bucket."""
        variables = {"MINIO_ROOT_USER": KEY_ID, "MINIO_ROOT_PASSWORD": secret, "MINIO_UPDATE": "off", "MINIO_BROWSER": "off",
                     # Allows a folder on the disk of the operating system.
                     "MINIO_CI_CD": "on", "HOME": str(self.home), "PATH": os.environ["PATH"]}
        if self.has_kms:
            variables["MINIO_KMS_SECRET_KEY"] = f"{KMS_KEY}:{base64.b64encode(bytes(range(32))).decode()}"
        line = [*self.launcher, "minio", "server", "--quiet", "--address", f"127.0.0.1:{self.port}", str(self.home / data)]
        with open(self.home / "minio.log", "a") as log:
            self.process = subprocess.Popen(line, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=variables)
        self.secret = secret
        wait_for("MinIO has started", lambda: self.call("GET", "/"), retried=S3_ERRORS)

    def call(self, method: str, path: str, parameters: Mapping[str, str] | None = None, body: bytes = b"") -> bytes:
        return call(self.port, method, path, parameters, body, self.secret)

    def get(self, key: str) -> bytes:
        return self.call("GET", f"/{BUCKET}/{key}")

    def put(self, key: str, content: bytes) -> None:
        self.call("PUT", f"/{BUCKET}/{key}", body=content)

    def delete(self, key: str) -> None:
        self.call("DELETE", f"/{BUCKET}/{key}")

    def list(self, prefix: str = "") -> set[str]:
        found, parameters = set[str](), {"list-type": "2", "prefix": prefix}
        while True:
            page = ElementTree.fromstring(self.call("GET", f"/{BUCKET}", parameters))
            found |= {key.text or "" for key in page.findall("{*}Contents/{*}Key")}
            if page.findtext("{*}IsTruncated") != "true":
                return found
            parameters["continuation-token"] = page.findtext("{*}NextContinuationToken", "")

    def has_unfinished_upload(self, key: str) -> bool:
        """MinIO lists all multipart uploads only for a whole key."""
        page = ElementTree.fromstring(self.call("GET", f"/{BUCKET}", {"uploads": "", "prefix": key}))
        return page.find("{*}Upload") is not None


@contextlib.contextmanager
def delayed(port: int, minio: Minio, delay_ms: int) -> Iterator[None]:
    """Runs a proxy on `port` that delays each request. It is a process, so that it shares no lock with the clients."""
    proxy = pathlib.Path(__file__).with_name("proxy.py")
    process = subprocess.Popen([*minio.launcher, sys.executable, proxy, str(port), str(minio.port), str(delay_ms)])
    try:
        wait_for("the proxy listens", lambda: socket.create_connection(("127.0.0.1", port)), retried=OSError).close()
        yield
    finally:
        process.kill()
        process.wait()
