"""Other servers than MinIO for the tests of the store's client. Each listens on loopback and has an empty bucket."""
import base64
import contextlib
import email.utils
import hmac
import http.client
import json
import os
import pathlib
import subprocess
from collections.abc import Iterator

from nodes import free_port
from stores import BUCKET, KEY_ID, S3_ERRORS, SECRET, call
from wait import PATIENCE, wait_for

ACCOUNT = "suite"


@contextlib.contextmanager
def running(home: pathlib.Path, line: list[str], **variables: str) -> Iterator[None]:
    with open(home / f"{line[0]}.log", "a") as log:
        process = subprocess.Popen(line, cwd=home, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                   env={"HOME": str(home), "PATH": os.environ["PATH"], **variables})
    try:
        yield
    finally:
        process.kill()
        process.wait()


@contextlib.contextmanager
def seaweedfs(home: pathlib.Path) -> Iterator[int]:
    """Yields the port."""
    (home / "seaweedfs").mkdir()
    identity = {"name": KEY_ID, "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET}], "actions": ["Admin"]}
    (home / "identities.json").write_text(json.dumps({"identities": [identity]}))
    ports = {f"{role}.{kind}": free_port() for role in ("s3", "master", "volume", "filer") for kind in ("port", "port.grpc")}
    line = ["weed", "server", "-dir=seaweedfs", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
            "-master.volumeSizeLimitMB=64", "-volume.max=100", "-s3", "-s3.config=identities.json", "-s3.port.iceberg=0",
            "-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock", *(f"-{name}={port}" for name, port in ports.items())]
    port = ports["s3.port"]
    with running(home, line):
        wait_for("SeaweedFS has started", lambda: call(port, "GET", "/"), retried=S3_ERRORS)
        call(port, "PUT", f"/{BUCKET}")
        # The first upload makes it create volumes, and one of the next waits about 20 s for them. The client would repeat
        # that request, and the server could store the first attempt after the test has deleted its key.
        for _ in range(10):
            call(port, "PUT", f"/{BUCKET}/probe", body=b"a")
        call(port, "DELETE", f"/{BUCKET}/probe")
        yield port


@contextlib.contextmanager
def rclone(home: pathlib.Path) -> Iterator[int]:
    """Yields the port."""
    (home / "files" / BUCKET).mkdir(parents=True)
    port = free_port()
    with running(home, ["rclone", "serve", "s3", "--addr", f"127.0.0.1:{port}", "--auth-key", f"{KEY_ID},{SECRET}", "files"]):
        wait_for("rclone has started", lambda: call(port, "GET", "/"), retried=S3_ERRORS)
        yield port


@contextlib.contextmanager
def azurite(home: pathlib.Path) -> Iterator[str]:
    """Yields the connection string."""
    port = free_port()
    key = base64.b64encode(SECRET.encode()).decode()
    line = ["azurite-blob", "--blobHost", "127.0.0.1", "--blobPort", str(port), "--inMemoryPersistence", "--disableTelemetry", "--silent"]
    with running(home, line, AZURITE_ACCOUNTS=f"{ACCOUNT}:{key}"):
        wait_for("Azurite has created the container", lambda: create_container(port), retried=S3_ERRORS)
        yield f"AccountName={ACCOUNT};AccountKey={key};BlobEndpoint=http://127.0.0.1:{port}/{ACCOUNT}"


def create_container(port: int) -> bool:
    path = f"/{ACCOUNT}/{BUCKET}"
    fields = {"x-ms-date": email.utils.formatdate(usegmt=True), "x-ms-version": "2023-11-03"}
    # The signature has a line for each of eleven standard fields, which this request lacks.
    lines = ["PUT", *[""] * 11, *(f"{name}:{value}" for name, value in fields.items()), f"/{ACCOUNT}{path}", "restype:container"]
    signature = base64.b64encode(hmac.digest(SECRET.encode(), "\n".join(lines).encode(), "sha256")).decode()
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE)) as connection:
        connection.request("PUT", f"{path}?restype=container", b"", fields | {"authorization": f"SharedKey {ACCOUNT}:{signature}"})
        return connection.getresponse().status == 201
