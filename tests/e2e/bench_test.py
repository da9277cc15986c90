"""Every group of `make bench` runs and prints its rows. No figure is judged.

Each run sees only the peers that its test names. So it is equally short where etcd is installed.
"""
import concurrent.futures
import contextlib
import importlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import xml.etree.ElementTree

import pytest

from harness.needs import needs
from harness.programs import BIN, ROOT
from harness.sandbox import Sandbox

pytestmark = [pytest.mark.deep, pytest.mark.busy(cores=2)]

RUN = ROOT / "tools/bench/run.py"
PEERS = ("redis-server", "redis-benchmark", "redis-cli", "memcached")
TOOLS = ("env", "cc", "as", "ld", "valgrind", "vgdb")  # of the groups counts and overload
GROUPS_AT_ONCE = 4  # clusters mostly wait for their elections
RUN_TIMEOUT_S = 300

# For each group: how many goals it judges, and rows that it prints. N stands for a number.
GROUPS = {
    "counts": (3, ["instructions N N N", "- protocol N N N", "- apply N N N N N N", "allocations N N N",
                   "system calls N N N", "phase 5, read N"]),
    "replicas": (0, ["64 clients read N N N", "Messages an operation", "after N writes N N N",
                     "skipped etcd: etcd is missing"]),
    "durable": (6, ["64 clients N N N", "pipelines of 16 N N N", "phase 5 / redis, pipelines of 16 N"]),
    "writes": (0, ["64 bytes N N N", "100 KiB N N N", "skipped etcd:"]),
    "paced": (0, ["1000 a second, 0 busy N N N", "6000 a second, 2 busy N N N"]),
    "failover": (0, ["From kill -9", "From SIGSTOP", "phase 4 N ms", "phase 5 N ms", "skipped etcd:"]),
    "watch": (0, ["write to event at a follower, us N N", "hand-overs of a lock a second N N", "skipped etcd:"]),
    "gateway": (0, ["skipped etcd:"]),
    "backup": (3, ["backup, s N N N", "restore of 3 and their start, s N N N", "catch-up of a new member, s N N N"]),
    "lifetime": (2, ["peak disk space, MB N", "restart, s N", "skipped etcd:"]),
    "overload": (9, ["capacity, writes a second N N N", "phase 3, successful / capacity N", "skipped etcd:"]),
    "rpc": (0, ["asleep N", "ours N", "$ quintet bench --target", "skipped the RPC peers:"]),
    "pipelines": (14, ["Processor time, us a command ours baseline ours*8 baseline*8 redis memcached",
                       "SET with EX N N N N N -", "memcached's set with a lifetime N N N N - N",
                       "GET, a million keys N N N N N -",
                       "The same, ours*8 / peer", "The same, baseline / peer", "The same, ours*8 / baseline*8"]),
    "baseline": (6, ["Baseline: Quintet", "Phase 2, rpc,", "baseline N", "ours / baseline N"]),
    "tcp": (8, ["ours N", "ours*8 N", "redis N", "memcached N", "ours / memcached N",
                "TCP, 50 connections, 16 in flight, 20,000 keys", "ours*8 / redis, for the same processor time N"]),
    "udp": (1, ["ours N", "ours / memcached N"]),
    "memory": (4, ["Memory, N items that expire:", "ours*8 N bytes an item",
                   "ours N bytes an item", "redis N bytes an item", "memcached N bytes an item"]),
    "connections": (1, ["memcached N bytes a connection"]),
}
WITH_BASELINE = ("pipelines", "baseline")  # the same programs stand in for the other version
PRINT_KEPT = """
from benchmarks.report import Report
keep = Report.keep
def print_and_keep(report, figure, system, values):
    print(f"kept {report.group}.{figure} of {system}")
    keep(report, figure, system, values)
Report.keep = print_and_keep
"""
BUSY_MACHINE = "import os; os.getloadavg = lambda: (3.0, 3.0, 3.0); run.machine.QUIET_WAIT_S = 0"
ALL_INSTALLED = "run.check_installed = lambda bench: None"
FAILS_ONCE = """
def fail(bench):
    run.GROUPS["udp"] = run.sockets.udp
    raise run.Failure("no luck")
run.GROUPS["udp"] = fail
"""
SKIPPED_SYSTEMS = {"etcd", "etcd_quick", "gateway", "grpc", "thrift", "thrift_pool", "capnp"}


