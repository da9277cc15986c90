"""Every member of a cluster is replaced, one by one, twice, under load. Each gets kill -9 before it is removed."""
import pytest

from harness.load import Load, check
from harness.members import add, remove

pytestmark = [pytest.mark.deep, pytest.mark.busy]


@pytest.mark.parametrize("phase", [3, 4, 5])
def test_acknowledged_writes_outlive_all_members(box, phase, cluster):
    cluster[1].comes_to_answer("PUT kept 1", "OK$")
    histories = []
    for old in range(1, 7):
        staying = ",".join(cluster[node].addresses["tcp"] for node in (old + 1, old + 2))
        load = Load(box, staying, history=f"load{old}.jsonl", seed=old, no_fill=True, clients=4, ids=True, seconds=4,
                    keys=20, swaps=10, attempt_timeout="500ms", timeout="20s")
        add(cluster, old + 3)
        cluster.ctl("kill", old)
        remove(cluster, old)
        load.finish()
        histories.append(load.history)
    cluster[9].comes_to_answer("GET kept", "VALUE 1$")
    check(box, *histories)
    if phase != 3:  # any two of the new ones go on
        cluster.ctl("kill", 7)
        cluster[8].comes_to_answer("PUT kept 2", "OK$")
