"""The figures of each round. A ratio pairs the rounds, so that a slow minute of the machine cancels out."""
import math
import statistics
from collections.abc import Iterator, Mapping, Sequence


def quotient(value: float, other: float) -> float:
    """NaN if `other` is 0, as processor time can be in a very short round. NaN misses every goal."""
    return value / other if other else math.nan


def median(values: Sequence[float]) -> float:
    return math.nan if any(map(math.isnan, values)) else statistics.median(values)


def spread(values: Sequence[float]) -> tuple[float, float, float]:
    """The median, the least and the most."""
    return median(values), min(values), max(values)


def is_about_one(ratios: Sequence[float]) -> bool:
    """Whether 1 lies between the quartiles. A single ratio is its own quartiles."""
    lower, _, upper = statistics.quantiles(ratios) if len(ratios) > 1 else [*ratios] * 3
    return lower <= 1 <= upper


def quotients(values: Sequence[float], others: Sequence[float]) -> list[float]:
    return [quotient(value, other) for value, other in zip(values, others, strict=True)]


def paired_ratio(values: Sequence[float], others: Sequence[float]) -> float:
    """The median of the rounds' ratios."""
    return median(quotients(values, others))


class Rounds:
    """For each system and figure, one number a round."""

    def __init__(self) -> None:
        self._figures: dict[str, dict[str, list[float]]] = {}

    def __contains__(self, system: str) -> bool:
        return system in self._figures

    def add(self, system: str, figures: Mapping[str, float]) -> None:
        for figure, value in figures.items():
            self._figures.setdefault(system, {}).setdefault(figure, []).append(value)

    def has(self, system: str, figure: str) -> bool:
        return figure in self._figures[system]

    def values(self, system: str, figure: str) -> list[float]:
        return self._figures[system][figure]

    def all_values(self) -> Iterator[tuple[str, str, list[float]]]:
        return ((system, *item) for system, figures in self._figures.items() for item in figures.items())

    def median(self, system: str, figure: str) -> float:
        return median(self.values(system, figure))

    def ratios(self, system: str, other: str, figure: str) -> list[float]:
        """One for each round. Empty if one of the two was skipped."""
        if system not in self or other not in self:
            return []
        return quotients(self.values(system, figure), self.values(other, figure))

    def ratio(self, system: str, other: str, figure: str) -> float | None:
        """None if one of the two was skipped."""
        ratios = self.ratios(system, other, figure)
        return median(ratios) if ratios else None
