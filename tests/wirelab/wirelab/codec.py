"""Encodes and decodes Kafka messages, headers, record batches and the records inside internal topics.

A message is a plain dict in the shape of Kafka's own JSON form: lower camel case names, UUIDs as
URL-safe base64, bytes as `bytes` here and as base64 text in JSON (`to_json`; encoders accept both).
Tagged fields appear only when they are on the wire; tags that the schema does not know are kept
under `_unknownTaggedFields`. A `records` field may also be given as a list of batch dicts.
"""
import base64
import json
import struct
import zlib

from . import schemas

API_VERSIONS = 18
UNKNOWN_TAGS = "_unknownTaggedFields"
COMPRESSION = ("none", "gzip", "snappy", "lz4", "zstd")
CONTROL_TYPES = {0: "EndTxnMarker", 1: "EndTxnMarker", 2: "LeaderChangeMessage", 3: "SnapshotHeaderRecord",
                 4: "SnapshotFooterRecord", 5: "KRaftVersionRecord", 6: "VotersRecord"}
CONTROL_NAMES = {0: "ABORT", 1: "COMMIT", 2: "LEADER_CHANGE", 3: "SNAPSHOT_HEADER", 4: "SNAPSHOT_FOOTER",
                 5: "KRAFT_VERSION", 6: "KRAFT_VOTERS"}
TRANSACTIONAL, CONTROL = 0x10, 0x20

_FIXED = {"bool": "?", "int8": "b", "int16": "h", "uint16": "H", "int32": "i", "uint32": "I", "int64": "q",
          "float64": "d"}
_BATCH_HEADER = struct.Struct(">qiibIhiqqqhii")     # 61 bytes; the CRC covers everything from byte 21


class CodecError(ValueError):
    """The bytes do not follow the schema, or the value does not fit it."""


# ---- primitives -----------------------------------------------------------------------------

class Reader:
    """A cursor over bytes."""

    def __init__(self, data, position=0):
        self.data, self.position = memoryview(data), position

    @property
    def remaining(self):
        return len(self.data) - self.position

    def take(self, count):
        if not 0 <= count <= self.remaining:
            raise CodecError(f"expected {count} bytes at position {self.position}, but {self.remaining} remain")
        self.position += count
        return bytes(self.data[self.position - count:self.position])

    def fixed(self, fmt):
        fmt = ">" + fmt
        return struct.unpack(fmt, self.take(struct.calcsize(fmt)))[0]

    def uvarint(self):
        value = shift = 0
        while True:
            byte = self.take(1)[0]
            value |= (byte & 0x7F) << shift
            if byte < 0x80:
                return value
            shift += 7
            if shift > 63:
                raise CodecError(f"varint too long at {self.position}")

    def varint(self):
        value = self.uvarint()
        return (value >> 1) ^ -(value & 1)

    def blob(self):
        """Reads bytes with a zigzag length prefix, as in records. A negative length means None."""
        length = self.varint()
        return None if length < 0 else self.take(length)


def uvarint(value):
    out = bytearray()
    while value >= 0x80:
        out.append(value & 0x7F | 0x80)
        value >>= 7
    out.append(value)
    return bytes(out)


def varint(value):
    return uvarint(((value << 1) ^ (value >> 63)) & 0xFFFFFFFFFFFFFFFF)


def blob(value):
    return varint(-1) if value is None else varint(len(value)) + value


def uuid_text(raw):
    return base64.urlsafe_b64encode(raw).decode().rstrip("=")


def uuid_bytes(text):
    raw = text if isinstance(text, bytes) else base64.urlsafe_b64decode(text + "==")
    if len(raw) != 16:
        raise CodecError(f"not a UUID: {text!r}")
    return raw


def as_bytes(value):
    """Converts bytes or base64 text to bytes."""
    return base64.b64decode(value, validate=True) if isinstance(value, str) else bytes(value)


def to_json(value, **options):
    """Returns JSON text with bytes as base64."""
    return json.dumps(value, default=lambda b: base64.b64encode(b).decode(), **options)


_CRC32C = []
for _n in range(256):
    for _ in range(8):
        _n = _n >> 1 ^ 0x82F63B78 if _n & 1 else _n >> 1
    _CRC32C.append(_n)


def crc32c(data, crc=0):
    crc ^= 0xFFFFFFFF
    for byte in data:
        crc = _CRC32C[(crc ^ byte) & 0xFF] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


# ---- messages -------------------------------------------------------------------------------

def decode(schema, data, version, expand_records=False):
    """Decodes a complete message. With expand_records, `records` fields become lists of batches."""
    reader = Reader(data)
    value = read_message(schema, reader, version, expand_records)
    if reader.remaining:
        raise CodecError(f"{reader.remaining} bytes left after {schema.name} v{version}")
    return value


