"""Phase 2's lesson: its logs name the stub's method, the threads and the locks, and a recorded load speaks RPC."""
import re
import subprocess

import pytest

from harness.load import Load, check
from harness.logs import Log, fields_of
from harness.server import start_server
from harness.stores import redis_of
from harness.waiting import eventually

POOL = ("--threads", 2, "--handlers", "pool")


def client_words(box, server, transport):
    return (box.program(f"{transport}_client"), server.addresses[transport], "--no-demo", "--log", f"{transport}.log")


def steps_of(server, request):
    """The fields of all lines of the first operation whose request line has the pattern."""
    op = server.log.shows(rf"event=request op=(\S+) .*{request}")[1]
    server.log.shows(f"event=answer op={re.escape(op)} ")
    return [fields_of(line) for line in server.log.lines if f" op={op} " in line]


def events(steps):
    return [step["event"] for step in steps]


def recorded(box, addresses, **flags):
    return Load(box, addresses, scheme="rpc", clients=4, readers=1, keys=5, gets=20, deletes=5, swaps=5, **flags)


def test_a_call_passes_from_its_reader_to_a_worker_which_takes_the_lock(box):
    server = start_server(box, 2, *POOL, log_level="debug")
    box.run(*client_words(box, server, "rpc"), input="PUT colour blue\n")
    steps = steps_of(server, "key=colour")
    assert events(steps) == ["request", "work", "lock", "answer"]
    request, work, lock, answer = steps
    assert request["thread"] in ("rpc-1", "rpc-2") and work["thread"] in ("worker-1", "worker-2")
    assert work["thread"] == lock["thread"] == answer["thread"]
    assert int(work["queued_us"]) <= int(answer["us"])
    assert int(lock["shard"]) < int(lock["shards"]) == 32
    assert Log(box / "rpc.log").events("request")[0]["method"] == "kv.put"


@pytest.mark.parametrize("flags, expected", [
    ((*POOL, "--log-level", "debug"), ["request", "work", "lock", "answer"]),
    (("--log-level", "debug"), ["request", "lock", "answer"]),
    (POOL, ["request", "answer"])])
def test_the_steps_of_a_call_without_an_id_have_the_servers_name_for_it(box, flags, expected):
    server = start_server(box, 2, *flags)
    Load(box, server.addresses["rpc"], scheme="rpc", history=None, clients=1, keys=1, ops=1).finish()
    steps = steps_of(server, "method=kv.put")
    assert events(steps) == expected
    assert steps[-1]["thread"].startswith("worker-" if "pool" in flags else "rpc-")


def test_one_lock_orders_all_commands_only_while_there_is_a_subscriber(box):
    server = start_server(box, 2, *POOL, log_level="debug", resp=0)
    client = box.keep(redis_of(server, single_connection_client=True))
    ordered = []
    for number, command in enumerate(["UNSUBSCRIBE", "SUBSCRIBE news", "UNSUBSCRIBE"]):
        client.execute_command(command)
        assert server.ask(f"PUT key{number} v") == "OK"
        ordered.append(any("ordered" in step for step in steps_of(server, f"key=key{number}")))
    assert ordered == [False, True, False]


def test_a_key_has_one_lock_over_every_transport(box):
    server = start_server(box, 2, *POOL, log_level="debug", seed=1)
    for transport in "rpc", "tcp", "udp":
        box.run(*client_words(box, server, transport), input="PUT colour blue\n")
    server.tell("GET colour")  # without an ID
    requests = "transport=rpc", "transport=tcp", "transport=udp", "verb=get"
    locks = [steps_of(server, request)[-2] for request in requests]
    assert events(locks) == ["lock"] * 4
    assert len({lock["shard"] for lock in locks}) == 1
    assert all(lock["thread"] in ("loop-1", "loop-2") for lock in locks[1:])


def test_a_batch_logs_each_of_its_locks_and_a_repeated_id_takes_none(box):
    server = start_server(box, 2, *POOL, log_level="debug", seed=1)
    puts = [f"PUT key{number} x" for number in range(6)]
    server.tell(*puts, "MULTI", *puts, "EXEC", "@c.1 PUT once x", "@c.1 PUT once x")
    assert server.stop() == 0
    alone = {int(steps_of(server, f"verb=put key=key{number}")[1]["shard"]) for number in range(6)}
    assert len(alone) > 1
    assert [int(step["shard"]) for step in steps_of(server, "verb=batch")[1:-1]] == sorted(alone)
    assert events(steps_of(server, "key=once")) == ["request", "lock", "answer", "request", "answer"]


@pytest.mark.parametrize("transport", ["tcp", "udp", "rpc"])
def test_a_client_that_waits_at_its_prompt_has_logged_its_operation(box, transport):
    client = box.start(*client_words(box, start_server(box, 2), transport), stdin=subprocess.PIPE)
    client.type("PUT colour blue\n")
    Log(box / f"{transport}.log").shows(r"event=request .* value=blue.*\n(.*\n)*.*event=answer .* result=ok")
    assert client.is_running


def test_a_recorded_load_over_rpc_passes_a_dead_target_and_is_linearizable(box):
    dead = start_server(box, 2, log="dead.log")
    server = start_server(box, 2, *POOL)
    dead.stop()
    results = recorded(box, f"{dead.addresses['rpc']},{server.addresses['rpc']}", ops=500).finish()
    assert (results["ops"], results["errors"]) == (500, 0), "without IDs, a write that was never sent is repeated"
    check(box, box / "history.jsonl")
    assert server.stop() == 0
    assert {call["method"] for call in server.log.events("request")} == {"kv.get", "kv.put", "kv.delete", "kv.cas"}


def test_a_recorded_load_over_rpc_goes_on_after_a_crash_and_shows_the_lost_data(box):
    server = start_server(box, 2, *POOL)
    load = Load(box, server.addresses["rpc"], scheme="rpc", clients=4, readers=3, keys=50, gets=0, rate=2000,
                seconds=600, ids=True)
    server.log.shows(r"event=request op=\S+-3\.200 ")
    server.kill()
    again = start_server(box, 2, *POOL, rpc=server.addresses["rpc"], log="again.log")
    eventually(lambda: again.log.count("verb=get result=") >= 100)
    assert load.stop()["reconnects"] >= 1
    assert "not linearizable" in check(box, box / "history.jsonl", status=1).text


def test_a_recorded_load_over_rpc_reads_every_key_back(box):
    results = recorded(box, start_server(box, 2).addresses["rpc"], ops=50, read_back=True).finish()
    assert (results["read_back"], results["read_back_failed"]) == (5, 0)
