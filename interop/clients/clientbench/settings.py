"""Equal settings for the three clients, under the names that each has for them."""
import dataclasses

from secured import Login

BUFFER_BYTES = 32 << 20
REQUEST_BYTES = 1 << 20
CONSUMER = {"enable.auto.commit": "false", "isolation.level": "read_uncommitted", "check.crcs": "true",
            "fetch.min.bytes": 1, "fetch.max.bytes": 50 << 20, "max.partition.fetch.bytes": 1 << 20}


@dataclasses.dataclass(frozen=True)
class Settings:
    bootstrap: str
    login: Login
    linger_ms: int
    batch_size: int
    codec: str

    def words(self, client: str) -> dict[str, object]:
        """The settings of the producer and of the consumer, each with its prefix."""
        both, producer, consumer = self.of_librdkafka() if client == "librdkafka" else self.of_java()
        both = both | {"bootstrap.servers": self.bootstrap, "enable.metrics.push": "false"}
        producer = producer | {"acks": "all", "enable.idempotence": "true", "max.in.flight.requests.per.connection": 5,
                               "compression.type": self.codec, "linger.ms": self.linger_ms, "batch.size": self.batch_size}
        return {f"{role}.{name}": value for role, own in (("producer", producer), ("consumer", CONSUMER | consumer))
                for name, value in (both | own).items()}

    def of_java(self) -> tuple[dict, dict, dict]:
        """Also for Klamm's client. The system chooses the sizes of socket buffers, as it does for librdkafka."""
        return ({**self.login.java(), "send.buffer.bytes": -1, "receive.buffer.bytes": -1},
                {"buffer.memory": BUFFER_BYTES, "max.request.size": REQUEST_BYTES},
                {"fetch.max.wait.ms": 500})

    def of_librdkafka(self) -> tuple[dict, dict, dict]:
        """Only bytes limit batches and the producer's queue. By default the consumer pauses for a second when its queue is
        full, and `assign` needs a group, which it does not join."""
        return ({**self.login.librdkafka(), "socket.nagle.disable": "true"},
                {"queue.buffering.max.kbytes": BUFFER_BYTES >> 10, "queue.buffering.max.messages": 0,
                 "batch.num.messages": 1_000_000, "message.max.bytes": REQUEST_BYTES, "partitioner": "murmur2_random"},
                {"fetch.wait.max.ms": 500, "fetch.queue.backoff.ms": 1, "group.id": "unused",
                 "enable.auto.offset.store": "false"})
