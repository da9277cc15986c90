"""Each line of a scenario takes effect in the simulators, or their summary says that it has had none."""
import json
import re

import pytest

LATE_ANSWER = "broken: every_client_is_answered_after_the_last_fault"
ONE_CLIENT = "load clients=1 operations=400 think=5ms\n"


def play(box, text, *flags, program="phase5_sim", status=0):
    scenario = box.write("a.scn", text)
    return box.run(box.program(program), "--scenario", scenario, "--seed", 1, "--shrink", 0, *flags, status=status).out


def count_of(name, summary):
    return int(re.search(rf"\b{name}=(\d+)", summary)[1])


def history_of(box, text, program="trivial_sim"):
    play(box, text, "--log", "run", program=program)
    return [json.loads(line) for line in (box / "run/history.jsonl").read_text().splitlines()]


def successes_between(history, begin_ms, end_ms):
    return [each for each in history if each["result"] == "ok" and each["op"] == "put"
            and begin_ms * 1e6 < each["call"] and each["return"] < end_ms * 1e6]


def test_lost_writes_fail_a_scenario_without_an_expect_line(box):
    said = play(box, "load operations=400\nat 100ms for 10ms crash 1 disk=wiped\n", program="trivial_sim", status=1)
    assert "broken: the_history_is_linearizable" in said


def test_writes_that_a_restore_loses_fail_a_scenario_only_if_it_says_so(box):
    text = "nodes 3\nload operations=300 think=5ms\nat 100ms for 10ms pause 1\n"
    play(box, text, "--restores", "--seeds", 10)
    said = play(box, text + "expect linearizable\n", "--restores", "--seeds", 10, status=1)
    assert "broken: the_history_is_linearizable" in said


@pytest.mark.parametrize("lines", ["at 10ms for 100ms crash 1", "at 10ms for 100ms crash 1\nend 3s",
                                   "at 0s when event=leader until event=leader crash leader\nend 5s"],
                         ids=["plain", "end", "events"])
def test_a_late_answer_breaks_expect_answers(box, lines):
    text = f"nodes 3\nload operations=200 timeout=2s\nnetwork delay=20ms\n{lines}\nexpect answers within="
    assert LATE_ANSWER in play(box, text + "5ms", status=1)
    assert count_of("expectations_skipped", play(box, text + "5s")) == 0


def test_an_operation_that_is_open_at_the_end_can_break_expect_answers(box):
    text = "nodes 3\nload timeout=9s\nat 1s disk 1 hung\nat 1s disk 2 hung\nat 1s disk 3 hung\nend 1.2s\n"
    assert LATE_ANSWER in play(box, text + "expect answers within=100ms", status=1)


@pytest.mark.parametrize("lines, name", [
    ("expect same_leader after 90s", "expectations_skipped"),
    ("expect successes after 90s", "expectations_skipped"),
    ("at 1s crash 1\nat 1s crash 2\nexpect answers within=1s", "expectations_skipped"),
    ("at 1s for 9s pause 1\nend 2s\nexpect answers within=1s", "expectations_skipped"),
    ("at 1s for 10ms pause 1\nend 3s\nexpect answers within=1s", "expectations_skipped"),
    ("at 1s for 10ms slow 1 2", "faults_skipped"),
    ("at 1s for 10ms storm", "faults_skipped"),
    ("at 1s for 10ms clock 1", "faults_skipped"),
    ("at 1s for 10ms cut 2 2", "faults_skipped"),
    ("at 1s for 10ms slow 1 acceptor delay=1ms", "faults_skipped"),
    ("at 1s for 10ms partition 1,2,3", "faults_skipped"),
    ("at 1s for 10ms crash 1 point=before_rename", "faults_skipped"),
    ("at 1s crash 1 point=before_rename", "faults_skipped"),
    ("at 3s ask 1 get colour\nend 2s", "operations_left_out")])
def test_a_line_without_effect_is_counted_as_not_covered(box, lines, name):
    said = play(box, f"nodes 3\nload operations=0\n{lines}\n")
    assert count_of(name, said) == 1 and "not covered: " in said


def test_the_run_waits_for_a_late_ask_line(box):
    assert history_of(box, "load operations=1\nat 30s ask 1 get colour\n")[-1]["key"] == "colour"


def test_weights_whose_sum_exceeds_32_bits_keep_their_proportions(box):
    history = history_of(box, "load operations=200 gets=2147483649 puts=2147483649 deletes=0 swaps=0\n")
    assert 60 < sum(each["op"] == "put" for each in history) < 140


@pytest.mark.parametrize("long, short", [("storm loss=100%", "storm loss=100%"), ("disk 1 hung", "disk 1 read_only")])
def test_the_end_of_a_fault_leaves_a_longer_one_in_force(box, long, short):
    history = history_of(box, f"{ONE_CLIENT}at 100ms for 900ms {long}\nat 200ms for 100ms {short}\n")
    assert not successes_between(history, 100, 1000) and successes_between(history, 1000, 9000)


def test_a_role_stays_dead_until_its_last_kill_ends(box):
    text = f"{ONE_CLIENT}at 1s for 1s kill acceptor of 1\nat 1.1s for 100ms kill acceptor of 1\n"
    history = history_of(box, text, "phase4_sim")
    assert not successes_between(history, 1000, 2000) and successes_between(history, 2000, 9000)


@pytest.mark.parametrize("short", ["jump=1ms", "rate=2%"])
def test_a_slow_clock_stays_slow_after_another_fault_of_that_clock(box, short):
    slow = "".join(f"at 0s clock {node} rate=1%\nat 1ms for 1ms clock {node} {short}\n" for node in (1, 2, 3))
    said = play(box, f"nodes 3\nload operations=0\n{slow}at 3s pause leader\nend 4s\n")
    assert count_of("faults_skipped", said) == 1  # no election has timed out yet
