"""Creates the ACLs, quotas and SCRAM users that the broker of the family `security` starts with.

    fill_security.py HOST:PORT       needs a new Kafka broker with authorizer.class.name and super.users=User:ANONYMOUS

Then stop the broker and pack its log directory:

    tar -C LOG_DIR -cJf data/security-4.4.0.tar.xz meta.properties __cluster_metadata-0
"""
import sys

from messages import ALL
from questions.security import ACL, upsertion
from wire import Connection

QUOTAS: list[tuple[dict[str, str | None], dict[str, float]]] = [
    ({"user": "a"}, {"producer_byte_rate": 1024.0, "consumer_byte_rate": 2048.0}),
    ({"user": "b"}, {"producer_byte_rate": 1.0}),
    ({"user": None}, {"request_percentage": 12.5}),
    ({"user": "a", "client-id": "c"}, {"producer_byte_rate": 3.0}),
    ({"user": None, "client-id": None}, {"controller_mutation_rate": 4.0}),
    ({"client-id": "c"}, {"consumer_byte_rate": 5.0}),
    ({"client-id": None}, {"consumer_byte_rate": 6.0}),
    ({"ip": "127.0.0.9"}, {"connection_creation_rate": 7.0}),
]


def main() -> None:
    host, _, port = sys.argv[1].rpartition(":")
    connection = Connection(host, int(port))
    entries = [{"entity": [{"entity_type": kind, "entity_name": name} for kind, name in entity.items()],
                "ops": [{"key": key, "value": value} for key, value in quotas.items()]} for entity, quotas in QUOTAS]
    users = [upsertion("alice", 1), upsertion("alice", 2, 10_000), upsertion("bob", 1), upsertion("twice", 2)]
    for api, version, body in (
            ("CreateAcls", 3, {"creations": [ACL]}),
            ("AlterClientQuotas", 1, {"entries": entries}),
            # Kafka refuses a request that alters a user twice.
            *(("AlterUserScramCredentials", 0, {"upsertions": [user]}) for user in users)):
        answer = connection.ask(ALL[api], version, body)
        refused = [one for one in answer["entries" if api == "AlterClientQuotas" else "results"] if one["error_code"]]
        assert not refused, refused


main()
