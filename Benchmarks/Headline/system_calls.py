"""Counts the system calls of a program with perf. strace would slow the program so much that it made other calls."""
import contextlib
import os
import re
import shutil
import subprocess
from typing import IO, Iterator

from .runner import Failed, Runner

PERF = ["perf", "stat", "--event", "raw_syscalls:sys_enter"]


def can_count() -> bool:
    """Normally only root may count."""
    if not shutil.which("perf"):
        return False
    return subprocess.run([*PERF, "true"], capture_output=True).returncode == 0


class SystemCallCounter:
    """Runs a program, and counts its calls and those of its children between two lines of its output."""

    def __init__(self, runner: Runner):
        self.runner = runner
        self.control = runner.folder / "perf-control"
        self.report = runner.folder / "perf-report"
        if not self.control.exists():
            os.mkfifo(self.control)

    @contextlib.contextmanager
    def start(self, *words: object, **variables: str) -> Iterator[IO[str]]:
        options = ["--field-separator=,", f"--output={self.report}", "--delay=-1", f"--control=fifo:{self.control}"]
        os.sync()
        with self.runner.start(*PERF, *options, *words, **variables) as output:
            yield output

    def count_until_next_line(self, output: IO[str]) -> str:
        """Returns that line."""
        with self.control.open("r+b", buffering=0) as perf:
            perf.write(b"enable\n")
            line = next_line(output)
            perf.write(b"disable\n")
        return line

    def total(self) -> int:
        """The count, once the program has ended."""
        found = re.search(r"^(\d+),", self.report.read_text(), re.M)
        if not found:
            raise Failed(f"perf has counted nothing: {self.report.read_text()}")
        return int(found[1])


def next_line(output: IO[str]) -> str:
    line = output.readline()
    if not line:
        raise Failed("perf or the program that it runs has ended early")
    return line
