"""The parts of Benchmarks/measure. Each runs benchmarks, and returns what the pages need. It leaves out the peers that are missing."""
import collections
import json
import os
import shutil
import sys
from pathlib import Path
from typing import Callable, Iterator, NamedTuple

from .allocations import AllocationCounter
from .overload import overload
from .restarts import restarts
from .runner import Figures, Runner, Skipped, path_of
from .service import service
from .snapshots import snapshots
from .system_calls import SystemCallCounter, can_count, next_line
from .wan import wan

HERE = Path(__file__).parent


def raft_benchmark(runner: Runner, *words: object) -> Figures:
    report: Figures = json.loads(runner.benchmark("raft-benchmark", *words, "-o", "json"))
    return report


def actors(runner: Runner) -> Figures:
    def calls(group_count: int, callers: str) -> list[Figures]:
        output = runner.benchmark("actor-benchmark", "calls", runner.seconds, callers, GROUP_COUNT=str(group_count))
        return [json.loads(line) for line in output.splitlines() if line.startswith("{")]

    has_nats = runner.has_peer("nats", "nats-server")
    runs = collections.defaultdict(list)
    for number in range(runner.rounds):
        many, alone = calls(32, "1024,1")
        runs["rate32"].append(many["rate"])
        runs["time32"].append(many["microseconds"])
        runs["alone"].append(alone["rate"])
        if has_nats:
            nats = json.loads(runner.benchmark("nats", "--clients", 1024, "--seconds", runner.seconds, "--data", f"nats-{number}"))
            runs["natsRate"].append(nats["increments"])
            runs["natsTime"].append(nats["incrementTime"])
            runs["natsAlone"].append(nats["oneCaller"])
        few = calls(6, "1024")[0]
        runs["rate6"].append(few["rate"])
        runs["time6"].append(few["microseconds"])
    figures: Figures = dict(runs)
    if has_nats:
        figures["natsVersion"] = runner.version("nats-server")
    return figures


def counts(runner: Runner) -> Figures:
    """Counting slows the programs a little, so these runs are apart from those for rates."""
    if not shutil.which("cc") or not can_count():
        raise Skipped("it needs cc, and perf with the right to count system calls; install gcc and linux-perf, and run it as root")
    allocations = AllocationCounter(runner)
    counter = SystemCallCounter(runner)
    runs = collections.defaultdict(list)
    for _ in range(runner.rounds):
        with counter.start(*allocations.prefix, "actor-benchmark", "calls", runner.seconds, "1024,1", GROUP_COUNT="32") as output:
            next_line(output)
            before = allocations.total()
            busy = json.loads(next_line(output))
            runs["allocations"].append((allocations.total() - before) / busy["count"])
            next_line(output)
            alone = json.loads(counter.count_until_next_line(output))
        runs["systemCalls"].append(counter.total() / alone["count"])
    return runs


def http(runner: Runner) -> Figures:
    count = 300 if runner.is_trial else 4000
    table = runner.benchmark(HERE.parent / "http-cost", Path(path_of("ActorCampaign")).parent, count)
    return {"messageCount": count, "table": [line for line in table.splitlines() if line.startswith("|")]}


def server(runner: Runner) -> Figures:
    def runs(series: Figures) -> Figures:
        def column(load: str, field: str) -> list[float]:
            return [run[field] for run in series[load] if field in run]

        return {"puts": column("many", "perSecond"), "p50": column("many", "p50Milliseconds"), "p99": column("many", "p99Milliseconds"),
                "time": column("many", "cpuMicroseconds"), "bytes": column("many", "writtenBytes"),
                "alone": column("alone", "p50Milliseconds"), "reads": column("reads", "perSecond")}

    has_etcd = runner.has_peer("etcd", "benchmark")
    options = ["--raft", path_of("raft"), "--seconds", runner.seconds, "--passes", runner.rounds]
    options += ["--keys", 1000 if runner.is_trial else 100_000]
    if has_etcd:
        options += ["--etcd", path_of("etcd"), "--etcd-benchmark", path_of("benchmark")]
    report = raft_benchmark(runner, "steady", *options)
    for failure in report["failures"]:
        print(failure, file=sys.stderr)

    own = report["series"][0]
    cluster = report["clusters"][0]
    figures: Figures = {
        "ownClient": runs(own), "failedCalls": sum(run["failedCount"] for run in own["many"] + own["alone"] + own["reads"]),
        "failedSteps": len(report["failures"]), "elections": cluster["electionCount"], "anonymousMebibytes": cluster["anonymousMebibytes"]}
    if has_etcd:
        figures["etcdVersion"] = runner.version("etcd")
        figures["etcdClient"] = runs(report["series"][1])
        figures["etcd"] = runs(report["series"][2])
    return figures


