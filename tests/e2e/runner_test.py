"""tests/run and .ci/run can fail: they meet a toy tree with planted faults."""
import shutil

import pytest

from harness.programs import ROOT

pytestmark = pytest.mark.ci


@pytest.fixture
def ends_with(box):
    """Checks the last lines of tests/run and its exit status. One test passes, beside those of these CTest lines."""
    shutil.copytree(ROOT / "tests/harness", box / "tests/harness")
    shutil.copytree(ROOT / "cmake", box / "cmake")
    for name in "run", "needs", "pytest", "pytest.ini", "conftest.py":
        shutil.copy(ROOT / "tests" / name, box / "tests")

    def check(ctest_lines, last_lines, status):
        box.write("build/CTestTestfile.cmake", f"add_test(good true)\n{ctest_lines}\n")
        assert box.run("tests/run", status=status, env={"CI": None}).lines[-len(last_lines):] == last_lines
    return check


def pytest_with(box, source):
    """The CTest line for a file with this text."""
    return f'add_test(other {box / "tests/pytest"} --sentences {box.write("tests/toy_test.py", source)})'


def test_a_test_whose_program_is_missing_fails(ends_with):
    ends_with("add_test(other not_installed)", ["failed: other: Unable to find executable", "1 passed, 1 failed"], 1)


def test_a_script_that_dies_after_its_sentences_fails(ends_with):
    ends_with('add_test(other sh -c "echo ok one; kill -9 $$")', ["failed: other", "2 passed, 1 failed"], 1)


def test_a_false_sentence_fails_whatever_the_exit_status(ends_with):
    ends_with('add_test(other echo "not ok a < b")', ["failed: other: a < b", "1 passed, 1 failed"], 1)


def test_a_skip_is_listed_with_its_reason_and_does_not_pass(ends_with):
    ends_with('add_test(other echo "skipped mounts: not root")',
              ["skipped: other: mounts: not root", "1 passed, 0 failed"], 0)


def test_each_repetition_is_listed(box, ends_with):
    report = box.write("report", "repeated lock: a stall of 1 s\nrepeated lock: a stall of 2 s\nok lock\n")
    ends_with(f"add_test(other cat {report})", ["repeated: other: lock: a stall of 1 s",
                                                "repeated: other: lock: a stall of 2 s", "2 passed, 0 failed"], 0)


def test_an_aborted_case_counts_once(box, ends_with):
    report = box.write("report", "  1 test case out of 1 failed\n  1 test case out of 1 aborted\n")
    ends_with(f"add_test(other cat {report})", ["1 passed, 1 failed"], 1)


def test_a_script_without_its_tool_is_skipped_and_fails_in_ci(box, ends_with):
    line = f"add_test(other {box.folder}/tests/needs missing:its-package false)"
    ends_with(line, ["More tests run with these packages of Debian: its-package", "1 passed, 0 failed"], 0)
    ends_with(f"{line}\nset_tests_properties(other PROPERTIES ENVIRONMENT CI=true)", ["1 passed, 1 failed"], 1)


def test_a_disabled_test_is_listed(ends_with):
    ends_with("add_test(other true)\nset_tests_properties(other PROPERTIES DISABLED ON)",
              ["skipped: other: disabled", "1 passed, 0 failed"], 0)


def test_a_broken_ctest_file_fails_and_no_earlier_result_counts(ends_with):
    ends_with("", ["1 passed, 0 failed"], 0)
    ends_with("add_test(", ["0 passed, 1 failed"], 1)


def test_the_cases_of_pytest_are_counted_and_listed(box, ends_with):
    source = ("import pytest\n"
              "def test_one(): pass\n"
              "def test_two(): pass\n"
              "def test_mounts(): pytest.skip('not root')\n"
              "def test_false(): assert False\n"
              "def test_without_its_fixture(missing): pass\n")
    ends_with(pytest_with(box, source), ["skipped: other: test_mounts: not root", "failed: other: test_false",
                                         "failed: other: test_without_its_fixture", "3 passed, 2 failed"], 1)


def test_a_file_without_tests_fails(box, ends_with):
    ends_with(pytest_with(box, ""), ["failed: other", "1 passed, 1 failed"], 1)


def test_a_file_that_cannot_be_imported_fails(box, ends_with):
    ends_with(pytest_with(box, "import missing"), ["failed: other: toy_test.py", "1 passed, 1 failed"], 1)


def test_a_missing_program_skips_a_file_and_fails_it_in_ci(box, ends_with):
    line = pytest_with(box, "from harness.needs import needs\nneeds('missing')\ndef test_one(): pass")
    ends_with(line, ["skipped: other: toy_test.py: the program missing is not installed (package missing)",
                     "More tests run with these packages of Debian: missing", "1 passed, 0 failed"], 0)
    ends_with(f"{line}\nset_tests_properties(other PROPERTIES ENVIRONMENT CI=true)",
              ["failed: other: toy_test.py", "1 passed, 1 failed"], 1)


@pytest.mark.parametrize("quick, build, last_lines, status", [
    ("echo repeated: a; echo 2 passed, 0 failed", "true", ["repeated: a", "5 passed, 0 failed"], 0),
    ("echo failed: a; echo 1 passed, 1 failed; false", "true", ["failed: a", "4 passed, 1 failed"], 1),
    ("echo 0 passed, 0 failed; false", "true", ["failed: make test", "0 passed, 1 failed"], 1),
    ("echo 2 passed, 0 failed", "false", ["failed: make MODE=asan ci_tests", "2 passed, 1 failed"], 1)],
    ids=["a repetition", "a failed test", "no test", "a failed build"])
def test_the_last_lines_of_ci_cover_all_its_parts(box, quick, build, last_lines, status):
    box.write(".ci/run", (ROOT / ".ci/run").read_text(), 0o755)
    box.write("tools/setup.sh", "#!/bin/sh\n", 0o755)
    box.write("tests/run", "#!/bin/sh\necho 3 passed, 0 failed\n", 0o755)
    box.write("Makefile", f"quick_tests all fuzzers:\ntest:; @{quick}\nci_tests:; @{build}\n")
    assert box.run(".ci/run", status=status, env={"MAKEFLAGS": None, "MAKELEVEL": None}).lines[-2:] == last_lines
