"""The feature level, a rolling upgrade there and back, and addresses from the member list."""
import contextlib
import itertools
import re
import threading

import pytest

from harness.backups import back_up, restore_all
from harness.cluster import Cluster
from harness.members import ADD, LIST, RAISE, Ctl, call, change
from harness.waiting import becomes, eventually

pytestmark = pytest.mark.ci

PHASES = [pytest.param(3, marks=pytest.mark.deep), pytest.param(4, marks=pytest.mark.deep), 5]
OLD, NEW = 1, 5  # the feature levels of two programs
WRITE_INTERVAL_S = 0.005


class Writer(threading.Thread):
    """Writes new keys at all replicas in turn, and remembers those that were acknowledged."""

    def __init__(self, replicas):
        super().__init__(daemon=True)
        self.replicas, self.acknowledged, self.closed = replicas, [], threading.Event()
        self.start()

    def run(self):
        for number in itertools.count():
            with contextlib.suppress(OSError):  # that replica restarts
                if self.replicas[number % 3 + 1].ask(f"PUT key{number} {number}") == "OK":
                    self.acknowledged.append(number)
            if self.closed.wait(WRITE_INTERVAL_S):
                return

    def continues(self):
        wanted = len(self.acknowledged) + 6
        eventually(lambda: len(self.acknowledged) >= wanted, what="no more writes are acknowledged")

    def close(self):
        self.closed.set()
        self.join()


def level_after_a_write(replicas):
    replicas.works()
    return Ctl(replicas.servers).all_healthy(*replicas.rpc)["feature_level"]


@pytest.mark.parametrize("size", [1, 3])
@pytest.mark.parametrize("phase", PHASES)
def test_a_new_cluster_starts_at_the_newest_level(replicas):
    replicas.start_all()
    assert level_after_a_write(replicas) == NEW


@pytest.mark.parametrize("size", [4])
@pytest.mark.parametrize("level", [pytest.param(OLD, marks=pytest.mark.deep), NEW])
@pytest.mark.parametrize("phase", PHASES[1:])
def test_a_founder_that_comes_late_decides_the_level(replicas, level):
    replicas.start_all(but=4)
    replicas[1].comes_to_answer("PUT early 1", "OK$")
    ctl = Ctl(replicas.servers)
    assert ctl.status()["feature_level"] == OLD
    replicas.start(4, feature_level_max=level)
    ctl.all_healthy(*replicas.rpc)
    replicas.works()
    becomes(lambda: ctl.status()["feature_level"], level)


@pytest.mark.parametrize("level", [OLD, pytest.param(NEW, marks=pytest.mark.deep)])
@pytest.mark.parametrize("phase", PHASES)
def test_a_restored_cluster_keeps_the_level_of_its_backup(replicas, level):
    replicas.start_all(feature_level_max=level)
    replicas.works()
    back_up(replicas)
    restore_all(replicas)
    assert level_after_a_write(replicas) == level


def test_ctl_shows_and_raises_the_level_of_a_local_cluster(box):
    cluster = Cluster(box, 3, replicas=3, feature_level_max=NEW + 2)

    def status_shows(pattern):
        eventually(lambda: cluster.ctl("status", status=None).out, re.compile(pattern, re.M).search)

    status_shows(rf"^feature level: {NEW}\. All replicas support {NEW + 2}")
    assert "is not a feature level" in cluster.ctl("raise", "two", status=1).err
    assert f"node 1 supports only feature level {NEW + 2}" in cluster.ctl("raise", NEW + 3, status=1).err
    cluster.ctl("raise", NEW + 1)
    status_shows(rf"^feature level: {NEW + 1}\. ")
    eventually(lambda: cluster.ctl("raise", 1, status=None),
               lambda done: done.status == 1 and "never falls" in done.err)
    assert f"the feature level is {NEW + 2}" in cluster.ctl("upgrade").out
    status_shows(f"^feature level: {NEW + 2}$")


@pytest.mark.deep
@pytest.mark.parametrize("phase", [3, 4, 5])
def test_a_cluster_under_load_goes_to_a_new_program_and_back_and_loses_no_write(box, replicas, phase):
    ports = {node: box.free_port() for node in replicas.rpc}  # so the writer never reaches another program
    for node, port in ports.items():
        replicas.start(node, tcp=port, feature_level_max=OLD)
    replicas.works()
    ctl = Ctl(replicas.servers)
    writer = box.keep(Writer(replicas))

    def install(level, *nodes):
        for node in nodes:
            assert replicas[node].stop() == 0
            if phase != 3:
                writer.continues()
            replicas.start(node, tcp=ports[node], feature_level_max=level)
            assert ctl.all_healthy(1, 2, 3)["members"][node]["feature_level_max"] == level
            writer.continues()

    install(NEW, 1, 2)
    ctl.refuses("node 3 supports only feature level 1", "upgrade")
    install(NEW, 3)
    install(OLD, 3, 2, 1)
    assert "the feature level is 1" in ctl.does("upgrade")
    install(NEW, 1, 2, 3)
    assert f"the feature level is {NEW}" in ctl.does("upgrade")
    ctl.does("raise", NEW)
    ctl.refuses("never falls", "upgrade", OLD)
    writer.continues()
    writer.close()
    for replica in replicas.values():
        for number in writer.acknowledged:
            replica.comes_to_answer(f"GET key{number}", f"VALUE {number}$")


@pytest.mark.parametrize("phase", PHASES)
def test_the_old_program_returns_until_the_raise_and_is_refused_after_it(box, replicas):
    replicas.start_all(but=3, feature_level_max=NEW)
    replicas.start(3, feature_level_max=OLD)
    replicas.works()
    change(replicas.values(), RAISE, 0, level=NEW, refusal="node 3 supports only feature level 1")
    replicas.start(2, feature_level_max=OLD)
    replicas.works()
    members = [replicas[1], *replicas.start_all(but=1, feature_level_max=NEW)]
    change(members, RAISE, 0, level=NEW)
    address = box.free_address()
    joiner = replicas.start(4, rpc=address, peers=replicas.peers({4: address}), join=True, feature_level_max=OLD)
    change(members, ADD, 4, address, refusal="node 4 supports only feature level 1")
    joiner.err.shows(f"the cluster is at feature level {NEW}, and this program supports only 1")
    replicas.works()
    old = replicas.start(3, must_start=False, feature_level_max=OLD)
    old.err.shows(f"data3 is too new: the cluster is at feature level {NEW}")
    assert old.wait() == 1
    replicas.start(3, feature_level_max=NEW)
    replicas.works()


@pytest.mark.parametrize("phase", PHASES)
def test_founders_without_their_flags_find_each_other_by_the_member_list(replicas):
    for replica in replicas.start_all():
        eventually(lambda: call(replica, LIST),
                   lambda members: all(at.encode() in members for at in replicas.rpc.values()))
    replicas.works()
    for replica in replicas.values():
        replica.kill()
    replicas.start_all(peers=None, join=True)
    replicas.works()
