"""The security settings of the file that the argument `config` names."""
import base64
import json
import ssl
import sys
import urllib.request
from typing import Any


def librdkafka() -> dict[str, str]:
    for argument in sys.argv[2:]:
        if argument.startswith("config="):
            with open(argument.removeprefix("config=")) as file:
                return json.load(file)
    return {}


def token() -> str:
    """From the token endpoint, for the client's credentials."""
    url, user, secret = (librdkafka()[f"sasl.oauthbearer.{name}"] for name in ("token.endpoint.url", "client.id", "client.secret"))
    basic = base64.b64encode(f"{user}:{secret}".encode()).decode()
    request = urllib.request.Request(url, b"grant_type=client_credentials", {"Authorization": f"Basic {basic}"})
    with urllib.request.urlopen(request, timeout=60) as answer:
        return json.load(answer)["access_token"]


def keywords(token_provider: object) -> dict[str, Any]:
    """kafka-python and aiokafka have the same names for these settings."""
    settings = librdkafka()
    found: dict[str, Any] = {"security_protocol": settings.get("security.protocol", "PLAINTEXT")}
    if "ssl.ca.location" in settings:
        found["ssl_context"] = ssl.create_default_context(cafile=settings["ssl.ca.location"])
    if "ssl.key.location" in settings:
        found["ssl_context"].load_cert_chain(settings["ssl.certificate.location"], settings["ssl.key.location"])
    if "sasl.mechanism" in settings:
        found |= {"sasl_mechanism": settings["sasl.mechanism"], "sasl_plain_username": settings.get("sasl.username"),
                  "sasl_plain_password": settings.get("sasl.password"), "sasl_oauth_token_provider": token_provider}
    return found
