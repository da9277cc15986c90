"""Prints rows, tables and goals in the terminal, and keeps the numbers of each round for the pages."""
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Literal

from .rounds import Rounds, spread


@dataclass(frozen=True)
class Goal:
    """What we want a figure to be. Only the terminal shows goals."""
    relation: Literal[">=", "<="]
    bound: float

    def is_met_by(self, value: float) -> bool:
        return value >= self.bound if self.relation == ">=" else value <= self.bound


def at_least(bound: float) -> Goal:
    return Goal(">=", bound)


def at_most(bound: float) -> Goal:
    return Goal("<=", bound)


class Report:
    """A value of None belongs to a peer that was skipped. Its row is left out."""

    def __init__(self) -> None:
        self.group = ""  # the one that runs
        self.facts: dict[str, list[str]] = defaultdict(list)  # about the machine and the programs, by topic
        # By figure, then by system: one number a round. A figure's name begins with its group: "tcp.16.ops_per_s".
        self.figures: dict[str, dict[str, list[float]]] = defaultdict(dict)
        self.duration_s = 0.0
        self._met = 0
        self._missed = 0
        self._skipped: list[str] = []

    def line(self, text: str) -> None:
        print(text, flush=True)

    def fact(self, topic: str, text: str) -> None:
        if text not in self.facts[topic]:
            self.facts[topic].append(text)
        self.line(f"{topic}: {text}")

    def keep(self, figure: str, system: str, values: Sequence[float]) -> None:
        self.figures[f"{self.group}.{figure}"][system] = list(values)

    def keep_all(self, rounds: Rounds, prefix: str = "") -> None:
        for system, figure, values in rounds.all_values():
            self.keep(prefix + figure, system, values)

    def heading(self, text: str) -> None:
        self.line(f"\n{text}")

    def row(self, system: str, text: str) -> None:
        self.line(f"  {system:<16} {text}")

    def command(self, text: str) -> None:
        """Shows how to repeat a measurement by hand."""
        self.line(f"  $ {text}")

    def show(self, words: str, value: float | None, digits: int = 3) -> None:
        if value is not None:
            self.line(f"  {words:<44} {value:.{digits}f}")

    def show_pairs(self, words: str, ratios: Sequence[float]) -> None:
        if ratios:
            median, least, most = spread(ratios)
            self.words(words, f"{median:<8.3f} ({least:.3f} ... {most:.3f})")

    def judge(self, words: str, value: float | None, goal: Goal, digits: int = 3) -> None:
        """Judges the value as it is printed, so that the verdict agrees with the row."""
        if value is None:
            return
        is_met = goal.is_met_by(round(value, digits))
        self._met += is_met
        self._missed += not is_met
        verdict = "met" if is_met else "MISSED"
        self.line(f"  {words:<44} {value:<8.{digits}f} goal {goal.relation} {goal.bound:g}: {verdict}")

    def table(self, title: str, rounds: Rounds, systems: Sequence[str], rows: Mapping[str, str], digits: int) -> None:
        """Medians, with a column for each system. `rows` has the words for each figure."""
        self.heading(f"{title:<40}" + "".join(f" {system:>10}" for system in systems))
        for figure, words in rows.items():
            cells = [f"{rounds.median(system, figure):.{digits}f}" if rounds.has(system, figure) else "-"
                     for system in systems]
            self.line(f"  {words:<38}" + "".join(f" {cell:>10}" for cell in cells))

    def words(self, words: str, text: str) -> None:
        """A row that has no figure."""
        self.line(f"  {words:<44} {text}")

    def skip(self, what: str, reason: str) -> None:
        """Says it once in a run."""
        if what not in self._skipped:
            self._skipped.append(what)
            self.line(f"skipped {what}: {reason}")

    def is_complete(self) -> bool:
        return not self._skipped

    def summarize(self) -> None:
        skipped = f"; skipped: {', '.join(self._skipped)}" if self._skipped else ""
        self.heading(f"goals met: {self._met}, missed: {self._missed}{skipped}")
