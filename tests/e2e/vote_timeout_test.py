"""--vote-timeout of phase 3 decides how long a write waits for a paused replica. No other timeout ends it earlier."""
import time

import pytest

from harness.replicas import Replicas
from harness.terminal import start_client
from harness.waiting import eventually


def start_cluster(box, vote_timeout):
    replicas = Replicas(box, 3, vote_timeout=vote_timeout, log_level="debug")
    replicas.start_all()
    replicas.works()
    return replicas


def key_of_home(replicas, node):
    """Node `node` has forwarded no write of this key."""
    for number in range(100):
        replicas[node].comes_to_answer(f"@c.{number + 1} PUT k{number} v", f"@c.{number + 1} OK$")
        replicas[node].log.shows(f"event=answer op=c.{number + 1} ")
        if not replicas[node].log.count(f"event=forwarded op=c.{number + 1} "):
            return f"k{number}"
    pytest.fail("no key has this home")


@pytest.mark.parametrize("program", ["phase3_server", "phase3_sim"])
@pytest.mark.parametrize("value", ["0s", "9ms", "61s"])
def test_a_vote_timeout_outside_its_range_is_refused(box, program, value):
    said = box.run(box.program(program), "--vote-timeout", value, status=2).complaint()
    assert "--vote-timeout: must be from 10ms to 1m" in said


def test_an_answer_timeout_that_would_cut_the_vote_timeout_short_is_refused(box):
    said = box.run(box.program("phase3_server"), "--vote-timeout", "8s", "--answer-timeout", "5s", status=2).complaint()
    assert "--answer-timeout would end a write before --vote-timeout" in said


@pytest.mark.ci
def test_a_write_waits_for_a_paused_replica_beyond_all_default_timeouts(box):
    replicas = start_cluster(box, "1m")
    keys = [key_of_home(replicas, node) for node in (1, 2)]  # the second one is forwarded
    clients = [start_client(box, protocol, replicas[1].addresses[protocol], timeout="1m")
               for protocol in ("tcp", "rpc", "udp")]
    replicas[3].pause()
    paused_at = time.monotonic()
    clients[0].type(f"PUT {keys[0]} new\n")
    replicas[1].err.shows("replica 3 at .* does not answer")  # by default, writes are refused from now on
    clients[1].type(f"PUT {keys[1]} new\n")
    clients[2].type(f"PUT {keys[0]} newer\n")
    eventually(lambda: time.monotonic() - paused_at > 7)  # the default of --answer-timeout is 5 s
    replicas[3].resume()
    for client in clients:
        assert " -> OK" in client.out.take(" -> .*\n")
