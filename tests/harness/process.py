"""A program in the background. Sandbox.start() makes one."""
import ctypes
import os
import pathlib
import select
from signal import SIGCONT, SIGKILL, SIGSTOP, SIGTERM

from harness.logs import Log
from harness.programs import Finished, command_line, spawn
from harness.waiting import TIMEOUT_S, TimedOut, eventually

SYS_PIDFD_OPEN = 434


def open_pidfd(pid):
    """conda-forge's Python lacks os.pidfd_open()."""
    number = ctypes.CDLL(None, use_errno=True).syscall(SYS_PIDFD_OPEN, pid, 0)
    if number < 0:
        raise OSError(ctypes.get_errno(), f"no pidfd for process {pid}")
    return open(number, "rb", 0)


def thread_states(pid):
    """The kernel's letters for the threads of any process: T is stopped, Z has ended. Empty if it is gone."""
    try:
        threads = os.listdir(f"/proc/{pid}/task")
    except (FileNotFoundError, ProcessLookupError):
        return set()
    states = set()
    for thread in threads:
        try:
            states.add(pathlib.Path(f"/proc/{pid}/task/{thread}/stat").read_text().rpartition(") ")[2][0])
        except (FileNotFoundError, ProcessLookupError):
            continue  # the thread has just ended
    return states


def has_ended(pid):
    return thread_states(pid) <= {"Z", "X"}


def wait_until_stopped(pid):
    """SIGSTOP reaches the threads one by one, so a server can still answer after kill() has returned."""
    eventually(lambda: thread_states(pid), lambda states: states - {"Z", "X"} == {"T"}, what=f"{pid} does not stop")


def memory_kib(pid, kind="RssAnon"):
    """A line of /proc/PID/status. RssAnon is the process's own memory, without the code that it shares."""
    return int(pathlib.Path(f"/proc/{pid}/status").read_text().partition(f"\n{kind}:")[2].split()[0])


class Process:
    """`out` and `err` are what it prints, unless `how` gives it other outputs. Then see `popen`.

    Only close() reaps it. Until then no other process can get its ID, so a signal never reaches a stranger.
    For that reason, don't wait or signal through `popen`.
    """

    def __init__(self, words, outputs, **how):
        self.command = command_line(words)
        self.out, self.err = (Log(f"{outputs}.{name}", lambda: not self.is_running) for name in ("out", "err"))
        with open(self.out.path, "ab") as out, open(self.err.path, "ab") as err:
            self.popen = spawn(words, **{"stdout": out, "stderr": err, "bufsize": 0, **how})
        self.pid = self.popen.pid

    @property
    def status(self):
        """None while it runs. A negative status is the signal that ended it."""
        if self.popen.returncode is not None:
            return self.popen.returncode
        end = os.waitid(os.P_PID, self.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT)
        return end and (end.si_status if end.si_code == os.CLD_EXITED else -end.si_status)

    @property
    def is_running(self):
        return self.status is None

    def wait(self, timeout_s=TIMEOUT_S):
        """Waits for its end, and returns its status."""
        __tracebackhide__ = True
        if self.is_running:
            with open_pidfd(self.pid) as end:
                poll = select.poll()
                poll.register(end, select.POLLIN)
                if not poll.poll(1000 * timeout_s):
                    raise TimedOut(f"{self.command}\ndid not end in {timeout_s} s", timeout_s)
        return self.status

    def finish(self, status=0, timeout_s=TIMEOUT_S):
        """Waits for its end, and returns what run() would."""
        __tracebackhide__ = True
        finished = Finished(self.command, self.wait(timeout_s), self.out.text, self.err.text)
        assert status in (None, finished.status), f"the exit status is not {status}: {finished}"
        return finished

    def signal(self, number):
        if self.popen.returncode is None:
            os.kill(self.pid, number)

    def stop(self, number=SIGTERM, timeout_s=TIMEOUT_S):
        """Sends the signal, waits for its end, and returns its status."""
        self.signal(number)
        return self.wait(timeout_s)

    def kill(self):
        self.stop(SIGKILL)

    def pause(self):
        self.signal(SIGSTOP)
        wait_until_stopped(self.pid)

    def resume(self):
        self.signal(SIGCONT)

    def type(self, keys):
        """Writes text or bytes to a process that was started with stdin=subprocess.PIPE."""
        left = memoryview(keys.encode() if isinstance(keys, str) else keys)
        while left:
            left = left[self.popen.stdin.write(left):]

    def close(self):
        """Kills it and its process group."""
        if self.popen.returncode is None:
            is_leader = os.getpgid(self.pid) == self.pid
            (os.killpg if is_leader else os.kill)(self.pid, SIGKILL)
            with self.popen:  # closes its pipes
                self.popen.wait()
