"""The part `wan`: one member and one client in each of three zones, with the leader in A.

Every run has a new network and a new cluster, because a cluster's timers stay longer for a while after a cut.
"""
import abc
import collections
import contextlib
import itertools
import json
import re
import subprocess
import sys
import time
from pathlib import Path
from typing import Callable, Iterator, NamedTuple

from .network import ADDRESSES, ZONES, Network, check_requirements, three_zones
from .runner import Failed, Figures, Runner

CALLS = "put", "read", "localRead"
CALL_COUNT = 40
PROBES_PER_SECOND = 20
PROBE_SECONDS = 7
PROBE_COUNT = PROBES_PER_SECOND * PROBE_SECONDS
PROBE_TIMEOUT_SECONDS = 3
SECONDS_BEFORE_CUT = 2
# The last member catches up, and the leader records the timers that it derives from the round trips.
SETTLING_SECONDS = 3


class Put(NamedTuple):
    """The times are in seconds, and the first put starts at 0."""
    start: float
    wait: float
    is_acknowledged: bool


def node_id(zone: str) -> int:
    return ZONES.index(zone) + 1


class Store(abc.ABC):
    """The commands of one system. They run in the part's folder, which has the certificates."""

    @abc.abstractmethod
    def member(self, zone: str, data: str) -> str: ...

    @abc.abstractmethod
    def move_leader_to_a(self, run: Callable[[str], str]) -> None: ...

    @abc.abstractmethod
    def client(self, zone: str, call: str) -> str:
        """Makes CALL_COUNT calls, one at a time."""

    @abc.abstractmethod
    def median_milliseconds(self, client_output: str) -> float: ...

    @abc.abstractmethod
    def prober(self, zone: str) -> list[str]:
        """Puts at a fixed rate, and prints the history."""

    @abc.abstractmethod
    def steady_client(self, zone: str, rate: int, count: int) -> str:
        """Puts at a fixed rate with the system's own client."""

    @abc.abstractmethod
    def acknowledged_count(self, client_output: str) -> int: ...


class SwiftRaft(Store):
    """Its clients have the addresses of all members."""
    BENCH = "raft bench --context context.json --keys 1"

    def member(self, zone: str, data: str) -> str:
        node = node_id(zone)
        members = ",".join(f"{node_id(other)}={ADDRESSES[other]}:7001" for other in ZONES)
        return (f"raft serve --id {node} --cluster wan --zone {zone} --listen {ADDRESSES[zone]}:7001 --data {data} "
                f"--cert peer-{node}.pem --key peer-{node}-key.pem --ca ca.pem --bootstrap --members {members}")

    def move_leader_to_a(self, run: Callable[[str], str]) -> None:
        run("raft leader transfer 1 --context context.json")

    def client(self, zone: str, call: str) -> str:
        workload = {"put": "put", "read": "get", "localRead": "get --local"}[call]
        return f"{self.BENCH} {workload} --clients 1 --total {CALL_COUNT} -o json"

    def median_milliseconds(self, client_output: str) -> float:
        report = json.loads(client_output)
        if report["all"]["done"] != CALL_COUNT:
            raise Failed(f"only {report['all']['done']} of {CALL_COUNT} calls succeeded")
        return float(report["all"]["p50Nanoseconds"]) / 1e6

    def prober(self, zone: str) -> list[str]:
        return (f"{self.BENCH} put --sessions --clients 200 --rate {PROBES_PER_SECOND} --total {PROBE_COUNT} "
                f"--timeout {PROBE_TIMEOUT_SECONDS}s --history -").split()

    def steady_client(self, zone: str, rate: int, count: int) -> str:
        return f"{self.BENCH} put --sessions --clients 200 --rate {rate} --total {count} -o json"

    def acknowledged_count(self, client_output: str) -> int:
        return int(json.loads(client_output)["all"]["done"])


