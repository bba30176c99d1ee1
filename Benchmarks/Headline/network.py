"""Three zones as network namespaces, joined by links with a delay.

The namespaces have no names and no link to the machine's network. Each ends with its last process, so nothing is left to remove.
"""
import contextlib
import os
import shutil
import subprocess
from pathlib import Path
from typing import Iterator

from .runner import Failed, Runner, Skipped

ADDRESSES = {"A": "10.81.0.1", "B": "10.81.0.2", "C": "10.81.0.3"}
ZONES = list(ADDRESSES)
# In milliseconds. The name of a link is also that of its device in both zones.
ROUND_TRIPS = {"AB": 10, "AC": 60, "BC": 80}
# With the leader in A, a put needs the round trip to A, and the one from there to B, the nearest quorum.
PUT_FLOORS = {zone: ROUND_TRIPS.get(f"A{zone}", 0) + ROUND_TRIPS["AB"] for zone in ZONES}


class Network:
    def __init__(self, runner: Runner, namespaces: dict[str, str]):
        self.runner = runner
        self.namespaces = namespaces

    def enter(self, zone: str) -> list[str]:
        """The words before a command that runs in a zone."""
        return ["nsenter", f"--net={self.namespaces[zone]}"]

    def ip(self, zone: str, command: str) -> None:
        self.runner.output(*self.enter(zone), "ip", *command.split())

    def add_device(self, link: str, zone: str, other: str) -> None:
        self.ip(zone, f"tuntap add {link} mode tun")
        self.ip(zone, f"address add {ADDRESSES[zone]} peer {ADDRESSES[other]} dev {link}")
        self.ip(zone, f"link set {link} up")

    def cut_off(self, zone: str) -> None:
        """The other zones get no error: their packets vanish."""
        for link in ROUND_TRIPS:
            if zone in link:
                self.ip(zone, f"link set {link} down")


def check_requirements() -> None:
    if os.geteuid() != 0:
        raise Skipped("it makes network namespaces, which needs root")
    missing = [program for program in ("cc", "ip", "nsenter", "unshare") if not shutil.which(program)]
    if missing:
        raise Skipped(f"it needs {', '.join(missing)}; install gcc, iproute2 and util-linux")
    probe = subprocess.run("unshare --net ip tuntap add probe mode tun".split(), capture_output=True, text=True)
    if probe.returncode != 0:
        raise Skipped(f"it needs network namespaces and tun devices: {probe.stderr.strip()}")


@contextlib.contextmanager
def three_zones(runner: Runner) -> Iterator[Network]:
    wire = runner.folder / "wire"
    if not wire.exists():
        runner.output("cc", "-O2", Path(__file__).parent / "wire.c", "-o", wire)

    with contextlib.ExitStack() as processes:
        def start(*words: object) -> int:
            """Waits for the program's first line, and returns its process id."""
            process = processes.enter_context(runner.process(*words, errors=None))
            if not process.stdout or not process.stdout.readline():
                raise Failed(f"{words[0]} did not start")
            return process.pid

        namespaces = {}
        for zone in ZONES:
            holder = start("unshare", "--net", "sh", "-c", "ip link set lo up && echo ready && exec sleep 600")
            namespaces[zone] = f"/proc/{holder}/ns/net"
        network = Network(runner, namespaces)
        for link, round_trip in ROUND_TRIPS.items():
            one = link[0]
            other = link[1]
            network.add_device(link, one, other)
            network.add_device(link, other, one)
            start(wire, link, namespaces[one], namespaces[other], round_trip / 2)
        yield network
