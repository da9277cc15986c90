"""Servers under a limit of memory."""
import itertools

import pytest

from harness import resp
from harness.process import memory_kib
from harness.programs import with_ulimit

MIB = 1 << 20


def under_address_limit(mib):
    return with_ulimit(f"-s 8192 -v {mib * 1024}")


def in_imitated_cgroup(box, mib):
    """The server finds a limit that nothing enforces."""
    (box / "cgroup").write_text("0::/\n")
    (box / "mountinfo").write_text(f"1 0 0:1 / {box / '.'} ro - cgroup2 cgroup2 rw\n")
    (box / "memory.max").write_text(f"{mib * MIB}\n")
    words = ["unshare", "-rm", "sh", "-c", f'mount --bind {box / "cgroup"} /proc/$$/cgroup && '
             f'mount --bind {box / "mountinfo"} /proc/$$/mountinfo && exec "$@"', "sh"]
    if box.run("env", *words, "true", status=None).status != 0:
        pytest.skip("this machine forbids a mount namespace")
    return words


def peak_mib(server):
    """The most that a cgroup had to hold. The kernel can drop the pages of the program's files."""
    return (memory_kib(server.pid, "VmHWM") - memory_kib(server.pid, "RssFile")) / 1024


def memory_max_of(server):
    return int(server.log.shows(r"event=listening .*memory_max=(\d+)")[1])


def client_of(box, server):
    server.comes_to_answer("PUT first 1", "OK$")
    return resp.Client(box.keep(server.connect("resp")))


def fill(client, value_bytes, prefix=""):
    """Returns the number of keys that the store has taken before it refused one."""
    value, count = b"x" * value_bytes, max(1, min(500, 200_000 // value_bytes))
    for first in itertools.count(0, count):
        requests = [("SET", f"{prefix}{first + n}", value) for n in range(count)]
        answers = [resp.plain(each) for each in client.pipeline(requests)]
        if answers[-1] != "OK":
            assert answers[-1].startswith("OOM")
            return first + answers.count("OK")
