"""Prints rows, tables and bars, counts the bars that were met and missed, and keeps the figures for the pages."""
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Literal

from .rounds import Rounds


@dataclass(frozen=True)
class Bar:
    """The goal for a figure."""
    relation: Literal[">=", "<="]
    bound: float

    def is_met_by(self, value: float) -> bool:
        return value >= self.bound if self.relation == ">=" else value <= self.bound


def at_least(bound: float) -> Bar:
    return Bar(">=", bound)


def at_most(bound: float) -> Bar:
    return Bar("<=", bound)


@dataclass(frozen=True)
class Row:
    """For the pages. Neighbours with the same columns share a table."""
    title: str
    words: str
    columns: tuple[str, ...]
    cells: tuple[str, ...]


class Report:
    """A value of None belongs to a peer that was skipped. Its row is left out."""

    def __init__(self) -> None:
        self.group = ""  # the one that runs
        self.rows: dict[str, list[Row]] = defaultdict(list)  # by group
        self.facts: list[str] = []  # about the machine and the programs
        self.headlines: dict[str, float] = {}  # for the README and the chart
        self._title = ""
        self._met = 0
        self._missed = 0
        self._skipped: list[str] = []

    def line(self, text: str) -> None:
        print(text, flush=True)

    def fact(self, text: str) -> None:
        if text not in self.facts:
            self.facts.append(text)
        self.line(text)

    def heading(self, text: str) -> None:
        self._title = text.partition(" (")[0]
        self.line(f"\n{text}")

    def row(self, system: str, text: str) -> None:
        self.line(f"  {system:<16} {text}")

    def command(self, text: str) -> None:
        """Shows how to repeat a measurement by hand."""
        self.line(f"  $ {text}")

    def show(self, words: str, value: float | None, digits: int = 3) -> None:
        if value is not None:
            self.line(f"  {words:<44} {value:.{digits}f}")
            self.keep(words, f"{value:,.{digits}f}")

    def keep(self, words: str, figure: str, bar: str = "") -> None:
        """Only for the pages."""
        self.rows[self.group].append(Row(self._title, words, ("measured", "bar"), (figure, bar)))

    def judge(self, words: str, value: float | None, bar: Bar, digits: int = 3) -> None:
        """Judges the value as it is printed, so that the verdict agrees with the row."""
        if value is None:
            return
        is_met = bar.is_met_by(round(value, digits))
        self._met += is_met
        self._missed += not is_met
        verdict = "met" if is_met else "MISSED"
        self.line(f"  {words:<44} {value:<8.{digits}f} bar {bar.relation} {bar.bound:g}: {verdict}")
        self.keep(words, f"{value:,.{digits}f}", f"{bar.relation} {bar.bound:g}: {verdict.lower()}")

    def table(self, title: str, rounds: Rounds, systems: Sequence[str], rows: Mapping[str, str], digits: int,
              for_pages: bool = True) -> None:
        """Medians, with a column for each system. `rows` has the words for each figure."""
        self.heading(f"{title:<40}" + "".join(f" {system:>10}" for system in systems))
        for figure, words in rows.items():
            cells = tuple(f"{rounds.median(system, figure):,.{digits}f}" if rounds.has(system, figure) else "-"
                          for system in systems)
            self.line(f"  {words:<38}" + "".join(f" {cell.replace(',', ''):>10}" for cell in cells))
            if for_pages:
                self.rows[self.group].append(Row(title, words, tuple(systems), cells))

    def words(self, words: str, text: str) -> None:
        """A row that has no figure."""
        self.line(f"  {words:<44} {text}")
        self.keep(words, text)

    def skip(self, what: str, reason: str) -> None:
        """Says it once in a run."""
        if what not in self._skipped:
            self._skipped.append(what)
            self.line(f"skipped {what}: {reason}")

    def is_complete(self) -> bool:
        return not self._skipped

    def summarize(self) -> None:
        skipped = f"; skipped: {', '.join(self._skipped)}" if self._skipped else ""
        self.heading(f"bars met: {self._met}, missed: {self._missed}{skipped}")
