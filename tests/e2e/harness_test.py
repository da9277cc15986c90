"""The harness hides no wrong answer, neither by polling nor by repeating a test."""
import shutil
from unittest.mock import Mock

import pytest

from harness.clients import Endpoints, first_answer
from harness.programs import ROOT


def server_with(*answers):
    server = Endpoints()
    server.ask = Mock(side_effect=answers)
    return server


def test_polling_passes_refusals_and_lost_connections():
    server = server_with("UNAVAILABLE no leader", "@c.1 UNKNOWN", "ABORTED", "", ConnectionResetError(), "OK")
    assert server.comes_to_answer("PUT k v", "OK$") == "OK"


@pytest.mark.parametrize("wrong", ["VALUE 1", "VALUE UNKNOWN", "NOT_FOUND", "OK", "CONFLICT", "ERROR an unknown verb"])
def test_polling_fails_at_any_other_answer(wrong):
    with pytest.raises(AssertionError, match=wrong):
        server_with("UNAVAILABLE", wrong, "VALUE 2").comes_to_answer("GET n", "VALUE 2$")


def test_polling_passes_only_the_values_that_the_test_names():
    with pytest.raises(AssertionError, match="VALUE 7"):
        server_with("VALUE 1", "VALUE 7", "NOT_FOUND").comes_to_answer("GET n", "NOT_FOUND", meanwhile="VALUE 1$")
    assert first_answer(Mock(side_effect=["CLUSTERDOWN not done", 1, 7, None]), meanwhile=[1]) == 7


TOY = """
import itertools, pytest, types
from harness import stalls
from harness.stalls import expect, may_time_out, undisturbed
from harness.waiting import TimedOut

pytestmark = pytest.mark.real_time
stalls.time = types.SimpleNamespace(monotonic=itertools.count(step={stall_s} + stalls.LOOK_EVERY_S).__next__)
answers = iter(["UNAVAILABLE", "OK"])

@pytest.fixture
def wrong_at_its_end():
    yield
    assert False

def test_passes(): pass
def test_refused_once(box):
    (box / "new").mkdir()
    expect("OK", next(answers))
def test_election(): undisturbed(False, "an\\nelection")
def test_short_timeout(): raise TimedOut("late", 1)
def test_named_timeout():
    with may_time_out("an election"): raise TimedOut("late", 30)

def test_long_timeout(): raise TimedOut("late", 30)
def test_assert():
    with may_time_out("an election"): assert "VALUE 1" == "UNAVAILABLE"
def test_wrong_beside_a_refusal(): expect("VALUE 2", "UNAVAILABLE", "VALUE 1")
def test_wrong_teardown(wrong_at_its_end): undisturbed(False, "an election")
def test_wrong_before_a_clean_up():
    try: assert False
    finally: undisturbed(False, "an election")
"""


def run_toy(box, source, *flags):
    """Returns the lines about repetitions, and the last line."""
    shutil.copytree(ROOT / "tests/harness", box / "tests/harness")
    for name in "pytest.ini", "conftest.py":
        shutil.copy(ROOT / "tests" / name, box / "tests")
    lines = box.run(ROOT / "tests/pytest", "--tb=no", *flags, box.write("tests/toy_test.py", source), status=1).lines
    return [line for line in lines if line.startswith("repeated ")], lines[-1]


@pytest.mark.parametrize("flags", [(), ("--sentences",)], ids=["plain", "sentences"])
def test_only_what_a_stall_explains_is_repeated_and_each_repetition_is_listed(box, flags):
    repeated, counts = run_toy(box, TOY.format(stall_s=1), *flags)
    assert repeated == ["repeated test_refused_once: a stall of 1.00 s explains: ['UNAVAILABLE'] instead of 'OK'",
                        *2 * ["repeated test_election: a stall of 1.00 s explains: an election"],
                        *2 * ["repeated test_short_timeout: a stall of 1.00 s explains: late"],
                        *2 * ["repeated test_named_timeout: a stall of 1.00 s explains: perhaps an election: late"]]
    assert "8 failed, 2 passed" in counts


@pytest.mark.parametrize("source", [TOY.format(stall_s=0), TOY.format(stall_s=1).replace("pytestmark", "unused")],
                         ids=["no_stall", "no_mark"])
def test_nothing_is_repeated_without_a_stall_or_without_the_mark(box, source):
    repeated, counts = run_toy(box, source)
    assert repeated == [] and "9 failed, 1 passed" in counts
