"""Checks that logs/examples/ still matches the output of the script that made it."""
import re

import pytest

from harness.by_hand import FOLDERS
from harness.programs import ROOT
from harness.stalls import note_repetition, undisturbed

pytestmark = pytest.mark.ci

# These log lines depend on timing, so a run may lack them. After a fault, the script's health probes send read queries.
# A kill can cut off a call. The answer to a heartbeat is logged only if it arrives during an operation.
BY_CHANCE = {("slow_disk", ""), ("slow_queue", ""), ("send", "link_signal"), ("receive", "link_signal"),
             ("send", "introduction"), ("receive", "introduction"), ("receive", "read_query"), ("send", "read_grant"),
             ("rpc_dropped", ""), ("receive", "confirmed")}
# These steps depend on timing too: a second candidate, a replica that is asked while it starts, and participants that
# wait.
STEPS_BY_CHANCE = {"refused", "split", "adopts", "mismatch", "inquire", "blocked", "steps"}
RUNS_MAX = 5
PLAY_TIMEOUT_S = 120


def kinds_in(text, pattern):
    return set(re.findall(pattern, text, re.M))


def differences_of_a_run(box, phase):
    """Plays the script once. Returns the kinds of steps, message counts and events that differ from the examples."""
    examples = ROOT / "logs/examples" / FOLDERS[phase]
    step, event = r"^  \S[^:\n]*: (\d+ messages?|\w+)", r" event=(\w+)(?:.* name=(\w+))?"
    box.start(ROOT / "tools/logs/play.sh", phase, ROOT / "docs/experiment.txt", "run",
              env={"QUINTET_BIN": box.programs}).finish(timeout_s=PLAY_TIMEOUT_S)

    def differing(name, pattern):
        return kinds_in((box / "run" / name).read_text(), pattern) ^ kinds_in((examples / name).read_text(), pattern)

    steps = differing("steps.txt", step) | differing("server.txt", r"^\S+  node \d  (\w+)")
    logged = "".join(path.read_text() for path in (box / "run").rglob("*.log"))
    shown = kinds_in((examples / "server.log").read_text() + (examples / "client.log").read_text(), event)
    return (steps - STEPS_BY_CHANCE) | (shown - kinds_in(logged, event) - BY_CHANCE)


@pytest.mark.real_time
@pytest.mark.parametrize("phase", FOLDERS)
def test_the_example_logs_have_the_kinds_of_steps_that_a_run_has_today(box, phase):
    """If this fails, `make log_examples` regenerates the examples.

    One late replica can change a run, so the test tries several times. Outdated examples differ from every run.
    """
    for _ in range(RUNS_MAX):
        if not (differences := differences_of_a_run(box.another(), phase)):
            break
        note_repetition(f"a run differs from the examples in {differences}")
    undisturbed(not differences, f"{RUNS_MAX} runs differ from the examples, the last in {differences}")


@pytest.mark.parametrize("phase, steps", [(4, ["acceptor E: failed", ": promise\n", "becomes the leader"]),
                                          (5, [": request_vote\n", "empty entry", "becomes the leader"])])
def test_the_examples_show_how_a_protocol_recovers(phase, steps):
    text = (ROOT / "logs/examples" / FOLDERS[phase] / "steps.txt").read_text()
    assert [step for step in steps if step not in text] == []


@pytest.mark.parametrize("phase", FOLDERS)
def test_the_examples_name_their_own_phase_and_have_clients_of_two_transports(phase):
    examples = ROOT / "logs/examples" / FOLDERS[phase]
    clients = (examples / "client.log").read_text()
    assert kinds_in(clients + (examples / "server.log").read_text(), r" phase=(\d)") == {str(phase)}
    assert kinds_in(clients, r' server="(\w+) ') >= {"rpc" if phase == 2 else "tcp", "udp"}
