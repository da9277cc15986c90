"""How `quintet lock` runs its command: as flock does, and under the lock until its process group has ended."""
import contextlib
import os
import shlex
import signal
import subprocess
import sys

import pytest

from harness.clients import first_answer
from harness.needs import needs
from harness.process import has_ended, thread_states
from harness.stalls import undisturbed
from harness.stores import serve
from harness.terminal import TerminalClient
from harness.waiting import becomes, eventually

pytestmark = pytest.mark.ci

# A worker that ignores SIGTERM, and ends with a line of input. The shell prints its own ID and the worker's.
WITH_WORKER = "exec 3<&0; trap '' TERM; head -n 1 <&3 >/dev/null & trap - TERM; echo ids $$ $!; "


@pytest.fixture
def phase():
    return 2


@pytest.fixture
def db(replicas):
    return serve(replicas)[0]


@pytest.fixture
def lock(box, replicas, db):
    """The words before the flags of a test."""
    return [str(box.program("quintet")), "lock", "job", "--servers", replicas.rpc[1]]


def at_terminal(box, *words):
    needs("setsid")
    return box.start("setsid", "--ctty", *words, kind=TerminalClient, start_new_session=False)


def ids_in(log):
    return map(int, log.shows(r"ids (\d+) (\d+)\s").groups())


@pytest.mark.real_time
@pytest.mark.parametrize("has_terminal", [False, True])
@pytest.mark.parametrize("ending, status", [("wait", 128 + signal.SIGTERM), ("exit 7", 7)])
def test_the_lock_is_renewed_until_the_worker_has_ended(box, db, lock, has_terminal, ending, status):
    words = [*lock, "--ttl", "3s", "--", "sh", "-c", WITH_WORKER + ending]
    locker = at_terminal(box, *words) if has_terminal else box.start(*words, stdin=subprocess.PIPE)
    shell, worker = ids_in(locker.out)
    if ending == "wait":
        locker.signal(signal.SIGTERM)
    eventually(lambda: has_ended(shell))
    changes = db.execute_command("CHANGES", "job", "AFTER", db.execute_command("REVISION", "job"), "BLOCK", 5000)[1]
    kinds, has_worked = [kind for _, kind, _, _ in changes], not has_ended(worker)
    with contextlib.suppress(OSError):  # it may have ended
        locker.type(b"\n")
    undisturbed(locker.wait() != 75, "the lock has expired")
    assert kinds == ["put"] and has_worked
    assert locker.wait() == status and has_ended(worker) and db.get("job") is None


@pytest.mark.parametrize("has_terminal", [False, True])
def test_a_lost_lock_ends_a_worker_that_has_outlived_the_command(box, db, lock, has_terminal):
    words = [*lock, "--ttl", "1500ms", "--", "sh", "-c", WITH_WORKER]
    locker = at_terminal(box, *words) if has_terminal else box.start(*words, stdin=subprocess.PIPE)
    shell, worker = ids_in(locker.out)
    eventually(lambda: has_ended(shell))
    db.set("job", "a thief")
    assert locker.wait() == 75 and has_ended(worker)


@pytest.mark.parametrize("has_terminal", [False, True])
@pytest.mark.parametrize("wrapper", [["timeout", "1h"], ["setsid"], ["sh", "-c", 'timeout 1h "$@"; true', "script"]],
                         ids=["timeout", "setsid", "script"])
def test_a_group_that_the_command_makes_is_covered_too(box, db, lock, has_terminal, wrapper):
    needs(wrapper[0])
    words = [*lock, "--ttl", "1500ms", "--", *wrapper, "sh", "-c", "trap '' TERM; sleep 1h & echo ids $$ $!"]
    locker = at_terminal(box, *words) if has_terminal else box.start(*words)
    shell, worker = ids_in(locker.out)
    try:
        eventually(lambda: has_ended(shell))
        db.set("job", "a thief")
        assert locker.wait() == 75 and has_ended(worker)
    finally:
        if not has_ended(worker):
            os.kill(worker, signal.SIGKILL)


@pytest.mark.parametrize("has_terminal", [False, True])
@pytest.mark.parametrize("ending", ["wait", "exit"])
@pytest.mark.parametrize("wrapper", [["env", "-i"], ["setsid"], ["sh", "-c", 'timeout 1h "$@"; true', "script"]],
                         ids=["env", "setsid", "script"])
