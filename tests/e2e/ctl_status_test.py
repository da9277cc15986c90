"""`quintet ctl status` shows the leader, a refused disk, and a replica that a signal has stopped."""
import json
import os
import re
import shutil
import signal

import pytest

from harness.logs import Log
from harness.process import wait_until_stopped
from harness.waiting import becomes, eventually

pytestmark = pytest.mark.deep


def nodes_with(cluster, role):
    return [node for node, row in cluster.status().items() if row.role == role]


def status_names_the_leader_and_a_stopped_replica(cluster):
    becomes(lambda: [cluster[node].metrics()["plays_leader"] for node in nodes_with(cluster, "leader")], [1])
    assert "node state pid tcp udp rpc http role".split() in [line.split() for line in cluster.ctl("status").lines]
    pid = cluster.status()[2].pid
    os.kill(pid, signal.SIGSTOP)
    wait_until_stopped(pid)
    becomes(lambda: nodes_with(cluster, "silent"), [2])
    os.kill(pid, signal.SIGCONT)


def status_says_how_to_replace_a_refused_disk(cluster):
    cluster.ctl("kill", 3)
    shutil.rmtree(cluster.dir / "data/node3")
    cluster.ctl("restart", 3)
    becomes(lambda: nodes_with(cluster, "refused"), [3])
    becomes(lambda: len(nodes_with(cluster, "leader")), 1)  # if node 3 led, `status --json` exits with 1 until then
    assert re.search("disk of node 3 .*remove 3.*add 3", cluster.ctl("status").out)
    members = json.loads(cluster.ctl("status", "--json").out)["members"]
    assert [member["node"] for member in members if member["disk_refused"]] == [3]

    assert "still answers" in cluster.ctl("replace", 2, status=1).err
    cluster.ctl("replace", 3)
    assert (cluster.dir / "data/node3.left").is_dir(), "the old folder was renamed"
    found = cluster.box.quintet("ctl", "--servers", cluster[1].addresses["rpc"], "status").out
    assert len(re.findall(" (leader|follower) +voter ", found)) == 3, "with --servers, one address finds all"


def without_a_majority_none_leads_and_a_kill_is_not_blamed_on_that(cluster):
    pid = cluster.status()[2].pid
    cluster.ctl("kill", 3)
    cluster.pause(1)
    eventually(lambda: cluster.ctl("status").out, re.compile("^no replica leads", re.MULTILINE).search)
    Log(cluster.dir / "logs/server-2.err").shows("no majority")
    os.kill(pid, signal.SIGKILL)
    cluster.process.err.shows(r"node 2 ended by itself \(signal 9\);")


def test_status_shows_a_stopped_replica_a_refused_disk_and_a_lost_majority(cluster):
    status_names_the_leader_and_a_stopped_replica(cluster)
    status_says_how_to_replace_a_refused_disk(cluster)
    without_a_majority_none_leads_and_a_kill_is_not_blamed_on_that(cluster)