@pytest.fixture(scope="module", autouse=True)
def machine():
    needs("taskset", *PEERS, *TOOLS)
    if len(os.sched_getaffinity(0)) < 2:
        pytest.skip("the benchmarks need two cores")


def session_of(leader):
    """The IDs of its other processes."""
    found = []
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        with contextlib.suppress(ProcessLookupError):  # it has just ended
            if pid != leader and os.getsid(pid) == leader:
                found.append(pid)
    return found


@contextlib.contextmanager
def started(*flags, peers=(*PEERS, *TOOLS), scripts=None, patch=None, size=("--quick",)):
    """`scripts` replace some of our programs, and `patch` is Python that runs before main().

    At the end, the run must have left no process and no file.
    """
    patched = f"import sys; sys.path.insert(0, {str(RUN.parent)!r}); import run\n{patch}\nrun.main()"
    with Sandbox() as box:
        programs = box / "bin"
        programs.mkdir()
        for name, text in (scripts or {}).items():
            box.write(programs / name, f"#!/bin/sh\n{text}\n", 0o755)
        for program in map(pathlib.Path, [*BIN.iterdir(), *map(shutil.which, ("taskset", *peers))]):
            if not (programs / program.name).exists():
                (programs / program.name).symlink_to(program)
        run = box.start("env", "-i", f"PATH={programs}", sys.executable, "-B", *(["-c", patched] if patch else [RUN]),
                        *size, "--programs", programs, *flags, stderr=subprocess.STDOUT)
        yield run
        assert not session_of(run.pid), "it left processes behind"
        assert not list(box.folder.glob("bench/*")), "it left files behind"


def output_of(*flags, status=0, **how):
    with started(*flags, **how) as run:
        return run.finish(status, RUN_TIMEOUT_S).out


@pytest.fixture
def tables(monkeypatch):
    monkeypatch.syspath_prepend(RUN.parent)
    return importlib.import_module("benchmarks.tables").TABLES


def figures_of(tables, size):
    """Each figure and system that the page shows."""
    return [(row.figure.format(size), system)
            for table in tables.values() for row in table.rows for system in table.systems_of(row)]


@pytest.fixture(scope="module")
def outputs(request, machine):
    """A future for each group whose test is selected."""
    def output_of_group(group):
        lacks_peers = any(row.startswith("skipped") for row in GROUPS[group][1])
        baseline = ["--baseline", BIN] if group in WITH_BASELINE else []
        return output_of("--groups", group, *baseline, status=1 if lacks_peers else 0, patch=PRINT_KEPT)

    selected = [item.callspec.params["group"] for item in request.session.items
                if item.function is test_a_group_prints_its_rows]
    with concurrent.futures.ThreadPoolExecutor(GROUPS_AT_ONCE) as pool:
        yield {group: pool.submit(output_of_group, group) for group in selected}
        pool.shutdown(cancel_futures=True)


@pytest.mark.parametrize("group", GROUPS)
def test_a_group_prints_its_rows(outputs, tables, group):
    goals, rows = GROUPS[group]
    output = outputs[group].result()
    for row in rows:
        pattern = " +".join(r"-?[\d.]+" if word == "N" else re.escape(word) for word in row.split())
        assert re.search(f"^ *{pattern}", output, re.MULTILINE), f"no row '{row}'\n{output}"
    met, missed = output.count(": met\n"), output.count(": MISSED\n")
    assert met + missed == goals and f"goals met: {met}, missed: {missed}" in output, output
    for figure, system in figures_of(tables, size=r"\d+"):
        if figure.startswith(f"{group}.") and system not in SKIPPED_SYSTEMS:
            assert re.search(f"^kept {figure} of {re.escape(system)}$", output, re.MULTILINE), (figure, system)


