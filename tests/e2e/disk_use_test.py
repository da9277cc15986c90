"""How much disk a small store takes, that it keeps a reserve for a full disk, and what the demo leaves behind."""
import signal

import pytest

from harness.cluster import Cluster
from harness.demo import DEMO_TIMEOUT_S, start_demo
from harness.disks import LARGE_VALUE, SmallDisk, fill
from harness.logs import Log
from harness.server import start_server
from harness.waiting import becomes

PHASES = [pytest.param(3, marks=pytest.mark.deep), 4, pytest.param(5, marks=pytest.mark.deep)]
SCENARIO = "nodes 5\nat 300ms for 200ms pause 5\n"


def mib_in(folder):
    return sum(path.lstat().st_blocks for path in folder.rglob("*")) / 2048


def data_folders(logs):
    return [str(path.relative_to(logs)) for path in logs.rglob("data")]


@pytest.mark.parametrize("phase", PHASES)
def test_five_replicas_take_at_most_10_mib_after_one_write(box, phase):
    cluster = Cluster(box, phase, replicas=5)
    cluster[1].comes_to_answer("PUT city Paris", "OK$")
    for node in cluster.values():
        node.comes_to_answer("GET city", "VALUE Paris$")
    becomes(lambda: len(list(cluster.dir.glob("data/*/spare-*"))), 5)
    cluster.stop()
    assert mib_in(cluster.dir) <= 10


@pytest.mark.parametrize("phase", PHASES)
def test_a_small_store_on_a_full_disk_finishes_a_long_write_refuses_the_next_and_recovers(box, phase):
    disk = SmallDisk(box, "small")
    disk.skip_unless_mounted()
    replica = start_server(box, phase, data="small/data", sync="always")
    replica.comes_to_answer("PUT small 1", "OK$")
    replica.pause()  # on a disk that fills slowly, it may use up its spare, and rightly refuse the first write
    box.run("dd", "if=/dev/zero", "of=small/filler", "bs=64k", status=1)
    replica.resume()

    assert fill(replica).startswith("UNAVAILABLE the disk is full")
    assert replica.tell("GET small", "GET large1") == ["VALUE 1", f"VALUE {LARGE_VALUE}"]

    (box / "small/filler").unlink()
    replica.comes_to_answer("PUT small 2", "OK$")
    assert replica.stop() == 0


@pytest.mark.deep
def test_the_reserve_holds_a_long_write_after_the_replica_has_adapted_to_a_nearly_full_disk(box):
    SmallDisk(box, "small").skip_unless_mounted()
    replica = start_server(box, 3, data="small/data", sync="always")
    replica.comes_to_answer("PUT small 1", "OK$")
    box.run("dd", "if=/dev/zero", "of=small/filler", "bs=1M", "count=70")
    Log(box / "server.log").shows("event=spare_copy_dropped")
    box.run("dd", "if=/dev/zero", "of=small/rest", "bs=64k", status=1)

    assert fill(replica).startswith("UNAVAILABLE the disk is full")
    assert replica.tell("GET small") == ["VALUE 1"]


@pytest.mark.deep
def test_the_demo_keeps_its_logs_and_removes_only_the_data_that_it_made(box):
    box.write("logs/phase4_paxos/data/node1/owner", "of a run by hand")
    box.write("logs/phase5_raft/data/node1/owner", "of another phase")
    start_demo(box, "4", 1, SCENARIO).finish(timeout_s=DEMO_TIMEOUT_S)

    logs = box / "logs"
    assert sorted(data_folders(logs)) == ["phase4_paxos/data", "phase5_raft/data"]
    assert (logs / "phase4_paxos/data/node1/owner").read_text() == "of a run by hand"
    assert (logs / "phase5_raft/data/node1/owner").read_text() == "of another phase"
    for run in "phase4_paxos", "close_up/phase4_paxos", "close_up/phase4_paxos_acceptors":
        assert Log(logs / "demo" / run / "logs/server-1.log").count("event=request"), run


def test_an_interrupted_demo_removes_only_the_data_that_it_made(box):
    box.write("logs/phase5_raft/data/node1/owner", "of a run by hand")
    demo = start_demo(box, "5", 60, SCENARIO)
    Log(box / "logs/demo/phase5_raft/logs/cluster.log").shows("event=cluster_ready")
    assert "demo/phase5_raft/data" in data_folders(box / "logs")
    assert demo.stop() == 128 + signal.SIGTERM
    assert data_folders(box / "logs") == ["phase5_raft/data"]
    assert (box / "logs/phase5_raft/data/node1/owner").read_text() == "of a run by hand"
