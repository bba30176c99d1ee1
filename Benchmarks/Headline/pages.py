"""Turns the results of Benchmarks/measure into text, and puts it between the marks of the README and the performance page."""
import json, math, re, textwrap
from pathlib import Path
from statistics import median

Runs = list[float]


def number(value: float, digits: int = 3) -> str:
    """Rounds to significant digits."""
    if value == 0: return "0"
    rounded = float(f"{value:.{digits}g}")
    decimals = max(digits - 1 - math.floor(math.log10(rounded)), 0)
    return f"{rounded:,.{decimals}f}"


def cell(runs: Runs) -> str: return f"{number(median(runs))} ({number(min(runs))}–{number(max(runs))})"


def ratio(ours: Runs, theirs: Runs) -> str: return number(median(ours) / median(theirs), 2)


def etcd_ratio(server: dict, client: str, row: str) -> str:
    """Compares pass by pass, because the stores' states grow from one to the next."""
    return number(median(ours / theirs for ours, theirs in zip(server[client][row], server["etcd"][row])), 2)


def table(head: list[str], rows: list[list[str]]) -> str:
    def line(cells: list[str]) -> str: return f"| {' | '.join(cells)} |"
    return "\n".join([line(head), "|---" * len(head) + "|", *map(line, rows)])


def actors_table(runs: dict) -> str:
    def row(title: str, ours: str, theirs: str) -> list[str]:
        return [title, cell(runs[ours]), cell(runs[theirs]), ratio(runs[ours], runs[theirs])]
    return table(["", "actors", f"NATS {runs['natsVersion']}", "ratio"], [
        row("increments/s, 1,024 callers, 32 groups", "rate32", "natsRate"),
        row("the same with 6 groups", "rate6", "natsRate"),
        row("increments/s, one caller, 32 groups", "alone", "natsAlone"),
        row("CPU µs per increment, 1,024 callers, 32 groups", "time32", "natsTime"),
        row("the same with 6 groups", "time6", "natsTime")])


def counts_table(runs: dict) -> str:
    return table(["per increment, with 32 groups", "count"], [
        ["allocations, 1,024 callers", cell(runs["allocations"])], ["system calls, one caller", cell(runs["systemCalls"])]])


def http_table(http: dict) -> str: return "\n".join(http["table"]) + f"\n\nEach of these runs has {http['messageCount']:,} messages."


def server_table(server: dict) -> str:
    titles = {"puts": "puts/s", "p50": "p50 of a put, ms", "p99": "p99 of a put, ms", "time": "CPU µs of the members per put",
              "bytes": "bytes to the disk per put and member", "alone": "p50 of one client's 2,000 puts, ms",
              "reads": "linearizable reads/s"}
    # Some file systems do not count written bytes.
    rows = [[title, cell(server["etcd"][row]), cell(server["ownClient"][row]), etcd_ratio(server, "ownClient", row),
             cell(server["etcdClient"][row]), etcd_ratio(server, "etcdClient", row)]
            for row, title in titles.items() if any(server["etcd"][row])]
    head = ["", f"etcd {server['etcdVersion']}", "swift-raft", "ratio", "swift-raft with etcd's client", "ratio"]
    text = table(head, rows) + (f"\n\nFailed calls of our client: {server['failedCalls']}. Elections: {server['elections']}. "
                                f"A member has {server['anonymousMebibytes']:.0f} MiB of anonymous memory.")
    if server["failedSteps"]: text += f" Steps that failed and are left out: {server['failedSteps']}."
    return text


def failover_table(failover: dict) -> str:
    def row(title: str, event: str) -> list[str]:
        times = failover[event]
        return [title, cell([times[name + "Milliseconds"] for name in ("minimum", "p50", "maximum")]), str(times["count"])]
    rows = [row("the leader is killed", "killed"), row("the leader falls silent", "stopped"), row("all three nodes start", "started")]
    idle = failover["idle"]
    return table(["event", "ms to the next acknowledged put", "runs"], rows) + (
        f"\n\nAn idle node uses {idle['processorShare'] * 100:.1f} % of a core and {idle['residentMebibytes']:.0f} MiB, "
        f"including {idle['anonymousMebibytes']:.0f} MiB of anonymous memory.")


