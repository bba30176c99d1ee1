"""Turns the figures of each part into the tables of the manual."""
import math
from statistics import median
from typing import Callable

from .network import PUT_FLOORS, ZONES
from .overload import CAPACITY, MAXIMUM_RECOVERY_SECONDS
from .runner import Figures

Runs = list[float]


def rounded(value: float, digits: int = 3) -> float:
    return float(f"{value:.{digits}g}")


def number(value: float, digits: int = 3) -> str:
    """Rounds to significant digits."""
    if value == 0:
        return "0"
    value = rounded(value, digits)
    decimals = max(digits - 1 - math.floor(math.log10(value)), 0)
    return f"{value:,.{decimals}f}"


def cell(runs: Runs) -> str:
    return f"{number(median(runs))} ({number(min(runs))}–{number(max(runs))})"


def ratio(ours: Runs, theirs: Runs) -> str:
    """Divides the medians as they are printed, so that a reader gets the same result."""
    return number(rounded(median(ours)) / rounded(median(theirs)), 2)


def comparison(ours: Runs, theirs: Runs | None) -> list[str]:
    """The cells of both systems and of the ratio, or only ours."""
    if not theirs:
        return [cell(ours)]
    return [cell(ours), cell(theirs), ratio(ours, theirs)]


def table(head: list[str], rows: list[list[str]]) -> str:
    def line(cells: list[str]) -> str:
        return f"| {' | '.join(cells)} |"

    return "\n".join([line(head), "|---" * len(head) + "|", *map(line, rows)])


def fastest_peer(library: Figures, load: str) -> str | None:
    """The name of the peer with the highest median rate under this load."""
    peers: dict[str, Figures] = library["peers"]
    medians = {name: median(peer[load]) for name, peer in peers.items() if load in peer}
    return max(medians, key=medians.__getitem__) if medians else None


def library_table(library: Figures) -> str:
    """A row of costs is compared with the peer that is fastest under its load, even if another one costs less."""
    ours = library["ours"]
    peers = library["peers"]
    head = ["", "swift-raft"]
    if peers:
        head += [f"{name} {peer['version']}" for name, peer in peers.items()] + ["ratio to the fastest peer"]
    rows = []
    for title, figure, load in [
            ("writes/s, 1,024 callers at all nodes, applied once", "once", "once"),
            ("writes/s, 1,024 callers at the leader, applied once", "untuned", "untuned"),
            ("writes/s, 1,024 callers at the leader, without sessions", "propose", "propose"),
            ("writes/s, one caller", "alone", "alone"),
            ("linearizable reads/s, one caller", "query", "query"),
            ("writes/s, 64 callers with commands of 64 KiB", "large", "large"),
            ("orders/s, 1,024 callers at the leader, `Codable`", "orders", "orders"),
            ("the same with `@GeneratedCoding`", "generated", "generated"),
            ("CPU µs per order, `Codable`", "ordersTime", "orders"),
            ("the same with `@GeneratedCoding`", "generatedTime", "generated"),
            ("CPU µs per write of the first row", "time", "once"),
            ("allocations per write of the first row", "allocations", "once"),
            ("system calls per write, one caller", "systemCalls", "alone")]:
        # The counts need tools that a machine may lack.
        if figure not in ours:
            continue
        cells = [title, cell(ours[figure]), *(cell(peer[figure]) if figure in peer else "" for peer in peers.values())]
        if peers:
            fastest = fastest_peer(library, load)
            cells.append(ratio(ours[figure], peers[fastest][figure]) if fastest else "")
        rows.append(cells)
    return table(head, rows)