class Etcd(Store):
    """Its clients have the address of their zone's member, because they would not prefer it to the others."""
    CLIENT_TLS = "--cacert ca.pem --cert client-load.pem --key client-load-key.pem"

    def member(self, zone: str, data: str) -> str:
        host = f"https://{ADDRESSES[zone]}"
        files = f"peer-{node_id(zone)}"
        members = ",".join(f"{other}=https://{ADDRESSES[other]}:2380" for other in ZONES)
        return (f"etcd --name {zone} --data-dir {data} --initial-cluster {members} --log-level warn "
                f"--listen-peer-urls {host}:2380 --initial-advertise-peer-urls {host}:2380 "
                f"--listen-client-urls {host}:2379 --advertise-client-urls {host}:2379 --listen-client-http-urls {host}:2381 "
                f"--client-cert-auth --trusted-ca-file ca.pem --cert-file {files}.pem --key-file {files}-key.pem "
                f"--peer-client-cert-auth --peer-trusted-ca-file ca.pem --peer-cert-file {files}.pem --peer-key-file {files}-key.pem")

    def move_leader_to_a(self, run: Callable[[str], str]) -> None:
        control = f"etcdctl {self.CLIENT_TLS} --endpoints {ADDRESSES['A']}:2379"
        status = json.loads(run(f"{control} endpoint status -w json"))[0]["Status"]
        member = status["header"]["member_id"]
        if status.get("leader") != member:
            run(f"{control},{ADDRESSES['B']}:2379 move-leader {member:x}")

    def client(self, zone: str, call: str) -> str:
        workload = {"put": "put --key-size 16 --val-size 128", "read": "range key", "localRead": "range key --consistency s"}[call]
        return f"benchmark {self.CLIENT_TLS} --endpoints https://{ADDRESSES[zone]}:2379 --precise {workload} --total {CALL_COUNT}"

    def median_milliseconds(self, client_output: str) -> float:
        median = re.search(r"50% in (\S+)", client_output)
        if not median or "Error distribution" in client_output:
            raise Failed(f"etcd's load generator failed: {client_output[-500:]}")
        return float(median[1]) * 1000

    def prober(self, zone: str) -> list[str]:
        script = Path(__file__).parent / "probe_etcd.py"
        return [sys.executable, str(script), f"{ADDRESSES[zone]}:2381", *map(str, (PROBES_PER_SECOND, PROBE_SECONDS, PROBE_TIMEOUT_SECONDS))]

    def steady_client(self, zone: str, rate: int, count: int) -> str:
        return (f"benchmark {self.CLIENT_TLS} --endpoints https://{ADDRESSES[zone]}:2379 --clients 200 "
                f"put --key-size 16 --val-size 128 --rate {rate} --total {count}")

    def acknowledged_count(self, client_output: str) -> int:
        """Its histogram has only the calls that succeeded."""
        counts = re.findall(r"^ +[0-9.]+ \[([0-9]+)\]", client_output, re.M)
        if not counts:
            raise Failed(f"etcd's load generator failed: {client_output[-500:]}")
        return sum(map(int, counts))


def make_certificates(runner: Runner) -> None:
    """Both systems use them."""
    issue = ["raft", "cert", "issue", "--cluster", "wan", "--role"]
    runner.output("raft", "cert", "ca")
    for zone in ZONES:
        runner.output(*issue, "peer", "--name", node_id(zone), "--host", ADDRESSES[zone])
    context: Figures = {"cluster": "wan", "endpoints": [f"{address}:7001" for address in ADDRESSES.values()], "ca": "ca.pem"}
    for role in "client", "admin":
        runner.output(*issue, role, "--name", "load")
        context[role] = {"certificate": f"{role}-load.pem", "key": f"{role}-load-key.pem"}
    (runner.folder / "context.json").write_text(json.dumps(context))


def installed_stores(runner: Runner) -> tuple[dict[str, Store], Figures]:
    """Returns them by name, and the peer's version for the results."""
    if not runner.has_peer("etcd", "etcdctl", "benchmark"):
        return {"ours": SwiftRaft()}, {}
    return {"ours": SwiftRaft(), "etcd": Etcd()}, {"etcdVersion": runner.version("etcd")}


def probed_puts(history: str) -> list[Put]:
    calls = [json.loads(line) for line in history.splitlines() if line.startswith("{")]
    if len(calls) != PROBE_COUNT:
        raise Failed(f"the history has {len(calls)} of {PROBE_COUNT} puts")
    first = min(call["call_ns"] for call in calls)
    puts = []
    for call in calls:
        wait = (call["return_ns"] - call["call_ns"]) / 1e9 if call.get("return_ns") else PROBE_TIMEOUT_SECONDS
        puts.append(Put(round((call["call_ns"] - first) / 1e9, 3), round(wait, 3), call["out"] == "ok"))
    return puts