def test_the_workers_end_when_the_tool_is_killed_and_a_daemon_and_the_caller_stay(box, lock, has_terminal, wrapper,
                                                                                  ending):
    needs("setsid", "timeout")
    box.write("job", f"""trap '' HUP TERM; sleep 1h & worker=$!
                         setsid sh -c 'echo ids '$worker' $$; exec sleep 1h' & {ending}""")
    words = ["sh", "-c", '"$@" & echo tool $!; exec sleep 1h', "caller", *lock, "--", *wrapper, "/bin/sh", "job"]
    caller = at_terminal(box, *words) if has_terminal else box.start(*words)
    worker, daemon = ids_in(caller.out)
    try:
        os.kill(int(caller.out.shows(r"tool (\d+)\s").group(1)), signal.SIGKILL)
        eventually(lambda: has_ended(worker))
        assert not has_ended(daemon) and not has_ended(caller.pid)
    finally:
        for pid in worker, daemon:
            if not has_ended(pid):
                os.kill(pid, signal.SIGKILL)


def test_ctrl_c_reaches_a_group_that_the_command_makes(box, db, lock):
    needs("timeout")
    locker = at_terminal(box, *lock, "--", "timeout", "1h", "sh", "-c", "echo started; exec sleep 1h")
    locker.out.take("started")
    locker.type(b"\x03")
    assert locker.wait() == 128 + signal.SIGINT and db.get("job") is None


def test_a_daemon_and_its_zombie_do_not_hold_the_lock(box, db, lock):
    daemon = "import os, sys\nif os.fork() and not os.setsid(): print('ids 0', os.getpid(), flush=True), input()"
    locker = box.start(*lock, "--", "sh", "-c", 'exec 3<&0; "$0" -c "$1" <&3 &', sys.executable, daemon,
                       stdin=subprocess.PIPE)
    _, pid = ids_in(locker.out)
    assert locker.wait() == 0 and not has_ended(pid) and db.get("job") is None
    locker.type(b"\n")


def test_the_command_inherits_what_it_would_under_flock(box, lock):
    needs("flock")
    box.write("script", "ls /proc/$$/fd; head -n 1; exit 3\n", mode=0o700)  # without #!

    def prepare():
        for number in signal.SIGHUP, signal.SIGINT, signal.SIGPIPE:
            signal.signal(number, signal.SIG_IGN)
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM, signal.SIGALRM])

    with open(os.devnull) as extra:
        how = {"preexec_fn": prepare, "pass_fds": [extra.fileno()], "input": "typed\n", "status": None}
        for command in ["./script"], ["grep", "^Sig[BI]", "/proc/self/status"]:
            ours, theirs = (box.run(*words, *command, **how) for words in ([*lock, "--"], ["flock", "-o", "file"]))
            assert (ours.status, ours.text) == (theirs.status, theirs.text) and ours.text


def test_an_ignored_signal_ends_no_wait(box, db, lock):
    db.set("job", "another")
    locker = box.start("nohup", *lock, "--", "true")
    eventually(lambda: db.keys("quintet-lock:*"))
    locker.signal(signal.SIGHUP)
    db.delete("job")
    assert locker.wait() == 0


def test_at_a_terminal_it_is_a_job_like_any_other(box, db, lock):
    needs("bash")
    shell, words = at_terminal(box, "bash", "--norc", "-i"), shlex.join([*lock, "--ttl", "1h", "--"])
    # Without `exec`, Ctrl-Z may meet sh within vfork(), where it can't stop.
    shell.type(f"{words} sh -c 'echo ids $$ $PPID; exec head -n 1' > >(cat) | cat; echo status $?\n".encode())
    command, locker = ids_in(shell.out)
    shell.type(b"\x1a")
    becomes(lambda: thread_states(command) | thread_states(locker), {"T"})
    shell.out.take("status 148")
    shell.type(b"fg; echo status $?\n")
    eventually(lambda: "T" not in thread_states(command))
    shell.type(b"a line\n")
    shell.out.take("status 0")
    shell.type(f"for turn in 1 2; do {words} sh -c 'echo turn $0; exec cat' $turn; done\n".encode())
    shell.out.take("turn 1")
    holder = db.get("job")
    shell.type(b"\x03")
    assert first_answer(lambda: db.get("job"), meanwhile=[holder]) is None
    shell.type(b"echo status $?\n")
    assert "turn 2" not in shell.out.take("status 130")
