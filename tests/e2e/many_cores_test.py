"""Phases 1 and 2 choose their threads by what they may use, and a request costs no more with many of them."""
import concurrent.futures
import os

import pytest

from harness.needs import needs
from harness.programs import with_ulimit
from harness.resp import plain
from harness.server import start_server

each_phase = pytest.mark.parametrize("phase", [1, 2])
LARGE_MACHINE = """#include <string.h>
int get_nprocs(void) { return 128; }
int sched_getaffinity(int pid, size_t bytes, char* set) { memset(set, 0, bytes); memset(set, 255, 16); return 0; }
"""


def threads_of(server):
    return int(server.log.shows(r"event=started .*threads=(\d+)")[1])


@each_phase
@pytest.mark.parametrize("given, expected", [(None, 1), (3, 3)])
def test_only_the_default_of_threads_follows_the_affinity(box, phase, given, expected):
    needs("taskset")
    one_core = ["taskset", "-c", min(os.sched_getaffinity(0))]
    assert threads_of(start_server(box, phase, wrapper=one_core, threads=given)) == expected


@each_phase
def test_on_128_cores_most_descriptors_are_left_for_clients(box, phase):
    needs("cc")
    box.run("cc", "-shared", "-fPIC", "-o", "cores.so", box.write("cores.c", LARGE_MACHINE))
    server = start_server(box, phase, wrapper=with_ulimit("-n 1024"), env={"LD_PRELOAD": box / "cores.so"})
    assert server.tell("PUT a 1") == ["OK"]
    assert len(os.listdir(f"/proc/{server.pid}/fd")) < 1024 // 4 + 32


@each_phase
def test_an_empty_store_is_as_small_with_many_threads(box, phase):
    few, many = (start_server(box.another(), phase, http=0, threads=threads) for threads in (2, 16))
    assert few.metrics()["store_bytes"] == many.metrics()["store_bytes"]


def test_pipelines_of_several_threads_keep_their_order_and_lose_no_write(box):
    def work(number):
        client, own = clients[number], f"own{number}"
        for turn in range(0, 200, 2):
            answers = client.pipeline([("SET", own, turn), ("INCR", own), ("INCR", "all"), ("MGET", own, "none"),
                                       ("INCR", own), ("HINCRBY", "hash", "all", 1), ("GET", own)])
            assert [plain(answers[at]) for at in (1, 3, 4, 6)] == [
                turn + 1, [str(turn + 1), None], turn + 2, str(turn + 2)]

    server = start_server(box, 1, resp=0, threads=8)
    clients = [box.keep(server.resp()) for _ in range(4)]
    with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
        list(pool.map(work, range(len(clients))))
    assert clients[0].call("GET", "all") == clients[0].call("HGET", "hash", "all") == "400"
