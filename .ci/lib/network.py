"""A cluster whose nodes have a network namespace each, so that they can be cut off from each other. It needs no root."""
import contextlib, os, shutil, subprocess, sys
from typing import Any, Iterable, Iterator, NoReturn
import cluster

UNSHARE = ["unshare", "--map-root-user", "--net", "--mount"]


def isolate(*command: str) -> NoReturn:
    """Replaces this process with a command that has a network of its own. Exits with 77 if that is not allowed."""
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    if not shutil.which("ip") or subprocess.run([*UNSHARE, "ip", "link", "add", "type", "veth"], capture_output=True).returncode:
        print("skipped: it needs iproute2, and the right to make network namespaces")
        sys.exit(77)
    os.execvp("unshare", [*UNSHARE, *command])


class Cluster(cluster.Cluster):
    """Only for a process that `isolate` has started. Node N has the address 10.0.0.N."""

    def address(self, node: int) -> str: return f"10.0.0.{node}:{self.port}"

    def connect(self, nodes: Iterable[int]) -> None:
        script = """mount -t tmpfs tmpfs /run
            ip link add name nodes up type bridge
            ip address add 10.0.0.254/24 dev nodes
            for n in "$@"; do
                ip netns add node$n
                ip link add name node$n up master nodes type veth peer name eth0 netns node$n
                ip -n node$n address add 10.0.0.$n/24 dev eth0
                ip -n node$n link set eth0 up
                ip -n node$n link set lo up
            done"""
        cluster.run("sh", "-ec", script, "sh", *nodes)

    def start_node(self, node: int, *command: object, **options: Any) -> None:
        super().start_node(node, "ip", "netns", "exec", f"node{node}", *command, **options)

    @contextlib.contextmanager
    def cut(self, nodes: list[int], others: list[int]) -> Iterator[None]:
        """Drops all packets between these nodes and the others. Clients still reach all."""
        pairs = {pair for node in nodes for other in others if node != other for pair in [(node, other), (other, node)]}

        def routes(verb: str) -> None:
            for node, other in pairs: cluster.run("ip", "-n", f"node{node}", "route", verb, "blackhole", f"10.0.0.{other}")
        routes("add")
        yield
        routes("delete")
