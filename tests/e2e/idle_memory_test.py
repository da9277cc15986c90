"""Idle replicas and idle connections give back the memory that they needed earlier."""
import pytest

from harness.cluster import Cluster
from harness.process import memory_kib
from harness.server import start_server
from harness.waiting import eventually


@pytest.mark.parametrize("phase", [3, 4, 5])
def test_five_idle_replicas_take_under_30_mb_of_their_own(box, phase):
    pids = [row.pid for row in Cluster(box, phase).status().values()]
    assert len(pids) == 5
    eventually(lambda: sum(map(memory_kib, pids)), lambda kib: kib < 30_000)


def test_idle_connections_hold_nothing_of_the_megabyte_that_each_wrote(box):
    server = start_server(box, 1, udp="off", resp=0, threads=1)
    for _ in range(60):
        assert box.keep(server.resp()).ask("SET", "k", b"0" * 1_000_000) == ("+", b"OK")
    eventually(lambda: memory_kib(server.pid), lambda kib: kib < 20_000)
