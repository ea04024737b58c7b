"""A pytest plugin: a test that would start a broker gets the listener of a running one.

The variable LISTENERS has the ports by their protocols as JSON. SECURED is a folder with the authority and the client files.
"""
import json
import os
from typing import Any

from test.integration.fixtures import KafkaFixture


class Running(KafkaFixture):
    broker_user, broker_password = os.environ["SASL_USER"], os.environ["SASL_PASSWORD"]

    def _cli_connect_args(self) -> list[str]:
        """The template of the client file is not in the source archive."""
        return ["--bootstrap-server", self.bootstrap_server(), "--command-config", f"{self.ssl_dir}/{self.sasl_mechanism}.properties"]

    def kafka_run_class_env(self) -> dict[str, str]:
        return {**os.environ, "KAFKA_LOG4J_OPTS": ""}


def instance(broker_id: int, transport: str = "PLAINTEXT", sasl_mechanism: str | None = None, **_: Any) -> KafkaFixture:
    port = json.loads(os.environ["LISTENERS"])[transport]
    fixture = Running("127.0.0.1", port, broker_id, partitions=4, transport=transport, sasl_mechanism=sasl_mechanism, external=True)
    fixture.ssl_dir = os.environ["SECURED"]
    return fixture


KafkaFixture.instance = staticmethod(instance)
