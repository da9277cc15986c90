"""Real replicas under load, while random ones are killed, paused, and cut off by the fault proxy.

`make chaos` sets QUINTET_CHAOS_SECONDS and QUINTET_CHAOS_SEED.
"""
import random

import pytest

from harness.chaos import NODES, SEED, chaos_seconds, judge, play, start_load
from harness.cluster import Cluster

SECONDS = chaos_seconds(6)
FAULTS = 3 * ["crash {}"] + ["crash leader", "pause {}", "partition halves healing=50ms", "partition ring",
                             "partition alone of {}", "partition one_way of leader"]

pytestmark = [pytest.mark.ci, pytest.mark.busy, pytest.mark.timeout(2 * SECONDS + 300)]


def draw_faults():
    """They may overlap. The last one ends more than a second before the load."""
    chance = random.Random(SEED)
    at_ms = 300
    while True:
        at_ms += chance.randint(100, 700)
        lasts_ms = chance.randint(200, 900)
        if at_ms + lasts_ms >= 1000 * (SECONDS - 1):
            return
        yield f"at {at_ms}ms for {lasts_ms}ms " + chance.choice(FAULTS).format(chance.randint(1, NODES))


@pytest.mark.parametrize("phase", [3, 4, 5], ids=lambda phase: f"phase{phase}-seed{SEED}")
def test_the_history_is_linearizable_under_random_faults(box, phase):
    cluster = Cluster(box, phase, seed=SEED)
    load = start_load(box, cluster.addresses(), SECONDS)
    played = play(cluster, "chaos", draw_faults(), SECONDS)
    assert sum("skipped" not in line for line in played.text.splitlines()) >= 3, "faults struck"
    assert judge(load, SECONDS)["ops"] > 100
    assert cluster.stop().err == "", "no replica ended by itself"
