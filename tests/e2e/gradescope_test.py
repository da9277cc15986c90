"""examples/gradescope/ in an imitation of Gradescope's folders."""
import json
import shutil
import zipfile

import pytest

from harness.programs import ROOT
from harness.waiting import TIMEOUT_S

pytestmark = pytest.mark.ci

EXAMPLE = ROOT / "examples/gradescope"
NEVER_ANSWERS = "import time\ntime.sleep(999)\n"
CRASHES = "#!/bin/sh\necho 'the node was started' >&2\nexit 3\n"


def graded(box, files, limit_s=60):
    """Packs the example, sets it up, and runs it on a submission with these files. Returns the results."""
    box.run(EXAMPLE / "pack.sh", box.program("quintet"), "autograder.zip")
    zipfile.ZipFile(box / "autograder.zip").extractall(box / "source")
    shutil.copy(box / "source/run_autograder", box / "run_autograder")
    box.write("results/stdout", "")
    for name, text in files.items():
        box.write(f"submission/{name}", text)
    box.write("bin/apt-get", "#!/bin/sh\n").chmod(0o755)  # a test must not change this machine
    box.run("sh", "-c", "AUTOGRADER=$PWD PATH=$PWD/bin:$PATH sh source/setup.sh")
    box.run("sh", "-c", f"AUTOGRADER=$PWD LIMIT_S={limit_s} bash run_autograder", timeout_s=limit_s + TIMEOUT_S)
    return json.loads((box / "results/results.json").read_text())


def test_a_program_that_make_builds_is_graded(box):
    results = graded(box, {"Makefile": "node:\n\tcp node.sh node\n", "node.sh": CRASHES})
    assert [(test["score"], test["max_score"]) for test in results["tests"]] == [(0, 1)] * 25
    assert "the node was started" in results["tests"][0]["output"]
    assert "Repeat it: quintet judge --grade --only one-client " in results["tests"][0]["output"]


@pytest.mark.parametrize("files, limit_s, words", [
    ({"Makefile": "node:\n\t@printf 'raft.c:3: \"error\" \\377\\n'; false\n"}, 60, 'raft.c:3: "error" \ufffd'),
    ({"Makefile": "node:\n\tsleep 999\n"}, 8, "took more than 2 s"),
    ({"raft.py": ""}, 60, "needs node.py"),
], ids=["error", "endless", "no_program"])
def test_a_submission_that_does_not_compile_gets_no_points_and_the_reason(box, files, limit_s, words):
    results = graded(box, files, limit_s)
    assert results["score"] == 0 and words in results["output"]


def test_a_program_that_never_answers_still_gets_a_results_file_at_the_time_limit(box):
    results = graded(box, {"node.py": NEVER_ANSWERS}, limit_s=8)
    assert [test["score"] for test in results["tests"]] == [0] * 25 and "incomplete" in results["output"]
