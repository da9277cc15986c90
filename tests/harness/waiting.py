"""The one poller. Tests wait for events, and never for a time."""
import time

TIMEOUT_S = 30  # for whatever should come at once; only a failure waits as long
PAUSE_S_MIN = 0.002
PAUSE_S_MAX = 0.05


def eventually(look, holds=bool, *, what="it did not happen", despite=(), timeout_s=TIMEOUT_S):
    """Calls `look` until its result holds, and returns that result. A failure shows the last one.

    An exception of the types in `despite` means "not yet".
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
            raise AssertionError(f"after {timeout_s} s: {what}; last seen: {seen!r:.2000}")
        time.sleep(pause_s)
        pause_s = min(1.5 * pause_s, PAUSE_S_MAX)


def becomes(look, wanted, **how):
    """Calls `look` until it returns `wanted`."""
    __tracebackhide__ = True
    eventually(look, lambda seen: seen == wanted, what=f"it is not {wanted!r}", **how)
