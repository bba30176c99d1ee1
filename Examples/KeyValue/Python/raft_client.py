"""A blocking client of the key-value server: retries, sessions and watches. Use each Client or Watch in one thread at a time."""
from __future__ import annotations

import collections
import contextlib
import dataclasses
import io
import json
import random
import secrets
import ssl
import struct
import time
from pathlib import Path
from typing import Callable, Iterator, NamedTuple, TypeVar

from google.protobuf.message import Message

import calls_pb2
import client_pb2
from raft_wire import ALPN, Code, Connection, Status

T = TypeVar("T")
ATTEMPT_SECONDS = 10
IDLE_SECONDS = 60
END_OF_REVISION = 0xFFFFFFFF
FINAL_CODES = (Code.INVALID_ARGUMENT, Code.NOT_FOUND, Code.ALREADY_EXISTS, Code.PERMISSION_DENIED, Code.OUT_OF_RANGE, Code.UNIMPLEMENTED)
SESSION_ERRORS = ("sessionExpired", "replyDropped")
BUSY_ERRORS = ("changeInProgress", "notCommittedInTerm", "transferInProgress")


class RaftError(Exception):
    """A call has failed for good. `code` is that of the ErrorDetail, if any. A write may be applied only if `outcome_unknown`."""

    def __init__(self, cause: Exception, outcome_unknown: bool) -> None:
        super().__init__(f"{cause}; the outcome is unknown" if outcome_unknown else str(cause))
        self.code: str = cause.detail.code if isinstance(cause, Status) else ""
        self.outcome_unknown = outcome_unknown


@dataclasses.dataclass(frozen=True)
class Config:
    cluster: str
    endpoints: list[str]
    tls: ssl.SSLContext
    retry_seconds: float

    @staticmethod
    def load(file: str | Path, retry_seconds: float = 30) -> Config:
        """Reads a context.json, such as that of `raft dev`."""
        folder, context = Path(file).parent, json.loads(Path(file).read_text())
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        tls.minimum_version = ssl.TLSVersion.TLSv1_3
        tls.check_hostname = False  # The chain is still verified, and Connection checks the raft:// URI.
        tls.load_verify_locations(folder / context["ca"])
        tls.load_cert_chain(folder / context["client"]["certificate"], folder / context["client"]["key"])
        tls.set_alpn_protocols([ALPN])
        return Config(context["cluster"], context["endpoints"], tls, retry_seconds)


class Router:
    """Keeps a connection to one node, and moves it as errors demand."""

    def __init__(self, config: Config) -> None:
        self._config = config
        self._endpoints = collections.deque(config.endpoints)
        self._address = config.endpoints[0]
        self._connection: Connection | None = None
        self._last_use = 0.0

    def close(self) -> None:
        if self._connection:
            self._connection.close()
        self._connection = None

    def retry(self, attempt: Callable[[Connection], T]) -> T:
        """Repeats an attempt until it succeeds or is refused, or until `retry_seconds` after its first failure."""
        deadline, failures, pause, unknown = None, 0, 0.02, False
        while True:
            connection = None
            try:
                connection = self._connect()
                result = attempt(connection)
                self._last_use = time.monotonic()
                return result
            except (Status, OSError) as error:
                stays, leader = False, ""
                if isinstance(error, Status):
                    code, leader = error.detail.code, error.detail.leader_address
                    if code == "replyDropped" or not (error.had_no_effect or code == "sessionExpired"):
                        unknown = True
                    if code in SESSION_ERRORS or error.code in FINAL_CODES:
                        raise RaftError(error, unknown) from error
                    stays = code in BUSY_ERRORS or error.code == Code.RESOURCE_EXHAUSTED
                elif connection:
                    unknown = True
                if not stays:
                    self._move(leader)
                deadline = deadline or time.monotonic() + self._config.retry_seconds
                if time.monotonic() >= deadline:
                    raise RaftError(error, unknown) from error
            except BaseException:
                self.close()  # An interrupt can leave half a frame.
                raise
            failures += 1
            if stays or failures % len(self._endpoints) == 0:
                time.sleep(random.uniform(pause / 2, pause))
                pause = min(2 * pause, 0.3)

    def _connect(self) -> Connection:
        # Nothing answers pings between calls, so the node drops an idle connection.
        if time.monotonic() - self._last_use > IDLE_SECONDS:
            self.close()
        self._connection = self._connection or Connection(self._address, self._config.cluster, self._config.tls)
        self._last_use = time.monotonic()
        return self._connection

    def _move(self, leader: str) -> None:
        self.close()
        if leader and leader != self._address:
            self._address = leader
            return
        self._endpoints.rotate()
        if self._endpoints[0] == self._address:
            self._endpoints.rotate()
        self._address = self._endpoints[0]