def read_message(schema, reader, version, expand_records=False):
    """Decodes one message, and leaves any further bytes in the reader."""
    if version not in schema.versions:
        raise CodecError(f"{schema.name} has no version {version} (only {schema.versions})")
    return _read_struct(schema.fields, reader, version, version in schema.flexible, expand_records)


def _read_struct(fields, reader, version, flexible, expand):
    value, tagged = {}, {}
    for field in fields:
        if version not in field.versions:
            continue
        if version in field.tagged:
            tagged[field.tag] = field
        else:
            value[field.name] = _read_field(field, reader, version, flexible, expand)
    if flexible:
        for _ in range(reader.uvarint()):
            tag, data = reader.uvarint(), Reader(reader.take(reader.uvarint()))
            if tag in tagged:
                value[tagged[tag].name] = _read_field(tagged[tag], data, version, flexible, expand)
            else:
                value.setdefault(UNKNOWN_TAGS, []).append({"tag": tag, "data": bytes(data.data)})
    return value


def _read_field(field, reader, version, flexible, expand):
    if field.flexible is not None:
        flexible = flexible and version in field.flexible
    if not field.is_array:
        return _read_value(field, reader, version, flexible, expand, version in field.nullable)
    length = reader.uvarint() - 1 if flexible else reader.fixed("i")
    if length > reader.remaining:
        raise CodecError(f"{field.name}: {length} elements in {reader.remaining} bytes")
    if length < 0:
        return None
    return [_read_value(field, reader, version, flexible, expand, False) for _ in range(length)]


def _read_value(field, reader, version, flexible, expand, nullable):
    kind = field.type
    if kind in _FIXED:
        return reader.fixed(_FIXED[kind])
    if kind == "uuid":
        return uuid_text(reader.take(16))
    if kind == "struct":
        if nullable and reader.fixed("b") < (1 if version in field.tagged else 0):     # See _write_value.
            return None
        return _read_struct(field.struct, reader, version, flexible, expand)
    length = reader.uvarint() - 1 if flexible else reader.fixed("h" if kind == "string" else "i")
    if length < 0:
        return None
    raw = reader.take(length)
    if kind == "string":
        return raw.decode("utf-8", "surrogateescape")
    return list(batches(raw)) if kind == "records" and expand else raw


def encode(schema, value, version, strict=True):
    """Encodes a message. Omitted fields take their defaults; unknown names are an error.

    A field that the version lacks is omitted. In strict mode, setting it is an error unless the
    definition marks it ignorable or it has its default value (Kafka's own rule).
    """
    if version not in schema.versions:
        raise CodecError(f"{schema.name} has no version {version} (only {schema.versions})")
    try:
        return _write_struct(schema.name, schema.fields, value, version, version in schema.flexible, strict)
    except (TypeError, AttributeError, KeyError) as error:
        raise CodecError(f"{schema.name}: the value does not fit the schema: {error}") from None


def _write_struct(path, fields, value, version, flexible, strict):
    unknown = set(value) - {field.name for field in fields} - {UNKNOWN_TAGS}
    if unknown:
        raise CodecError(f"{path} has no field {', '.join(sorted(unknown))}")
    out, tags = bytearray(), {}
    for field in fields:
        given = value.get(field.name, field.default)
        if version not in field.versions:
            if strict and not field.ignorable and given != field.default:
                raise CodecError(f"{path}.{field.name} does not exist in version {version}")
        elif version in field.tagged:
            raw = _write_field(path, field, given, version, flexible, strict)
            if raw != _write_field(path, field, field.default, version, flexible, strict):
                tags[field.tag] = raw
        else:
            out += _write_field(path, field, given, version, flexible, strict)
    if flexible:
        tags.update((extra["tag"], as_bytes(extra["data"])) for extra in value.get(UNKNOWN_TAGS, ()))
        out += uvarint(len(tags))
        for tag, raw in sorted(tags.items()):
            out += uvarint(tag) + uvarint(len(raw)) + raw
    return bytes(out)


def _write_field(path, field, value, version, flexible, strict):
    path = f"{path}.{field.name}"
    if field.flexible is not None:
        flexible = flexible and version in field.flexible
    nullable = version in field.nullable
    if value is None and not nullable:
        raise CodecError(f"{path} may not be null in version {version}")
    if not field.is_array:
        return _write_value(path, field, value, version, flexible, strict, nullable)
    if value is None:
        return b"\0" if flexible else b"\xff\xff\xff\xff"
    head = uvarint(len(value) + 1) if flexible else struct.pack(">i", len(value))
    return head + b"".join(_write_value(f"{path}[{i}]", field, item, version, flexible, strict, False)
                           for i, item in enumerate(value))


