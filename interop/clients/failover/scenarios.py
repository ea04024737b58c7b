"""The scenarios: steps that are applied to brokers and tools while the tools run.

A step is a second, an action and its target:

- `leader` is the broker that leads every partition, unless the scenario has other replicas. `follower` has a replica of
  each partition and coordinates the groups. Actions: `kill`, `stop`, `start`, `pause`, `resume`, `unname` and `name`
  (remove and restore the address of its host name), `move` (another address and port after the next start).
- `start consumers`: starts them at this second instead of before the first step.
- `block consumers`, `unblock consumers`: their output is not read in between.
- `hold lines`, `release lines`: no lines are written in between.

After each scenario `Cluster.settle` restores the brokers.
"""
import dataclasses


@dataclasses.dataclass(frozen=True)
class Scenario:
    name: str
    summary: str
    steps: str
    # Number of seconds during which lines are written.
    seconds: int
    # Broker ids of the replicas of each partition, the preferred leader first.
    replicas: tuple[tuple[int, ...], ...] = ((2, 3, 1),)
    # Settings of the producers.
    producer: dict[str, str] = dataclasses.field(default_factory=dict)
    # Number of records in the topic when the consumers start.
    backlog: int = 0
    # Whether the short form includes the scenario.
    is_short: bool = False

    def timeline(self) -> list[tuple[float, str, str]]:
        steps = [step.split() for step in self.steps.split(";")]
        return [(float(second), action, target) for second, action, target in steps]


ALONE = ((2,),)

SCENARIOS = [
    Scenario("leader-killed", "the leader is killed and restarted",
             "3 kill leader; 15 start leader", 22, is_short=True),
    Scenario("follower-killed", "a follower that coordinates the groups is killed and restarted",
             "3 kill follower; 15 start follower", 22, is_short=True),
    Scenario("moved", "the broker of the only replica restarts with another address and port",
             "3 kill leader; 3 move leader; 9 start leader", 18, ALONE, is_short=True),
    Scenario("no-coordinator", "groups start while their coordinator is down",
             "1 kill follower; 2 start consumers; 25 start follower", 28),
    Scenario("leader-paused", "the leader is paused for 6 s and stays leader",
             "3 pause leader; 9 resume leader", 20),
    Scenario("leader-paused-long", "the leader is paused until another broker is elected",
             "3 pause leader; 20 resume leader", 30),
    Scenario("follower-paused", "the follower that coordinates the groups is paused for 6 s",
             "3 pause follower; 9 resume follower", 20),
    Scenario("restarts", "the leader restarts cleanly, then the follower",
             "3 stop leader; 8 start leader; 18 stop follower; 23 start follower", 32),
    Scenario("nameless", "the host name of the only replica's broker does not resolve for 11 s",
             "3 stop leader; 3 unname leader; 6 start leader; 14 name leader", 22, ALONE),
    Scenario("no-leader", "one of three partitions has no leader for 17 s",
             "3 kill leader; 20 start leader", 26, ((2,), (3,), (1,)), {"batch.size": "200"}),
    Scenario("idle", "the brokers close idle connections of producers with acks=0",
             "3 hold lines; 15 release lines", 20, producer={"acks": "0"}),
    Scenario("slow-reader", "the output of the consumers is not read for longer than the session timeout",
             "1 block consumers; 60 unblock consumers", 62, backlog=100_000),
]
