"""Starts the clusters of the scripts in .ci, waits for them and cleans up. cluster.sh is the same for shell scripts."""
import contextlib, dataclasses, json, math, os, random, shutil, signal, socket, subprocess, sys, tempfile, time
from pathlib import Path
from typing import Any, Callable, Iterable, Iterator, TypeVar

T = TypeVar("T")
children: dict[str, subprocess.Popen[bytes]] = {}


class Failed(Exception): pass
class CommandFailed(Failed): pass


def until(what: str, holds: Callable[[], T], seconds: float = math.inf, pause: float = 0.2, ignoring: tuple[type[Exception], ...] = ()) -> T:
    """Returns the first true result of `holds`."""
    deadline, error = time.monotonic() + seconds, ""
    while True:
        try:
            if result := holds(): return result
        except ignoring as failure: error = f"; last error: {failure}"
        if time.monotonic() > deadline: raise Failed(f"timed out after {seconds} s waiting for: {what}{error}")
        time.sleep(pause)


def free_ports(count: int) -> int:
    """Returns the first of `count` ports. They are below the ephemeral range, so no connection takes that of a stopped node."""
    def attempt() -> int:
        first = random.randrange(20000, 32000)
        for port in range(first, first + count): socket.create_server(("127.0.0.1", port)).close()
        return first
    return until(f"{count} free ports", attempt, 10, 0, (OSError,))


def run(*words: object, input: str = "", timeout: float | None = None) -> str:
    done = subprocess.run(list(map(str, words)), input=input, text=True, capture_output=True, timeout=timeout)
    if done.returncode: raise CommandFailed(f"{' '.join(done.args)} ended with {done.returncode}:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
    return done.stdout


def spawn(label: str, *words: object, output: str = ".log", stdin: int = subprocess.DEVNULL, **options: Any) -> subprocess.Popen[bytes]:
    """Appends standard error to LABEL.log, and standard output to the file with the suffix `output`."""
    with open(label + output, "ab") as out, open(label + ".log", "ab") as log:
        children[label] = subprocess.Popen(list(map(str, words)), stdin=stdin, stdout=out, stderr=log, **options)
    return children[label]


def stop(label: str, how: int = signal.SIGKILL) -> int:
    """Signals the process, or its group if it leads one. Returns its exit code."""
    child = children[label]
    if child.poll() is None: (os.killpg if os.getpgid(child.pid) == child.pid else os.kill)(child.pid, how)
    child.wait()
    return children.pop(label).returncode


def tail(label: str) -> str: return "\n".join(Path(label + ".log").read_text(errors="replace").splitlines()[-12:])


@contextlib.contextmanager
def workspace(prefix: str, keeps_failed: bool = False, keeps_passed: bool = False) -> Iterator[Path]:
    """Enters a temporary folder, and kills all children at the end. A failure keeps the folder, or prints the ends of its logs."""
    folder, keeps = Path(tempfile.mkdtemp(prefix=prefix)), keeps_failed
    os.chdir(folder)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        yield folder
        keeps = keeps_passed
    except BaseException as failure:
        for log in [] if keeps else sorted(Path().glob("*.log")): print(f"== {log}\n{tail(log.stem)}", file=sys.stderr)
        if not isinstance(failure, (Failed, OSError)): raise
        sys.exit(f"FAILED: {failure}" + f"\nlogs and data: {folder}" * keeps)
    finally:
        signal.alarm(0)
        for label in list(children): stop(label)
        if not keeps: shutil.rmtree(folder)


def begin_campaign(budget: int) -> None:
    """Raises Failed after `budget` seconds or at an interrupt. Hides the caller's settings from the programs."""
    def give_up(number: int, _: object) -> None:
        raise Failed(f"the budget of {budget} s is spent" if number == signal.SIGALRM else "interrupted")
    for number in signal.SIGALRM, signal.SIGHUP, signal.SIGINT, signal.SIGTERM: signal.signal(number, give_up)
    signal.alarm(budget)
    for name in [name for name in os.environ if name.startswith("RAFT_")]: del os.environ[name]
    os.environ["RAFT_CONTEXT"] = "context.json"


@dataclasses.dataclass
class Cluster:
    """Nodes in the current folder. Node N listens on `port` + N; its label names its process, data directory and log."""
    name: str
    port: int
    label: str = "node-{}"
    certificate: str = "{role}-{name}.pem"
    key: str = "{role}-{name}-key.pem"
    ca: str = "ca.pem"
    client: str = "app"

    def address(self, node: int) -> str: return f"127.0.0.1:{self.port + node}"
    def members(self, nodes: Iterable[int]) -> str: return ",".join(f"{node}={self.address(node)}" for node in nodes)

    def files(self, role: str, name: object) -> dict[str, str]:
        return {"certificate": self.certificate.format(role=role, name=name), "key": self.key.format(role=role, name=name)}

    def make_certificates(self, raft: str, nodes: Iterable[int], *flags: str) -> None:
        if not os.path.exists(self.ca): run(raft, "cert", "ca")
        for role, name in [("client", self.client), ("admin", "ops"), *(("peer", node) for node in nodes)]:
            run(raft, "cert", "issue", "--cluster", self.name, "--role", role, "--name", name, *flags)

    def write_context(self, nodes: Iterable[int], file: str = "context.json") -> None:
        Path(file).write_text(json.dumps({"cluster": self.name, "endpoints": [self.address(node) for node in nodes], "ca": self.ca,
                                          "client": self.files("client", self.client), "admin": self.files("admin", "ops")}))

    def start_node(self, node: int, *command: object, **options: Any) -> None:
        """Appends the node's own flags to a command such as `raft serve --bootstrap`."""
        label, files = self.label.format(node), self.files("peer", node)
        spawn(label, *command, "--id", node, "--cluster", self.name, "--listen", self.address(node), "--data", label,
              "--cert", files["certificate"], "--key", files["key"], "--ca", self.ca, **options)


if __name__ == "__main__":  # For cluster.sh.
    match sys.argv[1:]:
        case ["ports", count]: print(free_ports(int(count)))
        case ["files", port, name, raft, peers, endpoints, *flags]:
            cluster = Cluster(name, int(port))
            cluster.make_certificates(raft, range(1, int(peers) + 1), *flags)
            cluster.write_context(range(1, int(endpoints) + 1))
