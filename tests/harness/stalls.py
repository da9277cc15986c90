"""Measures whether the machine or its disk stands still while a test runs, and tells which failures that explains.

A `real_time` test names these failures with undisturbed(), expect() and may_time_out(). A stall explains no `assert`.
"""
import contextlib
import os
import tempfile
import threading
import time

from harness.clients import is_refusal
from harness.waiting import TIMEOUT_S, TimedOut

STALL_S = 0.25  # the shortest election timeout
LOOK_EVERY_S = 0.02

repetitions = []  # lines for pytest's summary


class Disturbed(AssertionError):
    """A failure that a stall can cause. Without a measured stall, it counts like any other."""


def undisturbed(holds, otherwise):
    """Asserts what only holds without a stall, such as "no election". Check values first, with `assert`."""
    __tracebackhide__ = True
    if not holds:
        raise Disturbed(otherwise)


def expect(wanted, *answers):
    """Each answer must be `wanted`. A stall explains refusals, unless another of the answers is wrong."""
    __tracebackhide__ = True
    others = [answer for answer in answers if answer != wanted]
    assert all(map(is_refusal, others)), f"{others} instead of {wanted!r}"
    undisturbed(not others, f"{others} instead of {wanted!r}")


@contextlib.contextmanager
def may_time_out(cause):
    """For a wait whose event never comes after this effect of a stall, for example after an election."""
    try:
        yield
    except TimedOut as error:
        raise Disturbed(f"perhaps {cause}: {error}") from error


def note_repetition(reason, test=None):
    """Lists in the summary that a test, by default the running one, repeats all or some of its steps."""
    test = test or os.environ["PYTEST_CURRENT_TEST"].rpartition(" ")[0]
    repetitions.append(f"repeated {test.split('::', 1)[-1]}: {' '.join(reason.split()):.300}")


class StallWatch:
    """After its `with`, `longest_s` is the longest time that a thread needed to wake and to sync one byte."""

    def __init__(self):
        self.longest_s = 0
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self.watch, args=[time.monotonic()], daemon=True)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        self.thread.join()

    def explains(self, error):
        """A stall explains what the test has named, and a timeout of which it took at least half."""
        if self.longest_s < STALL_S or type(error.__context__) is AssertionError:  # a clean-up can hide an `assert`
            return False
        if isinstance(error, (TimedOut, TimeoutError)):
            return self.longest_s >= getattr(error, "timeout_s", TIMEOUT_S) / 2
        return isinstance(error, Disturbed)

    def watch(self, looked_at):
        is_last_look = False
        with tempfile.TemporaryFile() as file:
            while not is_last_look:
                is_last_look = self.is_over.wait(LOOK_EVERY_S)
                os.pwrite(file.fileno(), b"x", 0)
                os.fdatasync(file.fileno())
                now = time.monotonic()
                self.longest_s = max(self.longest_s, now - looked_at - LOOK_EVERY_S)
                looked_at = now
