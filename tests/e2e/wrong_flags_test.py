"""Each likely mistake in a cluster's flags gets a message, whose advice leads to a working cluster."""
import shutil

import pytest

from harness.certificates import make_certificate
from harness.needs import needs

pytestmark = pytest.mark.deep


def refused(replicas, number, **changed):
    """A replica that ends instead of getting ready."""
    replica = replicas.start(number, must_start=False, **changed)
    assert not replica.ready
    return replica


def begin_anew(replicas, node):
    """Corrects a flag that the directory remembers, as the refusal of the next start advises."""
    directory = refused(replicas, node).err.shows(r": (\S+) was first started .*delete the directory")[1]
    shutil.rmtree(replicas.box / directory)
    replicas.start(node)
    replicas.works()


@pytest.mark.parametrize("phase", [3, 4, 5])
def test_an_rpc_that_is_not_the_own_entry_in_peers_is_told_to_both_sides_and_to_clients(box, replicas):
    one, _ = replicas.start_all(but=3)
    odd = replicas.start(3, rpc=box.free_address())
    right = odd.err.shows(r"the others call this replica at .*start it with --rpc (\S+)\n")[1]
    odd.err.shows("replicas 1 and 2 do not reach this one")
    odd.comes_to_answer("GET k", f"UNAVAILABLE .*--rpc {right}")
    one.err.shows(f"replica 3 at {right} does not answer .* its --rpc and its entry in --peers")
    replicas.start(3, rpc=right)
    replicas.works()


def test_rpc_off_is_told(replicas):
    replicas.start_all(but=3)
    right = replicas.start(3, rpc="off").err.shows(r"--rpc off .* start it with --rpc (\S+)\n")[1]
    replicas.start(3, rpc=right)
    replicas.works()


def test_an_rpc_at_another_address_of_the_machine_is_told(replicas):
    replicas.start_all(but=3)
    odd = replicas.start(3, rpc=replicas.rpc[3].replace("127.0.0.1", "127.0.0.2"))
    replicas.start(3, rpc=odd.err.shows(r"start it with --rpc (\S+)\n")[1])
    replicas.works()


def test_replicas_with_routes_start_although_peers_has_other_addresses(box, replicas):
    unused = {node: box.free_address() for node in replicas.rpc}
    replicas.start_all(peers=replicas.peers(unused), routes=replicas.peers())
    replicas.works()


def test_a_forgotten_node_is_refused_before_it_marks_the_directory(replicas):
    replicas.start_all(but=3)
    odd = refused(replicas, 3, node=None)
    right = odd.err.shows(r"but this is node 1: give --node (\d+)")[1]
    assert odd.wait() == 2
    replicas.start(3, node=right)
    replicas.works()


def test_a_node_that_peers_lacks_is_refused(replicas):
    replicas.start_all(but=3)
    refused(replicas, 3, node=33).err.shows("does not name --node 33: .*this replica's number with --node")
    replicas.start(3)
    replicas.works()


def test_the_same_command_twice_is_refused(replicas):
    replicas.start_all(but=3)
    odd = refused(replicas, 3, node=2, rpc=replicas.rpc[2])
    odd.err.shows("in use. If node 2 runs already, give this replica its own --node and --rpc")
    replicas.start(3)
    replicas.works()


def test_a_second_process_of_a_node_is_told_to_check_its_number(box, replicas):
    replicas.start_all()
    replicas.works()
    replicas.start(4, node=2, rpc=box.free_address()).err.shows("refuses data4 .* Check --node and --data")
    replicas[4].kill()
    replicas.works()


def test_duplicates_in_peers_are_refused(replicas):
    refused(replicas, 1, peers=replicas.peers().replace("3=", "2=")).err.shows("twice: .* its own number")
    refused(replicas, 1, peers=replicas.peers({3: replicas.rpc[2]})).err.shows("twice: .* its own port")
    replicas.start_all()
    replicas.works()


