"""Members of share and streams groups that consist of heartbeats only. kafka-python has no classes for these requests."""
from messages.share_groups import ShareGroupHeartbeat
from messages.streams_groups import StreamsGroupHeartbeat
from wait import wait_for
from wire import Api, Connection, Message

JOIN, LEAVE = 0, -1
WAIT = 30
# A streams member sends null for the lists that have not changed.
UNCHANGED = dict.fromkeys(("active_tasks", "standby_tasks", "warmup_tasks", "client_tags", "task_offsets", "task_end_offsets"))


class Member:
    """Joins, and stays until `leave` or the end of its session."""
    api: Api
    version: int

    def __init__(self, bootstrap: str, group: str, name: str, topic: str) -> None:
        self.bootstrap, self.group, self.name, self.topic, self.epoch = bootstrap, group, name, topic, JOIN
        wait_for(f"{name} has an assignment in {group}", lambda: self.is_assigned(self.heartbeat()), WAIT)

    def fields(self) -> Message:
        """The fields of a heartbeat after the epoch."""
        raise NotImplementedError

    def is_assigned(self, response: Message) -> bool:
        raise NotImplementedError

    def heartbeat(self) -> Message:
        request = {"group_id": self.group, "member_id": self.name, "member_epoch": self.epoch, **self.fields()}
        host, port = self.bootstrap.rsplit(":", 1)
        with Connection(host, int(port), client_id=self.name) as connection:
            response = connection.ask(self.api, self.version, request)
        assert response["error_code"] == 0, response
        self.epoch = response["member_epoch"]
        return response

    def leave(self) -> None:
        self.epoch = LEAVE
        self.heartbeat()


class ShareMember(Member):
    api = ShareGroupHeartbeat
    version = 1

    def fields(self) -> Message:
        return {"subscribed": [self.topic]}

    def is_assigned(self, response: Message) -> bool:
        return bool(response["assignment"] and response["assignment"]["topics"])


class StreamsMember(Member):
    """Its application reads a topic, repartitions it, and has a store."""
    api = StreamsGroupHeartbeat
    version = 0

    def fields(self) -> Message:
        if self.epoch != JOIN:
            return UNCHANGED
        return {"rebalance_timeout_ms": 60_000, "topology": {"subtopologies": self.subtopologies()}, "process_id": "process",
                "task_offsets": None, "task_end_offsets": None}

    def subtopologies(self) -> list[Message]:
        repartition = f"{self.group}-counts-repartition"
        return [{"subtopology_id": "0", "source_topics": [self.topic], "repartition_sink_topics": [repartition]},
                {"subtopology_id": "1", "state_changelog_topics": [{"name": f"{self.group}-counts-changelog"}],
                 "repartition_source_topics": [{"name": repartition}]}]

    def is_assigned(self, response: Message) -> bool:
        return not response["status"] and bool(response["active_tasks"])
