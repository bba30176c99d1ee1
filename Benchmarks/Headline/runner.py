"""Runs the programs of one part, and ends whatever they leave behind."""
import contextlib
import dataclasses
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
from pathlib import Path
from typing import IO, Any, Iterator

MAXIMUM_PROGRAM_SECONDS = 600
# Other peers have names such as `benchmark` and `nats`, which unrelated programs in PATH have too.
PEERS_IN_PATH = "etcd", "etcdctl", "nats-server"

# What a part returns, and what results.json keeps of it. A list of numbers has one for each run.
Figures = dict[str, Any]


class Failed(Exception):
    pass


class Skipped(Exception):
    """This machine cannot run the part."""


@dataclasses.dataclass
class Runner:
    """Runs programs in the temporary folder of one part."""
    folder: Path
    peers: Path
    is_trial: bool
    seconds: int
    rounds: int

    def has_peer(self, *programs: str) -> bool:
        """Whether all programs of a peer are installed. Names the first one that is missing."""
        for program in programs:
            if shutil.which(program, path=self.peers):
                continue
            if program in PEERS_IN_PATH and shutil.which(program):
                continue
            print(f"no comparison: {self.peers} has no program {program}; see Benchmarks/README.md", file=sys.stderr)
            return False
        return True

    @contextlib.contextmanager
    def process(self, *words: object, errors: IO[str] | None, **variables: str) -> Iterator[subprocess.Popen[str]]:
        """Yields a running program. Kills it at the end with the servers that it has started, which would disturb the next run."""
        command = [str(word) for word in words]
        environment = os.environ | {"TMPDIR": str(self.folder)} | variables
        with subprocess.Popen(command, cwd=self.folder, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=errors, text=True, start_new_session=True) as process:
            deadline = threading.Timer(MAXIMUM_PROGRAM_SECONDS, kill_session, [process.pid])
            deadline.daemon = True
            try:
                deadline.start()
                yield process
            finally:
                deadline.cancel()
                kill_session(process.pid)

    @contextlib.contextmanager
    def start(self, *words: object, **variables: str) -> Iterator[IO[str]]:
        """Yields the output of a program, which must then end with success. Its standard error is shown only if it fails."""
        with tempfile.TemporaryFile("w+", errors="replace") as errors, self.process(*words, errors=errors, **variables) as process:
            assert process.stdout
            yield process.stdout
            if process.wait() != 0:
                errors.seek(0)
                raise Failed(f"`{' '.join(map(str, words))}` exited with code {process.returncode}\n{errors.read()[-2000:]}")

    def output(self, *words: object, **variables: str) -> str:
        with self.start(*words, **variables) as output:
            return output.read()

    def benchmark(self, *words: object, **variables: str) -> str:
        """Like `output`, but prints the command, and first writes out the data of earlier runs."""
        print("$", *words, file=sys.stderr)
        os.sync()
        return self.output(*words, **variables)

    def version(self, program: str) -> str:
        found = re.search(r"\d+\.\d+\.\d+", self.output(program, "--version"))
        return found[0] if found else "of unknown version"


def kill_session(session: int) -> None:
    """Killing the process group would not do: Foundation gives each child a group of its own."""
    for process in map(int, filter(str.isdigit, os.listdir("/proc"))):
        with contextlib.suppress(ProcessLookupError):
            if os.getsid(process) == session:
                os.kill(process, signal.SIGKILL)


def path_of(program: str) -> str:
    path = shutil.which(program)
    if not path:
        raise Failed(f"there is no program {program}")
    return path
