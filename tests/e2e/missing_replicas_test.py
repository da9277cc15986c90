"""Replicas are stopped, paused or never started. Clients and terminals learn which ones."""
import re

import pytest

from harness.load import Load
from harness.logs import Log
from harness.terminal import client_words
from harness.waiting import eventually

pytestmark = pytest.mark.deep

NO_MAJORITY = "no majority: replicas 3, 4 and 5 do not answer.*start or resume 1 of them"


@pytest.fixture
def size(phase):
    return 3 if phase == 3 else 5


def refuses_at_every_port(box, replica, reason):
    for line, port in [("PUT refused 1", "tcp"), ("@new.1 PUT refused 1", "udp"),
                       ("SET refused 1", "resp"), ("set refused 0 0 1\r\n1", "memcache")]:
        assert re.search(f"(UNAVAILABLE|not done:) .*{reason}", replica.ask(line, port)), port
    shown = box.run(box.program("rpc_client"), replica.addresses["rpc"], "--no-demo", "--log", "/dev/null",
                    "--timeout", "20s", input="PUT refused 1\n", status=None)
    assert re.search(f"UNAVAILABLE .*{reason}", shown.out), shown


@pytest.mark.parametrize("phase", [4, 5])
def test_without_a_majority_every_port_names_the_stopped_replicas_until_one_is_back(box, replicas):
    one, _, *others = replicas.start_all(resp=0, memcache=0)
    replicas.works()
    for replica in others:
        replica.kill()
    one.err.shows(NO_MAJORITY)
    one.comes_to_answer("GET from", "UNAVAILABLE " + NO_MAJORITY)
    refuses_at_every_port(box, one, NO_MAJORITY)
    replicas.start(4)
    one.err.shows("(?s)replica 4 answers now.*this replica serves|serves.*replica 4 answers now")
    one.comes_to_answer("GET refused", "NOT_FOUND")


@pytest.mark.parametrize("phase", [4, 5])
def test_a_write_that_may_be_in_the_log_stays_unknown_while_a_majority_is_paused(replicas):
    one, _, *others = replicas.start_all()
    replicas.works()
    assert one.ask("@c.1 PUT k done").startswith("@c.1 OK")
    for replica in others:
        replica.pause()
    one.err.shows("replica 3 at .* if it is paused, resume it")
    one.comes_to_answer("GET k", "UNAVAILABLE " + NO_MAJORITY)
    one.comes_to_answer("@c.1 PUT k done", "@c.1 UNKNOWN " + NO_MAJORITY)
    one.comes_to_answer("@c.2 PUT k later", "@c.2 UNAVAILABLE " + NO_MAJORITY)
    others[0].resume()
    one.comes_to_answer("@c.1 PUT k done", "@c.1 OK")
    one.comes_to_answer("GET k", "VALUE done")


@pytest.mark.parametrize("size", [5])
@pytest.mark.parametrize("phase", [3, 4, 5])
def test_a_history_with_such_refusals_is_linearizable(box, replicas):
    one, two, *others = replicas.start_all()
    replicas.works()
    load = Load(box, f"{one.addresses['tcp']},{two.addresses['tcp']}", clients=6, ids=True, keys=20, seconds=600,
                attempt_timeout="300ms", timeout="700ms")
    history = Log(load.history)

    def twenty_more(result):
        wanted = history.text.count(result) + 20
        eventually(lambda: history.text.count(result) >= wanted, what=f"too few operations are {result}")

    twenty_more('"ok"')
    for replica in others:
        replica.pause()
    one.err.shows("start or resume")
    twenty_more('"unavailable"')
    for replica in others:
        replica.resume()
    replicas.works()
    twenty_more('"ok"')
    load.stop()
    load.check()


@pytest.mark.parametrize("phase", [4, 5])
def test_the_loss_of_any_two_replicas_refuses_nothing(replicas):
    replicas.start_all()
    replicas.works()
    for stopped in {1, 2}, {3, 4}, {5, 1}:  # one of them leads, sooner or later
        for node in stopped:
            replicas[node].kill()
        answer = replicas[min(replicas.keys() - stopped)].ask("PUT k v")
        assert answer and "majority:" not in answer
        for node in stopped:
            replicas.start(node)
        replicas.works()


@pytest.mark.parametrize("phase", [4, 5])
def test_a_new_cluster_says_how_many_replicas_its_first_start_needs(replicas):
    one = replicas.start(1)
    one.comes_to_answer("PUT k v", "UNAVAILABLE no majority: replicas 2, 3, 4 and 5 do not answer")
    replicas.start(2)
    replicas.start(3)
    reason = "replicas 4 and 5 do not answer. The first start needs 4 of 5"
    one.err.shows(reason)
    one.comes_to_answer("GET k", "UNAVAILABLE .*" + reason)
    replicas.start(4)
    one.comes_to_answer("PUT k v", "OK")


@pytest.mark.parametrize("phase", [3])
def test_writes_name_a_paused_replica_and_reads_continue(box, replicas):
    one, _, three = replicas.start_all(resp=0, memcache=0)
    replicas.works()
    three.pause()
    reason = "needs all 3 replicas: start or resume replica 3"
    one.err.shows(reason)
    for key in "abcdefgh":  # some have their home at replica 3
        one.comes_to_answer(f"PUT {key} v", "UNAVAILABLE .*" + reason)
    refuses_at_every_port(box, one, reason)
    assert one.ask("GET never") == "NOT_FOUND"
    three.resume()
    replicas.works()


@pytest.mark.parametrize("phase", [3])
def test_a_refused_read_and_a_refused_write_each_have_their_own_reason_also_in_the_log(box, replicas):
    one, *others = replicas.start_all()
    replicas.works()
    for replica in others:
        replica.kill()
    reasons = {"get": "no majority: replicas 2 and 3 do not answer. A read needs 2 of 3: start or resume 1 of them",
               "put": "two-phase commit needs all 3 replicas: start or resume replicas 2 and 3"}
    one.comes_to_answer("GET k", f"UNAVAILABLE {reasons['get']}$", meanwhile="NOT_FOUND|UNAVAILABLE")
    one.comes_to_answer("PUT k walnut", f"UNAVAILABLE {reasons['put']}$")
    for protocol in "udp", "rpc":
        box.run(*client_words(box, protocol, one.addresses[protocol]), input="GET k\nPUT k walnut\n", status=1)
    for transport in "tcp", "udp", "rpc":
        for verb, why in reasons.items():
            one.log.shows(f'event=answer .* transport={transport} .*verb={verb} result=unavailable .* why="{why}"\n')
    assert not one.log.count("walnut|event=answer .* result=ok .*why=")


@pytest.mark.parametrize("phase", [3])
def test_reads_name_a_replica_that_was_never_started(replicas):
    one, _ = replicas.start_all(but=3)
    one.comes_to_answer("GET k", "UNAVAILABLE .*start or resume replica 3")
    one.err.shows(f"replica 3 at {replicas.rpc[3]} does not answer .*: start it")
    replicas.start(3)
    replicas.works()