def _write_value(path, field, value, version, flexible, strict, nullable):
    kind = field.type
    if kind in _FIXED:
        try:
            return struct.pack(">" + _FIXED[kind], value)
        except struct.error as error:
            raise CodecError(f"{path}: {value!r} is not a valid {kind}: {error}") from None
    if kind == "uuid":
        return uuid_bytes(value)
    if kind == "struct":
        if value is None:
            return b"\0" if version in field.tagged else b"\xff"
        return (b"\x01" if nullable else b"") + _write_struct(path, field.struct, value, version, flexible, strict)
    prefix = ">h" if kind == "string" else ">i"
    if value is None:
        return b"\0" if flexible else struct.pack(prefix, -1)
    if kind == "string":
        raw = value.encode("utf-8", "surrogateescape")
    else:
        raw = b"".join(map(encode_batch, value)) if isinstance(value, list) else as_bytes(value)
    return (uvarint(len(raw) + 1) if flexible else struct.pack(prefix, len(raw))) + raw


# ---- requests and responses (without the four length bytes) ----------------------------------

def encode_request(api, version, correlation, body, client_id="wirelab", strict=True):
    """Encodes a request. `body` is a dict, or raw bytes, for which any version is accepted."""
    known = schemas.load()
    key = known.api_key(api)
    schema = known.requests.get(key)
    if not isinstance(body, (bytes, bytearray)):
        if schema is None:
            raise CodecError(f"no schema for API {api}")
        body = encode(schema, body, version, strict)
    header = {"requestApiKey": key, "requestApiVersion": version, "correlationId": correlation, "clientId": client_id}
    flexible = schema is not None and version in schema.flexible
    return encode(known.by_name["RequestHeader"], header, 2 if flexible else 1) + bytes(body)


def decode_response(api, version, frame, expand_records=False):
    """Returns the correlation ID and the body of the response to a request of that API and version."""
    known = schemas.load()
    key = known.api_key(api)
    if key not in known.responses:
        raise CodecError(f"no schema for API {api}")
    schema, reader = known.responses[key], Reader(frame)
    flexible_header = version in schema.flexible and key != API_VERSIONS
    header = read_message(known.by_name["ResponseHeader"], reader, 1 if flexible_header else 0)
    rest = reader.take(reader.remaining)
    if key == API_VERSIONS and version and rest[:2] == b"\0\x23":    # UNSUPPORTED_VERSION uses version 0.
        version = 0
    return header["correlationId"], decode(schema, rest, version, expand_records)


# ---- record batches -------------------------------------------------------------------------

def batches(data, records=True, check_crc=False):
    """Yields the batches in `data` as dicts. Undecodable trailing bytes yield `{"partial": n}` or `{"unknownMagic": m}`.

    `records` holds the decoded records where the compression is none or gzip, otherwise
    `data` holds the compressed bytes. `position` and `size` locate the batch in `data`.
    """
    data, position = memoryview(data), 0
    while position < len(data):
        left = len(data) - position
        size = 12 + struct.unpack_from(">i", data, position + 8)[0] if left >= 17 else 0
        if left >= 17 and data[position + 16] != 2:
            yield {"position": position, "unknownMagic": data[position + 16], "data": bytes(data[position:])}
            return
        if not 61 <= size <= left:
            yield {"position": position, "partial": left}
            return
        yield _decode_batch(data[position:position + size], position, records, check_crc)
        position += size


def _decode_batch(data, position, want_records, check_crc):
    (base, length, epoch, magic, crc, attributes, last_delta, base_time, max_time, producer, producer_epoch, sequence,
     count) = _BATCH_HEADER.unpack_from(data)
    codec = attributes & 7
    batch = {
        "position": position, "size": length + 12, "baseOffset": base, "partitionLeaderEpoch": epoch, "magic": magic,
        "crc": crc, "attributes": attributes, "compression": COMPRESSION[codec] if codec < 5 else codec,
        "timestampType": "LogAppendTime" if attributes & 8 else "CreateTime",
        "transactional": bool(attributes & TRANSACTIONAL), "control": bool(attributes & CONTROL),
        "deleteHorizon": bool(attributes & 0x40), "lastOffsetDelta": last_delta, "baseTimestamp": base_time,
        "maxTimestamp": max_time, "producerId": producer, "producerEpoch": producer_epoch, "baseSequence": sequence,
        "count": count}
    if check_crc:
        batch["crcValid"] = crc32c(data[21:]) == crc
    if want_records and codec > 1:
        batch["data"] = bytes(data[61:])
    elif want_records:
        try:
            body = bytes(data[61:]) if codec == 0 else zlib.decompress(data[61:], 31)
            reader = Reader(body)
            batch["records"] = [_read_record(reader) for _ in range(count)]
        except (CodecError, zlib.error) as error:
            batch.update(error=str(error), data=bytes(data[61:]))
    return batch


