"""A replica's real disk: the process is killed during writes, and its file system becomes full."""
import itertools
import re
import threading

import pytest

from harness.disks import LARGE_VALUE, Mount, SmallDisk, fill
from harness.needs import needs
from harness.server import start_server
from harness.waiting import eventually

FULL = "UNAVAILABLE the disk is full"


def start_replica(box, data):
    return start_server(box, 5, http=0, data=data, sync=None)


def kill_during_writes(replica, first):
    """Returns the numbers of the writes that it has acknowledged."""
    def write():
        with replica.talk() as talk:
            for number in itertools.count(first):
                if not (answer := talk.ask(f"PUT key{number} value{number}")):
                    return
                if answer == "OK":
                    acknowledged.append(number)

    acknowledged = []
    writer = threading.Thread(target=write)
    writer.start()
    eventually(lambda: len(acknowledged) >= 150, what="it acknowledges too few writes")
    replica.kill()
    writer.join()
    return acknowledged


def test_acknowledged_writes_survive_kills(box):
    acknowledged = []
    for boot in 1, 2, 3, 4:
        replica = start_replica(box, "data")
        found = replica.tell(*(f"GET key{number}" for number in acknowledged))
        assert found == [f"VALUE value{number}" for number in acknowledged], f"boot {boot}"
        acknowledged += kill_during_writes(replica, boot * 1_000_000)


def test_a_full_disk_refuses_writes_until_it_has_space_and_loses_none(box):
    disk = SmallDisk(box, "small")
    disk.skip_unless_mounted()
    replica = start_replica(box, "small/data")
    assert replica.ask("PUT small 1") == "OK"

    needed = re.fullmatch(rf"{FULL}: this replica needs (\d+) MiB, and has \d+ MiB", fill(replica))
    assert needed and 300 < int(needed[1]) < 4 * 80 + 88
    assert replica.metrics()["disk_needed_bytes"] > replica.metrics()["disk_missing_bytes"] > 200 << 20
    replica.log.shows("warn .*event=disk_too_small")
    assert replica.ask("GET small") == "VALUE 1"
    assert replica.page("/healthz").status == 503
    replica.log.shows("error .*event=disk_full")

    disk.enlarge()
    replica.comes_to_answer("PUT small 2", "OK$")
    replica.log.shows("event=disk_has_room")
    assert replica.stop() == 0
    assert start_replica(box, "small/data").tell("GET small", "GET large1") == ["VALUE 2", f"VALUE {LARGE_VALUE}"]


@pytest.mark.deep
def test_a_replica_survives_a_full_disk_on_which_each_write_takes_new_blocks(box):
    needs("mkfs.xfs")
    box.run("truncate", "-s", "350M", "image")
    box.run("mkfs.xfs", "-q", "image")
    Mount(box, "xfs", "-o", "loop", box / "image").skip_unless_mounted()
    replica = start_replica(box, "xfs/data")
    assert replica.ask("PUT small 1") == "OK"

    box.run("cp", "-r", "--reflink=always", "xfs/data", "xfs/copy")
    box.run("dd", "if=/dev/zero", "of=xfs/filler", "bs=64k", status=1)
    replica.comes_to_answer("PUT small 3", FULL, meanwhile="OK$")

    (box / "xfs/filler").unlink()
    replica.comes_to_answer("PUT small 2", "OK$")
    assert replica.stop() == 0, "it ends in order, and never ended before"