def test_a_peer_that_is_not_installed_gives_status_1_after_the_other_rows():
    output = output_of("--groups", "tcp,pipelines", peers=(), status=1)
    assert "20,000 keys" in output and "ours / redis" not in output, output
    assert "skipped: Redis, memcached, redis-benchmark\nbench: the run is not complete" in output, output


@pytest.fixture
def published(box, tables):
    """The README and the page after a made-up run."""
    from benchmarks import pages, report
    run = report.Report()
    run.line = lambda text: None
    for version in "Redis 8.8.0", "memcached 1.6.18", "etcd 3.4.23":
        run.fact("Versions", version)
    run.fact("Load average at the start", "0.25")
    run.duration_s = 1200
    run.judge("writes", 4, report.at_least(5))
    for figure, system in figures_of(tables, size=5000):
        run.figures[figure][system] = [1000] if figure.startswith("memory.") else [1000, 1000, 1000]
    run.figures["writes.small"]["phase 5"] = [25360, 26800, 24100]
    for load, ours in ("pipelined", [990] * 2 + [1200] * 5), ("many_keys", [990] + [1200] * 6):
        figure = run.figures[f"tcp.{load}.ops_per_server_s"]
        figure |= {system: [1000] * 7 for system in figure} | {"ours": ours}
    run.figures["memory.5000.bytes"]["ours"] = [762]
    run.figures["failover.freeze"]["phase 5"] = [470, 470, 470]
    run.figures["pipelines.zadd"] = {"ours": [5], "ours*8": [1], "redis": [3, 4, 2]}
    run.figures["tcp.pipelined.generator_busy"]["ours"] = [1, 1, 1]
    for page in pages.PAGES:
        box.write(page, (ROOT / page).read_bytes())
    pages.publish(run, box.folder)
    return [(box / page).read_text() for page in pages.PAGES]


def places_in(page):
    from benchmarks import pages
    return {place[2]: place[0] for place in pages.PLACE.finditer(page)}


def test_the_page_has_every_table_and_describes_the_run(published, tables):
    places = places_in(published[1])
    assert set(places) == {"run", *tables}
    assert "- Load average at the start: 0.25\n- Duration: 20 minutes\n" in places["run"]


def test_the_page_has_no_goals_and_no_code_names(published):
    assert not re.findall(r"\b(?:met|missed|goals?|ours|asleep|ops_per_s|p\d\d_us)\b|\| phase \d", published[1])


def test_a_figure_has_its_spread_unless_it_was_measured_once(published):
    places = places_in(published[1])
    assert "| **25,360** (24,100 to 26,800) |" in places["writes"]
    assert "| 25.36 (24.10 to 26.80) |" in places["writes"]
    assert "| An item among 5,000 | **762.0** | 1,000.0 |" in places["memory"]


def test_the_page_says_where_a_peer_is_ahead_of_default_flags_and_where_the_client_was_the_limit(published):
    places = places_in(published[1])
    assert [name for name, text in places.items() if "is ahead" in text] == ["commands"]
    assert "**Redis is ahead of Quintet**" in places["commands"]
    assert "| ZADD | 5.00 | 1.00 | **3.00** (2.00 to 4.00) | – |" in places["commands"]
    assert [name for name, text in places.items() if "†" in text] == ["pipelined"]


def test_the_readme_has_four_lines_and_each_links_to_a_section_with_a_chart(published, box):
    claims = places_in(published[0])["headlines"]
    assert claims.count("\n- ") == 4 and "Raft completes 25 times as many" in claims, claims
    assert "takes 76 % of" in claims, claims
    assert "470 ms after it falls silent. etcd needs 1,000 ms" in claims, claims
    sections = {text.partition("\n")[0].lower().replace(" ", "-"): text for text in published[1].split("\n### ")}
    whiskers = []
    for anchor in re.findall(r"BENCHMARKS.md#([\w-]+)", claims):
        [chart] = re.findall(r"\((charts/\w+.svg)\)", sections[anchor])
        whiskers.append(len(xml.etree.ElementTree.parse(box / "docs" / chart).findall("{*}path")))
    assert whiskers == [4, 0, 4, 4]  # memory is measured once


