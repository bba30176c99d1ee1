"""Counts the allocations of a program from outside, with count_allocations.c."""
import sys
from pathlib import Path

from .runner import Runner


class AllocationCounter:
    """Counts for all programs that are started with `prefix`, and for their children. It needs `cc`."""

    def __init__(self, runner: Runner):
        library = runner.folder / "count_allocations.so"
        runner.output("cc", "-O2", "-shared", "-fPIC", Path(__file__).with_name("count_allocations.c"), "-o", library)
        self.file = runner.folder / "allocations"
        self.file.write_bytes(bytes(8))
        # Words of the command instead of variables, so that a perf before them is not counted.
        self.prefix = ["env", f"LD_PRELOAD={library}", f"ALLOCATION_COUNT_FILE={self.file}"]

    def total(self) -> int:
        """The count so far."""
        return int.from_bytes(self.file.read_bytes(), sys.byteorder)
