"""Sessions that end, and re-authentication (KIP-368)."""
import time

import asks
import program
from asks import SASL_AUTHENTICATION_FAILED
from broker import LIFETIME_MS, PREFIX, Broker
from cases import Cases, raises
from connection import Connection, NotAuthenticated
from logins import check_segments
from sasl import bearer
from secured import OAUTHBEARER, PLAIN, SCRAM_256, SCRAM_512, Login, Security
from users import User, output
from wait import wait_for

# In seconds: a little more than a session.
OVER = LIFETIME_MS / 1000 + 0.2
# Number of records that are written during three sessions.
COUNT = 60


def is_renewed(broker: Broker, mechanism: str) -> None:
    """The session may have ended if the next request is the handshake."""
    login = broker.login("writer", mechanism)
    with broker.connect(login, "SHORT") as connection:
        for _ in range(2):
            assert 0 < connection.lifetime_ms <= LIFETIME_MS, connection.lifetime_ms
            time.sleep(OVER)
            connection.authenticate(login)
            broker.check_is_writer(connection)


def ends(broker: Broker) -> None:
    with broker.connect(broker.login("writer"), "SHORT") as connection:
        time.sleep(OVER)
        with raises(ConnectionError):
            asks.produce(connection, f"{PREFIX}probe")


def is_not_renewed(broker: Broker, login: Login) -> None:
    with broker.connect(broker.login("writer"), "SHORT") as connection:
        time.sleep(OVER)
        try:
            connection.authenticate(login)
            asks.produce(connection, f"{PREFIX}probe")
        except NotAuthenticated as refusal:
            assert refusal.args[0] == SASL_AUTHENTICATION_FAILED, refusal
        except ConnectionError:
            return
        else:
            raise AssertionError("the session was renewed")


def ends_with_token(broker: Broker) -> None:
    """Also on a listener without `connections.max.reauth.ms`."""
    def connect_in_time() -> Connection | None:
        connection, expiry = broker.connect(broker.anonymous()), int(time.time() + OVER)
        connection.handshake(OAUTHBEARER)
        connection.exchange(bearer(broker.provider.token("writer", exp=expiry)))
        if time.time() < expiry:
            return connection
        connection.close()
        return None

    with wait_for("a token is accepted before it expires", connect_in_time) as connection:
        assert connection.lifetime_ms <= OVER * 1000, connection.lifetime_ms
        time.sleep(OVER + 0.2)
        with raises(ConnectionError):
            asks.produce(connection, f"{PREFIX}probe")


def sessions(broker: Broker) -> None:
    """A session ends with its lifetime or its token, unless the same user authenticates again."""
    with Cases(8) as case:
        for mechanism in Security.MECHANISMS:
            case(mechanism, is_renewed, broker, mechanism)
        case("no renewal", ends, broker)
        case("expiry of the token", ends_with_token, broker)
        case("another user", is_not_renewed, broker, broker.login())
        case("another mechanism", is_not_renewed, broker, broker.login("writer", PLAIN))
        case("wrong password", is_not_renewed, broker, broker.wrong_password(SCRAM_512))


def write_slowly(broker: Broker, topic: str, groups: list[str]) -> None:
    """Begins when all groups have their member."""
    with broker.connect() as admin:
        def have_joined() -> bool:
            return all(group.members for group in admin.ask("DescribeGroups", 2, groups=groups).groups)

        wait_for("all clients have joined their groups", have_joined)
        for number in range(COUNT):
            asks.produce(admin, topic, str(number).encode(), number)
            time.sleep(3 * OVER / COUNT)


def read(user: User, topic: str, group: str) -> None:
    if user.client == "klamm":
        done = user.tool("kafka-console-consumer", "--topic", topic, "--group", group, "--from-beginning",
                         "--max-messages", str(COUNT))
        assert output(done).split() == [str(number) for number in range(COUNT)], done.stdout + done.stderr
    else:
        sent = [program.Record(asks.EPOCH + number, None, str(number).encode(), []) for number in range(COUNT)]
        check_segments(output(user.run("consume", group=group, topics=topic, count=COUNT)), sent)


def clients(broker: Broker) -> None:
    """Clients read without an error while their sessions are renewed."""
    topic = f"{PREFIX}slow"
    # aiokafka does not authenticate again.
    groups = {client: f"{topic}-{client}" for client in broker.clients if client != "aiokafka"}
    with broker.connect() as admin:
        asks.create_topics(admin, topic)
    with Cases(len(groups) + 1) as case:
        case("writer", write_slowly, broker, topic, list(groups.values()))
        for client, group in groups.items():
            case(client, read, User(broker, client, broker.login("reader", SCRAM_256), "SHORT"), topic, group)
