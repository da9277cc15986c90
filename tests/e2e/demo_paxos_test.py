"""tools/demo.sh for phase 4: faults by role, and the run in which acceptors fail."""
import re

import pytest

from harness.demo import DEMO_TIMEOUT_S, last_screen_of, start_demo, table_of

pytestmark = [pytest.mark.deep, pytest.mark.busy]


def test_the_demo_shows_failing_acceptors_in_a_run_of_their_own(box):
    process = start_demo(box, "4", 2, "nodes 5\nat 300ms for 1s crash follower\n")
    demo, printed = process.finish(timeout_s=DEMO_TIMEOUT_S), process.out
    assert printed.count(r"fault at 300ms crash follower \(node [1-5]\)$")
    assert printed.count("^  the acceptor of node [1-5] fails$")
    assert re.search("Acceptor threads failed .* Every answer was right", " ".join(demo.out.split()))
    assert "first error" not in demo.err
    assert [row[0] for row in table_of(demo)] == ["phase4_paxos"], "their run has no row"
    assert max(map(len, last_screen_of(demo)[:-1])) <= 80, "the last line has the path of the report"

    logs = list(box.folder.glob("logs/demo/phase4_paxos/logs/*.log"))
    assert logs and not [log for log in logs if b"event=role_died" in log.read_bytes()], \
        "no acceptor fails in the run that is compared"
    assert re.search(r'"lessons":\[{.*"dead":\[\[', (box / "logs/report.html").read_text()), "the report shows them"
