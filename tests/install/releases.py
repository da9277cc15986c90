"""The installed headers, the examples of the last release from git, and how a user builds and runs an example."""
import contextlib
import re
import socket

from harness.needs import needs
from harness.programs import ROOT, run
from harness.waiting import eventually

# Its commit, from the table of releases.
LAST_RELEASE = re.findall(r"^\| [0-9.]+ \| `([0-9a-f]+)` \|", (ROOT / "CONTRIBUTING.md").read_text(), re.M)[-1]
BUILD_TIMEOUT_S = 1400
RUN_TIMEOUT_S = 120
PROJECT = "cmake_minimum_required(VERSION 3.25)\nproject(user CXX)\n"
EMBEDDED_REPLICAS = 5

SETS = (ROOT / "cmake/package_targets.cmake").read_text()
# For each header, its target.
PUBLIC_HEADERS = {header: target for target, headers in re.findall(r"_target\((\w+) [^)]*HEADERS ([^)]*)", SETS)
                  for header in headers.split()}
INTERNAL_HEADERS = set(re.search(r"FILE_SET internal TYPE HEADERS FILES([^)]*)", SETS)[1].split())


def examples_in(folder):
    """Those in C++: for each name, the contents of its files."""
    return {lists.parent.name: {path.name: path.read_bytes() for path in lists.parent.iterdir() if path.is_file()}
            for lists in sorted(folder.glob("*/CMakeLists.txt"))}


def unpack_released_examples(box):
    """Returns their folder."""
    needs("git")
    run("git", "-C", ROOT, "archive", "--prefix=released/", "--output",
        box / "examples.tar", f"{LAST_RELEASE}:examples")
    box.run("tar", "-xf", "examples.tar")
    return box / "released"


def make(*words):
    run("make", "-C", ROOT, *words, timeout_s=BUILD_TIMEOUT_S)


def configure(folder, *flags, **how):
    return run("cmake", "-S", folder, "-B", folder / "build", *flags, timeout_s=BUILD_TIMEOUT_S, **how)


def build(folder, **how):
    run("cmake", "--build", folder / "build", "--parallel", run(ROOT / "cmake/jobs.sh").out.strip(),
        timeout_s=BUILD_TIMEOUT_S, **how)


def build_released_examples(box, *flags, env=None):
    """Builds them unchanged in box / "build", and returns the programs that must run.

    They share one project, so a fetched Quintet is built once.
    An `embedded` that does not found its cluster must only build, because its nodes refuse their empty folders.
    """
    examples = examples_in(unpack_released_examples(box))
    assert examples
    box.write("CMakeLists.txt", PROJECT + "".join(f"add_subdirectory(released/{name})\n" for name in examples))
    configure(box.folder, "-G", "Ninja", *flags, env=env)
    build(box.folder, env=env)
    return [box / "build/released" / name / name for name, files in examples.items()
            if name != "embedded" or b"Node::found" in files["main.cc"]]


def free_ports_in_a_row(box, count):
    """Holds them as Sandbox.free_port() does, and returns the first."""
    def hold():
        first = box.free_port()
        with contextlib.ExitStack() as holders:
            for port in range(first + 1, first + count):
                holder = holders.enter_context(socket.socket())
                holder.bind(("127.0.0.1", port))  # before the option, so it fails if another test holds the port
                holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            box.keep(holders.pop_all())
        return first

    return eventually(hold, despite=(OSError, OverflowError), what="no ports in a row are free")


def run_example(box, program, name=None):
    """It must succeed, in a new folder. `name` says which example it is, if its own name does not."""
    name = name or program.name
    box = box.another()
    if name == "embedded":
        finished = box.run(program, free_ports_in_a_row(box, EMBEDDED_REPLICAS), timeout_s=RUN_TIMEOUT_S)
        assert finished.text == "ok\n", finished
    else:
        box.run(program, *(["--seeds", 20] if name == "sixth_protocol" else []), timeout_s=RUN_TIMEOUT_S)


def check_manual(prefix):
    run(ROOT / "tests/dead_links.py", prefix, timeout_s=RUN_TIMEOUT_S)
    page = (prefix / "share/doc/quintet/docs/ARCHITECTURE.md").read_text()
    assert "/include/quintet/common/kv/replica.h)" in page, "a link to a header leads to the installed one"
