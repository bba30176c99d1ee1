"""Paced threads, and HTTP for their calls."""
import collections
import http.client
import json
import random
import threading
from collections.abc import Callable
from typing import Any

from cluster import Failed
from soak.members import NODES, TIMEOUT, Members


class Load:
    """Repeats each job in a thread of its own. A slow job delays its next run, so no backlog builds up."""

    def __init__(self) -> None:
        self.counts: collections.Counter[str] = collections.Counter()
        self._ending = threading.Event()
        self._threads: list[threading.Thread] = []
        self._failures: list[str] = []

    def repeat(self, name: str, job: Callable[[], None], pause: float) -> None:
        """`pause` is the mean time between two runs, in seconds."""
        def body() -> None:
            try:
                while not self._ending.wait(pause * random.uniform(0.5, 1.5)):
                    job()
                    self.counts[name] += 1
            except Exception as error:
                self._failures.append(f"{name}: {type(error).__name__}: {error}")

        self.counts[name] = 0
        thread = threading.Thread(target=body, name=name, daemon=True)
        self._threads.append(thread)
        thread.start()

    def check(self) -> None:
        if self._failures:
            raise Failed(self._failures[0])

    def finish(self) -> None:
        self._ending.set()
        for thread in self._threads:
            thread.join()
        self.check()


class Unavailable(Exception):
    """An answer that is expected during an election or a restart."""


TRANSIENT_ERRORS = Unavailable, OSError, http.client.HTTPException


def connect(members: Members) -> http.client.HTTPSConnection:
    address = members.cluster.address(random.choice(NODES))
    return http.client.HTTPSConnection(address, context=members.client_tls(), timeout=TIMEOUT / 10)


def post(connection: http.client.HTTPSConnection, path: str, body: object,
         headers: dict[str, str] | None = None) -> http.client.HTTPResponse:
    connection.request("POST", path, json.dumps(body), {"Content-Type": "application/json", **(headers or {})})
    response = connection.getresponse()
    if response.status == 200:
        return response
    problem = f"{path} got status {response.status}: {response.read()!r}"
    raise Unavailable(problem) if response.status in (408, 429, 503, 504) else Failed(problem)


def call(connection: http.client.HTTPSConnection, path: str, body: object, headers: dict[str, str] | None = None) -> Any:
    return json.load(post(connection, path, body, headers))
