"""A position belongs to one history: another founding or restore answers GONE."""
import pytest

from harness.backups import answer_to, back_up, by_redis, lose, restore_all, token_from
from harness.stores import redis
from harness.waiting import eventually

pytestmark = pytest.mark.ci


def deep(phase):
    return pytest.param(phase, marks=pytest.mark.deep)


def changes_after(replica, key, position, *more):
    """The changes, or "GONE"."""
    try:
        return by_redis(replica, "CHANGES", key, "AFTER", position, *more)[1]
    except redis.ResponseError as error:
        assert str(error).startswith("GONE")
        return "GONE"


def write(replicas, *keys):
    """Returns the revision of the last key."""
    for key in keys:
        assert answer_to(replicas[1], f"PUT {key} v") == "OK"
    return by_redis(replicas[1], "REVISION", keys[-1])


def check_history(replicas, foreign, unchanged):
    """Now, and after a restart has ended the history in memory."""
    for is_restarted in (False, True):
        if is_restarted:
            replicas.start_all(join=True, resp=0)
        for replica in replicas.values():
            for key in (unchanged, "changed", "absent"):
                assert changes_after(replica, key, foreign) == "GONE", key
            assert replicas.phase == 3 or changes_after(replica, "", foreign, "PREFIX") == "GONE"
            assert changes_after(replica, unchanged, by_redis(replica, "REVISION", unchanged)) == []


@pytest.mark.parametrize("phase", [3, deep(4), 5])
@pytest.mark.parametrize("old_level", [deep(1), 2])
def test_a_new_cluster_does_not_take_a_position_of_the_lost_one(replicas, old_level):
    replicas.start_all(resp=0, feature_level_max=old_level)
    position = write(replicas, "kept", "changed")
    for node in replicas.rpc:
        lose(replicas, node)
    replicas.start_all(resp=0)
    assert position < write(replicas, "kept", "changed", "changed", "changed") < 2**53
    check_history(replicas, position, "kept")


@pytest.mark.parametrize("phase", [deep(3), 4, deep(5)])
@pytest.mark.parametrize("level", [1, deep(2)])
def test_a_second_restore_does_not_take_a_position_of_the_first(replicas, level):
    replicas.start_all(resp=0, feature_level_max=level)
    write(replicas, "kept", "changed")
    back_up(replicas)
    restore_all(replicas)
    position = write(replicas, "kept")
    restore_all(replicas)
    write(replicas, "changed")
    assert token_from(replicas[2]) > position
    check_history(replicas, position, "kept")


@pytest.mark.parametrize("phase", [deep(3), deep(4), 5])
def test_a_position_of_the_first_level_stays_valid_at_the_second(box, replicas):
    replicas.start_all(resp=0, feature_level_max=1)
    position = write(replicas, "kept", "changed")
    replicas.start_all(join=True, resp=0)
    box.quintet("ctl", "--servers", replicas.servers, "upgrade", "2")
    eventually(lambda: write(replicas, "changed"), lambda revision: revision > 2**50, what="revisions do not jump")
    for replica in replicas.values():
        assert changes_after(replica, "kept", position) == []
        assert {kind for _, kind, _, _ in changes_after(replica, "changed", position, "BLOCK", 0)} == {b"put"}
