"""The flags of the simulators combine, and a failure can be repeated."""
import re

import pytest

FEATURES = ["--commands", "--operated", "--restores", "--volumes", "--ailing"]


@pytest.mark.ci
@pytest.mark.parametrize("phase", [3, 4, 5])
def test_one_run_can_have_all_features(box, phase):
    out = box.run(box.program(f"phase{phase}_sim"), *FEATURES, "--seeds", 8, timeout_s=120).out
    assert "runs with: commands=8 operated=8 restores=8 volumes=8 ailing=8 " in out
    for branch in "watched_write", "removed", "replaces":  # of the commands, the operator and the restore
        assert re.search(f" {branch}=[1-8]", out), branch


def test_reach_all_names_the_pairs_that_no_run_had(box):
    out = box.run(box.program("phase5_sim"), "--reach-all", status=1).out
    assert re.search(r"^never reached: \w+ with \w+$", out, re.M)


@pytest.mark.parametrize("feature", ["--operated", "--restores"])
@pytest.mark.parametrize("mode", ["--leader none", "--acceptor diskless"])
def test_flags_that_contradict_each_other_are_refused(box, feature, mode):
    finished = box.run(box.program("phase4_sim"), feature, *mode.split(), status=2)
    assert f"{feature}: the members can't change with {mode}" in finished.err


@pytest.mark.ci
@pytest.mark.parametrize("flags", [[], ["--apart"]])
def test_both_repeat_lines_give_the_same_failure(box, flags):
    def failure_of(*command):
        return box.run(*command, status=1, timeout_s=120).out

    first = failure_of(box.program("phase4_sim"), "--acceptor", "amnesia", *flags, "--seeds", 1000, "--shrink", 3)
    drawn, shrunk = (failure_of(*line.split(), "--shrink", 0) for line in re.findall("^repeat: (.*)", first, re.M))
    assert first.startswith(drawn)
    assert shrunk.splitlines()[0] == first.splitlines()[0]
