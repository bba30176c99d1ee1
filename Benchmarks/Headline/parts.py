"""The parts of Benchmarks/measure. Each runs benchmarks, and returns what the pages need. A list of numbers has one for each run."""
import collections, contextlib, json, os, re, signal, subprocess, sys, threading
from pathlib import Path
from shutil import which
from typing import Callable, Iterator, NamedTuple, TextIO

HERE = Path(__file__).parent
MAXIMUM_PROGRAM_SECONDS = 600


class Failed(Exception): pass


class Runner:
    """Runs programs in the temporary folder of one part."""

    def __init__(self, folder: Path, is_trial: bool):
        self.folder = folder
        self.is_trial = is_trial
        self.seconds = 1 if is_trial else 8
        self.rounds = 1 if is_trial else 3

    @contextlib.contextmanager
    def start(self, *words: object, **variables: str) -> Iterator[TextIO]:
        """Yields the program's output. Kills the servers that it leaves behind, because they would disturb the next run."""
        command = [str(word) for word in words]
        print("$", *command, file=sys.stderr)
        os.sync()
        process = subprocess.Popen(command, cwd=self.folder, env=os.environ | {"TMPDIR": str(self.folder)} | variables,
                                   stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, start_new_session=True)
        deadline = threading.Timer(MAXIMUM_PROGRAM_SECONDS, kill_session, [process.pid])
        deadline.start()
        try:
            yield process.stdout
            if process.wait() != 0: raise Failed(f"{command[0]} exited with code {process.returncode}")
        finally:
            deadline.cancel()
            kill_session(process.pid)
            process.wait()

    def output(self, *words: object, **variables: str) -> str:
        with self.start(*words, **variables) as output: return output.read()

    def benchmark(self, *words: object) -> dict: return json.loads(self.output("raft-benchmark", *words, "-o", "json"))

    def version(self, program: str) -> str: return re.search(r"\d+\.\d+\.\d+", self.output(program, "--version"))[0]


def kill_session(session: int) -> None:
    """Killing the process group would not do: Foundation gives each child a group of its own."""
    for process in map(int, filter(str.isdigit, os.listdir("/proc"))):
        with contextlib.suppress(ProcessLookupError):
            if os.getsid(process) == session: os.kill(process, signal.SIGKILL)


def actors(runner: Runner) -> dict:
    def calls(group_count: int, callers: str) -> list[dict]:
        output = runner.output("actor-benchmark", "calls", runner.seconds, callers, GROUP_COUNT=str(group_count))
        return [json.loads(line) for line in output.splitlines() if line.startswith("{")]

    runs = collections.defaultdict(list)
    for number in range(runner.rounds):
        many, alone = calls(32, "1024,1")
        nats = json.loads(runner.output("nats", "--clients", 1024, "--seconds", runner.seconds, "--data", f"nats-{number}"))
        few = calls(6, "1024")[0]
        found = {"rate32": many["rate"], "time32": many["microseconds"], "alone": alone["rate"],
                 "rate6": few["rate"], "time6": few["microseconds"],
                 "natsRate": nats["increments"], "natsTime": nats["incrementTime"], "natsAlone": nats["oneCaller"]}
        for name, value in found.items(): runs[name].append(value)
    return {"natsVersion": runner.version("nats-server"), **runs}


def counts(runner: Runner) -> dict:
    """Counting slows the programs a little, so these runs are apart from those for rates."""
    library = runner.folder / "count_allocations.so"
    runner.output("cc", "-O2", "-shared", "-fPIC", HERE / "count_allocations.c", "-o", library)
    total = runner.folder / "allocations"
    total.write_bytes(bytes(8))
    control = runner.folder / "control"
    os.mkfifo(control)
    report = runner.folder / "system-calls"

    def allocation_count() -> int: return int.from_bytes(total.read_bytes(), sys.byteorder)

    def next_line(output: TextIO) -> str:
        if line := output.readline(): return line
        raise Failed("perf or actor-benchmark has ended early; perf needs root to count system calls")

    runs = collections.defaultdict(list)
    for _ in range(runner.rounds):
        # strace would slow the hosts so much that they made other calls.
        with control.open("r+b", buffering=0) as perf, runner.start(
                "perf", "stat", "-e", "raw_syscalls:sys_enter", "-x,", "-o", report, "--delay=-1", f"--control=fifo:{control}",
                "env", f"LD_PRELOAD={library}", "actor-benchmark", "calls", runner.seconds, "1024,1",
                ALLOCATION_COUNT_FILE=str(total), GROUP_COUNT="32") as output:
            next_line(output)
            before = allocation_count()
            busy = json.loads(next_line(output))
            runs["allocations"].append((allocation_count() - before) / busy["count"])
            next_line(output)
            perf.write(b"enable\n")
            alone = json.loads(next_line(output))
            perf.write(b"disable\n")
        runs["systemCalls"].append(int(re.search(r"^(\d+),", report.read_text(), re.M)[1]) / alone["count"])
    return runs


