"""A link that copies records, transactions and the offsets of a group from another cluster into the upgraded one."""
from deployment import PARTITIONS, Deployment
from groups import Groups
from ledger import Record, check_topic, read
from link import Link
from producers import Topic
from transactions import Transactions
from verdicts import require_equal
from versions import NEW, OLD
from workload import Workload

NAME = "source"
RECORDS, TRANSACTIONS = "linked-records", "linked-transactions"
TOPICS = (RECORDS, TRANSACTIONS)


class Linked(Workload):
    def __init__(self, source: Deployment, target: Deployment) -> None:
        self.source = source
        self.target = target
        self.topic = Topic(source, RECORDS)
        self.transactions = Transactions(source, TRANSACTIONS)
        self.groups = Groups(self.topic, ("classic",))
        # The load at the source, whose ledgers also judge the copy.
        self.parts = [self.topic, self.transactions, self.groups]
        # The records that are written to the target after the promotion.
        self.promoted: list[Record] = []
        OLD.run(target.bootstrap, "link create", NAME, "--from", source.bootstrap, "--topic", "linked-.*", "--yes")
        self.link = Link(target, NAME)

    def exercise(self) -> None:
        for part in self.parts:
            part.exercise()
        for topic in TOPICS:
            self.target.wait_until_all_lead(topic)
        self.link.catch_up()

    def finish(self) -> None:
        for part in self.parts:
            part.finish()
            part.check(self.source)
        self.link.catch_up()
        for topic in TOPICS:
            require_equal(f"the copy of {topic}", read(self.source.site, topic, "read_uncommitted"),
                          read(self.target.site, topic, "read_uncommitted"))
        NEW.run(self.target.bootstrap, "link verify", NAME)
        NEW.run(self.target.bootstrap, "link promote", NAME, "--yes")
        self.write_to_promoted_topic()

    def write_to_promoted_topic(self) -> None:
        """Each partition continues at the offset after the last one of the source."""
        ends = self.source.site.ends([self.topic.name])
        for partition in range(PARTITIONS):
            self.target.site.write(self.topic.name, ["promoted"], partition)
            self.promoted.append(Record(partition, ends[self.topic.name, partition], "", "promoted"))

    def check(self, cluster: Deployment) -> None:
        check_topic(cluster.site, self.topic.name, self.topic.writer.acknowledged + self.promoted)
        self.transactions.check(cluster)
        self.groups.check(cluster)

    def close(self) -> None:
        for part in self.parts:
            part.close()
