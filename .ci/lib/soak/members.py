"""Three members of one cluster, and what an operator does to them."""
import dataclasses
import os
import signal
import ssl
import subprocess
import time
from pathlib import Path

from cluster import Cluster, CommandFailed, Failed, children, run, stop, tail, until

NODES = 1, 2, 3
NEVER_RESTARTED = 1, 2
RESTARTED = 3
# In seconds. Other work may saturate the machine, so only a much longer wait than usual is a failure.
TIMEOUT = 300
# In seconds; longer than the election timeout.
PAUSE = 5


def require_running(label: str) -> None:
    code = children[label].poll()
    if code is not None:
        raise Failed(f"{label} ended with {code}:\n{tail(label)}")


class Members:
    """All their files are in the current folder, and begin with the cluster's name."""

    def __init__(self, name: str, port: int, raft: Path, serve: list[object]) -> None:
        self.cluster = Cluster(name, port, label=name + "-{}", client="load",
                               certificate=name + "-{role}-{name}.pem", key=name + "-{role}-{name}-key.pem")
        self.context = f"{name}.json"
        self.backups = Path(f"{name}-backups")
        self._raft = raft
        self._serve = serve
        self._renewal_count = 0
        self._client_files: dict[str, str] = {}

    def label(self, node: int) -> str:
        return self.cluster.label.format(node)

    def bootstrap(self) -> None:
        self.backups.mkdir()
        if not os.path.exists(self.cluster.ca):
            run(self._raft, "cert", "ca")
        for node in NODES:
            self._issue(self.cluster, "peer", node)
        self._issue_client_certificates()
        for node in NODES:
            self._start(node, "--bootstrap")

    def command(self, *words: object) -> list[object]:
        return [self._raft, *words, "--context", self.context, "--timeout", "60s"]

    def raft(self, *words: object) -> str:
        """Repeats a command until it succeeds, because an election can make it fail."""
        def attempt() -> list[str]:
            return [run(*self.command(*words), timeout=TIMEOUT)]
        return until(f"raft {words[0]} succeeds", attempt, TIMEOUT, 1, (CommandFailed,))[0]

    def client_tls(self) -> ssl.SSLContext:
        files = self._client_files
        tls = ssl.create_default_context(cafile=self.cluster.ca)
        tls.load_cert_chain(files["certificate"], files["key"])
        return tls

    def renew_certificates(self) -> None:
        for node in NODES:
            files = self.cluster.files("peer", node)
            run(self._raft, "cert", "rotate", "--cert", files["certificate"], "--key", files["key"])
        self._issue_client_certificates()
        self.raft("cert", "reload")

    def pause(self, node: int) -> None:
        process = children[self.label(node)]
        process.send_signal(signal.SIGSTOP)
        time.sleep(PAUSE)
        process.send_signal(signal.SIGCONT)

    def kill_and_restart(self) -> None:
        require_running(self.label(RESTARTED))
        stop(self.label(RESTARTED))
        time.sleep(PAUSE)
        self._start(RESTARTED)

    def _start(self, node: int, *flags: str) -> None:
        self.cluster.start_node(node, *self._serve, "--members", self.cluster.members(NODES),
                                "--backup", self.backups, "--every", "5m", "--keep", 2, "--stop-on-eof", *flags,
                                stdin=subprocess.PIPE)

    def _issue(self, cluster: Cluster, role: str, name: object) -> dict[str, str]:
        files = cluster.files(role, name)
        run(self._raft, "cert", "issue", "--cluster", cluster.name, "--role", role, "--name", name, "--host", "127.0.0.1",
            "--cert", files["certificate"], "--key", files["key"])
        return files

    def _issue_client_certificates(self) -> None:
        """Uses new files, so that a client that starts meanwhile never reads half of a pair."""
        self._renewal_count += 1
        stem = f"{self.cluster.name}-{{role}}-{self._renewal_count}"
        renewed = dataclasses.replace(self.cluster, certificate=f"{stem}.pem", key=f"{stem}-key.pem")
        self._client_files = self._issue(renewed, "client", renewed.client)
        self._issue(renewed, "admin", "ops")
        renewed.write_context(NODES, self.context + ".new")
        os.replace(self.context + ".new", self.context)