def http(runner: Runner) -> dict:
    count = 300 if runner.is_trial else 4000
    table = runner.output(HERE.parent / "http-cost", Path(which("ActorCampaign")).parent, count)
    return {"messageCount": count, "table": [line for line in table.splitlines() if line.startswith("|")]}


def server(runner: Runner) -> dict:
    report = runner.benchmark("steady", "--raft", which("raft"), "--etcd", which("etcd"), "--etcd-benchmark", which("benchmark"),
                              "--seconds", runner.seconds, "--passes", runner.rounds, "--keys", 1000 if runner.is_trial else 100_000)
    for failure in report["failures"]: print(failure, file=sys.stderr)

    def runs(series: dict) -> dict:
        def column(load: str, field: str) -> list[float]: return [run[field] for run in series[load] if field in run]
        return {"puts": column("many", "perSecond"), "p50": column("many", "p50Milliseconds"), "p99": column("many", "p99Milliseconds"),
                "time": column("many", "cpuMicroseconds"), "bytes": column("many", "writtenBytes"),
                "alone": column("alone", "p50Milliseconds"), "reads": column("reads", "perSecond")}

    own, etcd_client, etcd = report["series"]
    return {"etcdVersion": runner.version("etcd"), "ownClient": runs(own), "etcdClient": runs(etcd_client), "etcd": runs(etcd),
            "failedCalls": sum(run["failedCount"] for run in own["many"] + own["alone"] + own["reads"]),
            "failedSteps": len(report["failures"]), "elections": report["clusters"][0]["electionCount"],
            "anonymousMebibytes": report["clusters"][0]["anonymousMebibytes"]}


def failover(runner: Runner) -> dict:
    report = runner.benchmark("failover", "--raft", which("raft"), "--kills", 3 * runner.rounds, "--stops", runner.rounds,
                              "--starts", runner.rounds, "--idle", runner.seconds)
    return {name: report[name] for name in ("killed", "stopped", "started", "idle")}


def library(runner: Runner, rate: str, *words: object) -> dict:
    """Returns the lowest, the median and the highest rate, by the number of callers and by library."""
    def spread(figures: dict, median: str) -> list[float]: return sorted(figures["rateRange"] + [figures[median]])

    report = runner.benchmark(*words, "--callers", "pool", "--clients", "1,1024", "--seconds", runner.seconds, "--rounds", runner.rounds)
    rates = {}
    for series in report["series"]:
        peers = {peer["name"]: spread(peer, "commandsPerSecond") for peer in series["peers"]}
        rates[str(series["clients"])] = {"swift-raft": spread(series, rate)} | peers
    return rates


def durable(runner: Runner) -> dict:
    return library(runner, "callsPerSecond", "durable", "--work", "write",
                   "--peer", f"hashicorp/raft={which('hashicorp')}", "--peer", f"dragonboat={which('dragonboat')}")


def memory(runner: Runner) -> dict:
    return library(runner, "commandsPerSecond", "cluster", "--operations", 20_000, "--openraft", which("openraft"))


class Part(NamedTuple):
    measure: Callable[[Runner], dict]
    programs: list[str]


PARTS = {
    "actors": Part(actors, ["actor-benchmark", "nats", "nats-server"]),
    "counts": Part(counts, ["actor-benchmark", "cc", "perf"]),
    "server": Part(server, ["raft-benchmark", "etcd", "benchmark"]),
    "failover": Part(failover, ["raft-benchmark"]),
    "durable": Part(durable, ["raft-benchmark", "hashicorp", "dragonboat"]),
    "memory": Part(memory, ["raft-benchmark", "openraft"]),
    "http": Part(http, ["ActorCampaign"]),
}
