"""Each likely mistake in a cluster's flags gets a message, whose advice leads to a working cluster."""
import pathlib
import shutil
import subprocess

from replicas_by_hand import run_tests, test


def delete(cluster, directory):
    shutil.rmtree(f"{cluster.folder}/{directory}")


def begin_anew(cluster, node):
    """Corrects a flag that the directory remembers, as the refusal of the next start advises."""
    advice = cluster.start(node).says(r": (\S+) was first started .*delete the directory")
    delete(cluster, advice[1])
    cluster.start(node)
    cluster.works()


@test(3, 4, 5)
def an_rpc_that_is_not_the_own_entry_in_peers_is_told_to_both_sides_and_to_clients(cluster):
    one, _ = cluster.start_all(but=3)
    odd = cluster.start(3, rpc=cluster.address())
    right = odd.says(r"the others call this replica at .*start it with --rpc (\S+)\n")[1]
    odd.says("replicas 1 and 2 do not reach this one")
    odd.comes_to_answer("GET k", f"UNAVAILABLE .*--rpc {right}")
    one.says(f"replica 3 at {right} does not answer .* its --rpc and its entry in --peers")
    cluster.start(3, rpc=right)
    cluster.works()


@test(5)
def rpc_off_is_told(cluster):
    cluster.start_all(but=3)
    right = cluster.start(3, rpc="off").says(r"--rpc off .* start it with --rpc (\S+)\n")[1]
    cluster.start(3, rpc=right)
    cluster.works()


@test(5)
def an_rpc_at_another_address_of_the_machine_is_told(cluster):
    cluster.start_all(but=3)
    odd = cluster.start(3, rpc=cluster.rpc[3].replace("127.0.0.1", "127.0.0.2"))
    cluster.start(3, rpc=odd.says(r"start it with --rpc (\S+)\n")[1])
    cluster.works()


@test(5)
def replicas_with_routes_start_although_peers_has_other_addresses(cluster):
    unused = {node: cluster.address() for node in cluster.rpc}
    cluster.start_all(peers=cluster.peers(unused), routes=cluster.peers())
    cluster.works()


@test(5)
def a_forgotten_node_is_refused_before_it_marks_the_directory(cluster):
    cluster.start_all(but=3)
    odd = cluster.start(3, node=None)
    right = odd.says(r"but this is node 1: give --node (\d+)")[1]
    assert odd.process.wait() == 2
    cluster.start(3, node=right)
    cluster.works()


@test(5)
def a_node_that_peers_lacks_is_refused(cluster):
    cluster.start_all(but=3)
    cluster.start(3, node=33).says("does not name --node 33: .*this replica's number with --node")
    cluster.start(3)
    cluster.works()


@test(5)
def the_same_command_twice_is_refused(cluster):
    cluster.start_all(but=3)
    odd = cluster.start(3, node=2, rpc=cluster.rpc[2])
    odd.says("in use. If node 2 runs already, give this replica its own --node and --rpc")
    cluster.start(3)
    cluster.works()


@test(5)
def a_second_process_of_a_node_is_told_to_check_its_number(cluster):
    cluster.start_all()
    cluster.works()
    cluster.start(4, node=2, rpc=cluster.address()).says("refuses data4 .* Check --node and --data")
    cluster.replicas[4].kill()
    cluster.works()


@test(5)
def duplicates_in_peers_are_refused(cluster):
    cluster.start(1, peers=cluster.peers().replace("3=", "2=")).says("twice: .* its own number")
    cluster.start(1, peers=cluster.peers({3: cluster.rpc[2]})).says("twice: .* its own port")
    cluster.start_all()
    cluster.works()


@test(3, 5)
def peers_with_other_nodes_are_told_to_both_sides(cluster):
    one, _ = cluster.start_all(but=3)
    for replica in one, cluster.start(3, peers=cluster.peers({2: None})):
        replica.says("started with --peers of nodes .*: give all replicas the same")
    begin_anew(cluster, 3)


@test(4)
def forgotten_peers_are_told(cluster):
    one, _ = cluster.start_all(but=3)
    odd = cluster.start(3, peers=None)
    directory = odd.says(r"a cluster of its own.* delete (\S+) and start it with their --peers")[1]
    odd.says("refuses a call: .*give all replicas the same")
    one.says("replica 3 .* refuses this one: .*give all replicas the same")
    odd.kill()
    delete(cluster, directory)
    cluster.start(3)
    cluster.works()


@test(5)
def peers_with_tcp_ports_are_told(cluster):
    tcp = {node: cluster.address() for node in cluster.rpc}
    odd = [cluster.start(node, tcp=tcp[node], peers=cluster.peers(tcp)) for node in tcp]
    odd[0].says("replica 2 at .*--peers has its --rpc port")
    right = [replica.says(r"this replica's --tcp port.* here (\S+)\n")[1] for replica in odd]
    cluster.start_all(peers=",".join(right))
    cluster.works()


@test(5)
def routes_that_are_swapped_or_lead_nowhere_are_told(cluster):
    cluster.start_all(but=3)
    odd = cluster.start(3, routes=f"1={cluster.rpc[2]},2={cluster.address()}")
    odd.says("looks for node 1, this is node 2: correct the caller's --peers or --routes")
    odd.says("replica 2 at .* its entry in --routes must be the same")
    cluster.start(3, routes=cluster.peers())
    cluster.works()


