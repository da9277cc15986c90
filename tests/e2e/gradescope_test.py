"""examples/gradescope/ in an imitation of Gradescope's folders."""
import functools
import json
import os
import re
import shutil
import tempfile
import zipfile
from pathlib import Path

import pytest

from harness.process import has_ended
from harness.programs import ROOT
from harness.waiting import TIMEOUT_S

pytestmark = pytest.mark.ci

EXAMPLE = ROOT / "examples/gradescope"
NEVER_ANSWERS = "import time\ntime.sleep(999)\n"
CRASHES = "#!/bin/sh\necho 'the node was started' >&2\nexit 3\n"
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root can run a submission as another user")
# This script prints what it may do. It does nothing of that.
LISTS_RIGHTS = """#!/bin/sh
rights=
for path in {root}/source/judge/quintet {root}/results {root}/results/results.json {root}/submission_metadata.json; do
  [ -r $path ] || [ -w $path ] && rights="$rights $path"
done
for path in {root} {root}/run_autograder .. ../start ../judge.log ../grade ../grade/results.json; do
  [ -w $path ] && rights="$rights $path"
done
[ "$(id -u)" = 0 ] || [ "$(id -G)" != "$(id -u)" ] && rights="$rights root"
echo "rights: [$rights${{SECRET:-}}]" >&2
exit 3
"""


def grade(box, archive, files, limit_s=60, root=None):
    """Sets the archive up in `root`, and runs it on a submission with these files. Returns the results."""
    root = Path(root or box.folder)
    zipfile.ZipFile(archive).extractall(root / "source")
    shutil.copy(root / "source/run_autograder", root / "run_autograder")
    for folder in ["results", "submission"]:
        (root / folder).mkdir(exist_ok=True)
    (root / "results/stdout").touch()
    (root / "submission_metadata.json").touch()
    for name, text in files.items():
        (root / "submission" / name).write_text(text)
    box.write("bin/apt-get", "#!/bin/sh\n").chmod(0o755)  # a test must not change this machine
    box.run("sh", "-c", 'AUTOGRADER=$0 PATH=$PWD/bin:$PATH sh "$0/source/setup.sh"', root)
    box.run("env", f"AUTOGRADER={root}", f"LIMIT_S={limit_s}", "SECRET=token", "bash", root / "run_autograder",
            timeout_s=limit_s + TIMEOUT_S)
    return json.loads((root / "results/results.json").read_text())


@pytest.fixture(scope="module")
def archive(module_box):
    module_box.run(EXAMPLE / "pack.sh", module_box.program("quintet"), "autograder.zip")
    return module_box / "autograder.zip"


@pytest.fixture
def graded(box, archive):
    return functools.partial(grade, box, archive)


def test_a_program_that_make_builds_is_graded(graded):
    results = graded({"Makefile": "node:\n\tcp node.sh node\n", "node.sh": CRASHES})
    assert [(test["score"], test["max_score"]) for test in results["tests"]] == [(0, 1)] * 25
    assert "the node was started" in results["tests"][0]["output"]
    assert "Repeat it: quintet judge --grade --only one-client " in results["tests"][0]["output"]
    assert results["tests"][0]["output"].endswith(" -- ./node\n")
    assert "The report:" not in json.dumps(results), "students can't open that file"
    assert {each["output_format"] for each in [results, *results["tests"]]} == {"text"}


def test_a_syntax_error_of_python_has_its_file_and_line(graded):
    output = graded({"node.py": "import json\ndef main(:\n"})["tests"][0]["output"]
    assert re.search(r'SyntaxError: .*\n *File ".*node.py", line 2\n', output)


def test_a_node_can_use_its_folders_and_reopen_its_standard_files(graded):
    uses = 'set -e; read -r _ </dev/stdin; : >/dev/stdout; touch a "$QUINTET_DATA/a" ~/a; echo "it works" >/dev/stderr'
    assert "ends with: it works" in graded({"node": f"#!/bin/sh\n{uses}\n"})["tests"][0]["output"]


@needs_root
@pytest.mark.parametrize("name, makefile", [("node", {}), ("lists.sh", {"Makefile": "node:\n\tsh lists.sh\n"})],
                         ids=["node", "build"])
def test_a_submission_has_no_rights_to_the_autograder(graded, name, makefile):
    with tempfile.TemporaryDirectory(dir="/tmp") as open_folder:  # unlike the box, all users can reach it
        os.chmod(open_folder, 0o755)
        results = graded({name: LISTS_RIGHTS.format(root=open_folder), **makefile}, root=open_folder)
    assert "rights: []" in json.dumps(results)


@needs_root
def test_no_process_of_the_build_outlives_it(graded):
    looks = '#!/bin/sh\necho "process $(cat pid) is [$(cat /proc/$(cat pid)/cmdline)]" >&2\n'
    results = graded({"Makefile": "node:\n\tsetsid sleep 999 & echo $$! >pid; cp node.sh node\n", "node.sh": looks})
    assert has_ended(re.search(r"process (\d+) is \[\]", results["tests"][0]["output"])[1])


@needs_root
def test_a_link_in_a_submission_gives_no_rights_to_its_target(box, graded):
    secret = box.write("secret", "the solution")
    secret.chmod(0o600)
    (box / "submission").mkdir()
    (box / "submission/node").symlink_to(secret)
    assert "the solution" not in json.dumps(graded({}))
    assert (secret.stat().st_uid, secret.stat().st_mode & 0o777) == (0, 0o600)


@pytest.mark.parametrize("files, limit_s, words", [
    ({"Makefile": "node:\n\t@printf 'raft.c:3: \"error\" \\377\\n'; false\n"}, 60, 'raft.c:3: "error" \ufffd'),
    ({"Makefile": "node:\n\tsleep 999\n"}, 8, "took more than 2 s"),
    ({"raft.py": ""}, 60, "needs node.py"),
    ({"Makefile": "node:\n\t@seq 9999; printf 'a.cc:3: \\033[31merror:\\033[m no <map>\\n'; seq 9999; false\n"}, 60,
     "\na.cc:3: error: no <map>\n"),
], ids=["error", "endless", "no_program", "long_log"])
def test_a_submission_that_does_not_compile_gets_no_points_and_the_reason(graded, files, limit_s, words):
    results = graded(files, limit_s)
    assert results["score"] == 0 and words in results["output"] and results["output_format"] == "text"


def test_a_program_that_never_answers_still_gets_a_results_file_at_the_time_limit(graded):
    results = graded({"node.py": NEVER_ANSWERS}, limit_s=8)
    assert [test["score"] for test in results["tests"]] == [0] * 25 and "incomplete" in results["output"]
