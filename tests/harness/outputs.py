"""Pipes, sockets and terminals as a program's output, which the test may leave unread."""
import contextlib
import errno
import os
import socket


@contextlib.contextmanager
def output_of_kind(kind):
    """The reading and the writing end of a "pipe", a "socket" or a "terminal", as files."""
    if kind == "socket":
        ends = [end.detach() for end in socket.socketpair()]
    else:
        ends = os.openpty() if kind == "terminal" else os.pipe()
    with open(ends[0], "rb", 0) as reading, open(ends[1], "wb", 0) as writing:
        yield reading, writing


def clog(writing):
    """Writes empty lines until the file takes no more."""
    descriptor = writing.fileno()
    was_blocking = os.get_blocking(descriptor)
    os.set_blocking(descriptor, False)
    with contextlib.suppress(BlockingIOError):
        while True:
            os.write(descriptor, b"\n" * 512)
    os.set_blocking(descriptor, was_blocking)


def chunks_of(descriptor, chunk_bytes=65536):
    """Reads until all writers have closed."""
    try:
        while chunk := os.read(descriptor, chunk_bytes):
            yield chunk
    except OSError as error:
        if error.errno != errno.EIO:  # the end of a terminal
            raise