class Client:
    def __init__(self, config: Config) -> None:
        self._router = Router(config)
        self._session: int | None = None
        self._sequence = secrets.randbelow(1 << 52)

    def get(self, key: bytes) -> client_pb2.GetResponse | None:
        """Reads linearizably. Returns None if the key is absent."""
        response = client_pb2.GetResponse.FromString(self._call("Get", client_pb2.GetRequest(key=key)))
        return response if response.found else None

    def put(self, key: bytes, value: bytes) -> int:
        """Sets the key exactly once, and returns its new revision."""
        while True:
            request = client_pb2.PutRequest(key=key, value=value, session=self._next_in_session())
            try:
                return client_pb2.PutResponse.FromString(self._call("Put", request)).revision
            except RaftError as error:
                if error.code in SESSION_ERRORS:
                    self._session = None
                if error.code != "sessionExpired" or error.outcome_unknown:
                    raise

    def close(self) -> None:
        if self._session is not None:
            with contextlib.suppress(RaftError):  # The session also expires by itself.
                self._call("CloseSession", calls_pb2.CloseSessionRequest(session=self._session))
        self._session = None
        self._router.close()

    def _next_in_session(self) -> calls_pb2.SessionRequest:
        if self._session is None:
            reply = self._call("RegisterSession", calls_pb2.RegisterSessionRequest())
            self._session = calls_pb2.RegisterSessionResponse.FromString(reply).session
        self._sequence += 1
        return calls_pb2.SessionRequest(session=self._session, sequence=self._sequence, lowest_unanswered=self._sequence)

    def _call(self, method: str, request: Message) -> bytes:
        return self._router.retry(lambda connection: connection.call(method, request, ATTEMPT_SECONDS))


class Position(NamedTuple):
    revision: int
    ordinal: int = END_OF_REVISION


class Change(NamedTuple):
    position: Position
    key: bytes
    value: bytes | None  # None if the key was deleted.
    version: int


def decode_changes(data: bytes) -> Iterator[Change]:
    records = io.BytesIO(data)

    def numbers(layout: str) -> tuple[int, ...]:
        return struct.unpack(layout, records.read(struct.calcsize(layout)))

    while records.tell() < len(data):
        position, key = Position(*numbers("<QI")), records.read(*numbers("<I"))
        value, version = None, 0
        if numbers("<B") == (1,):
            value = records.read(*numbers("<I"))
            _created, version, _lease = numbers("<QQQ")
        yield Change(position, key, value, version)


class Watch(Iterator[Change]):
    """The changes of the keys with a prefix, each once and in order: those after a position, or else from now on."""

    def __init__(self, config: Config, prefix: bytes, after: Position | None = None) -> None:
        self._router = Router(config)
        self._prefix = prefix
        self._position = after
        self._pending: collections.deque[Change] = collections.deque()
        self._streaming_on: Connection | None = None
        self._taken_bytes = 0
        if after is None:
            self._router.retry(self._receive)

    def __next__(self) -> Change:
        while not self._pending:
            self._router.retry(self._receive)
        return self._pending.popleft()

    def close(self) -> None:
        self._router.close()

    def _open(self, connection: Connection) -> None:
        request = client_pb2.WatchRequest(**{"from": self._prefix})  # `from` is a keyword.
        if stem := self._prefix.rstrip(b"\xff"):
            request.has_up_to, request.up_to = True, stem[:-1] + bytes([stem[-1] + 1])
        if self._position is not None:
            request.has_position = True
            request.after_revision, request.after_ordinal = self._position
        connection.open_stream("Watch")
        connection.send(request)
        self._streaming_on, self._taken_bytes = connection, 0

    def _receive(self, connection: Connection) -> None:
        if connection is not self._streaming_on:
            self._open(connection)
        try:
            data = connection.receive()
        except Status:
            self._streaming_on = None
            raise
        self._taken_bytes += len(data)
        connection.return_credit(len(data))
        connection.send(client_pb2.WatchProgress(taken_bytes=self._taken_bytes))
        response = client_pb2.WatchResponse.FromString(data)
        position = self._position or Position(0, 0)
        for change in decode_changes(response.changes):
            if change.position > position:
                self._pending.append(change)
                position = change.position
        self._position = max(position, Position(response.revision, response.ordinal))
