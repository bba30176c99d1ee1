"""The key-value server: its clients, its maintenance and its ledger."""
import base64
import collections
import contextlib
import json
import random
import signal
import threading
import time
from pathlib import Path

from raft_client import Client, Config, Watch  # type: ignore[import-not-found]

from cluster import Failed, spawn, stop, until
from soak.load import TRANSIENT_ERRORS, Load, call, connect, post
from soak.members import NODES, RESTARTED, TIMEOUT, Members

STEADY_KEYS = [b"ledger/steady/%d" % number for number in range(64)]
VISITOR_KEY = b"ledger/visitor"
# The default of 100,000 would take hours to fill.
HISTORY_REVISIONS = 10_000


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


class Server:
    """The ledger counts the acknowledged puts of each key. The key's version, its value and a watch must all agree with it."""

    name = "server"
    steady_client = "server-client"

    def __init__(self, programs: Path, port: int) -> None:
        raft = programs / "raft"
        self.members = Members(self.name, port, raft, [raft, "serve", "--history-revisions", HISTORY_REVISIONS])
        self._acknowledged: collections.Counter[bytes] = collections.Counter()
        self._watched: collections.Counter[bytes] = collections.Counter()
        self._watch_failure: Exception | None = None
        self._latencies: list[float] = []

    def start(self, load: Load) -> None:
        self.members.bootstrap()
        self.members.raft("put", "ready", "yes")
        spawn(self.steady_client, *self.members.command(
            "bench", "mixed", "--rate", 20, "--seconds", 86_400, "--keys", 1000, "--value-size", 2048, "--random-values",
            "--cas-ratio", 0.2, "--sessions", "--spread-reads"))
        threading.Thread(target=self._watch, args=[Watch(self._config(), b"ledger/")], daemon=True).start()
        writer = Client(self._config())
        load.repeat("puts of the ledger", lambda: self._timed_put(writer), pause=0.5)
        load.repeat("visits with a session and a watch", self._visit, pause=4)
        load.repeat("visits of etcd's gateway", self._visit_gateway, pause=4)

    def take_latencies(self) -> list[float]:
        taken, self._latencies = self._latencies, []
        return taken

    def transfer_leadership(self) -> None:
        self.members.raft("leader", "transfer")

    def pause_leader(self) -> None:
        leader = until("a leader", lambda: json.loads(self.members.raft("status", "-o", "json"))["leader"], TIMEOUT, 1)
        self.members.pause(leader)

    def kill_leader(self) -> None:
        self.members.raft("leader", "transfer", RESTARTED)
        self.members.kill_and_restart()

    def back_up(self) -> None:
        """Each member makes a snapshot for this, and purges its log."""
        for node in NODES:
            self.members.raft("snapshot", "save", "server.snapshot", "--replace", "--endpoint", self.members.cluster.address(node))

    def check_ledger(self) -> str:
        if code := stop(self.steady_client, signal.SIGINT):
            raise Failed(f"{self.steady_client} ended with {code}")
        client = Client(self._config())
        for key, count in self._acknowledged.items():
            entry = client.get(key)
            if not entry or (entry.version, entry.value) != (count, b"%d" % count):
                raise Failed(f"{key!r} has had {count} puts, but is: {entry}")
        until("the watch has seen every put", lambda: self._watch_failure or self._watched == self._acknowledged, TIMEOUT)
        if self._watch_failure:
            raise Failed(f"the watch has failed: {self._watch_failure}")
        until("all leases have expired", lambda: "leased/" not in self.members.raft("range", "leased/"), TIMEOUT, 1)
        return f"{self._acknowledged.total()} puts were applied once, and watched once and in order"

    def _config(self) -> Config:
        return Config.load(self.members.context, TIMEOUT)

    def _put(self, client: Client, key: bytes) -> None:
        client.put(key, b"%d" % (self._acknowledged[key] + 1))
        self._acknowledged[key] += 1

    def _timed_put(self, client: Client) -> None:
        began = time.monotonic()
        self._put(client, random.choice(STEADY_KEYS))
        self._latencies.append(time.monotonic() - began)

    def _watch(self, watch: Watch) -> None:
        try:
            for change in watch:
                self._watched[change.key] += 1
                if change.version != self._watched[change.key]:
                    raise Failed(f"{change} is change {self._watched[change.key]} of its key")
        except Exception as error:
            self._watch_failure = error

    def _visit(self) -> None:
        config = self._config()
        random.shuffle(config.endpoints)
        client = Client(config)
        with contextlib.closing(Watch(config, VISITOR_KEY)) as watch:
            self._put(client, VISITOR_KEY)
            # A watch may begin at a follower that has yet to apply the last visitor's put.
            while next(watch).version < self._acknowledged[VISITOR_KEY]:
                pass
        # One in ten leaves its session open, as a client that crashes does.
        if random.randrange(10):
            client.close()

    def _visit_gateway(self) -> None:
        """Leaves a key behind, whose lease expires."""
        with contextlib.suppress(*TRANSIENT_ERRORS), contextlib.closing(connect(self.members)) as connection:
            lease = call(connection, "/v3/lease/grant", {"TTL": 10})["ID"]
            put = {"key": encoded(f"leased/{lease}"), "value": encoded("here"), "lease": lease}
            call(connection, "/v3/kv/txn", {"success": [{"requestPut": put}]})
            keys = {"key": encoded("leased/"), "range_end": encoded("leased0")}
            call(connection, "/v3/kv/range", keys)
            post(connection, "/v3/watch", {"create_request": keys}).readline()
