"""Puts the results of Benchmarks/measure between the marks of the README and the manual.

The results name the release and the machine of the latest measurement, and each part names its own. A part of another release or
machine says so below its table, and the README leaves it out.
"""
import json
import re
import textwrap
from pathlib import Path
from statistics import median
from typing import Any, NamedTuple

from .runner import Figures
from .tables import TABLES, Runs, fastest_peer, number, ratio, table

Results = dict[str, Any]


def current_parts(results: Results) -> dict[str, Results]:
    return {name: part for name, part in results["parts"].items()
            if part["release"] == results["release"] and part["machine"] == results["machine"]}


def origin(parts: list[Results]) -> str:
    """The parts must be of one release and machine."""
    dates = sorted({part["date"] for part in parts})
    return f"Release {parts[0]['release']} on one machine with {parts[0]['machine']}, {' and '.join(dates)}."


class Headline(NamedTuple):
    title: str
    ours: Runs
    peer: str
    theirs: Runs | None
    # The label of its bar, if the chart has one.
    bar: str | None = None


def library_headlines(library: Figures) -> list[Headline]:
    """Each row names the peer that is fastest under its load."""
    def headline(title: str, load: str, bar: str | None = None) -> Headline:
        peer = fastest_peer(library, load)
        if not peer:
            return Headline(title, library["ours"][load], "", None)
        label = peer
        if load == "once":
            label += ", at the leader, with sessions" if peer == "dragonboat" else ", at the leader, without sessions"
        return Headline(title, library["ours"][load], label, library["peers"][peer][load], bar)

    machine = "[the manual's state machine](docs/library/tutorial.md)"
    return [headline(f"writes to {machine}, from all three nodes, applied once", "once", "state machine"),
            headline("the same from one caller at the leader", "alone", "state machine, one caller"),
            headline("writes at the leader, without sessions", "propose")]


def headlines(figures: dict[str, Figures]) -> list[Headline]:
    rows = []
    if actors := figures.get("actors"):
        rows += [Headline("messages to actors", actors["rate32"], "NATS JetStream", actors.get("natsRate"), "actors"),
                 Headline("the same from one caller", actors["alone"], "NATS JetStream", actors.get("natsAlone"), "actors, one caller")]
    if library := figures.get("library"):
        rows += library_headlines(library)
    if server := figures.get("server"):
        ours = server["ownClient"]
        theirs = server.get("etcd", {})
        rows.append(Headline("puts to the server", ours["puts"], "etcd", theirs.get("puts"), "puts"))
        if theirs:
            rows.append(Headline("the same with etcd's client", server["etcdClient"]["puts"], "etcd", theirs["puts"]))
        rows.append(Headline("linearizable reads", ours["reads"], "etcd", theirs.get("reads"), "reads"))
    return rows


def chart(bars: dict[str, str]) -> str:
    settings = {"xyChart": {"height": 100 + 32 * len(bars)}, "themeVariables": {"xyChart": {"plotColorPalette": "#f05138"}}}
    longest = max(map(float, bars.values()))
    return textwrap.dedent(f"""\
        ```mermaid
        ---
        config: {json.dumps(settings)}
        ---
        xychart-beta horizontal
            x-axis {json.dumps(list(bars))}
            y-axis "rate, as a multiple of the other's" 0 --> {int(longest) + 1}
            bar [{', '.join(bars.values())}]
        ```""")


def readme_block(results: Results) -> str:
    parts = current_parts(results)
    figures = {name: part["figures"] for name, part in parts.items()}
    rows = []
    bars = {}
    for headline in headlines(figures):
        cells = [headline.title, number(median(headline.ours))]
        if headline.theirs:
            value = ratio(headline.ours, headline.theirs)
            cells += [number(median(headline.theirs)), headline.peer, f"**{value}**"]
            if headline.bar:
                bars[headline.bar] = value
        else:
            cells += ["", "not compared", ""]
        rows.append(cells)

    method = "Medians, with three members, 1,024 callers, our default settings, mutual TLS, and every write synced:"
    paragraphs = [textwrap.fill(f"{origin(list(parts.values()))} {method}", 130),
                  table(["per second", "swift-raft", "other", "which is", "ratio"], rows)]
    if failover := figures.get("failover"):
        killed = number(failover["killed"]["p50Milliseconds"])
        silent = number(failover["stopped"]["p50Milliseconds"])
        paragraphs.append(f"Puts resume **{killed}** ms after the leader is killed, and **{silent}** ms after it falls silent.")
    if bars:
        paragraphs.append(chart(bars))
    return "\n\n".join(paragraphs)


def part_blocks(results: Results, name: str, page_has_origin: bool) -> dict[str, str]:
    part = results["parts"].get(name)
    if not part:
        return {mark: "Not measured for this release." for mark in TABLES[name]}
    note = ""
    if not page_has_origin:
        note = f"\n\n{origin([part])}"
    elif name not in current_parts(results):
        note = f"\n\n**Not measured with the rest of this page.** {origin([part])}"
    return {mark: render(part["figures"]) + note for mark, render in TABLES[name].items()}


def replace_blocks(page: Path, blocks: dict[str, str]) -> None:
    text = page.read_text()
    for name, block in blocks.items():
        found = re.search(f"<!-- {name}: begin -->\n(.*)<!-- {name}: end -->", text, re.S)
        if not found:
            raise ValueError(f"{page} lacks the marks `{name}: begin` and `{name}: end`")
        text = text[:found.start(1)] + block + "\n" + text[found.end(1):]
    page.write_text(text)


def write(root: Path, results: Results) -> None:
    blocks = {"origin": origin(list(current_parts(results).values()))}
    for name in TABLES:
        blocks |= part_blocks(results, name, page_has_origin=name != "wan")
    replace_blocks(root / "docs/reference/performance.md", blocks)
    replace_blocks(root / "README.md", {"figures": readme_block(results)})
