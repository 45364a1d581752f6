"""Usage: logins.py WAYS, a list in JSON of the ways into a broker.

Goes each of them with kafka-python, writes a record and reads it, and is refused with a wrong password; exits 1 with what went wrong.
"""
import json
import sys
from concurrent.futures import ThreadPoolExecutor

from kafka import KafkaConsumer, KafkaProducer, TopicPartition
from kafka.errors import KafkaError
from kafka.oauth.abstract import AbstractTokenProvider


class Token(AbstractTokenProvider):
    def __init__(self, text):
        super().__init__()
        self.text = text

    def token(self):
        return self.text


def settings(way, password):
    tls, mechanism = "authority" in way, way.get("mechanism")
    found = {"bootstrap_servers": way["bootstrap"], "api_version_auto_timeout_ms": 20000,
             "security_protocol": ("SASL_" if mechanism else "") + ("SSL" if tls else "PLAINTEXT")}
    if tls:
        found["ssl_cafile"] = way["authority"]
    if "certificate" in way:
        found["ssl_certfile"] = found["ssl_keyfile"] = way["certificate"]
    if mechanism == "OAUTHBEARER":
        found.update(sasl_mechanism=mechanism, sasl_oauth_token_provider=Token(way["token"]))
    elif mechanism:
        found.update(sasl_mechanism=mechanism, sasl_plain_username=way["user"], sasl_plain_password=password)
    return found


def go(way):
    name, partition = way["name"], TopicPartition(way["topic"], 0)
    producer = KafkaProducer(**settings(way, way.get("password")))
    producer.send(way["topic"], name.encode()).get(timeout=30)
    producer.close()
    consumer = KafkaConsumer(**settings(way, way.get("password")), consumer_timeout_ms=30000)
    consumer.assign([partition])
    consumer.seek_to_beginning(partition)
    value = next(consumer).value.decode()
    consumer.close()
    if value != name:
        return f"read {value}"
    if "password" in way:
        try:
            KafkaConsumer(**settings(way, "wrong"))
            return "a wrong password was taken"
        except KafkaError:
            pass
    return None


def attempt(way):
    try:
        return go(way)
    except Exception as error:  # each way is told by itself
        return repr(error)


ways = json.loads(sys.argv[1])
with ThreadPoolExecutor(len(ways)) as pool:
    problems = [f"{way['name']}: {problem}" for way, problem in zip(ways, pool.map(attempt, ways)) if problem]
if problems:
    raise SystemExit("\n".join(problems))