def library_table(by_callers: dict) -> str:
    peers = [name for name in by_callers["1"] if name != "swift-raft"]
    head = ["callers", "swift-raft, writes/s"]
    for peer in peers: head += [peer, "ratio"]
    rows = []
    for callers, rates in by_callers.items():
        row = [f"{int(callers):,}", cell(rates["swift-raft"])]
        for peer in peers: row += [cell(rates[peer]), ratio(rates["swift-raft"], rates[peer])]
        rows.append(row)
    return table(head, rows)


TABLES = {"actors": actors_table, "counts": counts_table, "http": http_table, "server": server_table, "failover": failover_table,
          "durable": library_table, "memory": library_table}


def origin(results: dict) -> str:
    dates = sorted({part["date"] for part in results["parts"].values()})
    return f"Release {results['release']} on one machine with {results['machine']}, {' and '.join(dates)}."


def chart(bars: dict[str, str]) -> str:
    return textwrap.dedent(f"""\
        ```mermaid
        ---
        config:
          xyChart:
            height: {100 + 32 * len(bars)}
          themeVariables:
            xyChart:
              plotColorPalette: "#f05138"
        ---
        xychart-beta horizontal
            x-axis {json.dumps(list(bars))}
            y-axis "rate, as a multiple of the other's" 0 --> {int(max(map(float, bars.values()))) + 1}
            bar [{', '.join(bars.values())}]
        ```""")


def headline(results: dict) -> str:
    """The README's text and chart. They leave out the parts that have no results."""
    figures = {name: part["figures"] for name, part in results["parts"].items()}
    bars = {}
    items = []

    def charted(label: str, value: str) -> str:
        bars[label] = value
        return f"**{value}**"

    def library(part: str, peer: str) -> str:
        rates = figures[part]["1024"]
        return charted(f"library: {peer}", ratio(rates["swift-raft"], rates[peer]))

    if actors := figures.get("actors"):
        items.append(f"Actors take {charted('actors: NATS', ratio(actors['rate32'], actors['natsRate']))} times the messages of NATS "
                     f"JetStream, **{ratio(actors['rate6'], actors['natsRate'])}** times with 6 groups instead of 32, and "
                     f"**{ratio(actors['alone'], actors['natsAlone'])}** times from a single caller.")
    if server := figures.get("server"):
        items.append(f"The server handles {charted('puts: etcd', etcd_ratio(server, 'ownClient', 'puts'))} times the puts of etcd "
                     f"{server['etcdVersion']} at **{etcd_ratio(server, 'ownClient', 'p99')}** times its p99 latency, and "
                     f"{charted('reads: etcd', etcd_ratio(server, 'ownClient', 'reads'))} times its linearizable reads. "
                     f"With etcd's client, the rates are **{etcd_ratio(server, 'etcdClient', 'puts')}** and "
                     f"**{etcd_ratio(server, 'etcdClient', 'reads')}** times etcd's.")
    if "durable" in figures:
        items.append(f"The library commits {library('durable', 'hashicorp/raft')} times the writes of hashicorp/raft, and "
                     f"{library('durable', 'dragonboat')} times dragonboat's.")
    if "memory" in figures:
        items.append(f"Without disk and network, the library commits {library('memory', 'openraft')} times the writes of openraft.")
    if failover := figures.get("failover"):
        items.append(f"When the leader is killed, puts resume after **{number(failover['killed']['p50Milliseconds'])}** ms.")
    method = "Medians, with three members, 1,024 callers, mutual TLS, every write synced, and each system's own client:"
    paragraphs = [textwrap.fill(f"{origin(results)} {method}", 130),
                  "\n".join(textwrap.fill(item, 130, initial_indent="- ", subsequent_indent="  ") for item in items)]
    if bars: paragraphs.append(chart(bars))
    return "\n\n".join(paragraphs)


def replace_blocks(page: Path, blocks: dict[str, str]) -> None:
    text = page.read_text()
    for name, block in blocks.items():
        found = re.search(f"<!-- {name}: begin -->\n(.*)<!-- {name}: end -->", text, re.S)
        if not found: raise ValueError(f"{page} lacks the marks `{name}: begin` and `{name}: end`")
        text = text[:found.start(1)] + block + "\n" + text[found.end(1):]
    page.write_text(text)


def write(root: Path, results: dict) -> None:
    blocks = {name: "Not measured for this release." for name in TABLES}
    for name, part in results["parts"].items(): blocks[name] = TABLES[name](part["figures"])
    replace_blocks(root / "docs/reference/performance.md", blocks | {"origin": origin(results)})
    replace_blocks(root / "README.md", {"figures": headline(results)})
