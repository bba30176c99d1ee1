"""One connection to a node: TLS, frames and flow control, as in docs/reference/wire.md."""
import enum
import math
import re
import socket
import ssl
import struct
import time

from google.protobuf.message import Message

import calls_pb2
from services import client_pb2, options_pb2

SERVICE = client_pb2.DESCRIPTOR.services_by_name["KeyValue"]
ALPN = SERVICE.GetOptions().Extensions[options_pb2.alpn]
METHOD_IDS = {method.name: method.GetOptions().Extensions[options_pb2.method].id for method in SERVICE.methods}

HEADER = struct.Struct("<IBB6xI")  # Length, type, flags, stream.
U32 = struct.Struct("<I")
STREAMING = 2
WIRE_VERSION = 2
MAX_PAYLOAD = 64 << 10
MAX_MESSAGE = 4 << 20
MAX_CALLS = 1024
INITIAL_CREDIT = 256 << 10
PING_SECONDS = 2
SILENCE_SECONDS = 6

Frame = enum.IntEnum("Frame", "SETTINGS REQUEST RESPONSE MESSAGE PART STATUS FINISH CANCEL CREDIT PING PONG GOAWAY")


class Code(enum.IntEnum):
    """The status codes that this client tells apart."""
    INVALID_ARGUMENT = 3
    NOT_FOUND = 5
    ALREADY_EXISTS = 6
    PERMISSION_DENIED = 7
    RESOURCE_EXHAUSTED = 8
    OUT_OF_RANGE = 11
    UNIMPLEMENTED = 12
    UNAUTHENTICATED = 16


class Status(Exception):
    """The node has ended a call or stream."""

    def __init__(self, payload: bytes) -> None:
        self.code, length = struct.unpack_from("<BxH", payload)
        text, details = payload[4:4 + length], payload[4 + length:]
        self.detail = calls_pb2.ErrorDetail.FromString(details)
        # Empty details also decode as NOTHING_HAPPENED.
        if details:
            self.had_no_effect = self.detail.outcome == calls_pb2.NOTHING_HAPPENED
        else:
            self.had_no_effect = self.code in (
                Code.INVALID_ARGUMENT, Code.PERMISSION_DENIED, Code.RESOURCE_EXHAUSTED, Code.UNIMPLEMENTED, Code.UNAUTHENTICATED)
        super().__init__(f"{self.detail.code or 'status'} ({self.code}): {text.decode(errors='replace')}")


