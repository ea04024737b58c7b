"""Runs a command while two brokers with authorizers run. Their addresses are in its environment."""
import os
import subprocess
import sys

from nodes import AUTHORIZER, FEW_PARTITIONS, Dev

SETTINGS = (*AUTHORIZER, *FEW_PARTITIONS, "auto.create.topics.enable=false")

if __name__ == "__main__":
    with Dev(SETTINGS) as source, Dev(SETTINGS) as target:
        addresses = {"KLAMM_TEST_BOOTSTRAP": source.bootstrap, "KLAMM_TEST_BOOTSTRAP_OTHER": target.bootstrap}
        code = subprocess.run(sys.argv[1:], env=os.environ | addresses, check=False).returncode
    sys.exit(code)
