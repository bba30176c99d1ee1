"""The service of actors: its clients, its maintenance and its ledger. The program is Tests/Programs/ActorCampaign."""
import contextlib
import dataclasses
import json
import random
import threading
import time
import uuid
from pathlib import Path
from typing import NamedTuple

from cluster import Failed, children, run, spawn, tail, until
from soak.load import TRANSIENT_ERRORS, Load, call, connect, post
from soak.members import NODES, PAUSE, TIMEOUT, Members, require_running

ACTOR_COUNT = 2000
GROUP_COUNT = 32
MAXIMUM_TIMER_MILLISECONDS = 5000
# A host's disk and the index of its log grow until the log reaches its limit. This load would need ten hours for the default.
MAXIMUM_LOG_BYTES = 2 << 20


class Call(NamedTuple):
    """A line that `ActorCampaign load` prints. A read has the token 0. The last four are the actor's state after the call."""
    actor: int
    start_microseconds: int
    end_microseconds: int
    token: int
    timer_delay: int
    message_count: int
    token_sum: int
    pending_timer_count: int
    fired_sum: int


def parse(lines: str) -> list[Call]:
    return [Call(*map(int, line.split())) for line in lines.splitlines()]


@dataclasses.dataclass
class Totals:
    """Tokens are random, so equal sums mean that each message and each timer has counted once."""
    message_count: int = 0
    token_sum: int = 0
    fired_sum: int = 0


class Service:
    """The ledger has the totals that each actor must have once all its timers have fired."""

    name = "actors"
    steady_client = "actors-client"

    def __init__(self, programs: Path, port: int) -> None:
        self._program = programs / "ActorCampaign"
        serve: list[object] = ["env", f"CAMPAIGN_LOG_BYTES={MAXIMUM_LOG_BYTES}", self._program, "serve"]
        self.members = Members(self.name, port, programs / "raft", serve)
        self._ledger = [Totals() for _ in range(ACTOR_COUNT)]
        self._ledger_lock = threading.Lock()
        self._read_bytes = 0

    def start(self, load: Load) -> None:
        self.members.bootstrap()
        self._await_sound_groups()
        self._record(self._sweep("fill", ACTOR_COUNT, tasks=16))
        spawn(self.steady_client, *self._load("mix", ACTOR_COUNT, tasks=4), "--pause", 1000, "--stop-file", "actors.stop", output=".out")
        load.repeat("visits of a Swift client", lambda: self._record(self._sweep("fill", 16, tasks=2)), pause=20)
        load.repeat("visits with a query and a stream", self._visit_http, pause=4)
        # Hosts keep an idempotency key for a day, so these are rare.
        load.repeat("messages with an idempotency key", self._send_keyed, pause=20)

    def take_latencies(self) -> list[float]:
        """Also records the steady client's new calls in the ledger."""
        with open(self.steady_client + ".out", "rb") as file:
            file.seek(self._read_bytes)
            written = file.read()
        whole_lines = written[:written.rfind(b"\n") + 1]
        self._read_bytes += len(whole_lines)
        calls = parse(whole_lines.decode())
        self._record(calls)
        return [(made.end_microseconds - made.start_microseconds) / 1e6 for made in calls if made.token]

    def transfer_leadership(self) -> None:
        host = random.choice(NODES)
        self.members.raft("group", "drain", host)
        time.sleep(PAUSE)
        self.members.raft("group", "drain", host, "--end")

    def pause_leader(self) -> None:
        """Every host leads some groups."""
        self.members.pause(random.choice(NODES))

    def kill_leader(self) -> None:
        self.members.kill_and_restart()
        self._await_sound_groups()

    def back_up(self) -> None:
        """Each host makes snapshots for this. Without them, its groups would need this load's entries for days."""
        for host in NODES:
            self.members.raft("group", "backup", "--on", host)

    def check_ledger(self) -> str:
        Path("actors.stop").touch()
        if code := children[self.steady_client].wait():
            raise Failed(f"{self.steady_client} ended with {code}:\n{tail(self.steady_client)}")
        self.take_latencies()
        for read in until("all timers have fired", self._read_settled_actors, TIMEOUT, MAXIMUM_TIMER_MILLISECONDS / 1000):
            if Totals(read.message_count, read.token_sum, read.fired_sum) != self._ledger[read.actor]:
                raise Failed(f"the ledger has {self._ledger[read.actor]}, but the actor has {read}")
        return f"{sum(totals.message_count for totals in self._ledger)} messages and their timers were applied once"

    def _read_settled_actors(self) -> list[Call]:
        """Returns nothing while a timer is pending."""
        reads = self._sweep("scan", ACTOR_COUNT, tasks=16)
        if sorted(read.actor for read in reads) != list(range(ACTOR_COUNT)):
            raise Failed("the scan has not read each actor once")
        return [] if any(read.pending_timer_count > 0 for read in reads) else reads

    def _await_sound_groups(self) -> None:
        def are_sound() -> bool:
            for node in NODES:
                require_running(self.members.label(node))
            groups = json.loads(self.members.raft("group", "list", "-o", "json"))["groups"]
            return sum(not group["problem"] and len(group["voters"]) == len(NODES) for group in groups) == GROUP_COUNT
        until("all groups are sound", are_sound, TIMEOUT, 2)

    def _load(self, mode: str, actor_count: int, tasks: int) -> list[object]:
        return ["env", f"RAFT_CONTEXT={self.members.context}", self._program, "load", mode, "--actors", actor_count,
                "--tasks", tasks, "--delay", MAXIMUM_TIMER_MILLISECONDS, "--timeout", TIMEOUT]

    def _sweep(self, mode: str, actor_count: int, tasks: int) -> list[Call]:
        return parse(run(*self._load(mode, actor_count, tasks)))

    def _record(self, calls: list[Call]) -> None:
        for made in calls:
            if made.token:
                self._record_message(made.actor, made.token, sets_timer=made.timer_delay > 0)

    def _record_message(self, actor: int, token: int, sets_timer: bool) -> None:
        with self._ledger_lock:
            totals = self._ledger[actor]
            totals.message_count += 1
            totals.token_sum += token
            if sets_timer:
                totals.fired_sum += token

    def _visit_http(self) -> None:
        path = f"/actors/tally/{random.randrange(ACTOR_COUNT)}/look"
        with contextlib.suppress(*TRANSIENT_ERRORS), contextlib.closing(connect(self.members)) as connection:
            call(connection, path, {})
            post(connection, path, {}, {"Accept": "text/event-stream"}).readline()

    def _send_keyed(self) -> None:
        actor = random.randrange(ACTOR_COUNT)
        token = random.randrange(1, 1 << 36)
        headers = {"Idempotency-Key": str(uuid.uuid4())}

        def attempt() -> object:
            with contextlib.closing(connect(self.members)) as connection:
                return call(connection, f"/actors/tally/{actor}/add", {"token": token, "delay": 0}, headers)

        for _ in range(2):  # The repetition must not count.
            until("a reply over HTTP", attempt, TIMEOUT, 1, TRANSIENT_ERRORS)
        self._record_message(actor, token, sets_timer=False)