def _read_record(reader):
    item = Reader(reader.take(reader.varint()))
    record = {"attributes": item.fixed("b"), "timestampDelta": item.varint(), "offsetDelta": item.varint(),
              "key": item.blob(), "value": item.blob(), "headers": []}
    for _ in range(item.varint()):
        record["headers"].append({"key": (item.blob() or b"").decode("utf-8", "surrogateescape"), "value": item.blob()})
    return record


def encode_batch(batch):
    """Encodes a batch dict. Only `records` (or `data` and `count`) must be given; the CRC is computed.

    A record needs `value`; `key`, `headers`, `timestampDelta` and `offsetDelta` have defaults.
    """
    items = batch.get("records", ())
    attributes = batch.get("attributes", 0)
    if "data" in batch:
        body = as_bytes(batch["data"])
    else:
        body = b"".join(_write_record(item, index) for index, item in enumerate(items))
        if attributes & 7 == 1:
            packer = zlib.compressobj(wbits=31)
            body = packer.compress(body) + packer.flush()
        elif attributes & 7:
            raise CodecError("only gzip compression is supported; pass `data` instead of `records`")
    count = batch.get("count", len(items))
    time = batch.get("baseTimestamp", 0)
    tail = struct.pack(">hiqqqhii", attributes, batch.get("lastOffsetDelta", max(count - 1, 0)), time,
                       batch.get("maxTimestamp", time), batch.get("producerId", -1), batch.get("producerEpoch", -1),
                       batch.get("baseSequence", -1), count) + body
    return struct.pack(">qiibI", batch.get("baseOffset", 0), 9 + len(tail), batch.get("partitionLeaderEpoch", -1), 2,
                       crc32c(tail)) + tail


def _write_record(record, index):
    key, value = (None if record.get(part) is None else as_bytes(record[part]) for part in ("key", "value"))
    out = struct.pack(">b", record.get("attributes", 0)) + varint(record.get("timestampDelta", 0))
    out += varint(record.get("offsetDelta", index)) + blob(key) + blob(value) + varint(len(record.get("headers", ())))
    for header in record.get("headers", ()):
        out += blob(header["key"].encode("utf-8", "surrogateescape"))
        out += blob(None if header["value"] is None else as_bytes(header["value"]))
    return varint(len(out)) + out


# ---- record contents --------------------------------------------------------------------------

def decode_versioned(schema, data):
    """Returns {"version", "data"} of a message with an int16 version prefix (coordinator values, the
    metadata and assignment bytes of classic consumer groups)."""
    reader = Reader(data)
    version = reader.fixed("h")
    return {"version": version, "data": decode(schema, reader.take(reader.remaining), version)}


def encode_versioned(name, version, value):
    return struct.pack(">h", version) + encode(schemas.load().by_name[name], value, version)


def decode_control(key, value):
    """Returns {"type", "version", "data"} of a record in a control batch."""
    reader = Reader(key)
    _, kind = reader.fixed("h"), reader.fixed("h")
    if kind not in CONTROL_TYPES:
        return {"type": kind, "data": value}
    schema = schemas.load().by_name[CONTROL_TYPES[kind]]
    version = Reader(value).fixed("h")           # In KRaft control records, the version is also the first field.
    body = decode(schema, value[2:] if kind < 2 else value, version)
    return {"type": CONTROL_NAMES[kind], "version": version, "data": body}


def decode_metadata(value):
    """Returns {"type", "version", "data"} of a value in the __cluster_metadata log or in a snapshot of it."""
    reader = Reader(value)
    frame, key, version = reader.uvarint(), reader.uvarint(), reader.uvarint()
    schema = schemas.load().metadata.get(key)
    if frame != 1 or schema is None:
        raise CodecError(f"metadata frame version {frame}, record type {key}")
    return {"type": schema.name, "version": version, "data": decode(schema, reader.take(reader.remaining), version)}


def decode_coordinator(topic, key, value):
    """Returns {"type", "key", "value"} of a record of __consumer_offsets, __transaction_state or __share_group_state."""
    reader = Reader(key)
    kind = reader.fixed("h")
    pair = schemas.load().coordinator.get((topic, kind))
    if pair is None:
        raise CodecError(f"{topic} has no record type {kind}")
    return {"type": pair[0].name.removesuffix("Key"), "key": decode(pair[0], reader.take(reader.remaining), 0),
            "value": None if value is None else decode_versioned(pair[1], value)}