@pytest.mark.parametrize("phase", [3, 5])
def test_peers_with_other_nodes_are_told_to_both_sides(replicas):
    one, _ = replicas.start_all(but=3)
    for replica in one, replicas.start(3, peers=replicas.peers({2: None})):
        replica.err.shows("started with --peers of nodes .*: give all replicas the same")
    begin_anew(replicas, 3)


@pytest.mark.parametrize("phase", [4])
def test_forgotten_peers_are_told(box, replicas):
    one, _ = replicas.start_all(but=3)
    odd = replicas.start(3, peers=None)
    directory = odd.err.shows(r"a cluster of its own.* delete (\S+) and start it with their --peers")[1]
    odd.err.shows("refuses a connection from replica [0-9]+: .*give all replicas the same")
    one.err.shows("replica 3 .* refuses this one: .*give all replicas the same")
    odd.kill()
    shutil.rmtree(box / directory)
    replicas.start(3)
    replicas.works()


def test_peers_with_tcp_ports_are_told(box, replicas):
    tcp = {node: box.free_address() for node in replicas.rpc}
    odd = [replicas.start(node, tcp=tcp[node], peers=replicas.peers(tcp)) for node in tcp]
    odd[0].err.shows("replica 2 at .*--peers has its --rpc port")
    right = [replica.err.shows(r"this replica's --tcp port.* here (\S+)\n")[1] for replica in odd]
    replicas.start_all(peers=",".join(right))
    replicas.works()


def test_routes_that_are_swapped_or_lead_nowhere_are_told(box, replicas):
    replicas.start_all(but=3)
    odd = replicas.start(3, routes=f"1={replicas.rpc[2]},2={box.free_address()}")
    odd.err.shows("expects node 1 at this address, but node 2 answers: correct the caller's --peers or --routes")
    odd.err.shows("replica 2 at .* its entry in --routes must be the same")
    replicas.start(3, routes=replicas.peers())
    replicas.works()


@pytest.mark.parametrize("phase", [3, 4])
def test_a_server_of_another_phase_is_told(replicas):
    one, _ = replicas.start_all(but=3)
    for replica in one, replicas.start(3, phase=5):
        replica.err.shows("phase5_server.*: start the same program")
    refused(replicas, 3).err.shows("belongs to phase=5 .* its own directory with --data")
    replicas.start(3, data="new")
    replicas.works()


def test_a_server_of_phase_2_is_told(replicas):
    one, _ = replicas.start_all(but=3)
    replicas.start(3, phase=2, node=None, peers=None, data=None, sync=None)
    one.err.shows("replica 3 .* not a replica of phases 3 to 5: start the same program")
    replicas.start(3)
    replicas.works()


def test_another_name_of_the_cluster_is_told(replicas):
    replicas.start_all(but=3)
    replicas.start(3, cluster="quintett").err.shows("give all replicas the same --cluster\n")
    refused(replicas, 3).err.shows("cluster=quintett.* its own directory with --data")
    replicas.start(3, data="new")
    replicas.works()


def test_a_directory_that_is_shared_or_of_another_node_is_refused(replicas):
    one, _ = replicas.start_all(but=3)
    refused(replicas, 3, data="data1").err.shows("in use .* its own directory with --data")
    one.kill()
    refused(replicas, 3, data="data1").err.shows("belongs to phase=5 node=1.* its own directory with --data")
    replicas.start_all()
    replicas.works()


@pytest.mark.parametrize("phase", [3, 4, 5])
def test_a_founder_with_join_is_told_and_so_are_those_that_it_stops(box, replicas):
    one, _ = replicas.start_all(but=3)
    replicas.start(3, join=True).err.shows("Only for a new cluster .* run it once with --found")
    one.err.shows("the cluster can't begin: replica 3 began on an empty directory with --join")
    replicas[3].kill()
    shutil.rmtree(box / "data3")
    replicas.start(3)
    replicas.works()


