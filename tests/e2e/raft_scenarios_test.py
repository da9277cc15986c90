"""Raft in the simulator, in the kinds of runs that the CS3700 simulator has.

Here the replicas have disks and restart, and messages between clients and replicas get lost too.
"""
import pytest

from harness.programs import ROOT


@pytest.mark.parametrize("family", [
    "simple", "crash",
    *(pytest.param(family, marks=pytest.mark.deep) for family in ("partition", "unreliable", "advanced"))])
def test_raft_holds(box, family):
    scenario = ROOT / f"tests/scenarios/raft_{family}.scn"
    box.run(box.program("phase5_sim"), "--scenario", scenario, "--seed", 1, "--seeds", 3, timeout_s=120)