def overload_table(overload: Figures) -> str:
    """The picture shows each point. This table has the worst ones."""
    multiples = overload["multiples"]
    rows = []
    notes = []
    for callers, timeout in overload["timeouts"].items():
        for name, system in overload["systems"].items():
            points = system[callers]
            useful = [point["usefulPerSecond"] for point in points]
            peak = max(useful, key=median)
            lowest = min((runs for multiple, runs in zip(multiples, useful) if multiple >= 1), key=median)
            recovery = max((point["recoverySeconds"] for point in points), key=median)
            recovery_cell = cell(recovery) if min(recovery) < MAXIMUM_RECOVERY_SECONDS else f"over {MAXIMUM_RECOVERY_SECONDS}"
            rows.append([f"{timeout} s", name, cell(peak), cell(lowest), ratio(lowest, peak) if median(peak) else "", recovery_cell])
            for multiple, point in zip(multiples, points):
                offered = median(point["offeredPerSecond"])
                if offered < 0.9 * multiple * CAPACITY:
                    notes.append(f"At {multiple} ×, the {callers} callers of {name} made only {number(offered)} calls a second.")
    head = ["timeout", "", "useful writes/s at the peak", "lowest from 1 × on", "ratio to the peak", "longest recovery, s"]
    return "\n\n".join([table(head, rows), *notes])


def snapshots_table(snapshots: Figures) -> str:
    sizes = snapshots["sizes"]
    rows = [["memory with the state, MiB", *(number(size["stateMebibytes"]) for size in sizes)],
            ["memory that the manual asks for, MiB", *(number(size["advisedMebibytes"]) for size in sizes)]]
    for step in "snapshot", "restart", "join":
        rows.append([f"{step}, s", *(cell(size["steps"][step]["seconds"]) for size in sizes)])
        rows.append([f"{step}, peak MiB", *(cell(size["steps"][step]["peakMebibytes"]) for size in sizes)])
    head = ["", *(f"snapshot of {size['snapshotBytes'] / 1e6:.0f} MB" for size in sizes)]
    note = "A control group limited each node to the memory that the manual asks for." if snapshots["isLimited"] else (
        "The nodes were not limited to the memory that the manual asks for.")
    return f"{table(head, rows)}\n\n{note}"


def service_table(service: Figures) -> str:
    def row(title: str, load: str, field: str = "callsPerSecond", etcd_load: str | None = None) -> list[str]:
        theirs = service["etcd"][etcd_load or load][field] if "etcd" in service else None
        return [title, *comparison(service["ours"][load][field], theirs)]

    head = ["", "swift-raft", *([f"etcd {service['etcdVersion']}", "ratio"] if "etcd" in service else [])]
    return table(head, [
        row("writes/s, one caller", "alone"),
        row("writes/s", "writes"),
        row("writes/s, ours with idempotency keys", "keys", etcd_load="writes"),
        row("linearizable reads/s", "queries"),
        row("events/s, one reader", "oneReader", "eventsPerSecond"),
        row("events/s, sum of 1,000 readers", "manyReaders", "eventsPerSecond"),
        row("writes/s beside those readers", "manyReaders"),
        row("writes/s beside 100 stalled readers", "stalledReaders"),
        row("the same without them", "noStalledReaders"),
        row("peak MiB of a member, beside 100 stalled readers", "stalledReaders", "peakMebibytes"),
        row("the same without them", "noStalledReaders", "peakMebibytes")])


def actors_table(runs: Figures) -> str:
    head = ["", "actors"]
    if "natsVersion" in runs:
        head += [f"NATS {runs['natsVersion']}", "ratio"]
    return table(head, [
        ["increments/s, 1,024 callers, 32 groups", *comparison(runs["rate32"], runs.get("natsRate"))],
        ["the same with 6 groups", *comparison(runs["rate6"], runs.get("natsRate"))],
        ["increments/s, one caller, 32 groups", *comparison(runs["alone"], runs.get("natsAlone"))],
        ["CPU µs per increment, 1,024 callers, 32 groups", *comparison(runs["time32"], runs.get("natsTime"))],
        ["the same with 6 groups", *comparison(runs["time6"], runs.get("natsTime"))]])


def counts_table(runs: Figures) -> str:
    return table(["per increment, with 32 groups", "count"], [
        ["allocations, 1,024 callers", cell(runs["allocations"])],
        ["system calls, one caller", cell(runs["systemCalls"])]])


def http_table(http: Figures) -> str:
    return "\n".join(http["table"]) + f"\n\nEach of these runs has {http['messageCount']:,} messages."


