"""Puts the results of Benchmarks/measure between the marks of the README and the manual.

The results name the release and the machine of the latest measurement, and each part names its own. A part of another release or
machine says so below its table. The README has the parts of the same release and machine as `library`.
"""
import re
import textwrap
from pathlib import Path
from statistics import median
from typing import Any

from .network import PUT_FLOORS, ZONES
from .picture import failover_picture, overload_picture
from .runner import Figures
from .tables import TABLES, Runs, number, system_names, table
from .wan import Put

PICTURE = "docs/reference/failover.svg"
OVERLOAD_PICTURE = "overload.svg"

Results = dict[str, Any]


def parts_like(model: Results, results: Results) -> dict[str, Results]:
    return {name: part for name, part in results["parts"].items()
            if part["release"] == model["release"] and part["machine"] == model["machine"]}


def current_parts(results: Results) -> dict[str, Results]:
    return parts_like(results, results)


def readme_parts(results: Results) -> dict[str, Results]:
    """Measuring only a part that the README does not show must not empty it."""
    return parts_like(results["parts"].get("library", results), results)


def origin(parts: list[Results]) -> str:
    """The parts must be of one release and machine."""
    dates = sorted({part["date"] for part in parts})
    return f"Release {parts[0]['release']} on one machine with {parts[0]['machine']}, {' and '.join(dates)}."


def headline(runs: Runs) -> str:
    return number(median(runs))


def library_table(library: Figures) -> str:
    peers = library["peers"]
    loads = {"1,024 callers": "untuned", "one caller": "alone", "64 callers, 64 KiB each": "large"}
    rows = [[title, f"**{headline(library['ours'][load])}**", *(headline(peer[load]) for peer in peers.values())]
            for title, load in loads.items()]
    return table(["`write` at the leader, per second", "swift-raft", *peers], rows)


def server_paragraphs(figures: dict[str, Figures]) -> list[str]:
    """Each row has our figure first, and then etcd's if it was measured."""
    rows = []
    if wan := figures.get("wan"):
        systems = [wan[system] for system in system_names(wan)]
        floors = " / ".join(map(str, PUT_FLOORS.values()))
        rows.append([f"a put from each of three zones, ms (the round trips alone take {floors})",
                     *(" / ".join(headline(system["put"][zone]) for zone in ZONES) for system in systems)])
        rows.append(["pause of puts when the leader's zone is lost, ms", *(headline(system["outage"]["B"]) for system in systems)])
    if restarts := figures.get("restarts"):
        rows.append([f"failed puts of {restarts['putCount']:,} in a rolling restart, each with its own client",
                     *(f"{median(failed):.0f}" for failed in restarts["failed"].values())])
    if "etcd" in (server := figures.get("server", {})):
        for title, row in ("puts", "puts"), ("linearizable reads", "reads"):
            rows.append([f"{title} per second, with etcd's client", headline(server["etcdClient"][row]), headline(server["etcd"][row])])
    if not rows:
        return []
    cells = [[title, f"**{ours}**", "".join(theirs)] for title, ours, *theirs in rows]
    return [table(["the key-value server", "swift-raft", "etcd"], cells)]


def readme_block(results: Results) -> str:
    parts = readme_parts(results)
    figures = {name: part["figures"] for name, part in parts.items()}
    method = "Medians of three runs, with three members, mutual TLS, and every write synced. Zones are emulated."
    paragraphs = [textwrap.fill(f"{origin(list(parts.values()))} {method}", 130)]
    if "library" in figures:
        paragraphs.append(library_table(figures["library"]))
        paragraphs.append("Our writes use sessions, which apply each one once. The peers' do not, except dragonboat's in the first row.")
    paragraphs += server_paragraphs(figures)
    if "wan" in figures:
        paragraphs.append(f"![The wait of each put during a failover]({PICTURE})")
    return "\n\n".join(paragraphs)


def part_blocks(results: Results, name: str) -> dict[str, str]:
    part = results["parts"].get(name)
    if not part:
        return {mark: "Not measured for this release." for mark in TABLES[name]}
    note = ""
    if name not in current_parts(results):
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
        blocks |= part_blocks(results, name)
    if overload := results["parts"].get("overload"):
        (root / "docs/reference" / OVERLOAD_PICTURE).write_text(overload_picture(overload["figures"]))
        blocks["overload"] = f"![Useful writes and recovery against the offered load]({OVERLOAD_PICTURE})\n\n{blocks['overload']}"
    replace_blocks(root / "docs/reference/performance.md", blocks)
    replace_blocks(root / "README.md", {"figures": readme_block(results)})
    if "wan" in readme_parts(results):
        wan = results["parts"]["wan"]["figures"]
        puts = {name: [Put(*put) for put in wan[system]["failover"]] for system, name in system_names(wan).items()}
        (root / PICTURE).write_text(failover_picture(puts))
