"""The part `service`: calls and events of the example Scheduler over HTTP, beside the gateway of etcd."""
import collections
import contextlib
import json
import re
import shutil
import subprocess
import time
from pathlib import Path
from typing import Iterator

from .runner import Failed, Figures, Runner, Skipped

NODES = 1, 2, 3
FIRST_PORT = 28200
# The options of `gateway` for each load. Each gets a new cluster, because writes make the state grow.
LOADS = {
    "alone": "--clients 1",
    "writes": "--clients 64",
    "keys": "--clients 64 --keys",
    "queries": "--clients 64 --queries",
    "oneReader": "--clients 64 --readers 1",
    "manyReaders": "--clients 64 --readers 1000",
    "noStalledReaders": "--clients 64 --stalls",
    "stalledReaders": "--clients 64 --readers 100 --stalls",
}
VALUE_BYTES = 256


def address(node: int, offset: int = 0) -> str:
    return f"127.0.0.1:{FIRST_PORT + offset + node}"


def scheduler(node: int) -> str:
    members = ",".join(f"{other}={address(other)}" for other in NODES)
    return (f"SchedulerExample serve --id {node} --cluster service --listen {address(node)} --data data/{node} "
            f"--cert peer-{node}.pem --key peer-{node}-key.pem --ca ca.pem --bootstrap --members {members}")


def etcd(node: int) -> str:
    members = ",".join(f"{other}=https://{address(other, 10)}" for other in NODES)
    peer, grpc = f"https://{address(node, 10)}", f"https://{address(node, 20)}"
    certificate, key = f"peer-{node}.pem", f"peer-{node}-key.pem"
    return (f"etcd --name {node} --data-dir data/{node} --initial-cluster {members} --log-level warn "
            f"--listen-peer-urls {peer} --initial-advertise-peer-urls {peer} --listen-client-urls {grpc} "
            f"--advertise-client-urls {grpc} --listen-client-http-urls https://{address(node)} "
            f"--client-cert-auth --trusted-ca-file ca.pem --cert-file {certificate} --key-file {key} "
            f"--peer-client-cert-auth --peer-trusted-ca-file ca.pem --peer-cert-file {certificate} --peer-key-file {key}")


def gateway(is_etcd: bool, options: str, seconds: float) -> list[object]:
    return ["gateway", *["--etcd"] * is_etcd, *options.split(), "--seconds", seconds, "--value-size", VALUE_BYTES,
            "--endpoints", ",".join(map(address, NODES))]


@contextlib.contextmanager
def cluster(runner: Runner, is_etcd: bool) -> Iterator[list[int]]:
    """Yields the process ids once every member answers."""
    (runner.folder / "data").mkdir()
    with contextlib.ExitStack() as processes, open(runner.folder / "members.log", "w") as log:
        members: list[subprocess.Popen[str]] = [
            processes.enter_context(runner.process(*(etcd if is_etcd else scheduler)(node).split(), errors=log)) for node in NODES]
        deadline = time.monotonic() + 30
        while True:
            try:
                runner.output(*gateway(is_etcd, "--clients 3 --queries", 0.2))
                break
            except Failed:
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.2)
        yield [member.pid for member in members]
    shutil.rmtree(runner.folder / "data")


def peak_mebibytes(process: int) -> float:
    found = re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{process}/status").read_text())
    if not found:
        raise Failed("a member has exited")
    return int(found[1]) / 1024


def service(runner: Runner) -> Figures:
    if not runner.has_peer("gateway"):
        raise Skipped("it needs its client; run `Benchmarks/get-peers etcd`")
    issue = ["raft", "cert", "issue", "--cluster", "service", "--role"]
    runner.output("raft", "cert", "ca")
    runner.output(*issue, "client", "--name", "load")
    for node in NODES:
        runner.output(*issue, "peer", "--name", node, "--host", "127.0.0.1")

    systems = {"ours": False} | ({"etcd": True} if runner.has_peer("etcd") else {})
    figures: Figures = {name: {load: collections.defaultdict(list) for load in LOADS} for name in systems}
    for _ in range(runner.rounds):
        for load, options in LOADS.items():
            for name, is_etcd in systems.items():
                if is_etcd and load == "keys":
                    continue
                with cluster(runner, is_etcd) as members:
                    report = json.loads(runner.benchmark(*gateway(is_etcd, options, runner.seconds)))
                    report["peakMebibytes"] = max(map(peak_mebibytes, members))
                for field, value in report.items():
                    figures[name][load][field].append(value)
    if "etcd" in systems:
        figures["etcdVersion"] = runner.version("etcd")
    return figures
