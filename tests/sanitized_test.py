"""Servers and clients that a sanitizer watches, while the servers are under load, and are killed, stop and start again.

It needs what `make` and `make MODE=asan programs` (or tsan) built. Whatever the sanitizer says is a failure.
"""
import concurrent.futures
import os
import signal

import pytest

from harness.cluster import Cluster
from harness.load import Load
from harness.programs import ROOT, program
from harness.waiting import eventually

pytestmark = pytest.mark.busy

LOAD_S = 8
SLOW_S = 60  # sanitizers are slow
VISIT_S = 240  # a client also waits for servers that are down
PUTS = "".join(f"PUT visit{number} {number}\n" for number in range(1, 201))
GETS = "".join(f"GET visit{number}\n" for number in range(1, 201))


def disturb(cluster, node):
    """The server is killed, then asked to stop, and starts again both times."""
    cluster.ctl("kill", node, timeout_s=SLOW_S)
    cluster.ctl("restart", node, timeout_s=SLOW_S)
    os.kill(cluster.status()[node].pid, signal.SIGTERM)
    eventually(lambda: cluster.status()[node].state != "running", what=f"node {node} does not end", timeout_s=SLOW_S)
    cluster.ctl("restart", node, timeout_s=SLOW_S)


def run_disturbed(box, phase, watched, env):
    def visit():
        """Clients come and go, and find their server again. Some of their requests fail."""
        while load.process.is_running:
            for words, lines in visits:
                ended = box.run(*words, "--no-demo", "--log", os.devnull, input=lines, env=env, status=None,
                                timeout_s=VISIT_S)
                assert ended.status in (0, 1), ended

    threads = ["--threads", 8] if phase <= 2 else []
    cluster = Cluster(box, phase, *threads, server=program(f"phase{phase}_server", watched), replicas=3,
                      ready_within=f"{SLOW_S}s", timeout_s=SLOW_S, env=env)
    first = cluster[1]
    visits = [([program("tcp_client", watched), first.host(), first.ports["tcp"]], PUTS)]
    if phase >= 2:
        visits.append(([program("rpc_client", watched), first.addresses["rpc"]], GETS))
    load = Load(box, cluster.addresses(), clients=8, ids=True, seconds=LOAD_S, keys=40, deletes=10, swaps=10,
                attempt_timeout="1s", timeout="20s")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        visitors = pool.submit(visit)
        while load.process.is_running:
            for node in list(cluster):
                disturb(cluster, node)
        visitors.result()
    assert load.finish()["ops"] >= 100, "clients are answered"
    cluster.stop()


@pytest.mark.parametrize("phase", [1, 2, 5])
@pytest.mark.parametrize("sanitizer", ["asan", "tsan"])
def test_the_sanitizer_has_nothing_to_say(box, sanitizer, phase):
    reports = box / "reports"
    reports.mkdir()
    env = {"TSAN_OPTIONS": f"suppressions={ROOT}/tests/tsan.supp log_path={reports}/tsan",
           "ASAN_OPTIONS": f"log_path={reports}/asan", "UBSAN_OPTIONS": f"print_stacktrace=1 log_path={reports}/ubsan"}
    try:
        run_disturbed(box, phase, box.programs.parent / sanitizer / "bin", env)
    finally:  # a report also explains any other failure
        said = [line for report in reports.iterdir()
                for line in [report.name, *report.read_text(errors="replace").splitlines()[:60]]]
        if said:
            pytest.fail("\n".join(said), pytrace=False)
