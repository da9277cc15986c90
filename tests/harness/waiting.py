"""The one poller. Tests wait for events, and never for a time."""
import time

TIMEOUT_S = 30  # for whatever should come at once; only a failure waits as long
PAUSE_S_MIN = 0.002
PAUSE_S_MAX = 0.05


class TimedOut(AssertionError):
    """A wait of `timeout_s` has ended without its event."""

    def __init__(self, message, timeout_s):
        super().__init__(message)
        self.timeout_s = timeout_s


def eventually(look, holds=bool, *, what="it did not happen", despite=(), timeout_s=TIMEOUT_S):
    """Calls `look` until its result holds, and returns that result. A failure shows the last one.

    An exception of the types in `despite` means "not yet". It discards all other results, so it suits metrics,
    status and logs. Read data with clients.first_answer() or comes_to_answer(), which fail at a wrong value.
    """
    __tracebackhide__ = True
    deadline = time.monotonic() + timeout_s
    pause_s = PAUSE_S_MIN
    while True:
        try:
            if holds(seen := look()):
                return seen
        except despite as error:
            seen = error
        if time.monotonic() > deadline:
            raise TimedOut(f"after {timeout_s} s: {what}; last seen: {seen!r:.2000}", timeout_s)
        time.sleep(pause_s)
        pause_s = min(1.5 * pause_s, PAUSE_S_MAX)


def becomes(look, wanted, **how):
    """Calls `look` until it returns `wanted`."""
    __tracebackhide__ = True
    eventually(look, lambda seen: seen == wanted, what=f"it is not {wanted!r}", **how)