def test_a_rate_is_about_equal_if_its_quartiles_include_one(published):
    claims = places_in(published[0])["headlines"]
    assert "answers about as many [pipelined" in claims and "1.2 times as many with a million" in claims, claims


def publishing(group, patch=""):
    """The output of a published run that has only this group, and writes no page."""
    only = (f"import os; os.getloadavg = lambda: (0, 0, 0); run.PUBLISHED_GROUPS = {{{group!r}}}\n"
            f"run.pages.publish = lambda report, root: None\n{ALL_INSTALLED}\n{patch}")
    return output_of("--publish", size=("--rounds", 2, "--seconds", 0.02), patch=only)


def test_a_published_headline_has_seven_rounds_and_request_ids():
    output = publishing("tcp", "run.sockets.MANY_KEYS = 20_000")
    assert " 1 in flight (ops_per_s, 2 rounds" in output and "16 in flight (ops_per_s, 7 rounds" in output, output
    assert "Settings: 7 rounds for the README's rates" in output, output
    assert re.search(r"\$ quintet bench --target line://\S+ --ids ", output), output
    assert "20,000 keys (ops_per_s, 7 rounds" in output and "errors" not in output, output


def test_a_published_run_repeats_a_group_that_fails_and_says_so():
    output = publishing("udp", FAILS_ONCE)
    assert "bench: no luck\nRepeated after a failure: the group `udp`\n" in output, output


def test_publishing_refuses_before_it_measures_if_a_peer_is_missing():
    output = output_of("--publish", size=(), status=1)
    assert output.startswith("skipped etcd:") and output.endswith("bench: --publish needs all peers\n"), output


def test_a_busy_machine_gives_a_warning():
    assert "warning: this machine is busy" in output_of("--groups", "baseline", patch=BUSY_MACHINE)


def test_publishing_waits_for_a_busy_machine_and_then_refuses_before_it_measures():
    output = output_of("--publish", size=(), patch=f"{BUSY_MACHINE}\n{ALL_INSTALLED}", status=1)
    assert output.splitlines() == [
        "waiting up to 0 s for the load average to fall to 0.5",
        "bench: --publish needs a quiet machine, but the load average is 3.00: stop other work"]


@pytest.mark.parametrize("flags", ["--groups tcp", "--baseline old"])
def test_only_a_whole_run_of_one_version_is_published(flags):
    output_of("--publish", *flags.split(), size=(), status=2)


def test_a_library_function_counts_for_the_stages_of_its_callers(monkeypatch):
    monkeypatch.syspath_prepend(RUN.parent)
    from benchmarks import callgrind, stages
    profile = callgrind.Profile()
    profile.add("\n".join([
        "events: Ir sysCount",
        "fn=(1) void kv::raft::Raft::step<int>(int)", "0 100", "cfn=(2) malloc", "calls=3 0", "0 30",
        "fn=(3) kv::storage::Journal::append()", "0 50 2", "cfn=(2)", "calls=1 0", "0 10",
        "fn=(2)", "0 40",
        "fn=(4) clock_gettime@@GLIBC_2.17", "0 9 9",
        "fn=(5) kv::renamed()", "0 7"]))
    assert (profile.instructions(), profile.allocations, profile.system_calls) == (197, 4, 2)
    assert {stage: cost for stage, cost in stages.by_stage(profile).items() if cost} == {
        "protocol": 130, "journal": 60, "other": 7}


@pytest.mark.parametrize("flags", ["--groups tcp,nothing", "--rounds 0", "--seconds soon", "--fast", "--publish"])
def test_a_wrong_flag_gives_status_2(flags):
    output_of(*flags.split(), status=2)


def test_a_server_that_fails_gives_status_1_and_its_last_words():
    output = output_of("--groups", "tcp", scripts={"phase1_server": "echo 'no memory' >&2; exit 3"}, status=1)
    assert "bench: ours did not start (exit status 3)\n  no memory" in output, output


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_ends_all_servers(number):
    with started("--groups", "tcp", "--seconds", RUN_TIMEOUT_S) as run:
        run.out.shows("^TCP", timeout_s=RUN_TIMEOUT_S)
        assert run.stop(number, RUN_TIMEOUT_S) == 128 + number
