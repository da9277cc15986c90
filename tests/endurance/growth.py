"""Decides from samples whether a resource stays flat."""
import dataclasses
import statistics

WARM_UP = 0.3  # of the run: caches, the journal and the allocator's arenas fill
WINDOW = 0.25  # of the run: one such part after the warm-up is compared with the last one


@dataclasses.dataclass(frozen=True)
class Resource:
    title: str
    slack: float  # what it may gain
    slack_share: float = 0  # and this share of its early value
    digits: int = 0


RESOURCES = {
    "memory": Resource("memory, MiB", 1, 0.05, digits=1),
    "descriptors": Resource("descriptors", 3),
    "threads": Resource("threads", 1),
    "disk": Resource("disk, MiB", 36),  # a segment of the journal comes and goes
    "files": Resource("files", 2),
}


def early_and_late(samples):
    """Medians, so that a snapshot or a fault at the moment of a sample does not count."""
    first, count = round(WARM_UP * len(samples)), max(1, round(WINDOW * len(samples)))
    return statistics.median(samples[first:first + count]), statistics.median(samples[-count:])


def grows(name, samples):
    early, late = early_and_late(samples)
    return late > early * (1 + RESOURCES[name].slack_share) + RESOURCES[name].slack


def cell(name, samples):
    if not samples:
        return "-"
    early, late = (f"{value:.{RESOURCES[name].digits}f}" for value in early_and_late(samples))
    return f"{early} > {late}" + (" GROWS" if grows(name, samples) else "")
