"""Schemas that are registered through the registry of every node in every stage."""
import json
from typing import Any

from deployment import Deployment
from registries import Client
from verdicts import require_equal
from wait import wait_for
from workload import Workload

SUBJECT = "orders-value"
# A registry refuses requests while it starts, and changes while the registries elect their writer.
NOT_READY = (OSError, AssertionError)


def schema_with(fields: int) -> dict[str, Any]:
    return {"type": "record", "name": "Order",
            "fields": [{"name": f"field{number}", "type": "int", "default": 0} for number in range(fields)]}


class Schemas(Workload):
    def __init__(self, cluster: Deployment) -> None:
        self.cluster = cluster
        # The id and the schema of each version of the subject.
        self.registered: list[tuple[int, dict[str, Any]]] = []

    def exercise(self) -> None:
        for url in self.cluster.registries.values():
            self.register(Client(url))
        self.check(self.cluster)

    def register(self, registry: Client) -> None:
        schema = schema_with(len(self.registered) + 1)
        number = wait_for(f"{registry.url} accepts a schema", lambda: registry.register(SUBJECT, json.dumps(schema)),
                          retried=NOT_READY)
        self.registered.append((number, schema))

    def check(self, cluster: Deployment) -> None:
        for url in cluster.registries.values():
            self.check_registry(Client(url))

    def check_registry(self, registry: Client) -> None:
        path = f"/subjects/{SUBJECT}/versions"
        wait_for(f"{registry.url} knows the last schema", lambda: registry.ok("GET", f"{path}/{len(self.registered)}"),
                 retried=NOT_READY)
        versions = [registry.ok("GET", f"{path}/{version}") for version in registry.ok("GET", path)]
        found = [(version["id"], json.loads(version["schema"])) for version in versions]
        require_equal(f"the schemas of {registry.url}", self.registered, found)