def longest_gap_milliseconds(puts: list[Put]) -> float:
    """The longest time without an acknowledged put."""
    times = sorted((put.start + put.wait) * 1000 for put in puts if put.is_acknowledged)
    if not times or times[-1] - times[0] < (PROBE_SECONDS - 1) * 1000:
        raise Failed(f"puts did not succeed both before the cut and {PROBE_SECONDS - SECONDS_BEFORE_CUT} s after it")
    return float(round(max(later - earlier for earlier, later in itertools.pairwise(times))))


class Run:
    """One cluster. Its processes end with `processes`."""

    def __init__(self, store: Store, network: Network, processes: contextlib.ExitStack, name: str):
        self.store = store
        self.network = network
        self.runner = network.runner
        self.processes = processes
        self.name = name
        self.members: dict[str, subprocess.Popen[str]] = {}

    @staticmethod
    @contextlib.contextmanager
    def started(store: Store, network: Network, name: str) -> Iterator["Run"]:
        """Shows the members' logs after a failure."""
        with contextlib.ExitStack() as processes:
            run = Run(store, network, processes, name)
            try:
                run.start()
                yield run
            except Failed:
                run.print_logs()
                raise

    def start_member(self, zone: str) -> None:
        data = f"{self.name}-{zone}"
        log = self.processes.enter_context((self.runner.folder / f"{data}.log").open("a"))
        command = self.store.member(zone, data).split()
        self.members[zone] = self.processes.enter_context(self.runner.process(*self.network.enter(zone), *command, errors=log))

    def stop_member(self, zone: str) -> None:
        self.members[zone].terminate()
        self.members[zone].wait()

    def print_logs(self) -> None:
        for log in sorted(self.runner.folder.glob(f"{self.name}-*.log")):
            lines = log.read_text(errors="replace").splitlines()
            print(f"The end of {log.name}:", *lines[-10:], sep="\n", file=sys.stderr)

    def start(self) -> None:
        """C starts last, so that it never leads: the timers would stay longer after that."""
        self.start_member("A")
        self.start_member("B")
        self.store.move_leader_to_a(lambda command: self.runner.output(*self.network.enter("A"), *command.split()))
        self.start_member("C")
        time.sleep(SETTLING_SECONDS)

    def latencies(self, call: str) -> dict[str, float]:
        """The clients of all zones run at the same time."""
        with contextlib.ExitStack() as clients:
            outputs = {}
            for zone in ZONES:
                command = self.store.client(zone, call).split()
                outputs[zone] = clients.enter_context(self.runner.start(*self.network.enter(zone), *command))
            return {zone: self.store.median_milliseconds(output.read()) for zone, output in outputs.items()}

    def puts_around_cut(self) -> dict[str, list[Put]]:
        """Cuts off the leader's zone, and returns the puts of the others."""
        with contextlib.ExitStack() as probers:
            outputs = {}
            for zone in "B", "C":
                outputs[zone] = probers.enter_context(self.runner.start(*self.network.enter(zone), *self.store.prober(zone)))
            time.sleep(SECONDS_BEFORE_CUT)
            self.network.cut_off("A")
            return {zone: probed_puts(output.read()) for zone, output in outputs.items()}


def wan(runner: Runner) -> Figures:
    check_requirements()
    make_certificates(runner)
    stores, figures = installed_stores(runner)
    for name in stores:
        figures[name] = {row: collections.defaultdict(list) for row in (*CALLS, "outage")}

    failovers = collections.defaultdict(list)
    for number, name in itertools.product(range(1, runner.rounds + 1), stores):
        print(f"three zones, run {number}: {name}", file=sys.stderr)
        with three_zones(runner) as network, Run.started(stores[name], network, f"{name}-{number}") as run:
            rows = {call: run.latencies(call) for call in CALLS}
            puts = run.puts_around_cut()
            rows["outage"] = {zone: longest_gap_milliseconds(puts[zone]) for zone in puts}
        failovers[name].append(puts["B"])
        for row, by_zone in rows.items():
            for zone, milliseconds in by_zone.items():
                figures[name][row][zone].append(milliseconds)
    # The picture shows the run with the median outage.
    for name, runs in failovers.items():
        figures[name]["failover"] = sorted(runs, key=longest_gap_milliseconds)[len(runs) // 2]
    return figures
