"""Draws a failover as its callers see it: one bar for each put, as high as its wait, in one panel for each system."""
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


def x_of(second: float) -> float:
    return round(LEFT + (second - FIRST_SECOND) / (PROBE_SECONDS - FIRST_SECOND) * (WIDTH - LEFT - RIGHT), 1)


def height_of(seconds: float) -> float:
    return round(min(seconds / PROBE_TIMEOUT_SECONDS, 1) * PLOT_HEIGHT, 1)


def text(x: float, y: float, words: str, style: str = "") -> str:
    return f'<text x="{x}" y="{y}" {style}>{words}</text>'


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
    shapes = [text(LEFT, 18, "How long each put in zone B waits when the leader's zone A is cut off", 'font-size="15"')]
    top = 24
    for name, puts in puts_by_system.items():
        shapes += panel(name, puts, top)
        top += PANEL_HEIGHT
    for second in range(FIRST_SECOND, PROBE_SECONDS):
        offset = second - SECONDS_BEFORE_CUT
        shapes.append(text(x_of(second), top + 10, f"{offset:+} s" if offset else "A is cut off", 'text-anchor="middle"'))
    height = top + 20
    # A background of its own keeps it readable on a dark page.
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" font-family="sans-serif" font-size="13">',
                      f'<rect width="{WIDTH}" height="{height}" fill="#fff"/>', *shapes, "</svg>", ""])
