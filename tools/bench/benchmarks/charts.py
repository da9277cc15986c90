"""Draws charts as SVG."""
import math
from collections.abc import Mapping, Sequence
from xml.sax.saxutils import escape

from .rounds import spread
from .tables import NAMES, OURS, PEERS

WIDTH, LABEL_WIDTH, BAR_WIDTH_MAX, LINE_HEIGHT = 720, 220, 410, 30
PANEL_WIDTH, PANEL_MARGIN, CURVE_HEIGHT, AXIS_Y = 180, 25, 130, 230
OUR_COLOUR, OTHER_COLOUR = "#5b9bd5", "#c3cad4"


def chart(title: str, note: str, values: Mapping[str, Sequence[float]], digits: int) -> str:
    """`values` has each system's number in each round. A bar is their median, and its whisker spans them all."""
    scale = BAR_WIDTH_MAX / (max(max(rounds) for rounds in values.values()) or 1)
    parts = []
    for line, (system, rounds) in enumerate(values.items(), 2):
        y = line * LINE_HEIGHT + 12
        middle, least, most = (round(LABEL_WIDTH + scale * value) for value in spread(rounds))
        label = NAMES[system].replace("`", "")
        parts += [f'<text x="{LABEL_WIDTH - 8}" y="{y + 5}" text-anchor="end">{escape(label)}</text>',
                  f'<rect x="{LABEL_WIDTH}" y="{y - 10}" width="{middle - LABEL_WIDTH}" height="20" '
                  f'fill="{OUR_COLOUR if system in OURS else OTHER_COLOUR}"/>',
                  f'<text x="{most + 8}" y="{y + 5}">{spread(rounds)[0]:,.{digits}f}</text>']
        if len(rounds) > 1:
            parts.append(f'<path d="M{least} {y - 5}v10m0 -5H{most}m0 -5v10" stroke="black" fill="none"/>')
    return _svg(title, note, WIDTH, LINE_HEIGHT * (len(values) + 2) + 5, parts)


def curves(title: str, rates: Mapping[str, Mapping[float, float]], capacities: Mapping[str, float]) -> str:
    """A panel for each system. `rates` has its rate at each load, which is a multiple of its capacity."""
    parts = []
    for index, (name, points) in enumerate(rates.items()):
        left, width = index * PANEL_WIDTH + PANEL_MARGIN, PANEL_WIDTH - 2 * PANEL_MARGIN
        y_scale = CURVE_HEIGHT / max(capacities[name], *points.values())
        places = {load: (round(left + width * math.log(load / min(points), max(points) / min(points))),
                         round(AXIS_Y - y_scale * rate)) for load, rate in points.items()}
        colour = OTHER_COLOUR if name in PEERS.values() else OUR_COLOUR
        parts += [f'<text x="{left + width // 2}" y="72" text-anchor="middle">{escape(name)}</text>',
                  f'<path d="M{left} {AXIS_Y}h{width}" stroke="black"/>',
                  f'<path d="M{left} {AXIS_Y - y_scale * capacities[name]:.0f}h{width}" stroke="#555" '
                  'stroke-dasharray="3"/>',
                  f'<polyline points="{" ".join(f"{x},{y}" for x, y in places.values())}" stroke="{colour}" '
                  'stroke-width="3" fill="none"/>']
        for load, (x, y) in places.items():
            parts.append(f'<g font-size="12" text-anchor="middle"><circle cx="{x}" cy="{y}" r="4" fill="{colour}"/>'
                         f'<text x="{x}" y="{y - 9}">{points[load]:.1f}</text>'
                         f'<text x="{x}" y="{AXIS_Y + 20}" fill="#555">{load:g}×</text></g>')
    note = "The offered load grows to the right, in times the capacity (dashed). Each system has its own scale."
    return _svg(title, note, max(WIDTH, PANEL_WIDTH * len(rates)), AXIS_Y + LINE_HEIGHT, parts)


def _svg(title: str, note: str, width: int, height: int, parts: Sequence[str]) -> str:
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" '
                      'font-family="sans-serif" font-size="14"><rect width="100%" height="100%" fill="white"/>',
                      f'<text x="10" y="22" font-weight="bold">{escape(title)}</text>',
                      f'<text x="10" y="42" font-size="12" fill="#555">{escape(note)}</text>', *parts, "</svg>\n"])
