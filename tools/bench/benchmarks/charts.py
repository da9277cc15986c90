"""Draws a bar chart as SVG. A bar is the median of a system's rounds, and its whisker spans them all."""
from collections.abc import Mapping, Sequence
from xml.sax.saxutils import escape

from .rounds import spread
from .tables import NAMES, OURS

WIDTH, LABEL_WIDTH, BAR_WIDTH_MAX, LINE_HEIGHT = 720, 220, 410, 30
OUR_COLOUR, OTHER_COLOUR = "#5b9bd5", "#c3cad4"


def chart(title: str, note: str, values: Mapping[str, Sequence[float]], digits: int) -> str:
    """`values` has each system's number in each round."""
    scale = BAR_WIDTH_MAX / (max(max(rounds) for rounds in values.values()) or 1)
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{LINE_HEIGHT * (len(values) + 2) + 5}" '
             'font-family="sans-serif" font-size="14"><rect width="100%" height="100%" fill="white"/>',
             f'<text x="10" y="22" font-weight="bold">{escape(title)}</text>',
             f'<text x="10" y="42" font-size="12" fill="#555">{escape(note)}</text>']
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
    return "\n".join([*parts, "</svg>\n"])
