"""Measures the time and the memory of a snapshot, a restart and a join, within the memory that the manual asks for."""
import collections
import contextlib
import json
import math
import os
import shutil
import sys
import time
from pathlib import Path
from typing import Iterator

from .runner import Failed, Figures, Runner

MEGABYTES = 20, 200
# A trial's state is too small for the advice, which leaves out the few MiB that any snapshot takes.
TRIAL_MEGABYTES = 2
TRIAL_LIMIT_MEBIBYTES = 512


def advised_mebibytes(report: Figures) -> int:
    """The advice of docs/operations/deploy.md: twice the memory of the state, plus twice the size of its snapshot."""
    return int(math.ceil(2 * report["stateMebibytes"] + 2 * report["snapshotBytes"] / 2**20))


@contextlib.contextmanager
def memory_limit(name: str, mebibytes: int | None) -> Iterator[list[str]]:
    """Yields the prefix of a command that runs in a new control group below ours, as in a container."""
    if mebibytes is None:
        yield []
        return
    own = dict(line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().splitlines())
    if "memory" in own:
        parent, limit = f"/sys/fs/cgroup/memory{own['memory']}", "memory.limit_in_bytes"
    else:
        parent, limit = f"/sys/fs/cgroup{own['']}", "memory.max"
    group = Path(parent, f"raft-measure-{os.getpid()}-{name}")
    group.mkdir()
    try:
        (group / limit).write_text(str(mebibytes << 20))
        yield ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(group / "cgroup.procs")]
    finally:
        # A killed process stays in its group for a moment.
        for _ in range(100):
            with contextlib.suppress(OSError):
                group.rmdir()
                break
            time.sleep(0.1)


def can_limit_memory() -> bool:
    try:
        with memory_limit("check", TRIAL_LIMIT_MEBIBYTES):
            return True
    except OSError as error:
        print(f"memory is not limited: that needs the right to make a memory control group ({error})", file=sys.stderr)
        return False


def run_steps(runner: Runner, megabytes: int, limit: int | None) -> dict[str, Figures]:
    """Returns the report of each step."""
    data = runner.folder / "accounts"

    def command(step: str) -> list[object]:
        return ["vote-benchmark", "--step", step, "--state-megabytes", megabytes, "--data", data]

    reports = {}
    with memory_limit("leader", limit) as leader, memory_limit("learner", limit) as learner:
        reports["snapshot"] = runner.benchmark(*leader, *command("snapshot"))
        with runner.process(*leader, *command("restart"), errors=None) as restarted:
            assert restarted.stdout
            reports["restart"] = restarted.stdout.readline()
            if not reports["restart"]:
                raise Failed(f"the restart exited with code {restarted.wait()}")
            reports["join"] = runner.benchmark(*learner, *command("join"))
    shutil.rmtree(data)
    return {step: json.loads(report) for step, report in reports.items()}


def snapshots(runner: Runner) -> Figures:
    """A first run without a limit finds the size of the state. A node that is then killed at the limit fails the part."""
    is_limited = can_limit_memory()
    sizes = []
    for megabytes in [TRIAL_MEGABYTES] if runner.is_trial else MEGABYTES:
        first = run_steps(runner, megabytes, None)["snapshot"]
        advised = advised_mebibytes(first)
        limit = TRIAL_LIMIT_MEBIBYTES if runner.is_trial else advised
        steps: Figures = collections.defaultdict(lambda: collections.defaultdict(list))
        for _ in range(runner.rounds):
            try:
                reports = run_steps(runner, megabytes, limit if is_limited else None)
            except Failed as error:
                if is_limited:
                    raise Failed(f"a snapshot of {megabytes} MB works without a limit, but not in {limit} MiB: {error}") from error
                raise
            for step, report in reports.items():
                for field in "seconds", "peakMebibytes":
                    steps[step][field].append(report[field])
        sizes.append({"snapshotBytes": first["snapshotBytes"], "stateMebibytes": first["stateMebibytes"],
                      "advisedMebibytes": advised, "steps": steps})
    return {"isLimited": is_limited and not runner.is_trial, "sizes": sizes}
