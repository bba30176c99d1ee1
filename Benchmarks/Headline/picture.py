"""Draws the pictures of the manual as SVG."""
import math
from statistics import median

from .overload import CAPACITY, MAXIMUM_RECOVERY_SECONDS
from .runner import Figures
from .wan import PROBE_SECONDS, PROBE_TIMEOUT_SECONDS, SECONDS_BEFORE_CUT, Put

WIDTH = 720
LEFT = 44
RIGHT = 14
PANEL_HEIGHT = 130
PLOT_HEIGHT = 90
# The first second is left out, because the clients connect in it.
FIRST_SECOND = 1
ACKNOWLEDGED = "#2a78c2"
FAILED = "#d62f2f"
GRID = "#d0d0d0"
# Ours, and the peer's. The dashes tell them apart without colour.
CURVE_STYLES = (ACKNOWLEDGED, "none"), ("#c2620a", "6 4")
CURVE_WIDTH = 290
CURVE_HEIGHT = 130


def x_of(second: float) -> float:
    return round(LEFT + (second - FIRST_SECOND) / (PROBE_SECONDS - FIRST_SECOND) * (WIDTH - LEFT - RIGHT), 1)


def height_of(seconds: float) -> float:
    return round(min(seconds / PROBE_TIMEOUT_SECONDS, 1) * PLOT_HEIGHT, 1)


def text(x: float, y: float, words: str, style: str = "") -> str:
    return f'<text x="{x}" y="{y}" {style}>{words}</text>'


def svg(shapes: list[str], height: int) -> str:
    # A background of its own keeps it readable on a dark page.
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" font-family="sans-serif" font-size="13">',
                      f'<rect width="{WIDTH}" height="{height}" fill="#fff"/>', *shapes, "</svg>", ""])


def panel(name: str, puts: list[Put], top: int) -> list[str]:
    base = top + PANEL_HEIGHT - 8
    shown = [put for put in puts if put.start >= FIRST_SECOND]
    failed_count = sum(not put.is_acknowledged for put in shown)
    shapes = [text(LEFT, top + 22, name, 'font-weight="bold"'),
              text(WIDTH - RIGHT, top + 22, f"failed puts: {failed_count}", f'text-anchor="end" fill="{FAILED if failed_count else "#000"}"')]
    for seconds in range(PROBE_TIMEOUT_SECONDS + 1):
        y = base - height_of(seconds)
        shapes.append(f'<path d="M{LEFT} {y}H{WIDTH - RIGHT}" stroke="{GRID}"/>')
        shapes.append(text(LEFT - 6, y + 4, f"{seconds} s", 'text-anchor="end"'))
    for is_acknowledged, colour in (True, ACKNOWLEDGED), (False, FAILED):
        bars = [f"M{x_of(put.start)} {base}v-{max(height_of(put.wait), 1)}" for put in shown if put.is_acknowledged == is_acknowledged]
        if bars:
            shapes.append(f'<path d="{"".join(bars)}" stroke="{colour}" stroke-width="3.5"/>')
    return shapes


def failover_picture(puts_by_system: dict[str, list[Put]]) -> str:
    """A failover as its callers see it: one bar for each put, as high as its wait, in one panel for each system."""
    shapes = [text(LEFT, 18, "How long each put in zone B waits when the leader's zone A is cut off", 'font-size="15"')]
    top = 24
    for name, puts in puts_by_system.items():
        shapes += panel(name, puts, top)
        top += PANEL_HEIGHT
    for second in range(FIRST_SECOND, PROBE_SECONDS):
        offset = second - SECONDS_BEFORE_CUT
        shapes.append(text(x_of(second), top + 10, f"{offset:+} s" if offset else "A is cut off", 'text-anchor="middle"'))
    return svg(shapes, top + 20)


def curve_line(path: str, style: tuple[str, str]) -> str:
    colour, dashes = style
    return f'<path d="M{path}" fill="none" stroke="{colour}" stroke-width="2" stroke-dasharray="{dashes}"/>'


def curves(multiples: list[float], systems: list[list[float]], ticks: range, left: int, top: int) -> list[str]:
    """One panel, with a logarithmic axis of the load."""
    def x(multiple: float) -> float:
        return round(left + math.log(multiple / multiples[0], multiples[-1] / multiples[0]) * CURVE_WIDTH, 1)

    def y(value: float) -> float:
        return round(top + (1 - value / ticks[-1]) * CURVE_HEIGHT, 1)

    shapes = []
    for tick in ticks:
        shapes.append(f'<path d="M{left} {y(tick)}h{CURVE_WIDTH}" stroke="{GRID}"/>')
        shapes.append(text(left - 8, y(tick) + 4, f"{tick:,}", 'text-anchor="end"'))
    shapes += [text(x(multiple), y(0) + 18, f"{multiple}×", 'text-anchor="middle"') for multiple in multiples]
    # Ours is drawn last, so that it is on top.
    for values, style in reversed(list(zip(systems, CURVE_STYLES))):
        points = [(x(multiple), y(value)) for multiple, value in zip(multiples, values)]
        shapes.append(curve_line("L".join(f"{px} {py}" for px, py in points), style))
        shapes += [f'<circle cx="{px}" cy="{py}" r="3" fill="{style[0]}"/>' for px, py in points]
    return shapes


def overload_picture(overload: Figures) -> str:
    """The medians against the offered load: a column for each kind of caller, with the useful writes above the recovery."""
    rows = [("usefulPerSecond", "useful writes a second", range(0, CAPACITY + 1, CAPACITY // 4)),
            ("recoverySeconds", "seconds until the latency is normal again", range(0, MAXIMUM_RECOVERY_SECONDS + 1, 10))]
    margin = 54
    column_width = WIDTH // 2 - 4
    shapes = []
    for column, (callers, timeout) in enumerate(overload["timeouts"].items()):
        left = margin + column * column_width
        shapes.append(text(left, 22, f"{callers} callers, timeout {timeout} s", 'font-weight="bold"'))
        for row, (field, title, ticks) in enumerate(rows):
            top = 56 + row * (CURVE_HEIGHT + 60)
            medians = [[median(point[field]) for point in system[callers]] for system in overload["systems"].values()]
            shapes.append(text(left, top - 10, title))
            shapes += curves(overload["multiples"], medians, ticks, left, top)
    bottom = len(rows) * (CURVE_HEIGHT + 60) + 42
    shapes.append(text(margin, bottom, f"offered load, in multiples of {CAPACITY:,} writes a second"))
    for index, (name, style) in enumerate(zip(overload["systems"], CURVE_STYLES)):
        left = margin + column_width + index * 120
        shapes += [curve_line(f"{left} {bottom - 4}h26", style), text(left + 32, bottom, name)]
    return svg(shapes, bottom + 14)
