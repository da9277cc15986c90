"""Runs tools/bench/run.py with --quick, on the programs in the folder that the first argument names.

Each run sees only the peers that its test names. So it is equally short where etcd and ZooKeeper are installed.
"""
import collections
import concurrent.futures
import contextlib
import functools
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import traceback
from pathlib import Path

RUN = Path(__file__).resolve().parents[2] / "tools/bench/run.py"
BIN = Path(sys.argv[1]).absolute()
PEERS = ("redis-server", "redis-benchmark", "redis-cli", "memcached")
TESTS_AT_ONCE = 4  # clusters mostly wait for their elections
TIMEOUT_S = 300

# For each group: how many bars it judges, and rows that it prints. N stands for a number.
GROUPS = {
    "replicas": (15, ["64 clients, linearizable reads N N N N N -", "phase 5* / bare*, p50 of one client N",
                      "after N writes N N N N", "five at once N",
                      "skipped etcd: etcd is missing", "skipped ZooKeeper:"]),
    "wait": (6, ["256 clients N N N", "256 clients 0 0 0", "phase 5 / redis, writes/s, 64 clients N"]),
    "sentinel": (2, ["freeze of the leader its own client N N the other clients N N",
                     "phase 5: the longest of all, ms N"]),
    "commands": (18, ["a one-line script, to Redis N", "phase 5: pipelined SET EX, to SET N"]),
    "failover": (0, ["phase 4 N ms", "phase 5 N ms", "skipped etcd:"]),
    "watch": (6, ["the same at a follower, us N N", "hand-overs of a lock a second N N", "skipped etcd:"]),
    "gateway": (0, ["skipped etcd:"]),
    "backup": (3, ["backup, s N N N", "restore of 3 and their start, s N N N", "catch-up of a new member, s N N N"]),
    "rpc": (3, ["asio N", "pool N", "asleep N", "ours N", "skipped the RPC peers:"]),
    "tcp": (4, ["ours N", "echo N", "redis N", "memcached N", "ours / memcached N"]),
    "udp": (1, ["ours+ids N", "ours with IDs / memcached N", "ours / echo N"]),
    "clients": (5, ["redis-benchmark -t get -P 16", "ours / redis N", "ours / memcached N"]),
    "latency": (2, ["ours / echo, median latency N", "ours / echo, mean latency N"]),
    "log": (1, ["ours_logging N", "lines written N", "lines dropped N"]),
    "memory": (2, ["ours N bytes an item", "redis N bytes an item", "memcached N bytes an item"]),
    "connections": (2, ["memcached N bytes a connection", "as fast as they come: N a second"]),
}


@contextlib.contextmanager
def started(*flags, peers=PEERS, scripts=None):
    """`scripts` replace some of our programs. At the end, the run must have left no process and no file."""
    with tempfile.TemporaryDirectory() as name:
        programs = Path(name, "bin")
        fill(programs, [*BIN.iterdir(), *map(shutil.which, ("taskset", *peers))], scripts or {})
        with subprocess.Popen([sys.executable, "-B", RUN, "--quick", "--programs", programs, *flags],
                              env={"PATH": str(programs)}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, start_new_session=True) as run:
            try:
                yield run
            finally:
                had_processes = kill_group(run.pid)
        assert not had_processes, "it left processes behind"
        assert not list(Path(name).glob("bench/*")), "it left files behind"


def fill(folder, programs, scripts):
    folder.mkdir()
    for program in map(Path, programs):
        if program.name not in scripts:
            (folder / program.name).symlink_to(program)
    for name, text in scripts.items():
        (folder / name).write_text(f"#!/bin/sh\n{text}\n")
        (folder / name).chmod(0o755)


def kill_group(leader):
    """Whether it still had a process."""
    try:
        os.killpg(leader, signal.SIGKILL)
    except ProcessLookupError:
        return False
    return True


def output_of(*flags, status=0, **how):
    with started(*flags, **how) as run:
        output, _ = run.communicate(timeout=TIMEOUT_S)
    assert run.returncode == status, f"exit status {run.returncode}\n{output}"
    return output


