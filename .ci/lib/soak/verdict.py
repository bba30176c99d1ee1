"""Judges whether each figure has levelled off.

The first third of a run is its warm-up. A figure is level if its value for the last third exceeds that for the middle third by
no more than the tolerance of its rule.
"""
import collections
import enum
import statistics
from collections.abc import Callable
from typing import NamedTuple

from cluster import Failed
from soak.samples import Sample

# In seconds. A shorter run is still warming up in its middle third.
MINIMUM_DURATION = 3600
# In MiB.
SEGMENT = 32


class Verdict(enum.Enum):
    LEVEL = "level"
    GROWS = "GROWS"


class Rule(NamedTuple):
    summarize: Callable[[list[float]], float]
    # The larger of the two applies.
    absolute_tolerance: float
    relative_tolerance: float = 0


RULES = {
    # The median ignores the peaks of snapshots and visitors.
    "anonymous MiB": Rule(statistics.median, 1, 0.05),
    "descriptors": Rule(statistics.median, 4),
    "threads": Rule(statistics.median, 2),
    # Files grow and are removed in steps of up to a segment, and the kernel evicts mapped pages at any time.
    "mapped MiB": Rule(max, SEGMENT),
    "disk MiB": Rule(max, SEGMENT),
    # Other work on the machine only adds to a latency, so the best sample says most about the cluster.
    "p50 ms": Rule(min, 1, 0.5),
    "p99 ms": Rule(min, 5, 1),
}
# The hosts have a small log here, and so small segments.
HOST_DISK_RULE = Rule(max, 1)


class Trend(NamedTuple):
    subject: str
    measure: str
    first: float
    middle_third: float
    last_third: float
    last: float

    @property
    def verdict(self) -> Verdict:
        is_host_disk = self.subject.startswith("actors-") and self.measure == "disk MiB"
        rule = HOST_DISK_RULE if is_host_disk else RULES[self.measure]
        tolerance = max(rule.absolute_tolerance, rule.relative_tolerance * self.middle_third)
        return Verdict.LEVEL if self.last_third - self.middle_third <= tolerance else Verdict.GROWS


def trends(samples: list[Sample]) -> list[Trend]:
    """Leaves out a figure that has no sample in one of the two thirds."""
    duration = samples[-1].seconds
    series = collections.defaultdict(list)
    for sample in samples:
        series[sample.subject, sample.measure].append(sample)
    found = []
    for (subject, measure), own in series.items():
        middle = [sample.value for sample in own if duration / 3 < sample.seconds <= 2 * duration / 3]
        late = [sample.value for sample in own if sample.seconds > 2 * duration / 3]
        if not middle or not late:
            continue
        summarize = RULES[measure].summarize
        found.append(Trend(subject, measure, own[0].value, summarize(middle), summarize(late), own[-1].value))
    return found


def table(found: list[Trend]) -> str:
    lines = [f"{'':30}{'first':>10}{'middle third':>14}{'last third':>12}{'last':>10}"]
    for trend in found:
        lines.append(f"{trend.subject:15}{trend.measure:15}{trend.first:10.1f}{trend.middle_third:14.1f}{trend.last_third:12.1f}"
                     f"{trend.last:10.1f}  {trend.verdict.value}")
    return "\n".join(lines)


def check_the_rules() -> None:
    """Planted growth must be found. A warm-up, a cycle and a busy machine must not count as growth."""
    cases: list[tuple[str, str, Verdict, Callable[[int], float]]] = [
        ("a leak of 6 MiB an hour", "anonymous MiB", Verdict.GROWS, lambda minute: 58 + minute / 10),
        ("a warm-up", "anonymous MiB", Verdict.LEVEL, lambda minute: 20 + min(minute, 40)),
        ("a leak at each election", "descriptors", Verdict.GROWS, lambda minute: 60 + minute // 3),
        ("a log that is never purged", "disk MiB", Verdict.GROWS, lambda minute: 60 + minute),
        ("a log that is purged", "disk MiB", Verdict.LEVEL, lambda minute: 60 + 2 * (minute % 25)),
        ("calls that slow down", "p50 ms", Verdict.GROWS, lambda minute: 1 + minute / 10),
        ("a busy machine", "p50 ms", Verdict.LEVEL, lambda minute: 30 if minute > 90 else 1),
    ]
    for name, measure, expected, value in cases:
        [trend] = trends([Sample(60 * minute, name, measure, value(minute)) for minute in range(121)])
        if trend.verdict != expected:
            raise Failed(f"the rules misjudge {name}: {trend}")
