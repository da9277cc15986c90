"""Replicas that were recorded (--record) under load, with kill -9 and crashes of roles, answer alike in a replay."""
import collections
import re
import shutil

import pytest

from harness.cluster import Cluster
from harness.load import Load
from harness.sandbox import Sandbox

pytestmark = pytest.mark.ci

FAILING_ROLES = {3: "participant", 4: "acceptor", 5: "raft"}

Run = collections.namedtuple("Run", "recordings logs history")


@pytest.fixture(scope="module",
                params=[pytest.param(3, marks=pytest.mark.deep), pytest.param(4, marks=pytest.mark.deep), 5])
def recorded(request):
    with Sandbox() as box:
        cluster = Cluster(box, request.param, replicas=3, record=box / "recorded", log_level="debug",
                          fail=f"{FAILING_ROLES[request.param]}=400ms:100ms")
        load = Load(box, cluster.addresses(), clients=4, seconds=1.5, ids=True, keys=20)
        cluster.ctl("play", box.write("crash.scn", "nodes 3\nat 400ms for 300ms crash 2\n"))  # ends when 2 is ready
        load.finish()
        cluster.stop()
        recordings = sorted(box.folder.glob("recorded/*.recording"))
        yield Run(recordings, [node.log for node in cluster.values()], load.history)


def test_every_boot_has_a_recording(recorded):
    assert len(recorded.recordings) >= 4


def test_every_recording_replays_and_has_what_was_logged_of_each_operation(box, recorded):
    """The comparison leaves out the times, which are from different clocks."""
    replayed = collections.Counter(line.split(" ", 2)[-1] for recording in recorded.recordings
                                   for line in box.quintet("replay", recording).lines)
    note = re.compile(r" node=\d ((?:role=[a-z]+ )?event=(?:apply|commit) .*)")
    logged = collections.Counter(found for log in recorded.logs for found in note.findall(log.text))
    assert logged
    assert not logged - replayed


def test_a_replay_stops_at_the_request_of_an_operation_where_that_came_in(box, recorded):
    """The roles can fail faster than they elect a leader, so the history may be short."""
    op = re.findall(r'"result":"ok","id":"([^"]*)"', recorded.history.read_text())[:5][-1]
    assert any(box.quintet("replay", each, "--until", op, status=None).status == 0 for each in recorded.recordings)


def test_an_operation_that_nobody_asked_for_is_not_reached(box, recorded):
    box.quintet("replay", recorded.recordings[-1], "--until", "nobody.1", status=1)


def test_a_recording_that_was_cut_short_replays_as_far_as_it_goes(box, recorded):
    whole = recorded.recordings[-1].read_bytes()
    assert len(whole) > 1000
    box.quintet("replay", box.write("cut.recording", whole[:1000]))


def test_what_is_no_recording_is_refused_in_one_line(box):
    assert box.quintet("replay", box.write("none", "no recording\n"), status=1).complaint()


@pytest.mark.parametrize("size", [2])
def test_a_replay_needs_no_data_directory(box, replicas):
    """A server takes each of these flags only on a directory with data."""
    replicas.start_all()
    replicas.works()
    for flags in {"peers": None, "join": True}, {"peers": replicas.peers({2: None})}:
        assert replicas.start(2, record="recorded", **flags).stop() == 0
    shutil.rmtree(box / "data2")
    first, second = box.folder.glob("recorded/*.recording")
    for recording in first, second:
        box.quintet("replay", recording)
