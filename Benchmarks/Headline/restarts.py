"""The part `restarts`: a client in each of three zones puts at a fixed rate, while every member is restarted in turn."""
import collections
import contextlib
import itertools
import sys
import time

from .network import ZONES, check_requirements, three_zones
from .runner import Failed, Figures, Runner
from .wan import SETTLING_SECONDS, Run, installed_stores, make_certificates

PUTS_PER_SECOND = 100
LOAD_SECONDS = 35
PUT_COUNT = PUTS_PER_SECOND * LOAD_SECONDS


def failed_puts(run: Run) -> int:
    """The leader is restarted first. Returns how many puts of all zones were not acknowledged."""
    with contextlib.ExitStack() as clients:
        end = time.monotonic() + LOAD_SECONDS
        outputs = []
        for zone in ZONES:
            command = run.store.steady_client(zone, PUTS_PER_SECOND, PUT_COUNT).split()
            outputs.append(clients.enter_context(run.runner.start(*run.network.enter(zone), *command)))
        for zone in ZONES:
            time.sleep(SETTLING_SECONDS)
            run.stop_member(zone)
            run.start_member(zone)
        if time.monotonic() + SETTLING_SECONDS > end:
            raise Failed(f"the restarts took longer than the load of {LOAD_SECONDS} s")
        return sum(PUT_COUNT - run.store.acknowledged_count(output.read()) for output in outputs)


def restarts(runner: Runner) -> Figures:
    check_requirements()
    make_certificates(runner)
    stores, figures = installed_stores(runner)
    failed = collections.defaultdict(list)
    for number, name in itertools.product(range(1, runner.rounds + 1), stores):
        print(f"rolling restart, run {number}: {name}", file=sys.stderr)
        with three_zones(runner) as network, Run.started(stores[name], network, f"{name}-{number}") as run:
            failed[name].append(failed_puts(run))
    return figures | {"putCount": PUT_COUNT * len(ZONES), "failed": failed}
