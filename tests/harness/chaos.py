"""What the tests with random faults share: their length, their seed, their load and its verdict."""
import os

from harness.load import Load
from harness.waiting import TIMEOUT_S

SEED = int(os.environ.get("QUINTET_CHAOS_SEED", 1))
NODES = 5
KEYS = 40


def chaos_seconds(default):
    return int(os.environ.get("QUINTET_CHAOS_SECONDS", default))


def start_load(box, addresses, seconds, timeout_s=10):
    """Eight clients. At their end, they read every key at every replica."""
    return Load(box, addresses, clients=8, ids=True, seconds=seconds, keys=KEYS, deletes=10, swaps=10, read_back=True,
                attempt_timeout="500ms", timeout=f"{timeout_s}s", seed=SEED)


def play(cluster, name, faults, seconds):
    """Plays these lines as a scenario, and returns what `quintet ctl` printed."""
    lines = [f"scenario {name}, seed {SEED}", f"nodes {NODES}", *faults, ""]
    return cluster.ctl("play", cluster.box.write("faults.scn", "\n".join(lines)), timeout_s=seconds + TIMEOUT_S)


def judge(load, seconds):
    """The load must end, with a linearizable history and every key read everywhere. Returns its results."""
    results = load.finish(timeout_s=seconds + 2 * TIMEOUT_S)
    print(results)
    load.check()
    assert (results["read_back"], results["read_back_failed"]) == (NODES * KEYS, 0), results
    return results
