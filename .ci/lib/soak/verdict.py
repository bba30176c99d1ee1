"""Judges whether each figure has levelled off.

The first third of a run is its warm-up. A figure is level if its value for the last third exceeds that for the middle third by
no more than the tolerance of its rule.
"""
import collections
import statistics
from collections.abc import Callable
from typing import NamedTuple

from cluster import Failed
from soak.samples import Sample

# In seconds. A shorter run is still warming up in its middle third.
MINIMUM_DURATION = 3600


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
    # Files grow and are removed in steps of up to 32 MiB, and the kernel evicts mapped pages at any time.
    "mapped MiB": Rule(max, 32),
    "disk MiB": Rule(max, 32),
    # Other work on the machine only adds to a latency, so the best sample says most about the cluster.
    "p50 ms": Rule(min, 1, 0.5),
    "p99 ms": Rule(min, 5, 1),
}


class Trend(NamedTuple):
    subject: str
    measure: str
    first: float
    middle_third: float
    last_third: float
    last: float
    is_level: bool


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
        rule = RULES[measure]
        before = rule.summarize(middle)
        after = rule.summarize(late)
        is_level = after - before <= max(rule.absolute_tolerance, rule.relative_tolerance * before)
        found.append(Trend(subject, measure, own[0].value, before, after, own[-1].value, is_level))
    return found


def table(found: list[Trend]) -> str:
    lines = [f"{'':30}{'first':>10}{'middle third':>14}{'last third':>12}{'last':>10}"]
    for trend in found:
        lines.append(f"{trend.subject:15}{trend.measure:15}{trend.first:10.1f}{trend.middle_third:14.1f}{trend.last_third:12.1f}"
                     f"{trend.last:10.1f}  {'level' if trend.is_level else 'GROWS'}")
    return "\n".join(lines)


def check_the_rules() -> None:
    """Planted growth must be found. A warm-up, a cycle and a busy machine must not count as growth."""
    cases: list[tuple[str, str, bool, Callable[[int], float]]] = [
        ("a leak of 6 MiB an hour", "anonymous MiB", False, lambda minute: 58 + minute / 10),
        ("a warm-up", "anonymous MiB", True, lambda minute: 20 + min(minute, 40)),
        ("a leak at each election", "descriptors", False, lambda minute: 60 + minute // 3),
        ("a log that is never purged", "disk MiB", False, lambda minute: 60 + minute),
        ("a log that is purged", "disk MiB", True, lambda minute: 60 + 2 * (minute % 25)),
        ("calls that slow down", "p50 ms", False, lambda minute: 1 + minute / 10),
        ("a busy machine", "p50 ms", True, lambda minute: 30 if minute > 90 else 1),
    ]
    for name, measure, is_level, value in cases:
        [trend] = trends([Sample(60 * minute, name, measure, value(minute)) for minute in range(121)])
        if trend.is_level != is_level:
            raise Failed(f"the rules misjudge {name}: {trend}")
