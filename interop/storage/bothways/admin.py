"""What a broker answers to administrators: transactions, ACLs, users, quotas, settings of groups and metrics, and what
Klamm's tools print of transactions and groups."""
import os
import subprocess

GROUP, CLIENT_METRICS = 32, 16
SECURITY_DISABLED = 54

TOOLS = (
    ("kafka-transactions", "list"),
    ("kafka-groups", "--list"),
    ("kafka-consumer-groups", "--all-groups", "--describe", "--state"),
    ("kafka-consumer-groups", "--all-groups", "--describe", "--members", "--verbose"),
)


def plain(answer):
    return answer.to_dict()


def ordered(items):
    return sorted(items, key=str)


def record(connection):
    """As values that are equal when nothing has changed."""
    found = {
        "users": ordered(plain(connection.ask("DescribeUserScramCredentials", users=None))["results"]),
        "quotas": ordered(plain(connection.ask("DescribeClientQuotas", components=[], strict=False))["entries"]),
        "transactions": ordered(transactions(connection)),
    } | acls(connection)
    for kind in (GROUP, CLIENT_METRICS):
        for resource in named(connection, kind):
            answer = connection.ask("DescribeConfigs", include_synonyms=False, include_documentation=False, resources=[
                {"resource_type": kind, "resource_name": resource, "configuration_keys": None}])
            # Klamm also describes its own settings.
            found[f"settings of {resource}"] = ordered(
                (c.name, c.value, c.config_source) for c in answer.results[0].configs if not c.name.startswith("klamm."))
    for tool in TOOLS:
        found[" ".join(tool)] = printed(connection, *tool)
    return found


def acls(connection):
    """A node without an authorizer does not return the ACLs that it keeps."""
    answer = plain(connection.ask("DescribeAcls", resource_type_filter=1, resource_name_filter=None,
                                  pattern_type_filter=1, principal_filter=None, host_filter=None, operation=1,
                                  permission_type=1))
    if answer["error_code"] == SECURITY_DISABLED:
        return {}
    return {"acls": ordered((r["resource_type"], r["resource_name"], r["pattern_type"], ordered(map(str, r["acls"])))
                            for r in answer["resources"])}


def named(connection, kind):
    answer = connection.ask("ListConfigResources", resource_types=[kind])
    return sorted(resource.resource_name for resource in answer.config_resources)


def transactions(connection):
    listed = connection.ask("ListTransactions", version=0, state_filters=[], producer_id_filters=[])
    ids = [state.transactional_id for state in listed.transaction_states]
    answer = connection.ask("DescribeTransactions", transactional_ids=ids)
    for state in answer.transaction_states:
        yield (state.transactional_id, state.transaction_state, state.producer_id, state.producer_epoch,
               state.transaction_timeout_ms, state.transaction_start_time_ms,
               ordered((topic.topic, sorted(topic.partitions)) for topic in state.topics))


def printed(connection, name, *arguments):
    """The lines of a tool without their order and padding."""
    line = [os.environ["KLAMM_BIN"], name, "--bootstrap-server", f"127.0.0.1:{connection.port}", *arguments]
    done = subprocess.run(line, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, (line, done.stdout, done.stderr)
    return sorted(" ".join(text.split()) for text in done.stdout.splitlines())


def differences(before, after):
    return [f"{name}: {before.get(name)} became {after.get(name)}" for name in sorted({*before, *after})
            if before.get(name) != after.get(name)]
