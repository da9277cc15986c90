"""Stops a program at the moment when it opens a file."""
import contextlib
import fcntl
import signal


@contextlib.contextmanager
def held(path):
    """Other processes wait in open() and exec() of the file, for at most 45 s. It yields a test for whether one does.

    Nobody may have the file open.
    """
    with open(path, "rb") as file:
        fcntl.fcntl(file, fcntl.F_SETSIG, signal.SIGURG)  # the default, SIGIO, would end this process
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        yield lambda: fcntl.fcntl(file, fcntl.F_GETLEASE) != fcntl.F_WRLCK
