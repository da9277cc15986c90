"""`quintet lock` and `quintet watch` take a list of servers only if these are replicas of one cluster."""
import subprocess

import pytest

from harness.health import leader_first
from harness.server import start_server
from harness.stores import redis_of, serve

LOCK = ("lock", "job", "--", "touch", "ran")
WATCH = ("watch", "job", "--load")
both_tools = pytest.mark.parametrize("words", [LOCK, WATCH], ids=["lock", "watch"])


def start_tool(box, servers, name, *words, **how):
    return box.start(box.program("quintet"), name, "--servers", ",".join(servers), *words, **how)


def check_refused(tool, why):
    assert why + ": --servers takes one server, or replicas of one cluster" in tool.finish(status=1).err


@both_tools
@pytest.mark.parametrize("first_is", ["running", "paused", "dead"])
def test_a_list_of_single_stores_is_refused_before_any_write(box, words, first_is):
    first, second = (start_server(box, 2, resp=0, log=f"{number}.log") for number in (1, 2))
    {"running": lambda: None, "paused": first.pause, "dead": first.kill}[first_is]()
    tool = start_tool(box, [first.addresses["rpc"], second.addresses["rpc"]], *words)
    check_refused(tool, " is a single store")
    assert tool.out.text == "" and not (box / "ran").exists() and box.keep(redis_of(second)).dbsize() == 0
    if first_is == "paused":
        first.resume()


@both_tools
def test_a_list_is_refused_if_its_single_store_starts_after_the_tool(box, words):
    addresses = [box.free_address(), box.free_address()]
    tool = start_tool(box, addresses, *words)
    if words == LOCK:
        tool.err.shows("this client keeps trying")
    start_server(box, 2, rpc=addresses[1])
    check_refused(tool, f"{addresses[1]} is a single store")


@both_tools
def test_a_list_with_replicas_of_two_clusters_is_refused(box, words):
    servers = [start_server(box, 5, cluster=name, data=name, log=f"{name}.log") for name in ("one", "two")]
    for server in servers:
        server.comes_to_answer("PUT job holder", "OK$")
    tool = start_tool(box, [server.addresses["rpc"] for server in servers], *words)
    assert "is no replica of the cluster" in tool.finish(status=1).err


def test_a_cluster_whose_name_is_as_long_as_that_of_a_single_store_is_accepted(box, replicas):
    serve(replicas, cluster="sixteen-letters!")
    start_tool(box, [box.free_address(), replicas.servers], *LOCK).finish()
    assert (box / "ran").exists()


def test_a_failover_to_a_single_store_ends_a_watch_and_costs_a_holder_nothing(box, replicas):
    serve(replicas, http=0)
    *others, follower = leader_first(replicas)
    late = box.free_address()
    servers = [replicas.rpc[follower], late, *(replicas.rpc[node] for node in others)]
    holder = start_tool(box, servers, "lock", "job", "--ttl", "1h", "--", "sh", "-c", "echo; read -r line",
                        stdin=subprocess.PIPE)
    holder.out.take()
    watch = start_tool(box, servers, *WATCH)
    watch.out.shows("change=loaded")
    start_server(box, 2, rpc=late, log="single.log")
    replicas[follower].kill()
    holder.type("\n")
    assert holder.wait() == 0
    for node in others:
        replicas[node].kill()
    check_refused(watch, f"{late} is no replica of the cluster 'quintet'")
