"""Disks that are slow, hang, or become full."""
import pathlib

import pytest

from harness.needs import needs
from harness.programs import ROOT, run

LARGE_VALUE = "7".zfill(1048000)
FILL_WRITES_MAX = 200


class TroubledDisks:
    """For servers that start with environment(): see troubled_disk.c. Its files lie in `folder`."""

    def __init__(self, folder):
        needs("cc")
        self.folder = pathlib.Path(folder)
        self.library = self.folder / "troubled_disk.so"
        run("cc", "-O1", "-shared", "-fPIC", "-o", self.library, ROOT / "tests/e2e/troubled_disk.c", "-ldl")

    def environment(self, node):
        return {"LD_PRELOAD": str(self.library), "TROUBLE": str(self.folder / f"trouble.{node}")}

    def set(self, node, trouble):
        """`slow`, `very slow`, `hung`, `plain`, `no`, or the delay of each sync in ms."""
        (self.folder / f"trouble.{node}").write_text(str(trouble))


class Mount:
    """A file system at a new folder of the sandbox, if the machine allows that. Make it before its users start."""

    def __init__(self, box, name, *words):
        self.folder = box / name
        self.folder.mkdir(parents=True)
        self.attempt = run("mount", *words, self.folder, status=None)
        if self.attempt.status == 0:
            box.at_end.callback(run, "umount", self.folder)

    def skip_unless_mounted(self):
        if self.attempt.status != 0:
            pytest.skip(f"a small file system cannot be mounted: {self.attempt.err.splitlines()[0]}")


class SmallDisk(Mount):
    def __init__(self, box, name, mib=80):
        super().__init__(box, name, "-t", "tmpfs", "-o", f"size={mib}m", "tmpfs")

    def enlarge(self):
        run("mount", "-o", "remount,size=300m", self.folder)


def fill(server):
    """Puts LARGE_VALUE under large1, large2 … until a write is refused, and returns that answer."""
    with server.talk() as talk:
        for number in range(1, FILL_WRITES_MAX + 1):
            if (answer := talk.ask(f"PUT large{number} {LARGE_VALUE}")) != "OK":
                return answer
    raise AssertionError(f"all {FILL_WRITES_MAX} writes were taken")
