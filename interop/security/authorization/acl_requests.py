"""CreateAcls, DescribeAcls and DeleteAcls with valid and invalid fields, and at their limits."""
from collections.abc import Iterator

from world import ALLOW, ANY, DENY, LITERAL, MATCH, PREFIXED, Message, World, acl_filter

VALID = {"resource_type": 2, "resource_name": "ab", "resource_pattern_type": LITERAL, "principal": "User:a", "host": "*",
         "operation": 3, "permission_type": ALLOW}
NUMBERS = ("resource_type", "resource_pattern_type", "operation", "permission_type")
# Maximum number of records of one request.
BATCH = 10_000

STORED: list[Message] = [
    {}, {"resource_name": "*"}, {"resource_name": "a", "resource_pattern_type": PREFIXED}, {"resource_pattern_type": PREFIXED},
    {"resource_type": 3}, {"resource_type": 4, "resource_name": "kafka-cluster", "resource_pattern_type": PREFIXED},
    {"resource_type": 7, "operation": 15}, {"permission_type": DENY, "operation": 2}, {"host": "10.0.0.7/8"}, {"host": "::1"},
    {"host": "a name"}, {"host": "2001:db8::/32"}]
INVALID: list[Message] = [
    {"resource_name": ""}, {"resource_type": 4}, {"resource_type": 4, "resource_name": ""}, {"principal": "a"},
    {"principal": ""}, {"host": ""}, {"host": "10.0.0.0/33"}, {"host": "10.0.0/8"}, {"host": "::/129"},
    *({field: 99} for field in NUMBERS), {"operation": 99, "resource_name": ""}]
FILTERS: list[Message] = [
    {}, {"resource_type_filter": 3}, {"host_filter": "*"}, {"host_filter": "10.0.0.7"}, {"operation": 2}, {"operation": 3},
    {"permission_type": DENY}, {"resource_name_filter": ""},
    *({"resource_name_filter": name, "pattern_type_filter": pattern}
      for name in ("ab", "abc", "*", None) for pattern in (ANY, MATCH, LITERAL, PREFIXED)),
    *({field: 99} for field in ("resource_type_filter", "pattern_type_filter", "operation", "permission_type"))]


def counted(answer: Message) -> Message:
    """A large response by the numbers of its errors and ACLs."""
    results = answer.get("results") or answer["filter_results"]
    return {"errors": sorted({(result["error_code"], result["error_message"] or "") for result in results}),
            "results": len(results), "deleted": sum(len(result.get("matching_acls", [])) for result in results)}


def responses(world: World) -> Iterator[tuple[str, Message]]:
    call = world.admin.call
    for version in (1, 2, 3):
        creations = [VALID | fields for fields in (*STORED, *INVALID, *STORED[:2])]
        for fields, result in zip(creations, call("CreateAcls", version, creations=creations)["results"], strict=True):
            yield f"CreateAcls v{version} {list(fields.values())}", result
        world.wait_for_acls(len(STORED), principal_filter="User:a")
        filters = [acl_filter(principal_filter="User:a", **fields) for fields in FILTERS]
        for fields, asked in zip(FILTERS, filters):
            yield f"DescribeAcls v{version} {fields}", call("DescribeAcls", version, **asked)
        for fields, result in zip(FILTERS, call("DeleteAcls", version, filters=filters)["filter_results"], strict=True):
            yield f"DeleteAcls v{version} {fields}", result
        world.wait_for_acls(0, principal_filter="User:a")
    for field, number in (*((field, ANY) for field in NUMBERS), ("resource_pattern_type", MATCH)):
        yield f"CreateAcls with {field} {number}", call("CreateAcls", creations=[VALID, VALID | {field: number}])
    yield "CreateAcls without ACLs", call("CreateAcls")
    yield "DeleteAcls without filters", call("DeleteAcls")
    many = [VALID | {"resource_name": str(number), "operation": 3 + number // BATCH} for number in range(BATCH + 1)]
    yield "CreateAcls, too many", counted(call("CreateAcls", creations=many))
    for first in range(0, len(many), 500):
        yield f"CreateAcls, from {first} on", counted(call("CreateAcls", creations=many[first:first + 500]))
    for name, operation in (("too many", ANY), ("the most", 3), ("the rest", ANY)):
        filters = [acl_filter(principal_filter="User:a", operation=operation)]
        yield f"DeleteAcls, {name}", counted(call("DeleteAcls", filters=filters))
