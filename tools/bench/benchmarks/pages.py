"""Writes the figures of a run into docs/BENCHMARKS.md and the README, and draws their chart.

A page has places for them: from a line `<!-- make bench: NAME,... -->` to a line `<!-- end -->`. A name is a group's,
`machine` or `headlines`. A run of some groups fills only their places, and describes itself in each.
"""
import itertools
import re
import textwrap
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from xml.sax.saxutils import escape

from .processes import Failure
from .report import Report, Row

TABLES = "docs/BENCHMARKS.md"
PAGES = ("README.md", TABLES)
TEXT_COLUMNS = 130
CHART = "docs/benchmarks.svg"
PLACE = re.compile(r"^(<!-- make bench: (\S+) -->\n).*?^(<!-- end -->)$", re.MULTILINE | re.DOTALL)

CHART_TITLE = "Durable writes a second: five replicas on two cores and one disk, 64 clients"
CHART_SYSTEMS = {"bare": "the bare program", "phase 5": "Raft", "phase 4": "Paxos, --colocate",
                 "phase 4+": "Paxos, role threads", "phase 3": "2PC", "etcd": "etcd", "zookeeper": "ZooKeeper"}
CHART_WIDTH, LABEL_WIDTH, BAR_WIDTH_MAX, LINE_HEIGHT = 680, 160, 440, 28


def publish(report: Report, root: Path) -> None:
    """After a whole run."""
    def fill(place: re.Match[str]) -> str:
        return f"{place[1]}\n{_text_of(report, place[2].split(','))}\n\n{place[3]}"

    texts = {page: PLACE.sub(fill, (root / page).read_text(encoding="utf-8")) for page in PAGES}
    texts[CHART] = _chart(report.headlines)
    for path, text in texts.items():
        (root / path).write_text(text, encoding="utf-8")
    report.line(f"wrote {', '.join(texts)}")


def check_places(root: Path, groups: Collection[str]) -> None:
    """Fails unless publish_groups() can publish all these groups."""
    for _, text, _ in PLACE.findall((root / TABLES).read_text(encoding="utf-8")):
        names = set(text.split(","))
        if names & set(groups) and not names <= set(groups):
            raise Failure(f"--publish: the groups {text} share a table, so run all of them or none")


def publish_groups(report: Report, root: Path, groups: Collection[str]) -> None:
    def fill(place: re.Match[str]) -> str:
        names = place[2].split(",")
        if not set(names) <= set(groups):
            return place[0]
        facts = textwrap.fill("; ".join(fact.rstrip(".") for fact in report.facts), TEXT_COLUMNS)
        return f"{place[1]}\n{_text_of(report, names)}\n\nFrom a run of its own:\n{facts}.\n\n{place[3]}"

    page = root / TABLES
    page.write_text(PLACE.sub(fill, page.read_text(encoding="utf-8")), encoding="utf-8")
    report.line(f"wrote {TABLES}")


def _text_of(report: Report, names: Sequence[str]) -> str:
    if names == ["machine"]:
        return "\n".join(f"- {fact}" for fact in report.facts)
    if names == ["headlines"]:
        return _headlines(report.headlines)
    rows = [row for name in names for row in report.rows[name]]
    return "\n\n".join(_table(columns, list(some)) for columns, some in itertools.groupby(rows, lambda r: r.columns))


def _table(columns: Sequence[str], rows: Sequence[Row]) -> str:
    """A title stands only in its first row."""
    titles_before = ["", *(row.title for row in rows)]
    return _markdown(["", "", *columns], [[row.title if row.title != before else "", row.words, *row.cells]
                                          for row, before in zip(rows, titles_before)])


def _markdown(head: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    def line(cells: Sequence[str]) -> str:
        return "| " + " | ".join(re.sub(r"([*|])", r"\\\1", cell.strip()) for cell in cells) + " |"

    return "\n".join([line(head), "|---" * len(head) + "|", *map(line, rows)])


def _headlines(figures: Mapping[str, float]) -> str:
    def of(figure: str, names: Mapping[str, str], unit: str = "") -> str:
        return ", ".join(f"{name} {figures[f'{figure}.{system}']:,.0f}{unit}" for system, name in names.items())

    ours = {"phase 4": "Paxos with `--colocate`", "phase 5": "Raft"}
    return _markdown(["", "Quintet", "compared with"], [
        ["GET and PUT in our own line protocol, 16 in flight, one core, no request log",
         f"{figures['pipelined.redis']:.1f} times the rate", "Redis"],
        ["memory for an item, 16-byte keys, 64-byte values", f"{figures['item_bytes.ours']:.0f} bytes",
         of("item_bytes", {"redis": "Redis", "memcached": "memcached"})],
        ["durable writes a second, five replicas on two cores and one disk, 64 clients", of("writes", ours),
         of("writes", {"etcd": "etcd", "zookeeper": "ZooKeeper"})],
        ["from the leader's `kill -9` to the next write", of("failover_ms", ours, " ms"),
         of("failover_ms", {"etcd": "etcd"}, " ms")]])


def _chart(figures: Mapping[str, float]) -> str:
    rates = {system: figures[f"writes.{system}"] for system in CHART_SYSTEMS}
    height = LINE_HEIGHT * (len(rates) + 2)
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{CHART_WIDTH}" height="{height}" '
             'font-family="sans-serif" font-size="14">',
             '<rect width="100%" height="100%" fill="white"/>',
             f'<text x="10" y="24" font-weight="bold">{CHART_TITLE}</text>']
    for line, (system, rate) in enumerate(rates.items(), 2):
        y, width = line * LINE_HEIGHT + 6, round(BAR_WIDTH_MAX * rate / max(rates.values()))
        colour = "#2b6cb0" if system.startswith("phase") else "#a0aec0"
        parts += [f'<text x="{LABEL_WIDTH - 8}" y="{y}" text-anchor="end">{escape(CHART_SYSTEMS[system])}</text>',
                  f'<rect x="{LABEL_WIDTH}" y="{y - 15}" width="{width}" height="20" fill="{colour}"/>',
                  f'<text x="{LABEL_WIDTH + width + 8}" y="{y}">{rate:,.0f}</text>']
    return "\n".join([*parts, "</svg>\n"])
