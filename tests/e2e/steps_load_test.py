"""Under load, `quintet run` shows a sample, and its logs stay small."""
import pytest

from harness.by_hand import Run
from harness.logs import Log
from harness.waiting import eventually

pytestmark = pytest.mark.deep


@pytest.mark.busy(cores=2)
@pytest.mark.parametrize("phase", [1, 5])
def test_under_load_the_terminal_announces_a_sample_and_the_logs_stay_small(box, phase):
    run = Run(box, phase)
    target = "line://" + ",".join(node.addresses["tcp"] for node in run.nodes.values())
    log = Log(run.folder / "logs/server-1.log")
    while not log.count("event=skips_lines of=info"):
        box.quintet("bench", "--target", target, "--clients", 16, "--seconds", 2, "--ids")
    run.terminal.shows("you see a sample")
    run.terminal.shows(r"this is a sample: \d+ more")
    assert sum(path.stat().st_size for path in run.folder.glob("logs/*")) < len(run.nodes) * 12 * 2**20
    assert run.terminal.count("^(PUT|GET) ") < 200

    def has_paused():
        """A server ends a gap with its first line after the load pauses. Replicas log their totals anyway."""
        if phase == 1:
            run.nodes[1].ask("PING")
        return sum(("=skips_lines" in line) - ("=skipped_lines" in line) for line in run.server_lines()) == 0

    eventually(has_paused, what="the servers have seen a pause")
    assert run.type(1, "PUT colour blue"), "after the load every operation is shown again"
