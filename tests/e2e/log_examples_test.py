"""logs/examples/ against the script that made them."""
import re

import pytest

from harness.by_hand import FOLDERS
from harness.programs import ROOT

# Lines that depend on the moment.
BY_CHANCE = {("slow_disk", ""), ("slow_queue", ""), ("send", "link_signal"), ("receive", "link_signal"),
             ("send", "introduction"), ("receive", "introduction")}
# So do these steps: a second candidate, a replica that is asked while it starts, participants that wait.
STEPS_BY_CHANCE = {"refused", "split", "adopts", "mismatch", "inquire", "blocked", "steps"}


def kinds_in(text, pattern):
    return set(re.findall(pattern, text, re.M))


@pytest.mark.real_time
@pytest.mark.parametrize("phase", FOLDERS)
def test_the_example_logs_have_the_kinds_of_steps_that_a_run_has_today(box, phase):
    """`make log_examples` writes them anew."""
    examples = ROOT / "logs/examples" / FOLDERS[phase]
    step, event = r"^  \S.*: (\w+)", r" event=(\w+)(?:.* name=(\w+))?"

    def is_the_same():
        """A machine that stalls adds steps or leaves some out, so one run that agrees is enough."""
        fresh = box.another()
        steps = fresh.run(ROOT / "tools/logs/steps.sh", phase, "run", env={"QUINTET_BIN": box.programs}).out
        logged = "".join(path.read_text() for path in (fresh / "run").rglob("*.log"))
        shown = kinds_in((examples / "server.log").read_text() + (examples / "client.log").read_text(), event)
        return (kinds_in(steps, step) ^ kinds_in((examples / "steps.txt").read_text(), step) <= STEPS_BY_CHANCE
                and shown <= kinds_in(logged, event) | BY_CHANCE)

    assert any(is_the_same() for _ in range(3))


@pytest.mark.parametrize("phase, steps", [(4, ["acceptor E: failed", ": promise\n", "becomes the leader"]),
                                          (5, [": request_vote\n", "empty entry", "becomes the leader"])])
def test_the_examples_show_how_a_protocol_recovers(phase, steps):
    text = (ROOT / "logs/examples" / FOLDERS[phase] / "steps.txt").read_text()
    assert [step for step in steps if step not in text] == []
