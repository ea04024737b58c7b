"""The proxy demands a token in front of the catalog, and issues tokens as a server of OAuth would."""
import base64
import dataclasses
import json
import urllib.parse

from exactly_once import Events
from interception import Request, Response, failure
from stage import Stage

TOKEN, CLIENT, SECRET = "token-of-the-suite", "sink", "secret+of:the&client"


@dataclasses.dataclass
class Gate:
    valid: set[str]
    issued: list[str] = dataclasses.field(default_factory=list)

    def __call__(self, request: Request) -> Response | None:
        if request.path == "/v1/oauth/tokens":
            return self.issue(request)
        return None if request.fields.get("authorization", "").removeprefix("Bearer ") in self.valid else failure(401)

    def issue(self, request: Request) -> Response:
        form = dict(urllib.parse.parse_qsl(request.body.decode()))
        login = (form.get("client_id"), form.get("client_secret"))
        if (basic := request.fields.get("authorization", "")).startswith("Basic "):
            user, _, password = base64.b64decode(basic.removeprefix("Basic ")).decode().partition(":")
            login = (user, urllib.parse.unquote_plus(password))
        if (form.get("grant_type"), login) != ("client_credentials", (CLIENT, SECRET)):
            return 401, b'{"error": "invalid_client"}'
        self.issued.append(token := f"issued-token-{len(self.issued)}")
        self.valid.add(token)
        return 200, json.dumps({"access_token": token, "token_type": "bearer", "expires_in": 3600}).encode()


def logins(stage: Stage) -> None:
    """A fixed token, and client credentials whose token is revoked before it expires. No secret is logged."""
    stage.proxy.guard = gate = Gate({TOKEN})
    events = Events(stage, stage.topic("events"))
    sinks = [stage.sink("token", events.topic, {"iceberg.catalog.token": TOKEN}),
             stage.sink("client", events.topic, {"iceberg.catalog.credential": f"{CLIENT}:{SECRET}"})]
    for _ in range(2):
        events.send()
        for sink in sinks:
            sink.settle()
        gate.valid = {TOKEN}
    for sink in sinks:
        sink.table.check(events.rows)
    secrets = (TOKEN, SECRET, *gate.issued, sinks[0].settings["iceberg.catalog.s3.secret-access-key"])
    assert not [secret for secret in secrets if secret in stage.worker.log()]
