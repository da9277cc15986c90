"""The fixtures of tests/e2e. `phase` and `size` are defaults: a test changes them with parametrize."""
import os
import re
import shutil
import signal

import pytest
from _pytest.runner import runtestprotocol

from harness.cluster import Cluster
from harness.programs import ROOT
from harness.replicas import Replicas
from harness.sandbox import Sandbox
from harness.server import start_server
from harness.stalls import StallWatch, note_repetition, repetitions

TEST_TIMEOUT_S = 300
REPEATS_MAX = 2
ERRORS = pytest.StashKey()  # of a test's last run: its setup, call and teardown


@pytest.fixture
def box():
    with Sandbox() as sandbox:
        yield sandbox


@pytest.fixture(scope="module")
def module_box():
    """For a server or cluster that the tests of a file share."""
    with Sandbox() as sandbox:
        yield sandbox


@pytest.fixture
def phase():
    return 5


@pytest.fixture
def size():
    return 3


@pytest.fixture
def server(box, phase):
    """One server without peers, with all its ports open."""
    return start_server(box, phase, http=0, resp=0, memcache=0)


@pytest.fixture
def cluster(box, phase, size):
    """A `quintet cluster` that is ready."""
    return Cluster(box, phase, replicas=size if phase >= 3 else None)


@pytest.fixture
def replicas(box, phase, size):
    """Replicas by hand. None runs yet."""
    return Replicas(box, phase, size)


def pytest_addoption(parser):
    parser.addoption("--sentences", action="store_true", help="ends with a line for each test, which tests/run counts")


def pytest_configure():
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    # These signals end the run in order. And no program inherits them as ignored, for example from nohup.
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, signal.default_int_handler)


def pytest_runtest_protocol(item, nextitem):
    """A test with the mark `real_time` runs again, with new fixtures, if a measured stall explains each failure."""
    if not item.get_closest_marker("real_time"):
        return None
    item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
    for repeats in range(REPEATS_MAX + 1):
        errors = item.stash[ERRORS] = []
        with StallWatch() as watch:
            reports = runtestprotocol(item, log=False, nextitem=nextitem)
        if repeats == REPEATS_MAX or not errors or not all(map(watch.explains, errors)):
            break
        note_repetition(f"a stall of {watch.longest_s:.2f} s explains: {errors[0]}", item.nodeid)
    for report in reports:
        item.ihook.pytest_runtest_logreport(report=report)
    item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
    return True


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_call(item):
    """A test that hangs fails, and the next one runs."""
    marker = item.get_closest_marker("timeout")
    timeout_s = marker.args[0] if marker else TEST_TIMEOUT_S
    signal.signal(signal.SIGALRM, lambda *_: pytest.fail(f"the test did not end in {timeout_s} s"))
    signal.setitimer(signal.ITIMER_REAL, timeout_s)
    yield
    signal.setitimer(signal.ITIMER_REAL, 0)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    """A failure shows what the test's processes printed, and keeps their logs."""
    report = (yield).get_result()
    if report.failed and call.excinfo and ERRORS in item.stash:
        item.stash[ERRORS].append(call.excinfo.value)
    if report.failed and Sandbox.open:
        kept = ROOT / "build/test-logs" / item.path.stem / re.sub(r"[^\w.-]+", "_", item.name)[:200]
        shutil.rmtree(kept, ignore_errors=True)
        for number, sandbox in enumerate(Sandbox.open, 1):
            sandbox.save_evidence(kept / str(number))
            if sandbox.processes:
                report.sections.append((f"processes; their logs are in {kept}/{number}", sandbox.report()))


def pytest_terminal_summary(terminalreporter, config):
    for line in repetitions:
        terminalreporter.write_line(line)
    if config.option.sentences:
        for outcome, word in ("passed", "ok"), ("skipped", "skipped"), ("failed", "not ok"), ("error", "not ok"):
            for report in terminalreporter.getreports(outcome):
                reason = report.longrepr[2].removeprefix("Skipped") if report.skipped else ""
                terminalreporter.write_line(f"{word} {report.nodeid.split('::', 1)[-1]}{reason}")


def pytest_sessionfinish(session, exitstatus):
    """A file without tests fails, unless it was skipped as a whole."""
    reporter = session.config.pluginmanager.get_plugin("terminalreporter")
    if exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED and reporter.getreports("skipped"):
        session.exitstatus = pytest.ExitCode.OK
