"""Runs `klamm restore --read-only` with credentials that may only read. As a program, this module is the rehearsal's command."""
import contextlib
import http.client
import json
import os
import pathlib
import pickle
import sys
import urllib.parse
from collections.abc import Mapping
from xml.etree import ElementTree

from brokers import Brokers
from connection import Connection
from disaster import checks, load, topics
from registries import Client
from restore import bucket_options, report_of
from secured import Login
from stores import BACKUP, BUCKET, KEY_ID, SECRET, Minio, signed
from wait import PATIENCE

READING = {"Effect": "Allow", "Action": ["s3:GetObject", "s3:ListBucket"],
           "Resource": [f"arn:aws:s3:::{BUCKET}", f"arn:aws:s3:::{BUCKET}/*"]}


def read_only_credentials(minio: Minio) -> dict[str, str]:
    """The variables for a session of MinIO's token service."""
    host = f"127.0.0.1:{minio.port}"

    def send(method: str, path: str, body: bytes, fields: dict[str, str]) -> ElementTree.Element:
        with contextlib.closing(http.client.HTTPConnection(host, timeout=PATIENCE)) as connection:
            connection.request(method, path, body, fields)
            return ElementTree.fromstring(connection.getresponse().read() or b"<Empty/>")

    policy = json.dumps({"Version": "2012-10-17", "Statement": [READING]})
    form = urllib.parse.urlencode({"Action": "AssumeRole", "Version": "2011-06-15", "Policy": policy}).encode()
    fields = signed("POST", host, "/", "", form, SECRET, KEY_ID, "sts") | {"content-type": "application/x-www-form-urlencoded"}
    session = send("POST", "/", form, fields)
    key_id, secret, token = (session.findtext(f".//{{*}}{name}", "") for name in ("AccessKeyId", "SecretAccessKey", "SessionToken"))
    assert token, ElementTree.tostring(session)
    path = f"/{BUCKET}/{BACKUP}probe"
    refusal = send("PUT", path, b"", signed("PUT", host, path, "", b"", secret, key_id) | {"x-amz-security-token": token})
    assert refusal.findtext("Code") == "AccessDenied", "the session may write"
    return {"AWS_ACCESS_KEY_ID": key_id, "AWS_SECRET_ACCESS_KEY": secret, "AWS_SESSION_TOKEN": token}


def rehearse(home: pathlib.Path, minio: Minio, variables: Mapping[str, str], history: checks.History) -> None:
    file = home / "rehearsal.pickle"
    command = [sys.executable, "-B", "-m", "disaster.rehearsal", str(file)]
    report = report_of(home, [*bucket_options(minio), "--read-only", "--dir", str(home), "--max-age", "10m", "--", *command],
                       {**variables, **read_only_credentials(minio), "PYTHONPATH": os.pathsep.join(sys.path)})
    checks.check_point(history, report["recovery_point_ms"], *pickle.loads(file.read_bytes()))


class TemporaryNode(Brokers):
    """The suite has not started this node, and knows only its address."""

    def __init__(self, bootstrap: str) -> None:
        super().__init__({})
        self.connection = Connection(bootstrap)

    def to(self, node: int | None = None) -> Connection:
        return self.connection

    def is_running(self, node: int) -> bool:
        return True


def main() -> None:
    bootstrap = os.environ["KLAMM_BOOTSTRAP"]
    contents = topics.read(bootstrap, Login())
    checks.check_sales(Client(os.environ["KLAMM_REGISTRY"]), contents)
    pathlib.Path(sys.argv[1]).write_bytes(pickle.dumps((contents, load.progress(TemporaryNode(bootstrap)))))


if __name__ == "__main__":
    main()
