#!/usr/bin/env python3
"""Runs clang-tidy for `tests/lint tidy`. docs/TESTING.md says which files it reads.

Most of a source's time goes into its headers, so a group of the unity build is read as one file. That file holds the
text of the sources, not #include lines: several checks look only at the main file.
"""
import bisect
import hashlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import history
from groups import Group, all_groups, find_inputs, generate_headers, root

JOBS = int(os.environ.get("LINT_JOBS") or len(os.sched_getaffinity(0)))
# An empty file for each check that was clean. All clones share them.
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "quintet/lint"
TIDY = "clang-tidy-22"
# These narrow the checks of .clang-tidy. The other checks would take about 10 s more for each single source.
WITHOUT_ANALYZER = "-clang-analyzer-*"
ONLY_ANALYZER = "-bugprone-*,-cert-*,-concurrency-*,-misc-*,-modernize-*,-performance-*,-readability-*"


@cache
def digest(path):
    return hashlib.sha256(Path(path).read_bytes()).hexdigest()


@cache
def tool_digest():
    return digest(shutil.which(TIDY)) + digest(__file__)


def configurations(path):
    """The .clang-tidy files that apply to a file of the tree."""
    return [str(folder / ".clang-tidy") for folder in Path(path).parents if (folder / ".clang-tidy").exists()]


@dataclass
class Check:
    """One run of clang-tidy."""
    group: Group
    left_out: str = WITHOUT_ANALYZER

    def mark(self):
        """Its file in the cache. The name depends on all that clang-tidy reads, but not on the path of the clone."""
        flags = [flag.replace(root(), "") for flag in self.group.flags]
        files = sorted(self.group.inputs) + configurations(self.group.sources[0])
        key = (tool_digest(), self.left_out, self.group.sources, flags, [(path, digest(path)) for path in files])
        return CACHE / hashlib.sha256(repr(key).encode()).hexdigest()

    def is_cached(self):
        return bool(self.group.inputs) and os.path.exists(self.mark())

    def size(self):
        return sum(map(os.path.getsize, self.group.sources))


def concatenate(sources, folder):
    """Writes the sources into one file, below copies of their configurations. Returns it, and where each begins."""
    file = folder / Path(sources[0]).with_name("group.cc")
    file.parent.mkdir(parents=True)
    for configuration in configurations(sources[0]):
        shutil.copy(configuration, folder / configuration)
    text, first_lines = b"", []
    for source in sources:
        first_lines.append(text.count(b"\n") + 1)
        text += Path(source).read_bytes() + b"\n"
    file.write_bytes(text)
    return file, first_lines


def clang_tidy(file, check):
    done = subprocess.run([TIDY, "--quiet", f"--checks={check.left_out}", file, "--", *check.group.flags],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    said = re.sub(r"^\d+ warnings? generated\.\n", "", done.stdout.decode(errors="replace"), flags=re.MULTILINE)
    return done.returncode == 0, said


def run(check, scratch):
    """Whether the check is clean, and what clang-tidy said, with the paths and lines of the sources."""
    sources = check.group.sources
    if len(sources) == 1:
        return clang_tidy(sources[0], check)
    file, first_lines = concatenate(sources, Path(tempfile.mkdtemp(dir=scratch)))

    def place(match):
        index = bisect.bisect(first_lines, int(match[1])) - 1
        return f"{sources[index]}:{int(match[1]) - first_lines[index] + 1}"

    clean, said = clang_tidy(file, check)
    return clean, re.sub(re.escape(str(file)) + r":(\d+)", place, said).replace(str(file), str(check.group))


def remember(mark):
    try:
        CACHE.mkdir(parents=True, exist_ok=True)
        mark.touch()
    except OSError as error:
        print(f"clang-tidy: a clean result is not cached: {error}", flush=True)


def run_all(checks, scratch):
    """Runs the checks that the cache lacks, the longest first. Returns whether all are clean."""
    def run_one(check):
        clean, said = run(check, scratch)
        how = "" if check.left_out == WITHOUT_ANALYZER else " with the analyzer"
        verdict = f"{'clean' if clean else 'FINDINGS'}{how}: {check.group}"
        print(said.replace(root() + "/", "") + verdict + "\n", end="", flush=True)
        # A file that was edited meanwhile may have been read in either state.
        inputs = check.group.inputs
        if clean and inputs and all(digest.__wrapped__(path) == digest(path) for path in inputs):
            remember(check.mark())
        return clean

    missing = sorted((check for check in checks if not check.is_cached()), key=Check.size, reverse=True)
    print(f"clang-tidy: {len(missing)} to run, {len(checks) - len(missing)} clean in the cache", flush=True)
    with ThreadPoolExecutor(JOBS) as pool:
        return all(list(pool.map(run_one, missing)))


def groups_for(files, groups):
    """The groups of the sources. A header needs one group that includes it: a chosen one, its own, or the smallest."""
    chosen = [group for group in groups if files.intersection(group.sources)]
    for header in sorted(file for file in files if file.endswith(".h")):
        if not any(header in group.inputs for group in chosen):
            includers = [group for group in groups if header in group.inputs]
            if not includers:
                sys.exit(f"lint: no source that compiles here includes {header}")
            own = header.removesuffix(".h") + ".cc"
            chosen.append(min(includers, key=lambda group: (own not in group.sources, len(group.sources))))
    return chosen


def alone(sources, groups, scratch):
    """A group of its own for each of the sources."""
    singles = [Group([source], group.flags) for group in groups for source in group.sources if source in sources]
    find_inputs(singles, scratch)
    return singles


def main(words, scratch):
    present = history.cpp_files()
    release = list(history.releases())[-1]
    if words in ([], ["analyzer"]):
        files = history.changed_since(history.commit_of(release))
        print(f"clang-tidy: the {len(files)} files that changed since release {release}")
    else:
        files = present if words == ["all"] else set(map(os.path.relpath, words))
    if files - present:
        sys.exit(f"lint: there is no C++ file {min(files - present)}")

    groups = all_groups({file for file in present if file.endswith(".cc")})
    folders = {Path(file).parent for file in files}
    generate_headers([group for group in groups if Path(group.sources[0]).parent in folders])
    find_inputs(groups, scratch)
    if words in ([], ["all"]):
        checks = [Check(group) for group in groups_for(files, groups)]
    else:
        candidates = {source for group in groups_for(files, groups) for source in group.sources}
        left_out = ONLY_ANALYZER if words == ["analyzer"] else ""
        checks = [Check(group, left_out) for group in groups_for(files, alone(candidates, groups, scratch))]
    return run_all(checks, scratch)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="quintet-lint-") as temporary:
        sys.exit(0 if main(sys.argv[1:], Path(temporary)) else 1)
