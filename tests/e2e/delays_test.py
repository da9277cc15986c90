"""Long commands and one slow link delay requests. They cause no election, and abort no transaction."""
import contextlib
import datetime
import re

import pytest

from harness.cluster import Cluster
from harness.resp import Error, encode, plain
from harness.stalls import expect, undisturbed

MEMBERS = 20_000
COMMANDS = 100  # they arrive together, so one turn executes them: far longer than an election timeout
TROUBLES = "event=(pre_candidate|step_down|prepare|peer_lost|clients_dismissed) |does not answer"


def log_time():
    return datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%f")


@pytest.mark.real_time
@pytest.mark.deep
@pytest.mark.busy(cores=2)
@pytest.mark.parametrize("phase, words", [(3, ()), (4, ()), (4, ("--colocate",)), (5, ())])
def test_a_row_of_long_commands_causes_no_election_and_loses_no_peer(box, phase, words):
    cluster = Cluster(box, phase, *words, replicas=3)
    for node in cluster.values():
        node.comes_to_answer("PUT up 1", "OK")
    expect(MEMBERS, cluster[1].call("SADD", "all", *range(MEMBERS)))
    expect(1, cluster[1].call("SADD", "none0", "x"))
    began = log_time()

    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(contextlib.closing(cluster[1].resp())) for _ in range(COMMANDS)]
        for number, client in enumerate(clients):
            client.link.sendall(encode("SDIFFSTORE", f"none{number}", "all", "all"))
        answers = [plain(client.read()) for client in clients]

    assert all(answer == 0 or isinstance(answer, Error) for answer in answers)
    expect(0, answers[0], *(answer for answer in answers if "did not answer" in str(answer)))
    for node in cluster.values():
        node.comes_to_answer("PUT up 2", "OK")
    expect(0, cluster[1].call("EXISTS", "none0"))
    ended = log_time()
    cluster.stop()
    lines = [line for node in cluster.values() for line in node.log.lines if began < line < ended]
    assert lines
    troubles = [line for line in lines if re.search(TROUBLES, line)]
    undisturbed(not troubles, f"an election or a lost peer: {troubles}")


@pytest.mark.real_time
@pytest.mark.parametrize("size, delay", [(3, "200ms"), pytest.param(5, "400ms", marks=pytest.mark.deep)])
@pytest.mark.parametrize("phase", [3])
def test_writes_succeed_across_one_slow_link(cluster, size, delay):
    for node in cluster.values():
        node.comes_to_answer("PUT up 1", "OK")
    cluster.ctl("slow", 1, 2, f"delay={delay}")
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(contextlib.closing(node.resp())) for node in cluster.values() for _ in range(4)]
        for number, client in enumerate(clients):  # the keys have all replicas as their homes
            client.send("SET", f"key{number}", number)
        expect("OK", *(plain(client.read()) for client in clients))
    expect("0", cluster[2].call("GET", "key0"))
    undisturbed(not any(node.log.count("event=retry ") for node in cluster.values()), "a transaction was retried")
