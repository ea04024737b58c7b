"""A pytest plugin: consumers know the cluster before they subscribe.

A consumer of kafka-python 3.0.12 that is told the broker's version, as these tests do, subscribes while its first
metadata request may be under way. The response to that request then counts as the one for the subscription, and the
client never requests the topic; notes in its source mention the fault. Without a known version, a consumer requests the
metadata before it subscribes. Here all consumers do: a broker that responds within a millisecond would fail every third
test.
"""
from kafka import KafkaConsumer

begin = KafkaConsumer.__init__


def begin_and_wait(self, *topics, **configs):
    begin(self, **configs)
    self.bootstrap()
    if topics:
        self.subscribe(topics)


KafkaConsumer.__init__ = begin_and_wait
