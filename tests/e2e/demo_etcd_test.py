"""tools/demo.sh as `make demo ENGINE=etcd` runs it, but with one phase."""
import os
import pathlib
import re

import pytest

from harness.demo import DEMO_TIMEOUT_S, start_demo, table_of
from harness.logs import Log
from harness.needs import needs
from harness.waiting import becomes

pytestmark = [pytest.mark.deep, pytest.mark.busy(cores=2)]

SCENARIO = """nodes 5
at 500ms for 500ms crash follower
at 2s for 4s partition alone of leader
"""


def processes_in(folder):
    """The IDs of those that work below it."""
    found = []
    for link in pathlib.Path("/proc").glob("[0-9]*"):
        try:
            if os.readlink(link / "cwd").startswith(f"{folder}/"):
                found.append(link.name)
        except OSError:
            continue  # it has ended, or is another user's
    return found


def test_etcd_gets_the_same_faults_and_the_last_row(box):
    needs("etcd")
    box.program("etcd_gateway")
    demo = start_demo(box, "1 etcd", 8, SCENARIO).finish(timeout_s=DEMO_TIMEOUT_S)
    last_row = table_of(demo)[-1]
    assert (last_row[0], last_row[-1]) == ("etcd", "yes")

    folder = box / "logs/demo/etcd"
    assert Log(folder / "logs/cluster.log").count("event=replica_ready") == 6, "a member is killed, and returns"
    leader = re.findall(r"fault at 2s partition alone of leader \(node (.)\)\n", demo.out)[-1]
    assert any(Log(log).count(f"node=[^{leader}] event=leader ") for log in folder.glob("logs/server-?.log")), \
        "the partition is real: another member becomes the leader"
    becomes(lambda: processes_in(folder), [])
