"""Replicas are stopped, paused or never started. Clients and terminals learn which ones."""
import os
import pathlib
import re
import signal
import subprocess
import time

from replicas_by_hand import BIN, POLL_S, TIMEOUT_S, run_tests, test

NO_MAJORITY = "no majority: replicas 3, 4 and 5 do not answer.*start or resume 1 of them"


def refuses_at_every_port(cluster, replica, reason):
    for line, port in [("PUT refused 1", "tcp"), ("@new.1 PUT refused 1", "udp"),
                       ("SET refused 1", "resp"), ("set refused 0 0 1\r\n1", "memcache")]:
        answer = replica.ask(line, port)
        assert re.search(f"(UNAVAILABLE|not done:) .*{reason}", answer), answer
    shown = subprocess.run(
        [f"{BIN}/rpc_client", cluster.rpc[1], "--no-demo", "--log", "/dev/null", "--timeout", "20s"],
        input="PUT refused 1\n", text=True, capture_output=True, timeout=TIMEOUT_S).stdout
    assert re.search(f"UNAVAILABLE .*{reason}", shown), shown


def await_more(history, result):
    """Waits until the history has twenty more operations with this result."""
    def count():
        return pathlib.Path(history).read_text().count(result) if os.path.exists(history) else 0
    wanted = count() + 20
    deadline = time.monotonic() + TIMEOUT_S
    while count() < wanted:
        assert time.monotonic() < deadline, f"too few operations are {result}"
        time.sleep(POLL_S)


@test(4, 5, size=5)
def without_a_majority_every_port_names_the_stopped_replicas_until_one_is_back(cluster):
    one, _, *others = cluster.start_all(resp=0, memcache=0)
    cluster.works()
    for replica in others:
        replica.kill()
    one.says(NO_MAJORITY)
    one.comes_to_answer("GET from", "UNAVAILABLE " + NO_MAJORITY)
    refuses_at_every_port(cluster, one, NO_MAJORITY)
    cluster.start(4)
    one.says("replica 4 answers now(.|\n)*this replica serves|serves(.|\n)*replica 4 answers now")
    one.comes_to_answer("GET refused", "NOT_FOUND")


@test(4, 5, size=5)
def a_write_that_may_be_in_the_log_stays_unknown_while_a_majority_is_paused(cluster):
    one, _, *others = cluster.start_all()
    cluster.works()
    assert one.ask("@c.1 PUT k done").startswith("@c.1 OK")
    for replica in others:
        replica.process.send_signal(signal.SIGSTOP)
    one.says("replica 3 at .* if it is paused, resume it")
    one.comes_to_answer("GET k", "UNAVAILABLE " + NO_MAJORITY)
    one.comes_to_answer("@c.1 PUT k done", "@c.1 UNKNOWN " + NO_MAJORITY)
    one.comes_to_answer("@c.2 PUT k later", "@c.2 UNAVAILABLE " + NO_MAJORITY)
    others[0].process.send_signal(signal.SIGCONT)
    one.comes_to_answer("@c.1 PUT k done", "@c.1 OK")
    one.comes_to_answer("GET k", "VALUE done")


@test(3, 4, 5, size=5)
def a_history_with_such_refusals_is_linearizable(cluster):
    one, two, *others = cluster.start_all()
    cluster.works()
    history = f"{cluster.folder}/history.jsonl"
    target = f"line://127.0.0.1:{one.ports['tcp']},127.0.0.1:{two.ports['tcp']}"
    bench = subprocess.Popen(
        [f"{BIN}/quintet", "bench", "--target", target, "--clients", "6", "--ids", "--keys", "20",
         "--seconds", "600", "--attempt-timeout", "300ms", "--timeout", "700ms", "--seed", "1",
         "--history", history], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        await_more(history, '"ok"')
        for replica in others:
            replica.process.send_signal(signal.SIGSTOP)
        one.says("start or resume")
        await_more(history, '"unavailable"')
        for replica in others:
            replica.process.send_signal(signal.SIGCONT)
        cluster.works()
        await_more(history, '"ok"')
    finally:
        bench.send_signal(signal.SIGINT)
        bench.wait()
    verdict = subprocess.run([f"{BIN}/quintet", "check", history], text=True, capture_output=True)
    assert verdict.returncode == 0, verdict.stdout + verdict.stderr


@test(4, 5, size=5)
def the_loss_of_any_two_replicas_refuses_nothing(cluster):
    cluster.start_all()
    cluster.works()
    for stopped in [(1, 2), (3, 4), (5, 1)]:  # one of them leads, sooner or later
        for node in stopped:
            cluster.replicas[node].kill()
        survivor = cluster.replicas[min(set(cluster.rpc) - set(stopped))]
        assert "majority:" not in survivor.ask("PUT k v")
        for node in stopped:
            cluster.start(node)
        cluster.works()


@test(4, 5, size=5)
def a_new_cluster_says_how_many_replicas_its_first_start_needs(cluster):
    one = cluster.start(1)
    one.comes_to_answer("PUT k v", "UNAVAILABLE no majority: replicas 2, 3, 4 and 5 do not answer")
    cluster.start(2)
    cluster.start(3)
    reason = "replicas 4 and 5 do not answer. The first start needs 4 of 5"
    one.says(reason)
    one.comes_to_answer("GET k", "UNAVAILABLE .*" + reason)
    cluster.start(4)
    one.comes_to_answer("PUT k v", "OK")


@test(3)
def writes_name_a_paused_replica_and_reads_continue(cluster):
    one, _, three = cluster.start_all(resp=0, memcache=0)
    cluster.works()
    three.process.send_signal(signal.SIGSTOP)
    reason = "needs all 3 replicas: start or resume replica 3"
    one.says(reason)
    for key in "abcdefgh":  # some have their home at replica 3
        one.comes_to_answer(f"PUT {key} v", "UNAVAILABLE .*" + reason)
    refuses_at_every_port(cluster, one, reason)
    assert one.ask("GET never") == "NOT_FOUND"
    three.process.send_signal(signal.SIGCONT)
    cluster.works()


@test(3)
def reads_name_a_replica_that_was_never_started(cluster):
    one, _ = cluster.start_all(but=3)
    one.comes_to_answer("GET k", "UNAVAILABLE .*start or resume replica 3")
    one.says(f"replica 3 at {cluster.rpc[3]} does not answer .*: start it")
    cluster.start(3)
    cluster.works()


run_tests()
