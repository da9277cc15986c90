"""Measures whether the machine, or the disk of the sandboxes, stands still while a test runs."""
import os
import tempfile
import threading
import time

STALL_S = 0.25  # the shortest election timeout
LOOK_EVERY_S = 0.02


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