def failover(runner: Runner) -> Figures:
    losses = 3 * runner.rounds
    report = raft_benchmark(runner, "failover", "--raft", path_of("raft"), "--default-timers", "--kills", losses, "--stops", losses,
                            "--starts", runner.rounds, "--idle", runner.seconds)
    return {name: report[name] for name in ("killed", "stopped", "started", "idle")}


PEER_ORDERS = {"dragonboat": "--clients 1024 --orders --sessions", "hashicorp": "--clients 1024 --orders"}
# The options of each load of the vote counter, by program. The peers' callers are always at the leader.
VOTE_LOADS = {
    # hashicorp/raft has no sessions, so it does not apply a repeated write once.
    "once": {"vote-benchmark": "--clients 1024 --spread", "dragonboat": "--clients 1024 --sessions", "hashicorp": "--clients 1024"},
    "propose": {"vote-benchmark": "--clients 1024 --call propose", "dragonboat": "--clients 1024", "hashicorp": "--clients 1024"},
    "alone": dict.fromkeys(["vote-benchmark", "dragonboat", "hashicorp"], "--clients 1"),
    # The VerifyLeader of hashicorp/raft also counts the answer to a heartbeat that was sent before the call.
    "query": {"vote-benchmark": "--clients 1 --call query", "dragonboat": "--clients 1 --queries"},
    "large": dict.fromkeys(["vote-benchmark", "dragonboat", "hashicorp"], "--clients 64 --value-size 65536"),
    "untuned": {"vote-benchmark": "--clients 1024", "dragonboat": "--clients 1024 --sessions", "hashicorp": "--clients 1024"},
    "orders": {"vote-benchmark": "--clients 1024 --orders codable", **PEER_ORDERS},
    "generated": {"vote-benchmark": "--clients 1024 --orders generated", **PEER_ORDERS},
}
# The libraries' names by program.
PEER_LIBRARIES = {"hashicorp": "hashicorp/raft", "dragonboat": "dragonboat"}


class VoteRunner:
    """Runs the vote counter. Every run has a new cluster."""

    def __init__(self, runner: Runner):
        self.runner = runner
        self.data = runner.folder / "votes"

    def command(self, program: str, load: str, seconds: int) -> list[object]:
        machine = ["--votes"] if program in PEER_LIBRARIES else []
        return [program, *machine, *VOTE_LOADS[load][program].split(), "--seconds", seconds, "--data", self.data]

    def reports(self, programs: list[str]) -> Iterator[tuple[str, str, Figures]]:
        """Yields program, load and report for one round. Loads with the same options share a run."""
        reports: dict[tuple[str, str], Figures] = {}
        for load, options in VOTE_LOADS.items():
            for program in programs:
                if program not in options:
                    continue
                run = program, options[program]
                if run not in reports:
                    output = self.runner.benchmark(*self.command(program, load, self.runner.seconds))
                    shutil.rmtree(self.data)
                    reports[run] = json.loads(output.splitlines()[-1])
                yield program, load, reports[run]

    def own_allocations_per_write(self, counter: AllocationCounter) -> float:
        os.sync()
        with self.runner.start(*counter.prefix, *self.command("vote-benchmark", "once", self.runner.seconds)) as output:
            # The program prints nothing if it fails, and `start` then raises its error.
            output.readline()
            before = counter.total()
            report = output.readline()
            allocation_count = counter.total() - before
        shutil.rmtree(self.data)
        return allocation_count / int(json.loads(report)["count"])

    def system_calls_per_write(self, program: str) -> float:
        counter = SystemCallCounter(self.runner)
        with counter.start(*self.command(program, "alone", min(self.runner.seconds, 2))) as output:
            next_line(output)
            report = json.loads(counter.count_until_next_line(output))
        shutil.rmtree(self.data)
        return counter.total() / int(report["count"])


