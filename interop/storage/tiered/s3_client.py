"""Runs the tests of the store's client that need a real server."""
import json
import os
import pathlib
import subprocess

import servers
from stores import BUCKET, KEY_ID, KMS_KEY, SECRET, Minio

REPOSITORY = pathlib.Path(__file__).resolve().parents[3]
# With the whole workspace, the programs are those of `cargo test --workspace`.
COMMAND = ["cargo", "test", "--workspace", "--lib", "--"]
PUBLIC = {"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": [f"arn:aws:s3:::{BUCKET}", f"arn:aws:s3:::{BUCKET}/*"]}


def test(name: str, **variables: str) -> None:
    ended = subprocess.run([*COMMAND, "--ignored", name], cwd=REPOSITORY, env=os.environ | variables,
                           stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert ended.returncode == 0 and f"{name} ... ok" in ended.stdout, ended.stdout


def s3(port: int) -> str:
    return f"http://127.0.0.1:{port},{BUCKET},{KEY_ID},{SECRET}"


def run(home: pathlib.Path) -> None:
    with Minio(home, has_kms=True) as minio:
        test("all_requests_work_with_a_real_server", KLAMM_TEST_S3=s3(minio.port))
        test("a_role_writes_encrypted_objects_to_a_real_server", KLAMM_TEST_S3=s3(minio.port),
             KLAMM_TEST_ROLE=f"arn:aws:iam::123456789012:role/suite,{KMS_KEY}")
        # The emulators of Google's store lack its XML API. Apart from the credentials, that API is close to S3.
        minio.call("PUT", f"/{BUCKET}", {"policy": ""}, json.dumps({"Version": "2012-10-17", "Statement": [PUBLIC]}).encode())
        test("requests_for_google_work_with_a_real_server", KLAMM_TEST_GOOGLE=f"http://127.0.0.1:{minio.port},{BUCKET}")
    key = subprocess.run(["openssl", "genrsa", "2048"], check=True, capture_output=True, text=True).stdout
    test("a_service_account_signs_its_own_tokens", KLAMM_TEST_RSA_KEY=key)
    with servers.azurite(home) as connection:
        test("requests_for_azure_work_with_a_real_server", KLAMM_TEST_AZURE=f"{connection},{BUCKET}")
    with servers.rclone(home) as port:
        test("large_objects_work_with_a_real_server", KLAMM_TEST_S3=s3(port))
    with servers.seaweedfs(home) as port:
        test("all_requests_work_with_a_real_server", KLAMM_TEST_S3=s3(port))
