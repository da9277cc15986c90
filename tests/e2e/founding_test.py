"""A cluster is founded once. A founder that lost its disk does not answer for it."""
import re
import shutil

import pytest

from harness.logs import Log

pytestmark = pytest.mark.ci

PHASES = [pytest.param(3, marks=pytest.mark.deep), pytest.param(4, marks=pytest.mark.deep), 5]
SECOND_CLUSTER = "this replica founded a second cluster"


@pytest.fixture
def size():
    return 2


def found(replicas, node, **changed):
    """The one-time step. Returns its exit status."""
    return replicas.start(node, found=True, must_start=False, **changed).wait()


def lose_disk(replicas, node):
    replicas[node].kill()
    shutil.rmtree(replicas.box / f"data{node}")


@pytest.fixture
def stopped(box, replicas, phase):
    """Replicas that have worked. Node 2 has on its disk a committed member list, and where node 1 has answered."""
    replicas.start_all()
    replicas.works()
    Log(box / "data2/addresses").shows(re.escape(replicas.rpc[1]))
    if phase != 5:
        replicas[2].log.shows("event=members ")
    for _ in range(3):  # later records say that the list is committed
        replicas.works()
    for replica in replicas.values():
        replica.kill()
    return replicas


def refusal_of(replicas, node, **changed):
    """Starts the replica without the step. Returns its error."""
    replica = replicas.start(node, founds=False, must_start=False, **changed)
    assert not replica.ready
    assert replica.wait() == 1
    assert "--found" in replica.err.text and "--join" in replica.err.text
    return replica.err.text


@pytest.mark.parametrize("phase, flags", [(3, {}), (4, {}), (4, {"acceptor": "diskless"}), (5, {})])
def test_a_replica_with_peers_refuses_a_missing_directory_and_creates_none(box, replicas, flags):
    assert f"{box / 'data1'} has no data" in refusal_of(replicas, 1, **flags)
    assert not (box / "data1").exists()


@pytest.mark.parametrize("names", [[], ["lost+found/"], ["lock"], ["founded.new"], ["lock", "spare-0", "addresses"]])
def test_other_files_are_no_data_and_a_refusal_adds_none(box, replicas, names):
    (data := box / "data1").mkdir()
    for name in names:
        (data / name).mkdir() if name.endswith("/") else (data / name).touch()
    before = set(data.iterdir())
    for _ in range(2):
        refusal_of(replicas, 1)
        assert set(data.iterdir()) == before
    assert replicas.start(1, join=True).ready


def test_a_log_in_the_directory_is_no_data(box, replicas):
    (box / "data1").mkdir()
    for _ in range(2):
        refusal_of(replicas, 1, log="data1/server.log")


@pytest.mark.parametrize("phase", PHASES)
def test_members_whose_disks_are_not_mounted_are_refused_and_return_with_their_data(box, replicas):
    assert [found(replicas, node) for node in replicas.rpc] == [0, 0]
    replicas.start_all(founds=False)
    replicas.works()
    for node in replicas.rpc:
        refusal_of(replicas, node, data=f"unmounted{node}")
    for node in replicas.rpc:
        (box / f"data{node}/founded").unlink()  # as in a cluster that an earlier release began without --found
    one, _ = replicas.start_all(founds=False)
    one.comes_to_answer("GET from", "VALUE 2$")


@pytest.mark.parametrize("joins", [False, True])
def test_founders_whose_step_lacked_the_peers_do_not_serve_alone(replicas, joins):
    for node in replicas.rpc:
        assert found(replicas, node, peers=None) == 0
        assert "run --found again with this --peers" in refusal_of(replicas, node, join=joins)
        assert found(replicas, node) == 0
    replicas.start_all(join=joins)
    replicas.works()


@pytest.mark.parametrize("size", [3])
def test_the_launcher_lets_a_founder_join_whose_new_disk_has_only_foreign_files(cluster):
    cluster.ctl("kill", 3)
    shutil.rmtree(cluster.dir / "data/node3")
    (cluster.dir / "data/node3/lost+found").mkdir(parents=True)
    cluster.ctl("restart", 3)
    Log(cluster.dir / "logs/server-3.err").shows("serves nobody until it is added")


@pytest.mark.parametrize("phase", PHASES)
def test_after_the_step_the_same_flags_found_once_and_never_on_a_lost_disk(replicas):
    assert [found(replicas, node, join=True) for node in replicas.rpc] == [0, 0]
    replicas.start_all(join=True)
    replicas.works()
    assert found(replicas, 1) == 1
    replicas[1].err.shows("a cluster is founded only once")
    replicas.start(1, join=True)
    replicas.works()
    for node in replicas.rpc:
        lose_disk(replicas, node)
    one, _ = replicas.start_all(join=True)
    one.err.shows("serves nobody until it is added")
    assert one.ask("GET from").startswith("UNAVAILABLE")


def test_the_step_opens_no_port_so_the_default_of_rpc_may_be_the_address_of_another_founder(replicas):
    assert found(replicas, 2, rpc=None, peers="1=127.0.0.1:7111,2=127.0.0.1:7112") == 0


@pytest.mark.parametrize("size", [1])
def test_a_lone_founder_starts_with_join_only_on_the_directory_of_the_step(replicas):
    assert found(replicas, 1, join=True) == 0
    replicas.start(1, join=True)
    replicas.works()
    lose_disk(replicas, 1)
    refused = replicas.start(1, join=True, must_start=False)
    assert not refused.ready
    assert refused.wait() > 0 and "--join" in refused.err.text


@pytest.mark.parametrize("size", [3])
def test_a_start_with_other_founders_than_those_of_the_step_is_refused(replicas):
    assert found(replicas, 1) == 0
    refused = replicas.start(1, peers=replicas.peers({3: None}), must_start=False)
    refused.err.shows("was founded with --peers of nodes 1,2,3")


@pytest.mark.parametrize("phase", PHASES)
def test_a_second_cluster_stops_for_good_when_a_member_of_the_first_calls(box, stopped):
    lose_disk(stopped, 1)
    one = stopped.start(1, peers=None)
    one.comes_to_answer("GET from", "NOT_FOUND")
    two = stopped.start(2)
    one.err.shows(SECOND_CLUSTER)
    assert SECOND_CLUSTER in one.ask("PUT from 1")
    two.kill()
    assert SECOND_CLUSTER in stopped.start(1, peers=None).ask("GET from")
    (box / "data1/second_cluster").unlink()
    stopped.start(1, peers=None).comes_to_answer("GET from", "NOT_FOUND")


def test_a_cluster_that_was_founded_by_the_step_keeps_the_address_of_an_old_member(stopped):
    lose_disk(stopped, 1)
    assert found(stopped, 1, peers=None) == 0
    one = stopped.start(1, peers=None)
    one.comes_to_answer("PUT new 1", "OK")
    stopped.start(2).err.shows("replica 1 at .* refuses this one")
    assert one.ask("GET new") == "VALUE 1"


def test_an_address_in_the_flags_of_a_stranger_stops_nobody(box, stopped):
    elsewhere = box.free_address()
    other = stopped.start(1, peers=None, rpc=elsewhere, data="other")
    other.comes_to_answer("PUT new 1", "OK")
    stopped.start(2, peers=stopped.peers({1: elsewhere})).err.shows("replica 1 at .* refuses this one")
    assert other.ask("GET new") == "VALUE 1"
