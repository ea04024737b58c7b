"""A producer and a consumer with the arguments BOOTSTRAP CLIENT_ID. They stay connected until the input ends."""
import os
import select
import sys

from confluent_kafka import Consumer, Producer

settings = {"bootstrap.servers": sys.argv[1], "client.id": sys.argv[2], "log_level": 4}
if software := os.environ.get("SOFTWARE"):
    settings |= {"client.software.name": software, "client.software.version": "24.8"}
producer = Producer(settings)
producer.produce("t", b"x")
consumer = Consumer(settings | {"group.id": sys.argv[2]})
consumer.subscribe(["t"])
while not select.select([sys.stdin], [], [], 0)[0]:
    consumer.poll(0.2)
consumer.close()
sys.exit(producer.flush(60))
