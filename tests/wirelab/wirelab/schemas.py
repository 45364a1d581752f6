"""Reads Kafka's message definitions from the JSON files in its jars.

The jars are in the folder that KAFKA_LIBS names, or else in KAFKA_HOME/libs.
"""
import functools
import json
import os
import re
import zipfile
from dataclasses import dataclass
from pathlib import Path

_ADVICE = "Set KAFKA_HOME to an unpacked download of Apache Kafka."
_DEFINITION = re.compile(r"(?:.*/)?(?:message|metadata)/\w+\.json")
_STRING_OR_COMMENT = re.compile(r'("(?:\\.|[^"\\])*")|//[^\n]*')

# The jar that defines the records of each internal topic.
COORDINATOR_TOPICS = {
    "__consumer_offsets": "kafka-group-coordinator",
    "__transaction_state": "kafka-transaction-coordinator",
    "__share_group_state": "kafka-share-coordinator",
}
METADATA_JAR = "kafka-metadata"


@dataclass(frozen=True)
class Versions:
    """A version range in the notation of the definitions: "3", "0-5", "2+" or "none"."""
    low: int
    high: int

    @classmethod
    def parse(cls, text):
        if text in (None, "none"):
            return cls(1, 0)
        if text.endswith("+"):
            return cls(int(text[:-1]), 32767)
        low, _, high = text.partition("-")
        return cls(int(low), int(high or low))

    def __contains__(self, version):
        return self.low <= version <= self.high

    def __iter__(self):
        return iter(range(self.low, self.high + 1))

    def __str__(self):
        return f"{self.low}-{self.high}" if self.low <= self.high else "none"


@dataclass(frozen=True)
class Field:
    """One field. `name` is in the lower camel case of Kafka's own JSON form."""
    name: str
    type: str            # a primitive name, or "struct"
    is_array: bool
    struct: tuple        # the fields of a struct, else ()
    versions: Versions
    tagged: Versions
    tag: int
    nullable: Versions
    flexible: Versions   # None if inherited from the message
    default: object      # the value of an omitted field
    ignorable: bool


@dataclass(frozen=True)
class Schema:
    """One message. `kind` is request, response, header, data, metadata, coordinator-key or -value."""
    name: str
    kind: str
    api_key: int
    versions: Versions
    flexible: Versions
    fields: tuple
    jar: str


class Schemas:
    """All definitions of one set of jars, by name and by key."""

    def __init__(self, libs):
        self.by_name = {}
        self.requests, self.responses, self.metadata = {}, {}, {}
        self.coordinator = {}          # (topic, record type) -> [key schema, value schema]
        # The definitions in Kafka Streams are not part of the protocol, and are not all valid JSON.
        jars = sorted(jar for jar in Path(libs).glob("kafka-*.jar") if not jar.name.startswith("kafka-streams"))
        if not jars:
            raise SystemExit(f"wirelab: {libs} has no kafka-*.jar. {_ADVICE}")
        for jar in jars:
            with zipfile.ZipFile(jar) as archive:
                for entry in archive.namelist():
                    if _DEFINITION.fullmatch(entry):
                        self._add(parse_schema(archive.read(entry).decode(), jar.stem.rsplit("-", 1)[0]))
        self.api_names = {key: schema.name.removesuffix("Request") for key, schema in self.requests.items()}
        self._api_keys = {name.lower(): key for key, name in self.api_names.items()}

    def _add(self, schema):
        self.by_name[schema.name] = schema
        if schema.kind == "request":
            self.requests[schema.api_key] = schema
        elif schema.kind == "response":
            self.responses[schema.api_key] = schema
        elif schema.kind == "metadata" and schema.jar == METADATA_JAR:
            self.metadata[schema.api_key] = schema
        elif schema.kind.startswith("coordinator-"):
            topic = next(t for t, jar in COORDINATOR_TOPICS.items() if jar == schema.jar)
            pair = self.coordinator.setdefault((topic, schema.api_key), [None, None])
            pair[schema.kind == "coordinator-value"] = schema

    def api_key(self, api):
        """Returns the key of an API given by name (any case) or by number."""
        key = self._api_keys.get(str(api).lower())
        if key is None and str(api).isdigit():
            key = int(api)
        if key is None:
            raise KeyError(f"unknown API {api!r}")
        return key


def strip_comments(text):
    """Removes // comments outside of string literals."""
    return _STRING_OR_COMMENT.sub(lambda m: m.group(1) or "", text)


def parse_schema(text, jar=""):
    """Parses the text of one definition into a Schema."""
    definition = json.loads(strip_comments(text))
    structs = {}                       # struct name -> its raw field list

    def collect(raw_fields):
        for raw in raw_fields:
            if "fields" in raw:
                structs[raw["type"].removeprefix("[]")] = raw["fields"]
                collect(raw["fields"])

    for common in definition.get("commonStructs", []):
        structs[common["name"]] = common["fields"]
        collect(common["fields"])
    collect(definition.get("fields", []))

    @functools.cache
    def struct_fields(name):
        return tuple(build(raw) for raw in structs[name])

    def build(raw):
        is_array = raw["type"].startswith("[]")
        base = raw["type"].removeprefix("[]")
        is_struct = base in structs
        kind = "struct" if is_struct else base
        flexible = raw.get("flexibleVersions")
        return Field(
            name=raw["name"][0].lower() + raw["name"][1:], type=kind, is_array=is_array,
            struct=struct_fields(base) if is_struct else (),
            versions=Versions.parse(raw.get("versions", raw.get("taggedVersions"))),
            tagged=Versions.parse(raw.get("taggedVersions")), tag=raw.get("tag", -1),
            nullable=Versions.parse(raw.get("nullableVersions")),
            flexible=Versions.parse(flexible) if flexible else None,
            default=_default(kind, is_array, raw.get("default")), ignorable=bool(raw.get("ignorable")))

    return Schema(definition["name"], definition["type"], definition.get("apiKey", -1),
                  Versions.parse(definition["validVersions"]), Versions.parse(definition.get("flexibleVersions")),
                  tuple(build(raw) for raw in definition.get("fields", [])), jar)


def _default(kind, is_array, given):
    if given in (None, ""):
        if is_array:
            return []
        return {"bool": False, "string": "", "bytes": b"", "records": None, "float64": 0.0, "struct": {},
                "uuid": "A" * 22}.get(kind, 0)
    if given == "null":
        return None
    if kind == "bool":
        return given is True or given == "true"
    if kind == "float64":
        return float(given)
    return given if kind in ("string", "uuid") else int(str(given), 0)


@functools.cache
def load():
    """Returns the definitions, which are read once per process."""
    if libs := os.environ.get("KAFKA_LIBS"):
        return Schemas(libs)
    if home := os.environ.get("KAFKA_HOME"):
        # As in the tests, a relative path starts at the root of the checkout.
        return Schemas(Path(__file__).resolve().parents[3] / home / "libs")
    raise SystemExit(f"wirelab: KAFKA_HOME is not set. {_ADVICE}")