@test(3, 4)
def a_server_of_another_phase_is_told(cluster):
    one, _ = cluster.start_all(but=3)
    for replica in one, cluster.start(3, phase=5):
        replica.says("phase5_server.*: start the same program")
    cluster.start(3).says("belongs to phase=5 .* its own directory with --data")
    cluster.start(3, data="new")
    cluster.works()


@test(5)
def a_server_of_phase_2_is_told(cluster):
    one, _ = cluster.start_all(but=3)
    cluster.start(3, phase=2, node=None, peers=None, data=None, sync=None)
    one.says("replica 3 .* no replica of phases 3 to 5: start the same program")
    cluster.start(3)
    cluster.works()


@test(5)
def another_name_of_the_cluster_is_told(cluster):
    cluster.start_all(but=3)
    cluster.start(3, cluster="quintett").says("give all replicas the same --cluster\n")
    cluster.start(3).says("cluster=quintett.* its own directory with --data")
    cluster.start(3, data="new")
    cluster.works()


@test(5)
def a_directory_that_is_shared_or_of_another_node_is_refused(cluster):
    one, _ = cluster.start_all(but=3)
    cluster.start(3, data="data1").says("in use .* its own directory with --data")
    one.kill()
    cluster.start(3, data="data1").says("belongs to phase=5 node=1.* its own directory with --data")
    cluster.start_all()
    cluster.works()


@test(3, 4, 5)
def a_founder_with_join_is_told_and_so_are_those_that_it_stops(cluster):
    one, _ = cluster.start_all(but=3)
    cluster.start(3, join=True).says("If it is a founder .* start it without --join")
    one.says("If a founder of a new cluster had --join, delete all replicas' directories")
    for node, replica in cluster.replicas.items():
        replica.kill()
        delete(cluster, f"data{node}")
    cluster.start_all()
    cluster.works()


@test(4, 5, size=5)
def a_founder_with_join_gets_into_a_cluster_that_began_without_it(cluster):
    one, *_ = cluster.start_all(but=5)
    one.comes_to_answer("PUT k v", "OK")
    odd = cluster.start(5, join=True)
    directory = odd.says(r"delete (\S+) and start it without --join")[1]
    odd.kill()
    delete(cluster, directory)
    cluster.start(5)
    cluster.works()


@test(5)
def a_new_member_without_join_is_told(cluster):
    cluster.start_all()
    cluster.works()
    address = cluster.address()
    flags = {"peers": cluster.peers({4: address}), "rpc": address}
    cluster.start(4, **flags).says("needs --join and an empty --data")
    cluster.start(4, join=True, data="new", **flags).says("until it is added: `quintet ctl .* add 4 ")
    cluster.works()


@test(5)
def a_secret_on_one_side_or_another_secret_is_told_to_both_sides(cluster):
    for name in "ours", "other":
        pathlib.Path(cluster.folder, name).write_text(f"the secret called {name}\n")
    for wrong in None, "other":
        one, _ = cluster.start_all(but=3, cluster_secret="ours")
        for replica in one, cluster.start(3, cluster_secret=wrong):
            replica.says("give all replicas the same --cluster-secret")
    cluster.start(3, cluster_secret="ours")
    cluster.works()


@test(5)
def tls_on_one_side_is_told_to_both_sides(cluster):
    subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 "
                   "-subj /CN=ours -keyout key.pem -out ca.pem".split(),
                   cwd=cluster.folder, check=True, capture_output=True)
    tls = {"tls_cert": "ca.pem", "tls_key": "key.pem", "tls_ca": "ca.pem"}
    one, _ = cluster.start_all(but=3, **tls)
    for replica in one, cluster.start(3):
        replica.says("give all replicas --tls-cert, --tls-key and the same --tls-ca, or none")
    cluster.start(3, **tls)
    cluster.works()


@test(5)
def all_ports_that_the_first_replica_has_are_named_at_once(cluster):
    taken = cluster.address()
    one = cluster.start(1)
    cluster.start(3, http=taken)
    odd = cluster.start(2, tcp=one.ports["tcp"], udp=one.ports["udp"], rpc=taken)
    advice = odd.says(r"in use.* add --rpc (\S+) --tcp (\S+) --udp (\S+)\n")
    cluster.start(2, rpc=advice[1], tcp=advice[2], udp=advice[3])
    cluster.works()


@test(3, 4)
def a_choice_that_the_disk_remembers_is_told(cluster):
    cluster.start_all(but=3)
    choice = {"presumed": "commit"} if cluster.phase == 3 else {"acceptor": "diskless"}
    cluster.start(3, **choice).says("with --(presumed|acceptor) .*: give all replicas the same")
    begin_anew(cluster, 3)


@test(4)
def other_options_that_must_be_equal_are_told(cluster):
    cluster.start_all(but=3)
    cluster.start(3, leader="none").says("--leader none.*: give all replicas the same")
    cluster.start(3, reads="lease").says("--reads lease: give all replicas the same")
    cluster.start(3)
    cluster.works()


run_tests()
