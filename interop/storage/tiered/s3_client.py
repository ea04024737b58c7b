"""Runs the test of the S3 client that needs a real server."""
import os
import pathlib
import subprocess

from stores import BUCKET, KEY_ID, SECRET, Minio

REPOSITORY = pathlib.Path(__file__).resolve().parents[3]
TEST = "all_requests_work_with_a_real_server"


def run(home: pathlib.Path) -> None:
    with Minio(home) as minio:
        variables = {**os.environ, "KLAMM_TEST_S3": f"http://127.0.0.1:{minio.port},{BUCKET},{KEY_ID},{SECRET}"}
        # With the whole workspace, the programs are those of `cargo test --workspace`.
        line = ["cargo", "test", "--workspace", "--lib", "--", "--ignored", TEST]
        ended = subprocess.run(line, cwd=REPOSITORY, env=variables, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert ended.returncode == 0 and f"{TEST} ... ok" in ended.stdout, ended.stdout
