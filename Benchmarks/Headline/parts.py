"""The parts of Benchmarks/measure. Each runs benchmarks, and returns what the pages need. It leaves out the peers that are missing."""
import collections
import json
import shutil
import sys
from pathlib import Path
from typing import Callable, NamedTuple

from .runner import Figures, Runner, Skipped, path_of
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
    library = runner.folder / "count_allocations.so"
    runner.output("cc", "-O2", "-shared", "-fPIC", HERE / "count_allocations.c", "-o", library)
    total = runner.folder / "allocations"
    total.write_bytes(bytes(8))

    def allocation_count() -> int:
        return int.from_bytes(total.read_bytes(), sys.byteorder)

    counter = SystemCallCounter(runner)
    runs = collections.defaultdict(list)
    for _ in range(runner.rounds):
        with counter.start("env", f"LD_PRELOAD={library}", "actor-benchmark", "calls", runner.seconds, "1024,1",
                           ALLOCATION_COUNT_FILE=str(total), GROUP_COUNT="32") as output:
            next_line(output)
            before = allocation_count()
            busy = json.loads(next_line(output))
            runs["allocations"].append((allocation_count() - before) / busy["count"])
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


class VoteLoad(NamedTuple):
    options: str
    # hashicorp/raft has neither forwarding nor sessions, and the tuning steps are ours.
    runs_on_peer: bool = False


VOTE_LOADS = {
    "leader": VoteLoad("--clients 1024", runs_on_peer=True),
    "spread": VoteLoad("--clients 1024 --spread"),
    "sessions": VoteLoad("--clients 1024 --spread --sessions"),
    "large": VoteLoad("--clients 64 --value-size 65536", runs_on_peer=True),
    "alone": VoteLoad("--clients 1", runs_on_peer=True),
    "step1": VoteLoad("--clients 1024 --tuning 1"),
    "step2": VoteLoad("--clients 1024 --tuning 2"),
    "step3": VoteLoad("--clients 1024 --tuning 3"),
}


def library(runner: Runner) -> Figures:
    """The manual's vote counter on both libraries. Every run has a new cluster."""
    data = runner.folder / "votes"

    def rate(program: list[str], load: VoteLoad) -> float:
        output = runner.benchmark(*program, *load.options.split(), "--seconds", runner.seconds, "--data", data)
        shutil.rmtree(data)
        return float(json.loads(output.splitlines()[-1])["commandsPerSecond"])

    def system_calls_per_write(program: list[str]) -> float:
        counter = SystemCallCounter(runner)
        with counter.start(*program, "--clients", 1, "--seconds", min(runner.seconds, 2), "--data", data) as output:
            next_line(output)
            result = json.loads(counter.count_until_next_line(output))
        shutil.rmtree(data)
        return counter.total() / int(result["count"])

    figures: Figures = {}
    programs = {"ours": ["vote-benchmark"]}
    if runner.has_peer("hashicorp"):
        programs["hashicorp"] = ["hashicorp", "--votes"]
        figures["hashicorpVersion"] = runner.version("hashicorp")
    for name in programs:
        figures[name] = collections.defaultdict(list)
    counts_calls = can_count()
    if not counts_calls:
        print("system calls are not counted: that needs perf and root", file=sys.stderr)

    for _ in range(runner.rounds):
        for row, load in VOTE_LOADS.items():
            for name, program in programs.items():
                if name == "ours" or load.runs_on_peer:
                    figures[name][row].append(rate(program, load))
        if counts_calls:
            for name, program in programs.items():
                figures[name]["systemCalls"].append(system_calls_per_write(program))
    return figures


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
    for name, program in [("hashicorp/raft", "hashicorp"), ("dragonboat", "dragonboat")]:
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
    "actors": Part(actors, ["actor-benchmark"], seconds=8),
    "server": Part(server, ["raft-benchmark"]),
    "failover": Part(failover, ["raft-benchmark"]),
    "wan": Part(wan, []),
    "counts": Part(counts, ["actor-benchmark"], seconds=8),
    "http": Part(http, ["ActorCampaign"]),
    "durable": Part(durable, ["raft-benchmark"]),
    "memory": Part(memory, ["raft-benchmark"]),
}
