"""Writes the figures of a whole run into docs/BENCHMARKS.md, its charts and the README. It needs only the Report.

A page has places for them: from a line `<!-- make bench: NAME -->` to a line `<!-- end -->`. A name is a table's,
`run` or `headlines`.
"""
import dataclasses
import re
from collections.abc import Sequence
from pathlib import Path

from .charts import chart
from .comparison import LOAD_BUSY_MAX
from .report import Report
from .rounds import is_about_one, median, quotients, spread
from .tables import CLAIMS, NAMES, OURS, PEERS, TABLES, VARIANTS, Row, Table

PAGES = ("README.md", "docs/BENCHMARKS.md")
PLACE = re.compile(r"^(<!-- make bench: (\S+) -->\n).*?^(<!-- end -->)$", re.MULTILINE | re.DOTALL)
SYSTEM_COLUMNS_MAX = 5  # a table with more systems gives each a row


def publish(report: Report, root: Path) -> None:
    places = {name: _table(report, table) for name, table in TABLES.items()}
    places |= {"run": _facts(report), "headlines": _headlines(report)}
    (root / "docs/charts").mkdir(exist_ok=True)
    for name, table in CLAIMS.items():
        (root / f"docs/charts/{name}.svg").write_text(_chart(report, table), encoding="utf-8")
        places[name] = f"![{table.title}](charts/{name}.svg)\n\n{places[name]}"
    for page in (root / page for page in PAGES):
        text = PLACE.sub(lambda place: f"{place[1]}\n{places[place[2]]}\n\n{place[3]}", page.read_text("utf-8"))
        page.write_text(text, encoding="utf-8")
    report.line(f"wrote {', '.join(PAGES)} and docs/charts")


def _facts(report: Report) -> str:
    facts = {**report.facts, "Duration": [f"{report.duration_s / 60:.0f} minutes"]}
    return "\n".join(f"- {topic}: {', '.join(texts)}" for topic, texts in facts.items())


def _headlines(report: Report) -> str:
    def values(claim: str, row: int = 0) -> dict[str, list[float]]:
        return _values(report, CLAIMS[claim], _for_each_size(report, CLAIMS[claim].rows[row])[0])

    def as_many(figure: str, system: str, peer: str) -> str:
        ratios = quotients(report.figures[figure][system], report.figures[figure][peer])
        factor = _two_digits(median(ratios))
        return "about as many" if factor == "1" or is_about_one(ratios) else f"{factor} times as many"

    def ms(row: int, system: str) -> str:
        return f"{_two_digits(median(values('failover', row)[system]))} ms"

    page, memory = PAGES[1], values("memory")
    memory_percent = round(100 * median(quotients(memory["ours"], memory["redis"])))
    return "\n".join([
        f"- In the same processor time, a server answers {as_many('tcp.pipelined.ops_per_server_s', 'ours', 'redis')} "
        f"[pipelined requests]({page}#pipelined-requests) as Redis, "
        f"and {as_many('tcp.many_keys.ops_per_server_s', 'ours', 'redis')} with a million keys.",
        f"- A small item takes {memory_percent} % of the [memory]({page}#memory-for-an-item) that it takes in Redis.",
        f"- Raft completes {as_many('writes.small', 'phase 5', 'etcd')} [durable writes]({page}#durable-writes) "
        f"as etcd, and Paxos {as_many('writes.small', 'phase 4', 'etcd')}.",
        f"- Raft [writes again]({page}#failover) {ms(1, 'phase 5')} after its leader is killed, and {ms(0, 'phase 5')} "
        f"after it falls silent. etcd needs {ms(1, 'etcd')} and {ms(0, 'etcd')}."])


def _two_digits(value: float) -> str:
    return f"{float(f'{value:.2g}'):,g}"


def _chart(report: Report, table: Table) -> str:
    row = _for_each_size(report, table.rows[0])[0]
    values = _values(report, table, row)
    rounds = len(values[table.systems[0]])
    note = "Measured once." if rounds == 1 else f"Median of {rounds} rounds; whiskers from the least to the most."
    return chart(f"{table.title}: {row.words.lower()}",
                 f"{'Longer' if row.is_rate(table.title) else 'Shorter'} is better. {note}", values, row.digits)


def _table(report: Report, table: Table) -> str:
    grid = [[table.title, *(NAMES[system] for system in table.systems)]]
    ahead: set[str] = set()  # the peers that beat Quintet in some row
    for row in (sized for row in table.rows for sized in _for_each_size(report, row)):
        values = _values(report, table, row)
        best = _best(table, row, values)
        grid.append([row.words, *(_cell(report, row, system, values[system], system in best) if system in values
                                  else "–" for system in table.systems)])
        if not any(system in OURS for system in best):
            ahead |= {PEERS[system] for system in best}
    peers = " or ".join(sorted(ahead, key=str.lower))
    notes = [f"**{peers} is ahead of Quintet** where its figure is bold."] if ahead else []
    if any("†" in cell for cells in grid for cell in cells):
        notes.append("† The client's core was the limit.")
    text = _markdown(grid if len(table.systems) <= SYSTEM_COLUMNS_MAX else [list(column) for column in zip(*grid)])
    return f"{text}\n\n{' '.join(notes)}".rstrip()


def _for_each_size(report: Report, row: Row) -> list[Row]:
    if "{}" not in row.figure:
        return [row]
    sizes = [int(found[1]) for figure in report.figures if (found := re.fullmatch(row.figure.format(r"(\d+)"), figure))]
    return [dataclasses.replace(row, words=row.words.format(f"{size:,}"), figure=row.figure.format(size))
            for size in sorted(sizes)]


def _values(report: Report, table: Table, row: Row) -> dict[str, list[float]]:
    """For each system, one number a round."""
    measured = report.figures[row.figure]
    return {system: quotients(measured[system], measured[row.per]) if row.per
            else [row.factor * value for value in measured[system]] for system in table.systems_of(row)}


def _best(table: Table, row: Row, values: dict[str, list[float]]) -> list[str]:
    """The systems with the best median as it is printed. Only absolute figures beside a peer are ranked."""
    if row.per or not row.is_ranked or not any(system in PEERS for system in values):
        return []
    medians = {system: round(median(each), row.digits) for system, each in values.items() if system not in VARIANTS}
    best = (max if row.is_rate(table.title) else min)(medians.values())
    return [system for system, value in medians.items() if value == best]


def _cell(report: Report, row: Row, system: str, values: Sequence[float], is_best: bool) -> str:
    if system == row.per:
        return "1"
    middle, least, most = (f"{value:,.{row.digits}f}" for value in spread(values))
    text = (f"**{middle}**" if is_best else middle) + (f" ({least} to {most})" if len(values) > 1 else "")
    busy = report.figures.get(row.figure.removesuffix("ops_per_s") + "generator_busy", {}).get(system, [0])
    return f"{text} †" if median(busy) > LOAD_BUSY_MAX and not row.per else text


def _markdown(grid: Sequence[Sequence[str]]) -> str:
    head, *rows = (f"| {' | '.join(cells)} |" for cells in grid)
    return "\n".join([head, "|---" * len(grid[0]) + "|", *rows])