def library(runner: Runner) -> Figures:
    """The manual's vote counter on all libraries. Counting from outside slows a program, so it has runs apart from those for rates."""
    peers = [program for program in PEER_LIBRARIES if runner.has_peer(program)]
    programs = ["vote-benchmark", *peers]
    allocations = AllocationCounter(runner) if shutil.which("cc") else None
    if not allocations:
        print("allocations are not counted: that needs cc", file=sys.stderr)
    counts_calls = can_count()
    if not counts_calls:
        print("system calls are not counted: that needs perf and root", file=sys.stderr)

    votes = VoteRunner(runner)
    runs: dict[str, Figures] = {program: collections.defaultdict(list) for program in programs}
    for _ in range(runner.rounds):
        for program, load, report in votes.reports(programs):
            runs[program][load].append(report["commandsPerSecond"])
            if load in ("orders", "generated"):
                runs[program][f"{load}Time"].append(report["cpuMicroseconds"])
            if load == "once":
                runs[program]["time"].append(report["cpuMicroseconds"])
                # Go does not use malloc, and always counts its own allocations.
                if program in peers:
                    runs[program]["allocations"].append(report["allocations"])
        if allocations:
            runs["vote-benchmark"]["allocations"].append(votes.own_allocations_per_write(allocations))
        if counts_calls:
            for program in programs:
                runs[program]["systemCalls"].append(votes.system_calls_per_write(program))
    return {"ours": runs["vote-benchmark"],
            "peers": {PEER_LIBRARIES[peer]: {"version": runner.version(peer), **runs[peer]} for peer in peers}}


def bare_rates(runner: Runner, rate: str, *words: object) -> Figures:
    """Returns the lowest, the median and the highest rate, by the number of callers and by library."""
    def spread(figures: Figures, median: str) -> list[float]:
        return sorted(figures["rateRange"] + [figures[median]])

    report = raft_benchmark(runner, *words, "--callers", "pool", "--clients", "1,1024", "--seconds", runner.seconds,
                            "--rounds", runner.rounds)
    rates = {}
    for series in report["series"]:
        peers = {peer["name"]: spread(peer, "commandsPerSecond") for peer in series["peers"]}
        rates[str(series["clients"])] = {"swift-raft": spread(series, rate)} | peers
    return rates


def durable(runner: Runner) -> Figures:
    peers = []
    for program, name in PEER_LIBRARIES.items():
        if runner.has_peer(program):
            peers += ["--peer", f"{name} {runner.version(program)}={path_of(program)}"]
    return bare_rates(runner, "callsPerSecond", "durable", "--work", "write", *peers)


def memory(runner: Runner) -> Figures:
    peers = ["--openraft", path_of("openraft")] if runner.has_peer("openraft") else []
    return bare_rates(runner, "commandsPerSecond", "cluster", "--operations", 20_000, *peers)


class Part(NamedTuple):
    measure: Callable[[Runner], Figures]
    # Ours, besides `raft`.
    programs: list[str]
    # The length of a run. Actor hosts warm up for half of it, and need a few seconds to spread their leaders.
    seconds: int = 5


PARTS = {
    "library": Part(library, ["vote-benchmark"]),
    "overload": Part(overload, ["vote-benchmark"]),
    "snapshots": Part(snapshots, ["vote-benchmark"]),
    "service": Part(service, ["SchedulerExample"]),
    "actors": Part(actors, ["actor-benchmark"], seconds=8),
    "server": Part(server, ["raft-benchmark"]),
    "failover": Part(failover, ["raft-benchmark"]),
    "wan": Part(wan, []),
    "restarts": Part(restarts, []),
    "counts": Part(counts, ["actor-benchmark"], seconds=8),
    "http": Part(http, ["ActorCampaign"]),
    "durable": Part(durable, ["raft-benchmark"]),
    "memory": Part(memory, ["raft-benchmark"]),
}
