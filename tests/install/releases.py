"""What the releases offered to programs, from git: examples and CMake targets. And how a user builds them."""
import contextlib
import re
import socket

from harness.needs import needs
from harness.programs import ROOT, run
from harness.waiting import eventually

# The oldest first.
RELEASES = {"0.2.0": "f15df69", "0.3.0": "49409c47", "0.4.0": "f6b28493", "0.5.0": "7f02fc03", "0.6.0": "1b9f239f",
            "0.7.0": "78ce72a3"}
BUILD_TIMEOUT_S = 1400
RUN_TIMEOUT_S = 120
PROJECT = "cmake_minimum_required(VERSION 3.25)\nproject(user CXX)\n"
EMBEDDED_REPLICAS = 5


def git(*words):
    needs("git")
    return run("git", "-C", ROOT, *words)


def folders_of(release):
    """Until 0.3.0, each was a library, and was installed with all headers below it."""
    return re.findall(r"^quintet_folder\(([\w/]+)", git("show", f"{RELEASES[release]}:CMakeLists.txt").out, re.M)


def text_in(release, path):
    """Empty if the release lacks that file."""
    return git("show", f"{RELEASES[release]}:{path}").out if git("ls-tree", RELEASES[release], path).out else ""


def targets():
    """Of all releases."""
    names = set()
    for release in RELEASES:
        names.update(folder.replace("/", "_") for folder in folders_of(release))
        names.update(re.findall(r"quintet_package_target\((\w+)", text_in(release, "cmake/package_targets.cmake")))
    return sorted("Quintet::" + name for name in names)


def listing_of_missing(names):
    """CMake code that writes those of the targets that don't exist into missing.txt, in the build folder."""
    return f"""set(missing "")
foreach(name {" ".join(names)})
  if(NOT TARGET ${{name}})
    list(APPEND missing ${{name}})
  endif()
endforeach()
file(WRITE ${{CMAKE_BINARY_DIR}}/missing.txt "${{missing}}")
"""


def examples_in(folder):
    """Those in C++: for each name, the contents of its files."""
    return {lists.parent.name: {path.name: path.read_bytes() for path in lists.parent.iterdir() if path.is_file()}
            for lists in sorted(folder.glob("*/CMakeLists.txt"))}


def unpack_examples(box, release):
    """Returns their folder."""
    folder = box / release
    folder.mkdir()
    git("archive", "--output", box / "examples.tar", f"{RELEASES[release]}:examples")
    box.run("tar", "-xf", "examples.tar", "-C", folder)
    return folder


def make(*words):
    run("make", "-C", ROOT, *words, timeout_s=BUILD_TIMEOUT_S)


def configure(folder, *flags, **how):
    return run("cmake", "-S", folder, "-B", folder / "build", *flags, timeout_s=BUILD_TIMEOUT_S, **how)


def build(folder, **how):
    run("cmake", "--build", folder / "build", "--parallel", run(ROOT / "cmake/jobs.sh").out.strip(),
        timeout_s=BUILD_TIMEOUT_S, **how)


def build_released_examples(box, *flags, env=None, then=""):
    """Builds them unchanged in box / "build", and returns the programs that must run. `then` is more CMake code.

    An example that a later release has too is built only there. The releases' targets have the same names, so they take
    turns in one project. Thus a fetched Quintet is built once.

    An `embedded` that does not found its cluster must only build, because its nodes refuse their empty folders.
    """
    programs, seen = [], []
    for release in reversed(RELEASES):
        examples = examples_in(unpack_examples(box, release))
        assert examples, f"release {release} has examples"
        if names := [name for name, files in examples.items() if files not in seen]:
            folders = "".join(f"add_subdirectory({release}/{name})\n" for name in names)
            box.write("CMakeLists.txt", PROJECT + folders + then)
            configure(box.folder, "-G", "Ninja", *flags, env=env)
            build(box.folder, env=env)
            programs += [box / "build" / release / name / name for name in names
                         if name != "embedded" or b"Node::found" in examples[name]["main.cc"]]
        seen += examples.values()
    return programs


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