@pytest.mark.parametrize("phase", [3])
def test_founders_are_told_to_begin_again_if_one_loses_its_disk_too_early(box, replicas):
    _, three = replicas.start_all(but=1)
    three.err.shows("start or resume replica 1")  # by now, replicas 2 and 3 have recorded each other's disks
    replicas[2].kill()
    shutil.rmtree(box / "data2")
    replicas.start(2, join=True)
    for _ in range(2):  # at its second start, replica 1 hears that replica 3 is a member
        one = replicas.start(1)
        one.err.shows("the cluster can't begin: replica 2 .* the founders must begin again")
    assert not three.err.count("this replica serves")
    replicas[2].kill()
    shutil.rmtree(box / "data2")
    replicas.start(2)
    one.comes_to_answer("PUT k v", "UNAVAILABLE .*the founders must begin again")
    for number in (1, 2, 3):
        replicas[number].kill()
        shutil.rmtree(box / f"data{number}")
    replicas.start_all()
    replicas.works()


@pytest.mark.parametrize("phase", [4, 5])
@pytest.mark.parametrize("size", [5])
def test_a_founder_with_join_gets_into_a_cluster_that_began_without_it(box, replicas):
    one, *_ = replicas.start_all(but=5)
    one.comes_to_answer("PUT k v", "OK")
    odd = replicas.start(5, join=True)
    directory = odd.err.shows(r"delete (\S+), run it once with --found")[1]
    odd.kill()
    shutil.rmtree(box / directory)
    replicas.start(5)
    replicas.works()


def test_a_new_member_without_join_is_told(box, replicas):
    replicas.start_all()
    replicas.works()
    address = box.free_address()
    flags = {"peers": replicas.peers({4: address}), "rpc": address}
    refused(replicas, 4, founds=False, **flags).err.shows("new in a running cluster.* start it with --join")
    replicas.start(4, **flags).err.shows("needs --join and an empty --data")  # after --found
    replicas.start(4, join=True, data="new", **flags).err.shows("until it is added: `quintet ctl .* add 4 ")
    replicas.works()


def test_a_secret_on_one_side_or_another_secret_is_told_to_both_sides(box, replicas):
    for name in "ours", "other":
        box.write(name, f"the secret called {name}\n")
    for wrong in None, "other":
        one, _ = replicas.start_all(but=3, cluster_secret="ours")
        for replica in one, replicas.start(3, cluster_secret=wrong):
            replica.err.shows("give all replicas the same --cluster-secret")
    replicas.start(3, cluster_secret="ours")
    replicas.works()


def test_tls_on_one_side_is_told_to_both_sides(box, replicas):
    needs("openssl")
    tls = {**make_certificate(box, names=None).flags, "tls_ports": "http", "insecure": True}  # works() speaks no TLS
    one, _ = replicas.start_all(but=3, **tls)
    for replica in one, replicas.start(3):
        replica.err.shows("give all replicas --tls-cert, --tls-key and the same --tls-ca, or none")
    replicas.start(3, **tls)
    replicas.works()


def test_all_ports_that_the_first_replica_has_are_named_at_once(box, replicas):
    taken = box.free_address()
    one = replicas.start(1)
    replicas.start(3, http=taken)
    odd = refused(replicas, 2, tcp=one.ports["tcp"], udp=one.ports["udp"], rpc=taken)
    advice = odd.err.shows(r"in use.* add --rpc (\S+) --tcp (\S+) --udp (\S+)\n")
    replicas.start(2, rpc=advice[1], tcp=advice[2], udp=advice[3])
    replicas.works()


@pytest.mark.parametrize("phase", [3, 4])
def test_a_choice_that_the_disk_remembers_is_told(replicas):
    replicas.start_all(but=3)
    choice = {"presumed": "commit"} if replicas.phase == 3 else {"acceptor": "diskless"}
    replicas.start(3, **choice).err.shows("with --(presumed|acceptor) .*: give all replicas the same")
    begin_anew(replicas, 3)


@pytest.mark.parametrize("phase", [4])
def test_other_options_that_must_be_equal_are_told(replicas):
    replicas.start_all(but=3)
    replicas.start(3, leader="none").err.shows("--leader none.*: give all replicas the same")
    replicas.start(3, reads="lease").err.shows("--reads lease: give all replicas the same")
    replicas.start(3)
    replicas.works()
