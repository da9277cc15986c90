"""`quintet bench` as load, and `quintet check` as the judge of its history."""
import json
import signal

from harness.programs import flag_words
from harness.waiting import TIMEOUT_S


class Load:
    """Runs in the background, at `addresses` (with commas). `flags` go to `quintet bench`; history=None writes none."""

    def __init__(self, box, addresses, *, scheme="line", history="history.jsonl", seed=1, **flags):
        self.box = box
        self.history = history and box / history
        flags = flag_words(target=f"{scheme}://{addresses}", history=self.history, seed=seed, **flags)
        self.process = box.start(box.program("quintet"), "bench", *flags)

    def finish(self, timeout_s=2 * TIMEOUT_S):
        """Waits until it exits with 0, and returns its results: ops, read_back, read_back_failed …"""
        __tracebackhide__ = True
        return json.loads(self.process.finish(timeout_s=timeout_s).out)

    def stop(self):
        """Ends it early, and returns its results."""
        self.process.signal(signal.SIGTERM)
        return self.finish()

    def check(self):
        return check(self.box, self.history)


def check(box, *histories, status=0, timeout_s=2 * TIMEOUT_S):
    """By default the histories, or clients' logs, must be linearizable."""
    __tracebackhide__ = True
    return box.quintet("check", *histories, status=status, timeout_s=timeout_s)
