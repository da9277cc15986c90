"""The harness hides no failure."""
import shutil

import pytest

from harness.programs import ROOT


@pytest.mark.parametrize("mark, stall_s, failures, runs, status", [
    ("real_time", 1, 1, 2, 0), ("real_time", 1, 9, 3, 1), ("real_time", 1, 0, 1, 0), ("real_time", 0, 1, 1, 1),
    ("filterwarnings('default')", 1, 1, 1, 1)])
def test_only_a_marked_test_that_fails_in_a_stall_runs_again(box, mark, stall_s, failures, runs, status):
    source = ("import itertools, pytest, types\n"
              "from harness import stalls\n"
              f"stalls.time = types.SimpleNamespace(monotonic=itertools.count(step={stall_s}).__next__)\n"
              f"@pytest.mark.{mark}\n"
              "def test_one(box):\n"
              "    (box / 'new').mkdir()\n"
              f"    with open('{box / 'runs'}', 'ab') as runs:\n"
              "        runs.write(b'x')\n"
              f"        assert runs.tell() > {failures}\n")
    shutil.copytree(ROOT / "tests/harness", box / "tests/harness")
    for name in "pytest.ini", "conftest.py":
        shutil.copy(ROOT / "tests" / name, box / "tests")
    box.run(ROOT / "tests/pytest", box.write("tests/toy_test.py", source), status=status)
    assert (box / "runs").read_text() == "x" * runs