def prints_its_rows(group):
    bars, rows = GROUPS[group]
    lacks_peers = any(row.startswith("skipped") for row in rows)
    output = output_of("--groups", group, status=1 if lacks_peers else 0)
    for row in rows:
        pattern = " +".join(r"-?[\d.]+" if word == "N" else re.escape(word) for word in row.split())
        assert re.search(f"^ *{pattern}", output, re.MULTILINE), f"no row '{row}'\n{output}"
    met, missed = output.count(": met\n"), output.count(": MISSED\n")
    assert met + missed == bars and f"bars met: {met}, missed: {missed}" in output, output


def names_missing_peers():
    output = output_of("--groups", "tcp,commands", peers=(), status=1)
    assert "ours / echo" in output and "ours / redis" not in output, output
    assert "skipped: Redis, memcached, redis-benchmark\nbench: the run is not complete" in output, output


def writes_the_pages():
    sys.path.insert(0, str(RUN.parent))
    from benchmarks import pages, report, rounds
    run, figures = report.Report(), rounds.Rounds()
    run.line = lambda text: None
    run.headlines = collections.defaultdict(lambda: 1234)
    run.fact("CPU: none")
    run.group = "replicas"
    figures.add("bare*", {"rate": 56789})
    run.table("Operations", figures, ["bare*"], {"rate": "64 clients"}, digits=0)
    run.heading("Beside etcd (median)")
    run.judge("writes", 4, report.at_least(5), digits=1)
    with tempfile.TemporaryDirectory() as name:
        Path(name, "docs").mkdir()
        for page in pages.PAGES:
            shutil.copy(RUN.parents[2] / page, Path(name, page))
        pages.publish(run, Path(name))
        readme, page, chart = (Path(name, path).read_text() for path in (*pages.PAGES, pages.CHART))
    assert "Raft 1,234 ms" in readme and ">1,234<" in chart
    assert "- CPU: none\n" in page and "|  |  | bare\\* |\n|---|---|---|\n| Operations | 64 clients | 56,789 |" in page
    assert "| Beside etcd | writes | 4.0 | >= 5: missed |" in page and ": met" not in page, page
    places = {name for _, names, _ in pages.PLACE.findall(page) for name in names.split(",")}
    assert places == {"machine", *GROUPS}, places


def refuses_wrong_flags():
    for flags in (["--groups", "tcp,nothing"], ["--rounds", "0"], ["--seconds", "soon"], ["--fast"], ["--publish"]):
        output_of(*flags, status=2)


def shows_why_a_server_failed():
    output = output_of("--groups", "tcp", scripts={"bench_echo": "echo 'no memory' >&2; exit 3"}, status=1)
    assert "bench: echo did not start (exit status 3)\n  no memory" in output, output


def ends_its_servers(number):
    with started("--groups", "tcp", "--seconds", str(TIMEOUT_S)) as run:
        assert any(line.startswith("TCP") for line in run.stdout), "it ended before its first load"
        run.send_signal(number)
        assert run.wait(TIMEOUT_S) == 128 + number


TESTS = {
    **{f"the group {group} prints its rows": functools.partial(prints_its_rows, group) for group in GROUPS},
    "a peer that is not installed gives status 1, after the other rows": names_missing_peers,
    "a run's figures replace those in the pages, and each group has a place": writes_the_pages,
    "a wrong flag gives status 2": refuses_wrong_flags,
    "a server that fails gives status 1 and its last words": shows_why_a_server_failed,
    "SIGINT ends all servers": functools.partial(ends_its_servers, signal.SIGINT),
    "SIGTERM ends all servers": functools.partial(ends_its_servers, signal.SIGTERM),
}


def outcome_of(sentence):
    try:
        TESTS[sentence]()
    except Exception:
        return "\n# ".join([f"not ok {sentence}", *traceback.format_exc().splitlines()])
    return f"ok {sentence}"


signal.signal(signal.SIGINT, signal.default_int_handler)  # if it was ignored, the runs would ignore it too
with concurrent.futures.ThreadPoolExecutor(TESTS_AT_ONCE) as pool:
    outcomes = list(pool.map(outcome_of, TESTS))
print("\n".join(outcomes))
sys.exit(any(outcome.startswith("not ok") for outcome in outcomes))
