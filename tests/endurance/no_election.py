"""`make no_election`: Paxos and Raft keep their leaders under full load, for QUINTET_MINUTES.

Four clusters share the cores. The disks of two of them take 50 ms longer for each sync. pytest runs this file only if
it is named.
"""
import itertools
import os
import shutil

import pytest

from harness.cluster import Cluster
from harness.disks import TroubledDisks
from harness.load import Load
from harness.waiting import eventually

SECONDS = 60 * float(os.environ.get("QUINTET_MINUTES", 10))
RUN_TIMEOUT_S = SECONDS + 300
TERM_METRICS = {4: "paxos_round", 5: "raft_term"}


def terms(cluster):
    """The term or round of each replica. It rises with every election."""
    return [node.metrics()[TERM_METRICS[cluster.phase]] for node in cluster.values()]


def agreed_terms(cluster):
    return eventually(lambda: terms(cluster), lambda seen: seen[0] > 0 and seen == [seen[0]] * 5, what="no leader")


@pytest.mark.timeout(RUN_TIMEOUT_S)
def test_no_cluster_has_an_election_and_each_answers_every_write(box):
    assert shutil.which("cc"), "the slow disks need cc"
    disks = TroubledDisks(box.folder)
    disks.set("slow", "slow")
    clusters = {}
    for phase, disk in itertools.product(TERM_METRICS, ["usual", "slow"]):
        name = f"phase{phase}.{disk}"
        clusters[name] = Cluster(box, phase, dir=name, links="direct", log_level="warn", env=disks.environment(disk))
    before = {name: agreed_terms(cluster) for name, cluster in clusters.items()}

    loads = {name: Load(box, cluster.addresses(), history=None, clients=256, gets=0, no_fill=True, seconds=SECONDS)
             for name, cluster in clusters.items()}
    results = {name: load.finish(RUN_TIMEOUT_S) for name, load in loads.items()}
    for name, result in results.items():
        print(f"{name}: {result['ops_per_s']} writes a second")
    assert {name: terms(cluster) for name, cluster in clusters.items()} == before
    assert {name: result["errors"] for name, result in results.items()} == dict.fromkeys(clusters, 0)