def server_table(server: Figures) -> str:
    titles = {"puts": "puts/s", "p50": "p50 of a put, ms", "p99": "p99 of a put, ms", "time": "CPU µs of the members per put",
              "bytes": "bytes to the disk per put and member", "alone": "p50 of one client's 2,000 puts, ms",
              "reads": "linearizable reads/s"}
    etcd = server.get("etcd", {})
    head = ["", "swift-raft"]
    if etcd:
        head += [f"etcd {server['etcdVersion']}", "ratio", "swift-raft with etcd's client", "ratio to etcd"]
    rows = []
    for row, title in titles.items():
        ours = server["ownClient"][row]
        # Some file systems do not count written bytes.
        if not any(ours):
            continue
        cells = [title, *comparison(ours, etcd.get(row))]
        if etcd:
            with_their_client = server["etcdClient"][row]
            cells += [cell(with_their_client), ratio(with_their_client, etcd[row])]
        rows.append(cells)
    notes = (f"Failed calls of our client: {server['failedCalls']}. Elections: {server['elections']}. "
             f"A member has {server['anonymousMebibytes']:.0f} MiB of anonymous memory.")
    if server["failedSteps"]:
        notes += f" Steps that failed and are left out: {server['failedSteps']}."
    return f"{table(head, rows)}\n\n{notes}"


def failover_table(failover: Figures) -> str:
    titles = {"killed": "the leader is killed", "stopped": "the leader falls silent", "started": "all three nodes start"}
    rows = []
    for event, title in titles.items():
        times = failover[event]
        runs = [times["minimumMilliseconds"], times["p50Milliseconds"], times["maximumMilliseconds"]]
        rows.append([title, cell(runs), str(times["count"])])
    idle = failover["idle"]
    notes = (f"An idle node uses {idle['processorShare'] * 100:.1f} % of a core and {idle['residentMebibytes']:.0f} MiB, "
             f"including {idle['anonymousMebibytes']:.0f} MiB of anonymous memory.")
    return f"{table(['event', 'ms to the next acknowledged put', 'runs'], rows)}\n\n{notes}"


def system_names(figures: Figures) -> dict[str, str]:
    """Of the systems that have run in three zones, by their keys in the results."""
    names = {"ours": "swift-raft"}
    if "etcdVersion" in figures:
        names["etcd"] = f"etcd {figures['etcdVersion']}"
    return names


def wan_table(wan: Figures) -> str:
    titles = {"put": "put, p50", "read": "linearizable read, p50", "localRead": "local read, p50",
              "outage": "no put succeeds after A is cut off"}
    systems = system_names(wan)
    rows = [["floor of a put", "", *(str(floor) for floor in PUT_FLOORS.values())]]
    for row, title in titles.items():
        for system, name in systems.items():
            by_zone = wan[system][row]
            cells = [cell(by_zone[zone]) if zone in by_zone else "" for zone in ZONES]
            rows.append([title if system == "ours" else "", name, *cells])
    return table(["ms", "", *(f"client in {zone}" for zone in ZONES)], rows)


def restarts_table(restarts: Figures) -> str:
    rows = []
    for system, name in system_names(restarts).items():
        failed = restarts["failed"][system]
        rows.append([name, f"{median(failed):.0f} ({min(failed)}–{max(failed)})"])
    return table(["", f"failed puts of {restarts['putCount']:,}"], rows)


def bare_table(by_callers: Figures) -> str:
    peers = [name for name in by_callers["1"] if name != "swift-raft"]
    head = ["callers", "swift-raft, writes/s"]
    for peer in peers:
        head += [peer, "ratio"]
    rows = []
    for callers, rates in by_callers.items():
        row = [f"{int(callers):,}", cell(rates["swift-raft"])]
        for peer in peers:
            row += [cell(rates[peer]), ratio(rates["swift-raft"], rates[peer])]
        rows.append(row)
    return table(head, rows)


# For each part, its tables by the names of their marks in the pages.
TABLES: dict[str, dict[str, Callable[[Figures], str]]] = {
    "library": {"library": library_table},
    "overload": {"overload": overload_table},
    "snapshots": {"snapshots": snapshots_table},
    "service": {"service": service_table},
    "actors": {"actors": actors_table},
    "server": {"server": server_table},
    "failover": {"failover": failover_table},
    "wan": {"wan": wan_table},
    "restarts": {"restarts": restarts_table},
    "counts": {"counts": counts_table},
    "http": {"http": http_table},
    "durable": {"durable": bare_table},
    "memory": {"memory": bare_table},
}
