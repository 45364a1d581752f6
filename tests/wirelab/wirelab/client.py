"""A blocking client: one connection, one request at a time."""
import socket
import struct

from . import codec


def address(text):
    """Parses "host:port" into a host and a port."""
    host, separator, port = text.rpartition(":")
    if not separator or not port.isdigit():
        raise ValueError(f"{text!r} is not HOST:PORT")
    return host.strip("[]"), int(port)


class Client:
    """A connection to a broker. `last_request` and `last_response` hold the newest frames as sent and received."""

    def __init__(self, at, client_id="wirelab", timeout=10.0):
        self.client_id, self.correlation = client_id, 0
        self.last_request = self.last_response = b""
        self.socket = socket.create_connection(address(at) if isinstance(at, str) else at, timeout=timeout)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.socket.close()

    def call(self, api, version, body, expand_records=False, strict=True):
        """Sends a request (a dict, or raw body bytes) and returns the decoded body of its response.

        A produce request with acks 0 has no response; it returns None.
        """
        self.correlation += 1
        self.send(codec.encode_request(api, version, self.correlation, body, self.client_id, strict))
        if isinstance(body, dict) and body.get("acks") == 0:
            return None
        correlation, response = codec.decode_response(api, version, self.receive(), expand_records)
        if correlation != self.correlation:
            raise codec.CodecError(f"expected correlation ID {self.correlation}, but received {correlation}")
        return response

    def send(self, frame):
        """Sends a frame with a length prefix."""
        self.last_request = frame
        self.socket.sendall(struct.pack(">i", len(frame)) + frame)

    def receive(self):
        """Returns the next frame without its length prefix, or raises ConnectionError or TimeoutError."""
        self.last_response = b""
        self.last_response = self._take(struct.unpack(">i", self._take(4))[0])
        return self.last_response

    def _take(self, count):
        parts, missing = [], count
        while missing > 0:
            part = self.socket.recv(min(missing, 1 << 20))
            if not part:
                raise ConnectionError("connection closed by the broker")
            parts.append(part)
            missing -= len(part)
        return b"".join(parts)
