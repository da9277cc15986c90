"""A rolling upgrade, and addresses from the member list, with replicas that are started by hand."""
import itertools
import socket
import threading

from ctl_calls import Ctl
from member_calls import ADD, LIST, RAISE, call, change, comes_true
from replicas_by_hand import POLL_S, TIMEOUT_S, run_tests, test

OLD, NEW = 1, 2  # the feature levels of two programs


class Load(threading.Thread):
    """Writes new keys at all replicas in turn, and remembers those that were acknowledged."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.cluster, self.acknowledged, self.ends = cluster, [], threading.Event()
        self.start()

    def run(self):
        for number in itertools.count():
            try:
                if self.cluster.replicas[number % 3 + 1].ask(f"PUT key{number} {number}") == "OK":
                    self.acknowledged.append(number)
            except OSError:
                pass  # that replica restarts
            if self.ends.wait(POLL_S / 10):
                return

    def goes_on(self):
        wanted = len(self.acknowledged) + 6
        comes_true(lambda: len(self.acknowledged) >= wanted, "no more writes are acknowledged")

    def end(self):
        self.ends.set()
        self.join()

    def is_all_at(self, replica):
        with socket.create_connection(("127.0.0.1", replica.ports["tcp"]), TIMEOUT_S) as client:
            client.sendall("".join(f"GET key{number}\r\n" for number in self.acknowledged).encode())
            answers = client.makefile()
            return all(answers.readline().strip() == f"VALUE {number}" for number in self.acknowledged)


@test(3, 4, 5)
def a_cluster_under_load_goes_to_a_new_program_and_back_and_loses_no_write(cluster):
    cluster.start_all(feature_level_max=OLD)
    cluster.works()
    ctl = Ctl(",".join(cluster.rpc.values()))
    load = Load(cluster)

    def install(level, *nodes):
        for node in nodes:
            cluster.replicas[node].process.terminate()
            assert cluster.replicas[node].process.wait(TIMEOUT_S) == 0
            if cluster.phase != 3:
                load.goes_on()
            cluster.start(node, feature_level_max=level)
            assert ctl.all_healthy(1, 2, 3)["members"][node]["feature_level_max"] == level
            load.goes_on()

    try:
        install(NEW, 1, 2)
        ctl.refuses("node 3 supports only feature level 1", "upgrade")
        install(NEW, 3)
        install(OLD, 3, 2, 1)
        assert "the feature level is 1" in ctl.does("upgrade")
        install(NEW, 1, 2, 3)
        assert "the feature level is 2" in ctl.does("upgrade")
        ctl.does("raise", NEW)
        ctl.refuses("never falls", "upgrade", OLD)
        load.goes_on()
    finally:
        load.end()
    for node, replica in cluster.replicas.items():
        comes_true(lambda: load.is_all_at(replica), f"node {node} lacks an acknowledged write")


@test(3, 4, 5)
def the_old_program_returns_until_the_raise_and_is_refused_after_it(cluster):
    cluster.start_all(but=3, feature_level_max=2)
    cluster.start(3)
    cluster.works()
    change(cluster.replicas.values(), RAISE, 0, level=2, refusal="node 3 supports only feature level 1")
    cluster.start(2)
    cluster.works()
    replicas = [cluster.replicas[1]] + cluster.start_all(but=1, feature_level_max=2)
    change(replicas, RAISE, 0, level=2)
    address = cluster.address()
    new = cluster.start(4, rpc=address, peers=cluster.peers({4: address}), join=True)
    change(replicas, ADD, 4, address, refusal="node 4 supports only feature level 1")
    new.says("the cluster is at feature level 2, and this program supports only 1")
    cluster.works()
    old = cluster.start(3)
    old.says("data3 is too new: the cluster is at feature level 2")
    assert old.process.wait(TIMEOUT_S) == 1
    cluster.start(3, feature_level_max=2)
    cluster.works()


@test(3, 4, 5)
def founders_without_their_flags_find_each_other_by_the_member_list(cluster):
    replicas = cluster.start_all()
    comes_true(lambda: all(at.encode() in call(each, LIST) for each in replicas for at in cluster.rpc.values()),
               "the member lists lack addresses")
    cluster.works()
    for replica in replicas:
        replica.kill()
    cluster.start_all(peers=None, join=True)
    cluster.works()


run_tests()
