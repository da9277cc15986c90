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
from .tables import CLAIMS, CONSENSUS, NAMES, OURS, PEERS, REFERENCES, TABLES, Row, Table

PAGES = ("README.md", "docs/BENCHMARKS.md")
PLACE = re.compile(r"^(<!-- make bench: (\S+) -->\n).*?^(<!-- end -->)$", re.MULTILINE | re.DOTALL)
HEADLINE_ROUNDS_MIN = 11  # of a rate, so that its quartiles mean something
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
    def ratios(claim: str, figure: str, system: str) -> list[float]:
        table = CLAIMS[claim]
        [row] = [row for row in table.rows if row.per and row.figure.endswith(figure)]
        return _values(report, table, _for_each_size(report, row)[0])[system]

    def rate(claim: str, figure: str, *systems: str) -> str:
        """The words before "the rate of"."""
        return " and ".join("about equal to" if is_about_one(each) else f"{_two_digits(median(each))} times"
                            for each in (ratios(claim, figure, system) for system in systems))

    def percent(claim: str, figure: str, *systems: str) -> str:
        return " and ".join(_two_digits(100 * median(ratios(claim, figure, system))) for system in systems) + " %"

    page = PAGES[1]
    peers = [version for version in report.facts.get("Versions", []) if version.startswith(("Redis", "etcd"))]
    title = f"Quintet beside {' and '.join(peers) or 'its peer'}"
    return markdown([
        ["Measured with default flags, unless the row names one", title],
        [f"[Pipelined requests]({page}#pipelined-requests), one core and `--threads 1`, in its own protocol",
         f"{rate('pipelined', 'ops_per_s', 'ours')} the rate of Redis, while it logs each request; "
         f"{rate('pipelined', 'ops_per_s', 'quiet')} Redis's with `--log-level warn`"],
        [f"[Memory for a small item]({page}#memory-for-an-item), with `--threads 1`",
         f"{percent('memory', 'bytes', 'ours')} of Redis's; "
         f"{percent('memory', 'expiring', 'ours')} if the item expires"],
        [f"[Durable writes]({page}#durable-writes) of Paxos and Raft, three replicas on one machine",
         f"{rate('writes', 'small', *CONSENSUS)} the rate of etcd with values of 64 bytes; "
         f"{rate('writes', 'large', *CONSENSUS)} etcd's with 100 KiB"],
        [f"[Failover]({page}#failover) of Paxos and Raft, until the next write",
         f"{percent('failover', 'kill', *CONSENSUS)} of etcd's time if the leader's process is killed; "
         f"{percent('failover', 'freeze', *CONSENSUS)} if it falls silent, because their timeouts are shorter"]])


def _two_digits(value: float) -> str:
    return f"{float(f'{value:.2g}'):g}"


def _chart(report: Report, table: Table) -> str:
    row = _for_each_size(report, table.rows[0])[0]
    values = _values(report, table, row)
    rounds = len(values[table.systems[0]])
    note = "Measured once." if rounds == 1 else f"Median of {rounds} rounds; whiskers from the least to the most."
    return chart(f"{table.title}: {row.words.lower()}",
                 f"{'Longer' if row.is_rate(table.title) else 'Shorter'} is better. {note}", values, row.digits)


def _table(report: Report, table: Table) -> str:
    grid, counts = [[table.title, *(NAMES[system] for system in table.systems)]], set()
    ahead: set[str] = set()  # the peers that beat Quintet in some row
    for row in (sized for row in table.rows for sized in _for_each_size(report, row)):
        values = _values(report, table, row)
        best = _best(table, row, values)
        grid.append([row.words, *(_cell(report, row, system, values[system], system in best) for system in values)])
        counts |= set(map(len, values.values()))
        if not any(system in OURS for system in best):
            ahead |= {PEERS[system] for system in best}
    notes = ["Measured once."] if counts == {1} else []
    notes += [f"**{peer} is ahead of Quintet** where its figure is bold." for peer in sorted(ahead)]
    if any("†" in cell for cells in grid for cell in cells):
        notes.append("† The client's core was the limit.")
    text = markdown(grid if len(table.systems) <= SYSTEM_COLUMNS_MAX else [list(column) for column in zip(*grid)])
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
            else [row.factor * value for value in measured[system]] for system in table.systems}


def _best(table: Table, row: Row, values: dict[str, list[float]]) -> list[str]:
    """The systems with the best median as it is printed. Only absolute figures beside a peer are ranked."""
    if row.per or not any(system in PEERS for system in values):
        return []
    medians = {system: round(median(each), row.digits) for system, each in values.items() if system not in REFERENCES}
    best = (max if row.is_rate(table.title) else min)(medians.values())
    return [system for system, value in medians.items() if value == best]


def _cell(report: Report, row: Row, system: str, values: Sequence[float], is_best: bool) -> str:
    if system == row.per:
        return "1"
    middle, least, most = (f"{value:,.{row.digits}f}" for value in spread(values))
    text = (f"**{middle}**" if is_best else middle) + (f" ({least} to {most})" if len(values) > 1 else "")
    busy = report.figures.get(row.figure.removesuffix("ops_per_s") + "generator_busy", {}).get(system, [0])
    return f"{text} †" if median(busy) > LOAD_BUSY_MAX and not row.per else text


def markdown(grid: Sequence[Sequence[str]]) -> str:
    head, *rows = (f"| {' | '.join(cells)} |" for cells in grid)
    return "\n".join([head, "|---" * len(grid[0]) + "|", *rows])