class Connection:
    """Carries one call or stream at a time. Close it after any error other than a Status."""

    def __init__(self, address: str, cluster: str, tls: ssl.SSLContext) -> None:
        host, _, port = address.rpartition(":")
        self._socket = tls.wrap_socket(socket.create_connection((host.strip("[]"), int(port)), SILENCE_SECONDS))
        self._buffer = bytearray()
        self._stream = 0
        self._credit = 0
        try:
            self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self._verify(cluster)
            name = cluster.encode()
            limits = struct.pack("<III", MAX_MESSAGE, MAX_CALLS, INITIAL_CREDIT)
            self._write(Frame.SETTINGS, 0, limits + U32.pack(len(name)) + name + U32.pack(0) + U32.pack(WIRE_VERSION))
            kind, _, payload = self._read_frame(math.inf)
            if kind != Frame.SETTINGS:
                raise ConnectionError(f"{address} sent no settings")
            self._max_message, _, self._initial_credit = struct.unpack_from("<III", payload)
        except BaseException:
            self.close()
            raise

    def close(self) -> None:
        self._socket.close()

    def call(self, method: str, request: Message, seconds: float) -> bytes:
        self._stream += 1
        self._write_message(Frame.REQUEST, struct.pack("<H2xI", METHOD_IDS[method], int(seconds * 1000)), request)
        return self.receive(seconds)

    def open_stream(self, method: str) -> None:
        self._stream += 1
        self._credit = self._initial_credit
        self._write(Frame.REQUEST, self._stream, struct.pack("<H2xII", METHOD_IDS[method], 0, 0), STREAMING)

    def send(self, message: Message) -> None:
        # A watch sends so little that it need not wait for credit: it can resume on a new stream.
        if self._credit <= 0:
            raise ConnectionError("the node returns no credit")
        self._credit -= message.ByteSize()
        self._write_message(Frame.MESSAGE, b"", message)

    def return_credit(self, count: int) -> None:
        if count:
            self._write(Frame.CREDIT, self._stream, U32.pack(count))

    def receive(self, seconds: float = math.inf) -> bytes:
        """Returns the next whole message of the current call or stream."""
        deadline, total, data = time.monotonic() + seconds, None, b""
        while total is None or len(data) < total:
            kind, stream, payload = self._read_frame(deadline)
            if kind == Frame.PING:
                self._write(Frame.PONG, 0, payload)
            elif stream != self._stream:
                continue
            elif kind == Frame.STATUS:
                raise Status(payload)
            elif kind == Frame.CREDIT:
                self._credit += U32.unpack(payload)[0]
            elif kind in (Frame.RESPONSE, Frame.MESSAGE):
                total, data = U32.unpack_from(payload)[0], payload[4:]
            elif kind == Frame.PART:
                data += payload
        return data

    def _verify(self, cluster: str) -> None:
        names = (self._socket.getpeercert() or {}).get("subjectAltName", ())
        uris = [name for kind, name in names if kind == "URI" and name.startswith("raft://")]
        if len(uris) != 1 or not re.fullmatch(f"raft://{re.escape(cluster)}/peer/[0-9]+", uris[0]):
            raise ssl.SSLCertVerificationError(ssl.SSL_ERROR_SSL, f"{uris} is not a node of cluster {cluster}")
        if self._socket.selected_alpn_protocol() != ALPN:
            raise ConnectionError(f"the server does not speak {ALPN}")

    def _write_message(self, kind: Frame, prefix: bytes, message: Message) -> None:
        data = message.SerializeToString()
        if len(data) > self._max_message:
            raise ValueError(f"the request has {len(data)} bytes; the node accepts {self._max_message}")
        payload = prefix + U32.pack(len(data)) + data
        for start in range(0, len(payload), MAX_PAYLOAD):
            self._write(Frame.PART if start else kind, self._stream, payload[start:start + MAX_PAYLOAD])

    def _write(self, kind: Frame, stream: int, payload: bytes, flags: int = 0) -> None:
        self._socket.settimeout(SILENCE_SECONDS)
        self._socket.sendall(HEADER.pack(len(payload), kind, flags, stream) + payload)

    def _read_frame(self, deadline: float) -> tuple[int, int, bytes]:
        length, kind, _, stream = HEADER.unpack(self._read(HEADER.size, deadline))
        if length > MAX_PAYLOAD:
            raise ConnectionError(f"the node sent a frame of {length} bytes")
        payload = self._read(length, deadline)
        if kind == Frame.GOAWAY:  # Every call of this client can be repeated, so it does not wait for an answer.
            raise ConnectionError(f"the node closes the connection: {Status(payload[4:])}")
        return kind, stream, payload

    def _read(self, count: int, deadline: float) -> bytes:
        heard = time.monotonic()
        while len(self._buffer) < count:
            if time.monotonic() >= min(deadline, heard + SILENCE_SECONDS):
                raise TimeoutError("the node does not answer")
            self._socket.settimeout(PING_SECONDS)
            try:
                data = self._socket.recv(MAX_PAYLOAD)
            except TimeoutError:
                self._write(Frame.PING, 0, bytes(8))
                continue
            if not data:
                raise ConnectionError("the node has closed the connection")
            self._buffer += data
            heard = time.monotonic()
        data = bytes(self._buffer[:count])
        del self._buffer[:count]
        return data
