"""tests/lint can fail: it meets a toy tree with planted faults."""
import os
import re
import shutil

from harness.programs import ROOT

# It notes what it reads, and dislikes the word "ugly" there and in the header.
CLANG_TIDY = """#!/bin/sh
echo "$4" >>build/read
! grep -q ugly "$4" && ! { grep -q include "$4" && grep -q ugly tools/one.h; }
"""


def commit(box):
    box.run("git", "add", "-A")
    box.run("git", "-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "-qm", "step")
    return box.run("git", "rev-parse", "HEAD").out


def sources_read(box, word, status=0):
    read = box.write("build/read", "")
    box.run("tests/lint", word, status=status, env={"PATH": f"{box / 'build/bin'}:{os.environ['PATH']}"})
    return sorted(read.read_text().split())


def test_changed_files_are_linted_and_only_a_clean_commit_is_named(box):
    def edit(comment):
        box.write("tools/one.h", f"int one;{comment}\n")
        box.write("tests/two_test.cc", f"int two;{comment}\n")

    box.write("build/bin/clang-tidy", CLANG_TIDY, 0o755)
    box.write(".gitignore", "build\n")
    box.write("compile_commands.json", "")
    box.write("tools/one.cc", '#include "tools/one.h"\n')
    edit("")
    for name in ".clang-tidy", "tests/.clang-tidy", "tests/lint":
        shutil.copy(ROOT / name, box / name)
    box.run("git", "init", "-q")
    first = commit(box)
    clean_at = box.write(".ci/lint_clean_at", first)
    lint = re.sub("(?m)^before_script_checks=.*\n", f"before_script_checks={first}", (ROOT / "tests/lint").read_text())
    box.write("tests/lint", lint.replace("check_shell && ", ""), 0o755)
    assert sources_read(box, "tidy") == [], "files that did not change are not linted"

    edit("  // ugly")
    commit(box)
    both = ["tests/two_test.cc", "tools/one.cc"]
    assert sources_read(box, "all", 123) == both, "a changed test is linted, and a changed header through a source"
    assert clean_at.read_text() == first, "a finding keeps the clean commit"

    edit("  // fine")
    assert sources_read(box, "all") == both, "the mended files are clean"
    assert clean_at.read_text() == first, "HEAD lacks the mend, and is not named"
    head = commit(box)
    assert sources_read(box, "all") == [], "what was clean is not read again"
    assert clean_at.read_text() == head
