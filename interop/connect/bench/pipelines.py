"""The measured connectors. Each worker has its own, with its own tables and topics, and gets the same records."""
import abc
import dataclasses
import json

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from postgres import Postgres

JSON = "org.apache.kafka.connect.json.JsonConverter"
BYTES = "org.apache.kafka.connect.converters.ByteArrayConverter"
COLUMNS = "id bigint primary key, customer int, status text, note text, price numeric(10, 2), paid boolean, created timestamp"
PARTITIONS = 6


@dataclasses.dataclass
class Servers:
    """The workers belong to the cluster `target`. MirrorMaker reads from `source`."""
    database: Postgres
    source: str
    target: str


class Topic:
    def __init__(self, bootstrap: str, name: str) -> None:
        self.name, self.settings = name, {"bootstrap.servers": bootstrap, "log_level": 2}
        self.admin, self.consumer = AdminClient(self.settings), Consumer({**self.settings, "group.id": "unused"})
        self.admin.create_topics([NewTopic(name, PARTITIONS, 1)])[name].result()

    def ends(self) -> list[TopicPartition]:
        return [TopicPartition(self.name, number, self.consumer.get_watermark_offsets(TopicPartition(self.name, number), 60)[1])
                for number in range(PARTITIONS)]

    def count(self) -> int:
        return sum(end.offset for end in self.ends())

    def write(self, records: list[tuple[str, str]]) -> None:
        producer = Producer({**self.settings, "enable.idempotence": True, "queue.buffering.max.messages": 0})
        for key, value in records:
            producer.produce(self.name, value, key)
        assert producer.flush(300) == 0

    def clear(self) -> None:
        for deleted in self.admin.delete_records(self.ends()).values():
            deleted.result()


class Pipeline(abc.ABC):
    """`name` is that of the connector, its table and its topic."""

    config: dict[str, str]

    @abc.abstractmethod
    def feed(self, numbers: range) -> None:
        """Adds the input for these records."""

    @abc.abstractmethod
    def has_arrived(self, count: int) -> bool:
        """Whether the destination has all records so far."""

    @abc.abstractmethod
    def finish_round(self, count: int) -> None:
        """Checks the number of records, and frees disk space."""


class ToTopic(Pipeline):
    output: Topic

    def has_arrived(self, count: int) -> bool:
        return self.output.count() >= count

    def finish_round(self, count: int) -> None:
        assert self.output.count() == count, f"{self.output.name} has {self.output.count()} records instead of {count}"
        self.output.clear()


class Capture(ToTopic):
    """Inserts, in transactions of 100 rows."""

    def __init__(self, servers: Servers, name: str, has_schemas: bool) -> None:
        self.database, self.name = servers.database, name
        self.output = Topic(servers.target, f"{name}.public.orders")
        self.database.sql(f"create database {name}")
        self.database.sql(f"create table orders ({COLUMNS})", name)
        converters = {f"{role}.converter{suffix}": value for role in ("key", "value")
                      for suffix, value in (("", JSON), (".schemas.enable", json.dumps(has_schemas)))}
        self.config = {
            "connector.class": "io.debezium.connector.postgresql.PostgresConnector", "plugin.name": "pgoutput",
            "topic.prefix": name, "slot.name": name, "database.hostname": "127.0.0.1", "database.port": str(self.database.port),
            "database.user": "postgres", "database.password": "unused", "database.dbname": name, **converters}

    def feed(self, numbers: range) -> None:
        self.database.sql(f"""do $$ begin for low in {numbers.start}..{numbers.stop - 1} by 100 loop
            insert into orders select n, n % 5000, 'shipped', 'order ' || md5(n::text), n % 100000 / 100.0, n % 3 = 0,
                timestamp '2026-01-01' + n * interval '1 ms' from generate_series(low, least(low + 99, {numbers.stop - 1})) n;
            commit; end loop; end $$""", self.name)


class Mirror(ToTopic):
    """Records with a key and a value of `size` bytes, without compression."""

    def __init__(self, servers: Servers, name: str, size: int) -> None:
        self.input, self.output, self.size = Topic(servers.source, name), Topic(servers.target, f"a.{name}"), size
        self.config = {
            "connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector", "topics": name, "replication.factor": "1",
            "source.cluster.alias": "a", "source.cluster.bootstrap.servers": servers.source,
            "target.cluster.alias": "b", "target.cluster.bootstrap.servers": servers.target,
            "offset-syncs.topic.replication.factor": "1", "sync.topic.acls.enabled": "false",
            "key.converter": BYTES, "value.converter": BYTES}

    def feed(self, numbers: range) -> None:
        self.input.clear()
        self.input.write([(str(number), str(number).ljust(self.size, "x")) for number in numbers])


class Sink(Pipeline):
    """Upserts of new rows, from JSON with schemas."""

    FIELDS = (("id", "int64", None), ("customer", "int32", None), ("status", "string", None), ("note", "string", None),
              ("price", "bytes", "Decimal"), ("paid", "boolean", None), ("created", "int64", "Timestamp"))

    def __init__(self, servers: Servers, name: str) -> None:
        self.database, self.input = servers.database, Topic(servers.target, name)
        self.database.sql(f"create table {name} ({COLUMNS})")
        self.config = {
            "connector.class": "io.aiven.connect.jdbc.JdbcSinkConnector", "topics": name, "insert.mode": "upsert",
            "pk.mode": "record_value", "pk.fields": "id", "connection.user": "postgres", "connection.password": "unused",
            "connection.url": f"jdbc:postgresql://127.0.0.1:{self.database.port}/postgres", "value.converter": JSON}

    def feed(self, numbers: range) -> None:
        fields = [{"type": kind, "optional": name != "id", "field": name,
                   **({"name": f"org.apache.kafka.connect.data.{logical}", "version": 1} if logical else {}),
                   **({"parameters": {"scale": "2"}} if logical == "Decimal" else {})} for name, kind, logical in self.FIELDS]
        schema = json.dumps({"type": "struct", "fields": fields, "optional": False}, separators=(",", ":"))

        def value(n: int) -> str:
            return (f'{{"schema":{schema},"payload":{{"id":{n},"customer":{n % 5000},"status":"shipped",'
                    f'"note":"order {n:032}","price":"AeJA","paid":true,"created":{1_767_225_600_000 + n}}}}}')

        self.input.write([(str(n), value(n)) for n in numbers])
        self.first = numbers.start

    def has_arrived(self, count: int) -> bool:
        # An index finds the last rows quickly. Other partitions may still lack earlier ones.
        has_last = self.database.sql(f"select count(*) from {self.input.name} where id = {count - 1}") == "1"
        return has_last and self.rows() >= count - self.first

    def rows(self) -> int:
        return int(self.database.sql(f"select count(*) from {self.input.name}"))

    def finish_round(self, count: int) -> None:
        assert self.rows() == count - self.first
        self.database.sql(f"truncate {self.input.name}")
        self.input.clear()
