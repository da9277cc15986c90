"""Draws charts as SVG."""
from collections.abc import Mapping, Sequence
from xml.sax.saxutils import escape

from .rounds import spread
from .tables import NAMES, PEERS

WIDTH, LABEL_WIDTH, BAR_WIDTH_MAX, LINE_HEIGHT = 720, 220, 410, 30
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
                  f'fill="{OTHER_COLOUR if system in PEERS else OUR_COLOUR}"/>',
                  f'<text x="{most + 8}" y="{y + 5}">{spread(rounds)[0]:,.{digits}f}</text>']
        if len(rounds) > 1:
            parts.append(f'<path d="M{least} {y - 5}v10m0 -5H{most}m0 -5v10" stroke="black" fill="none"/>')
    return _svg(title, note, WIDTH, LINE_HEIGHT * (len(values) + 2) + 5, parts)


def _svg(title: str, note: str, width: int, height: int, parts: Sequence[str]) -> str:
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" '
                      'font-family="sans-serif" font-size="14"><rect width="100%" height="100%" fill="white"/>',
                      f'<text x="10" y="22" font-weight="bold">{escape(title)}</text>',
                      f'<text x="10" y="42" font-size="12" fill="#555">{escape(note)}</text>', *parts, "</svg>\n"])
