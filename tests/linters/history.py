#!/usr/bin/env python3
"""What the linters ask git: the last release, the C++ files that changed, and the scripts that are exempt.

As a program it prints the paths of the exempt scripts. The current folder is the root of the tree.
"""
import re
import subprocess
import sys
from pathlib import Path

CPP = ("*.h", "*.cc")
SCRIPTS = ("*.py", "*.js", "*.cjs", "*.mjs")
# Its Python and JavaScript files are older than their checks.
RELEASE_BEFORE_SCRIPT_CHECKS = "0.2.0"


def git(*words):
    return subprocess.run(["git", *words], stdout=subprocess.PIPE, check=True).stdout


def git_lines(*words):
    return git("-c", "core.quotePath=false", *words).decode().splitlines()


def releases():
    """The commit of each version, oldest first, from the table in CONTRIBUTING.md."""
    return dict(re.findall(r"^\| ([0-9.]+) \| `([0-9a-f]+)` \|", Path("CONTRIBUTING.md").read_text(), re.MULTILINE))


def has_commit(commit):
    return subprocess.run(["git", "cat-file", "-e", commit + "^{commit}"], stderr=subprocess.DEVNULL).returncode == 0


def commit_of(version):
    commit = releases()[version]
    if not has_commit(commit):
        sys.exit(f"lint: this clone lacks commit {commit}; `git fetch --unshallow` brings it")
    return commit


def cpp_files():
    """The C++ files of the working tree, with new ones."""
    listed = git_lines("ls-files", "--cached", "--others", "--exclude-standard", "--", *CPP)
    return {path for path in listed if Path(path).is_file()}


def without_include_paths(text):
    return re.sub(rb'^#include "[^"]*"', b"#include", text, flags=re.MULTILINE)


def changed_since(commit):
    """The C++ files with a new content. A move is no change, and neither is a new path in an #include."""
    def differing(kinds):
        return git_lines("diff", "--name-only", "--no-renames", f"--diff-filter={kinds}", commit, "--", *CPP)

    before = {without_include_paths(git("show", f"{commit}:{path}")) for path in differing("DM")}
    candidates = differing("AM") + git_lines("ls-files", "--others", "--exclude-standard", "--", *CPP)
    return {path for path in candidates if without_include_paths(Path(path).read_bytes()) not in before}


def exempt_scripts():
    """Where the scripts of the release before their checks are today."""
    commit = commit_of(RELEASE_BEFORE_SCRIPT_CHECKS)
    paths = {path for path in git_lines("ls-tree", "-r", "--name-only", commit) if any(map(Path(path).match, SCRIPTS))}
    # Commit by commit: git does not recognize a file that moved after many edits by comparing both ends.
    moves = ("--find-renames", "-l0", "--diff-filter=DR", "--name-status")
    committed = git_lines("log", "--reverse", "--first-parent", "--format=", *moves, f"{commit}..", "--", *SCRIPTS)
    for line in filter(None, committed + git_lines("diff", *moves, "HEAD", "--", *SCRIPTS)):
        _, old, *new = line.split("\t")
        if old in paths:
            paths.remove(old)
            paths.update(new)
    return paths


if __name__ == "__main__":
    for exempt in sorted(exempt_scripts()):
        print(exempt)
