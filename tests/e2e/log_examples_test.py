"""logs/examples/ against the script that made them."""
import re

import pytest

from harness.by_hand import FOLDERS
from harness.programs import ROOT
from harness.stalls import undisturbed

pytestmark = pytest.mark.ci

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
    played = box.run(ROOT / "tools/logs/steps.sh", phase, "run", env={"QUINTET_BIN": box.programs}, status=None)
    undisturbed(not re.search("-> (timeout|UNAVAILABLE|ABORTED|UNKNOWN)", played.err), played.err)
    assert played.status == 0, played

    odd = (kinds_in(played.out, step) ^ kinds_in((examples / "steps.txt").read_text(), step)) - STEPS_BY_CHANCE
    undisturbed(not odd, f"an election or a late message has added or left out these steps: {odd}")
    logged = "".join(path.read_text() for path in (box / "run").rglob("*.log"))
    shown = kinds_in((examples / "server.log").read_text() + (examples / "client.log").read_text(), event)
    assert shown <= kinds_in(logged, event) | BY_CHANCE


@pytest.mark.parametrize("phase, steps", [(4, ["acceptor E: failed", ": promise\n", "becomes the leader"]),
                                          (5, [": request_vote\n", "empty entry", "becomes the leader"])])
def test_the_examples_show_how_a_protocol_recovers(phase, steps):
    text = (ROOT / "logs/examples" / FOLDERS[phase] / "steps.txt").read_text()
    assert [step for step in steps if step not in text] == []
