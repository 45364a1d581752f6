"""Writes numbers with acks=all until standard input ends, reads them, and prints the outcome as JSON.

usage: witness.py CLIENT-PROPERTIES TOPIC

The producer never retries, so that it sees every error of a broker. The file acknowledged has the current count.
"""
import collections
import itertools
import json
import select
import sys
from pathlib import Path

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

settings = dict(line.split("=", 1) for line in Path(sys.argv[1]).read_text().splitlines()) | {"log_level": 0}
topic, acknowledged, errors = sys.argv[2], set(), collections.Counter()


def on_delivery(error, message):
    if error:
        errors[error.name()] += 1
    else:
        acknowledged.add((message.partition(), message.offset(), message.value()))


timeouts = {"reconnect.backoff.max.ms": 500, "topic.metadata.refresh.interval.ms": 2000, "message.timeout.ms": 60000}
producer = Producer(settings | timeouts | {"acks": "all", "retries": 0})
for number in itertools.count():
    producer.produce(topic, str(number), str(number), on_delivery=on_delivery)
    producer.poll(0)
    if number % 50 == 0:
        Path("acknowledged.new").write_text(str(len(acknowledged)))
        Path("acknowledged.new").rename("acknowledged")
    if select.select([sys.stdin], [], [], 0.02)[0]:
        break
producer.flush()

missing, open_partitions = set(acknowledged), {partition for partition, _, _ in acknowledged}
consumer = Consumer(settings | {"group.id": "shop", "enable.auto.commit": False, "enable.partition.eof": True})
consumer.assign([TopicPartition(topic, partition, 0) for partition in open_partitions])
while open_partitions:
    message = consumer.poll()
    if not message.error():
        missing.discard((message.partition(), message.offset(), message.value()))
    elif message.error().code() == KafkaError._PARTITION_EOF:
        open_partitions.discard(message.partition())
print(json.dumps({"acknowledged": len(acknowledged), "lost": len(missing), "errors": errors}))
