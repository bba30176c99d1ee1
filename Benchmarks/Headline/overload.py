"""Offers more writes than a slow state machine can apply, and counts those that are answered in time."""
import collections
import json
import shutil

from .runner import Figures, Runner

# Writes a second. Both programs sleep for 1 ms in `apply`.
CAPACITY = 1000
MULTIPLES = 0.5, 1, 2, 5, 10, 50
TIMEOUT_SECONDS = {"patient": 3, "impatient": 0.25}
# Both programs stop waiting for the recovery after this time.
MAXIMUM_RECOVERY_SECONDS = 30


def overload(runner: Runner) -> Figures:
    """For each system and kind of caller, returns one point for each multiple. A point has the runs of each field of the reports."""
    programs = {"swift-raft": "vote-benchmark"}
    if runner.has_peer("hashicorp"):
        programs[f"hashicorp/raft {runner.version('hashicorp')}"] = "hashicorp"
    multiples = MULTIPLES[:3:2] if runner.is_trial else MULTIPLES
    systems: Figures = {name: {callers: [collections.defaultdict(list) for _ in multiples] for callers in TIMEOUT_SECONDS}
                        for name in programs}
    data = runner.folder / "votes"
    for _ in range(runner.rounds):
        for callers, timeout in TIMEOUT_SECONDS.items():
            for index, multiple in enumerate(multiples):
                for name, program in programs.items():
                    output = runner.benchmark(program, "--rate", round(multiple * CAPACITY), "--timeout", timeout,
                                              "--seconds", runner.seconds, "--data", data)
                    shutil.rmtree(data)
                    for field, value in json.loads(output).items():
                        systems[name][callers][index][field].append(value)
    return {"multiples": multiples, "timeouts": TIMEOUT_SECONDS, "systems": systems}
