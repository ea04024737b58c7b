"""Two REST catalogs on loopback, each with its store: Java's servlet over MinIO, and SeaweedFS."""
import contextlib
import dataclasses
import http.client
import json
import pathlib
from collections.abc import Iterator
from xml.etree import ElementTree

from judge import Judge
from nodes import free_port
from servers import running
from stores import BUCKET, KEY_ID, REGION, S3_ERRORS, SECRET, Minio, call, signed
from wait import PATIENCE, wait_for

# SeaweedFS ignores the warehouse that a client asks for, and uses the table bucket with this name.
TABLE_BUCKET = "warehouse"
JAVA_IO = {"io-impl": "org.apache.iceberg.aws.s3.S3FileIO"}


@dataclasses.dataclass(frozen=True)
class Catalog:
    port: int
    store_port: int
    warehouse: str

    def settings(self, port: int | None = None) -> dict[str, str]:
        """Those of a client, with Java's names. `port` is that of a proxy."""
        return {"uri": f"http://127.0.0.1:{port or self.port}", "warehouse": self.warehouse, **JAVA_IO,
                "s3.endpoint": f"http://127.0.0.1:{self.store_port}", "s3.path-style-access": "true",
                "s3.access-key-id": KEY_ID, "s3.secret-access-key": SECRET, "client.region": REGION}

    def objects(self, location: str) -> set[str]:
        """The locations of all objects below this one."""
        bucket, _, folder = location.removeprefix("s3://").partition("/")
        found, parameters = set[str](), {"list-type": "2", "prefix": f"{folder.rstrip('/')}/"}
        while True:
            page = ElementTree.fromstring(call(self.store_port, "GET", f"/{bucket}", parameters))
            keys = [key.text or "" for key in page.findall("{*}Contents/{*}Key")]
            # SeaweedFS also lists empty folders.
            found |= {f"s3://{bucket}/{key}" for key in keys if not key.endswith("/")}
            if page.findtext("{*}IsTruncated") != "true":
                return found
            parameters["continuation-token"] = page.findtext("{*}NextContinuationToken", "")


@contextlib.contextmanager
def servlet(home: pathlib.Path, judge: Judge) -> Iterator[Catalog]:
    with Minio(home) as minio:
        catalog = Catalog(free_port(), minio.port, f"s3://{BUCKET}/lake")
        # SQLite allows one writer.
        database = {"uri": f"jdbc:sqlite:{home}/catalog.db?synchronous=off", "clients": "1"}
        judge.ask("serve", catalog.settings() | database, port=catalog.port)
        yield catalog


@contextlib.contextmanager
def seaweedfs(home: pathlib.Path) -> Iterator[Catalog]:
    (home / "seaweedfs").mkdir()
    identity = {"name": KEY_ID, "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET}], "actions": ["Admin"]}
    (home / "identities.json").write_text(json.dumps({"identities": [identity]}))
    names = [f"{role}.{kind}" for role in ("s3", "master", "volume", "filer") for kind in ("port", "port.grpc")]
    ports = {name: free_port() for name in (*names, "s3.port.iceberg")}
    line = ["weed", "server", "-dir=seaweedfs", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
            "-master.volumeSizeLimitMB=64", "-volume.max=100", "-s3", "-s3.config=identities.json",
            "-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock", *(f"-{name}={port}" for name, port in ports.items())]
    with contextlib.ExitStack() as stack:
        stack.callback(remove_sockets, ports)
        stack.enter_context(running(home, line))
        wait_for("SeaweedFS has started", lambda: call(ports["s3.port"], "GET", "/"), retried=S3_ERRORS)
        create_table_bucket(ports["s3.port"])
        # One of the first uploads waits about 20 s for volumes.
        for number in range(10):
            call(ports["s3.port"], "PUT", f"/{TABLE_BUCKET}/probe/probe/data/{number}.parquet", body=b"a")
        yield Catalog(ports["s3.port.iceberg"], ports["s3.port"], f"s3://{TABLE_BUCKET}/")


def remove_sockets(ports: dict[str, int]) -> None:
    """A killed SeaweedFS leaves one in /tmp for each port of gRPC."""
    for name, port in ports.items():
        if name.endswith(".grpc"):
            pathlib.Path(f"/tmp/seaweedfs-{name.partition('.')[0]}-grpc-{port}.sock").unlink(missing_ok=True)


def create_table_bucket(port: int) -> None:
    """SeaweedFS keeps tables in buckets of the API of S3 Tables."""
    host, body = f"127.0.0.1:{port}", json.dumps({"name": TABLE_BUCKET}).encode()
    with contextlib.closing(http.client.HTTPConnection(host, timeout=PATIENCE)) as connection:
        connection.request("PUT", "/buckets", body, signed("PUT", host, "/buckets", "", body, SECRET, service="s3tables"))
        response = connection.getresponse()
        assert response.status == 200, response.read()
