"""Every API in every version, from the definitions inside Kafka's jar, for the codec of `wire`."""
import json
import os
import pathlib
import re
import zipfile
from typing import Any

from wire import Api, Field, versions

# For `wire`, no version.
NEVER = 1000


def snake_case(name: str) -> str:
    return re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", name).lower()


def default_of(kind: str, text: object) -> object:
    if text in (None, "null") or kind == "string":
        return None if text == "null" else text
    return str(text).lower() == "true" if kind == "bool" else int(str(text), 0)


def fields_of(definitions: list[Any], common: dict[str, Any], has_tags: bool) -> list[Field]:
    """`wire` reads tagged fields, but does not write them."""
    fields = []
    for field in definitions:
        if "tag" in field and not has_tags:
            continue
        kind = field["type"].removeprefix("[]").replace("records", "bytes")
        inner = field.get("fields") or common.get(kind)
        nullable = field.get("nullableVersions", "none")
        first, last = versions(field["versions"])
        fields.append(Field(
            snake_case(field["name"]), "struct" if inner else kind, field["type"].startswith("[]"),
            first, last, NEVER if nullable == "none" else versions(nullable)[0], int(field.get("tag", -1)),
            default_of(kind, field.get("default")), fields_of(inner or [], common, has_tags)))
    return fields


def read(jar: zipfile.ZipFile, name: str) -> Any:
    return json.loads(re.sub(r"(?m)^\s*//.*$", "", jar.read(f"common/message/{name}.json").decode()))


def body_of(message: Any) -> list[Field]:
    common = {struct["name"]: struct["fields"] for struct in message.get("commonStructs", [])}
    return fields_of(message["fields"], common, message["type"] == "response")


def load() -> dict[str, Api]:
    apis = {}
    with zipfile.ZipFile(next(pathlib.Path(os.environ["INTEROP_BROKER"]).glob("kafka-clients-*.jar"))) as jar:
        for name in re.findall(r"common/message/(\w+)Request\.json", " ".join(jar.namelist())):
            request = read(jar, f"{name}Request")
            if request["validVersions"] == "none":
                continue
            (first, last), flexible = versions(request["validVersions"]), request["flexibleVersions"]
            apis[name] = Api(request["apiKey"], first, last - request.get("latestVersionUnstable", False),
                             NEVER if flexible == "none" else versions(flexible)[0], body_of(request),
                             body_of(read(jar, f"{name}Response")))
    return apis


APIS = load()
