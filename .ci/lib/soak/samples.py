"""Measures processes and folders, and keeps the samples in a file of JSON lines."""
import contextlib
import json
import os
import statistics
from pathlib import Path
from typing import NamedTuple

MIB = 1 << 20


class Sample(NamedTuple):
    seconds: float
    subject: str
    measure: str
    value: float


def measure_process(pid: int) -> dict[str, float]:
    status = dict(line.split(":", 1) for line in Path(f"/proc/{pid}/status").read_text().splitlines())

    def mebibytes(*fields: str) -> float:
        return sum(int(status[field].split()[0]) for field in fields) / 1024

    return {
        "anonymous MiB": mebibytes("RssAnon", "VmSwap"),
        "mapped MiB": mebibytes("RssFile", "RssShmem"),
        "descriptors": len(os.listdir(f"/proc/{pid}/fd")),
        "threads": int(status["Threads"]),
    }


def measure_folder(folder: Path) -> dict[str, float]:
    allocated = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with contextlib.suppress(FileNotFoundError):  # The member removes files meanwhile.
                allocated += 512 * os.stat(os.path.join(parent, name)).st_blocks
    return {"disk MiB": allocated / MIB}


def measure_latencies(seconds: list[float]) -> dict[str, float]:
    if len(seconds) < 2:
        return {}
    percentiles = statistics.quantiles(seconds, n=100, method="inclusive")
    return {"p50 ms": 1000 * percentiles[49], "p99 ms": 1000 * percentiles[98]}


def append(file: Path, seconds: float, figures: dict[str, dict[str, float]]) -> None:
    """Writes one line, with the figures of each subject."""
    rounded = {subject: {measure: round(value, 2) for measure, value in own.items()} for subject, own in figures.items()}
    with file.open("a") as lines:
        print(json.dumps({"seconds": round(seconds, 1), "figures": rounded}), file=lines)


def read(file: Path) -> list[Sample]:
    return [Sample(line["seconds"], subject, measure, value)
            for line in map(json.loads, file.read_text().splitlines())
            for subject, own in line["figures"].items()
            for measure, value in own.items()]
