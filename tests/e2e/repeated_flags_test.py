"""A repeated list is joined, and no value is dropped in silence (docs/operations/server.md)."""
import pytest

from harness.server import server_words, start_server

SCENARIO = "nodes 3\nat 1s for 1s crash 1\n"


def test_three_peers_flags_make_a_cluster_of_three(box):
    addresses = {node: box.free_address() for node in (1, 2, 3)}
    peers = [word for node, address in addresses.items() for word in ("--peers", f"{node}={address}")]
    servers = []
    for node, address in addresses.items():
        flags = {"node": node, "rpc": address, "data": f"data{node}", "log": f"{node}.log"}
        box.run(*server_words(box, 5, "--found", *peers, **flags))
        servers.append(start_server(box, 5, *peers, **flags))
    servers[2].comes_to_answer("PUT colour blue", "OK$")
    servers[0].comes_to_answer("GET colour", "VALUE blue$")


@pytest.mark.parametrize("words, why", [
    ("phase5_server --peers 1={nobody} --peers 1={other}", "node 1 is there twice"),
    ("phase5_server --routes 2={nobody} --routes 2={other}", "node 2 is there twice"),
    ("phase5_server --peers= --peers 1={nobody}", "an empty part"),
    ("phase5_server --fail raft=1s:1s --fail raft=2s:1s", "role raft is there twice"),
    ("phase5_server --fail raft=1s:1s --fail none", "'none' can't be combined"),
    ("phase1_server --tls-ports smtp --tls-ports tcp", "'smtp' is not"),
    ("quintet restore saved --phase 5 --data new --peers 1={nobody} --peers 1={other}", "node 1 is there twice"),
    ("quintet ctl --servers 127.0.0.1:0 --servers {nobody} status", "not an address to connect to"),
    ("quintet gateway --etcd 127.0.0.1:0 --etcd {nobody}", "not an address to connect to"),
    ("quintet bench --target udp://{nobody} --target line://{nobody}", "the same scheme")])
def test_every_occurrence_of_a_list_is_checked(box, words, why):
    name, *flags = words.format(nobody=box.free_address(), other=box.free_address()).split()
    assert why in box.run(box.program(name), *flags, status=2).complaint()


def test_bench_loads_every_target(box):
    servers = [start_server(box, 1, log=f"{number}.log") for number in (1, 2)]
    targets = [word for server in servers for word in ("--target", f"line://{server.addresses['tcp']}")]
    box.quintet("bench", *targets, "--clients", 2, "--keys", 2, "--gets", 0, "--no-fill", "--seconds", 0.2)
    for server in servers:
        server.log.shows("verb=put")


def test_the_judge_plays_the_tests_of_every_only(box):
    listed = box.quintet("judge", "--grade", "--list", "--only", "minority-waits", "--only", "one-client").out
    assert listed.split() == ["one-client", "minority-waits"]


@pytest.mark.parametrize("command, rest", [(["phase5_sim"], []), (["quintet", "judge"], ["--", "true"])])
def test_a_second_scenario_is_refused(box, command, rest):
    scenarios = [word for name in ("a.scn", "b.scn") for word in ("--scenario", box.write(name, SCENARIO))]
    said = box.run(box.program(command[0]), *command[1:], *scenarios, *rest, status=2).complaint()
    assert "--scenario: is given twice" in said
