"""A rolling upgrade, and addresses from the member list, with replicas that are started by hand."""
from member_calls import ADD, LIST, RAISE, call, change, comes_true
from replicas_by_hand import TIMEOUT_S, run_tests, test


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
