"""What belongs to the whole cluster, on real processes: revisions, scripts, the order of a scan, and the time."""
import pytest

from harness.cluster import Cluster
from harness.sandbox import Sandbox
from harness.waiting import eventually


@pytest.fixture(scope="module", params=[3, 4, 5])
def nodes(request):
    with Sandbox() as box:
        yield list(Cluster(box, request.param, replicas=3).values())


def guarded(node, condition):
    """The answer to a batch with this condition."""
    return node.tell("MULTI", condition, "PUT other 1", "EXEC")[-1]


def test_a_write_has_one_revision_for_every_retry_replica_and_port(nodes):
    one, two, three = nodes
    revision = one.ask("@a.1 REV PUT k v").split()[2]
    assert two.ask("@a.1 REV PUT k v") == f"@a.1 REV {revision} OK"
    assert two.ask("REV GET k") == f"REV {revision} VALUE v"
    assert str(three.call("REVISION", "k")) == revision


def test_a_guard_holds_until_the_same_value_is_written_again(nodes):
    one, two, three = nodes
    revision = one.ask("REV PUT same v").split()[1]
    assert guarded(three, f"IFREV same {revision}") == "OK"
    assert two.ask("PUT same v") == "OK"
    assert guarded(three, f"IFREV same {revision}") == "CONFLICT"


def test_a_guard_notices_a_key_that_came_and_went(nodes):
    one, two, three = nodes
    absent = one.ask("REV GET visitor").split()[1]
    assert two.tell("PUT visitor v", "DELETE visitor") == ["OK", "OK"]
    assert guarded(three, f"IFGONE visitor {absent}") == "CONFLICT"


def test_every_replica_knows_a_script(nodes):
    name = nodes[0].call("SCRIPT", "LOAD", "return 7")
    assert [node.call("EVALSHA", name, 0) for node in nodes[1:]] == [7, 7]


def test_replicas_scan_in_the_same_order(nodes):
    one, two, three = nodes
    assert one.call("MSET", *range(1, 201)) == "OK"
    cursor, keys = two.call("SCAN", 0, "COUNT", 30)
    assert keys
    assert three.call("SCAN", 0, "COUNT", 30) == [cursor, keys]


def test_items_expire_at_other_replicas_even_if_nobody_reads_them(nodes):
    one, two, three = nodes
    assert one.tell("PUT lasting v", "PUTFOR 50 short v", "PUTFOR 50 unread v") == 3 * ["OK"]
    three.comes_to_answer("GET short", "NOT_FOUND$", meanwhile="VALUE v$")
    eventually(lambda: two.call("INFO", "keyspace"), lambda keyspace: "expires=0," in keyspace)


def test_the_skew_of_clocks_is_a_metric(nodes):
    assert "clock_skew_seconds" in nodes[0].metrics()
