"""The groups of sources that the build compiles together, with their flags for clang and the headers that they read.

The current folder is the root of the tree. Paths of the tree's files are relative to it, all others absolute.
"""
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path

CLANG = "clang++-22"
SCANNER = "clang-scan-deps-22"
DATABASE = Path("build/lint/database")


@dataclass
class Group:
    sources: list
    flags: list
    # The sources and all their headers. It stays empty if a header is missing.
    inputs: set = field(default_factory=set)

    def __str__(self):
        return self.sources[0] + (f" and {len(self.sources) - 1} more" if len(self.sources) > 1 else "")


@cache
def root():
    """The tree's path as CMake knows it."""
    return subprocess.run(["cmake/plain_root.sh"], stdout=subprocess.PIPE, text=True, check=True).stdout.rstrip("\n")


@cache
def in_tree(path):
    real = Path(path).resolve()
    return str(real.relative_to(Path.cwd()) if real.is_relative_to(Path.cwd()) else real)


def configure():
    """The compile commands of a unity build with clang, which finds the same libraries as build/."""
    settings = Path("build/CMakeCache.txt")
    prefixes = re.findall(r"^CMAKE_PREFIX_PATH:.*", settings.read_text(), re.MULTILINE) if settings.exists() else []
    subprocess.run(["cmake", "-S", root(), "-B", f"{root()}/{DATABASE}", "-G", "Ninja",
                    f"-DCMAKE_CXX_COMPILER={CLANG}", "-DCMAKE_BUILD_TYPE=debug",
                    "-DCMAKE_DISABLE_PRECOMPILE_HEADERS=ON", "-DCMAKE_COMPILE_WARNING_AS_ERROR=OFF",
                    *("-D" + each for each in prefixes)],
                   stdout=subprocess.DEVNULL, check=True)
    return json.loads((DATABASE / "compile_commands.json").read_text())


def sources_of(file):
    if re.search(r"/Unity/unity_[^/]*$", file):
        return [in_tree(path) for path in re.findall(r'^#include "(.*)"', Path(file).read_text(), re.MULTILINE)]
    return [in_tree(file)]


def flags_of(command):
    """The flags alone. Generated headers count as the system's, so that clang-tidy is silent about them."""
    words = shlex.split(command)
    generated = f"-I{root()}/{DATABASE}"
    return ["-isystem" + word[2:] if word.startswith(generated) else word for word in words[1:words.index("-o")]]


def all_groups(sources):
    """Each of the sources is in one group. One that the build lacks, such as an example, gets a neighbour's flags."""
    groups, remaining = [], set(sources)
    for entry in configure():
        members = [source for source in sources_of(entry["file"]) if source in remaining]
        remaining.difference_update(members)
        if members:
            groups.append(Group(members, flags_of(entry["command"])))
    groups.sort(key=lambda group: group.sources)

    def neighbour(source):
        return max(groups, key=lambda group: len(os.path.commonpath([source, group.sources[0]])))

    return groups + [Group([source], neighbour(source).flags) for source in sorted(remaining)]


def generate_headers(groups):
    """Runs the code generators of the benchmark's peers, if one of the groups needs their headers."""
    if any(flag.startswith(f"-isystem{root()}/{DATABASE}") for group in groups for flag in group.flags):
        files = (entry["file"] for entry in json.loads((DATABASE / "compile_commands.json").read_text()))
        targets = [os.path.relpath(file, f"{root()}/{DATABASE}") for file in files if not Path(file).exists()]
        if targets and subprocess.run(["ninja", "--quiet", "-C", DATABASE, *targets]).returncode != 0:
            sys.exit("lint: the benchmark's peers need the packages of `tools/setup.sh bench_rpc`")


def find_inputs(groups, scratch):
    """Fills in `inputs`. A group with a missing header is no error here: clang-tidy will report it."""
    by_file = {}
    for number, group in enumerate(groups):
        file = scratch / f"scan_{number}.cc"
        file.write_text("".join(f'#include "{root()}/{source}"\n' for source in group.sources))
        by_file[str(file)] = group
    commands = scratch / "scan.json"
    compiler = shutil.which(CLANG)
    entries = [{"directory": root(), "file": file, "arguments": [compiler, *group.flags, "-c", file]}
               for file, group in by_file.items()]
    commands.write_text(json.dumps(entries))
    scan = subprocess.run([SCANNER, "--format=experimental-full", f"--compilation-database={commands}"],
                          capture_output=True, text=True)
    if not scan.stdout:
        sys.exit(f"lint: {SCANNER} failed\n{scan.stderr}")
    for unit in (command for each in json.loads(scan.stdout)["translation-units"] for command in each["commands"]):
        by_file[unit["input-file"]].inputs = {in_tree(path) for path in unit["file-deps"] if path not in by_file}
