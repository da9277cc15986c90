"""Flags with neither --join nor another peer begin an empty store, so only a lone server may have them."""
import shutil

import pytest

from harness.members import Ctl, add

pytestmark = pytest.mark.ci

PHASES = [pytest.param(3, marks=pytest.mark.deep), pytest.param(4, marks=pytest.mark.deep), 5]


@pytest.fixture
def size():
    return 2


def refusal_of(replicas, node, **changed):
    replica = replicas.start(node, must_start=False, **changed)
    assert not replica.ready
    assert replica.wait() == 1
    return replica.err.text


@pytest.mark.parametrize("phase", PHASES)
def test_a_member_of_a_larger_cluster_refuses_the_flags_of_a_lone_server(replicas):
    replicas.start_all()
    replicas.works()
    for peers in None, replicas.peers({1: None}):
        assert "Restart node 2 with --join" in refusal_of(replicas, 2, peers=peers)
    assert "with --join, and give it an address" in refusal_of(replicas, 2, peers=None, rpc="off")
    replicas.start(2, peers=None, join=True)
    replicas.works()


@pytest.mark.parametrize("phase", PHASES)
@pytest.mark.parametrize("names_itself", [False, True])
def test_a_lone_server_grows_only_with_join_and_needs_it_until_it_is_alone_again(replicas, names_itself):
    lone = replicas.peers({2: None}) if names_itself else None
    replicas.start(1, peers=lone).comes_to_answer("PUT colour blue", "OK$")
    two = replicas.start(2, join=True)
    ctl = Ctl(replicas.rpc[1])
    ctl.refuses("Restart node 1 with --join", "add", 2, replicas.rpc[2])
    assert set(ctl.status()["members"]) == {1}

    replicas.start(1, peers=lone, join=True).comes_to_answer("GET colour", "VALUE blue$")
    ctl.does("add", 2, replicas.rpc[2])
    two.comes_to_answer("GET colour", "VALUE blue$")
    assert "Restart node 1 with --join" in refusal_of(replicas, 1, peers=lone)

    replicas.start(1, peers=lone, join=True)
    replicas.works()
    ctl.does("remove", 2)
    two.kill()
    replicas[1].comes_to_answer("PUT colour red", "OK$")
    assert replicas[1].stop() == 0
    replicas.start(1, peers=lone).comes_to_answer("GET colour", "VALUE red$")


@pytest.mark.parametrize("size", [1])
@pytest.mark.parametrize("phase, flags", [(3, {}), (4, {}), (4, {"leader": "none"}), (5, {})])
def test_a_lone_server_that_has_taken_no_write_restarts_with_join(replicas, flags):
    replicas.start(1, peers=None, **flags)
    replicas.start(1, peers=None, join=True, **flags).comes_to_answer("PUT colour blue", "OK$")


@pytest.mark.parametrize("phase, size", [(4, 1)])
def test_a_lone_diskless_acceptor_starts_with_join(replicas):
    """It can't serve after any restart, because no other acceptor has its memory."""
    replicas.flags = {"peers": None, "leader": "none", "acceptor": "diskless"}
    replicas.start(1).comes_to_answer("PUT colour blue", "OK$")
    assert replicas.start(1, join=True).stop() == 0


@pytest.mark.parametrize("phase", [4])
@pytest.mark.parametrize("acceptor", ["durable", "diskless"])
def test_a_member_of_a_cluster_whose_members_cannot_change_refuses_those_flags_too(replicas, acceptor):
    replicas.flags = {"leader": "none", "acceptor": acceptor}
    replicas.start_all()
    replicas.works()
    assert "--join" in refusal_of(replicas, 2, peers=None)


@pytest.mark.parametrize("size", [1])
@pytest.mark.parametrize("folder", ["elsewhere", "data1", "data1/lost+found"])
def test_with_only_join_a_directory_without_data_is_refused_and_the_mount_is_named(box, replicas, folder):
    (box / folder).mkdir(parents=True)
    before = set(box.folder.glob("data1/*"))
    assert "that its disk is mounted" in refusal_of(replicas, 1, peers=None, join=True)
    assert set(box.folder.glob("data1/*")) == before


@pytest.mark.parametrize("phase", PHASES)
@pytest.mark.parametrize("size", [1])
def test_the_lone_founder_of_the_launcher_begins_anew_on_a_lost_disk_grows_and_restarts(cluster):
    cluster.ctl("kill", 1)
    shutil.rmtree(cluster.dir / "data/node1")
    cluster.ctl("restart", 1)
    cluster[1].comes_to_answer("PUT colour blue", "OK$")
    add(cluster, 2).comes_to_answer("GET colour", "VALUE blue$")
    cluster.ctl("restart", 1)
    cluster[1].comes_to_answer("PUT colour red", "OK$")
