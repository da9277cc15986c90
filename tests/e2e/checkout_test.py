"""The sources as other people get them: with the line ends of Windows, in a folder with an odd name, on a machine that
lacks a library."""
import os
import re
import shutil

import pytest

from harness.needs import needs
from harness.programs import ROOT, run

pytestmark = [pytest.mark.deep, pytest.mark.busy]

BUILD_TIMEOUT_S = 280


@pytest.fixture(autouse=True)
def as_a_user(monkeypatch):
    for name in "QUINTET_WERROR", "MAKEFLAGS", "MFLAGS", "MAKELEVEL":
        monkeypatch.delenv(name, raising=False)


@pytest.fixture(scope="module")
def origin(module_box):
    """A repository of the files as they are now, committed or not."""
    needs("git", "cmake", "ninja")
    origin = module_box / "origin"
    for name in run("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", cwd=ROOT).out.split("\0"):
        if name and os.path.lexists(ROOT / name):
            (origin / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(ROOT / name, origin / name, follow_symlinks=False)
    run("git", "init", "--quiet", cwd=origin)
    run("git", "add", "--all", cwd=origin)
    run("git", "-c", "user.name=test", "-c", "user.email=test@localhost", "-c", "commit.gpgsign=false",
        "commit", "--quiet", "-m", "sources", cwd=origin)
    return origin


@pytest.fixture(scope="module")
def clone(module_box, origin):
    clone = module_box / "café's [2nd] try, a=b & c+d (100%)"
    run("git", "-c", "core.autocrlf=true", "clone", "--quiet", origin, clone)
    return clone


def build(folder, *words, **how):
    return run(*words, cwd=folder, timeout_s=BUILD_TIMEOUT_S, **how)


def configure(clone, name, *flags, **how):
    return build(clone, "cmake", "-S", ".", "-B", name, "-G", "Ninja", *flags, **how)


def test_a_clone_with_autocrlf_has_the_same_bytes(origin, clone):
    run("diff", "-rq", "--exclude=.git", origin, clone)


def test_the_store_builds_in_a_folder_with_an_odd_name(clone):
    configure(clone, "build")
    # ccache would give this folder's name to other clones as a dependency, and they would rebuild at each `make`.
    build(clone, "cmake", "--build", "build", "--target", "quintet_common_kv", env={"CCACHE_READONLY": "1"})
    rules = build(clone, "ninja", "-C", "build", "-t", "commands", "man").out
    run("bash", "-n", input=rules)  # a shell can read the rules of the man pages
    assert "-Werror" not in (clone / "build/compile_commands.json").read_text(), "warnings are no errors for a user"


def test_warnings_are_errors_in_continuous_integration(clone):
    configure(clone, "strict", env={"QUINTET_WERROR": "ON"})
    assert "-Werror" in (clone / "strict/compile_commands.json").read_text()


@pytest.mark.parametrize("statuses", [(127, 0), (0, 127)], ids=["arrives", "leaves"])
def test_a_build_folder_keeps_its_commands_when_ccache(box, clone, statuses):
    def commands(status):
        box.write("path/ccache", f"#!/bin/sh\nexit {status}\n", 0o755)
        configure(clone, box / "build", env={"PATH": f"{box / 'path'}:{os.environ['PATH']}"})
        return box.run("ninja", "-C", "build", "-t", "commands", "tcp_client").out

    before, after = map(commands, statuses)
    assert ("ccache.sh" in before) == (statuses[0] == 0)
    assert after == before


def test_one_message_names_all_missing_libraries_with_their_packages(clone):
    flags = [f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in ("fmt", "CLI11", "spdlog")]
    complaint = configure(clone, "lacking", *flags, status=1).err
    assert complaint.count("CMake Error") == 1, complaint
    assert len(re.findall("lib(fmt|cli11|spdlog)-dev.*", complaint)) == 3, complaint


def test_make_builds_a_library_in_a_folder_whose_name_cmake_cannot_take(box, origin):
    """This one shares no source with the store, which another test builds."""
    folder = shutil.copytree(origin, box / 'C# "$x"; [<a|b>\\c', symlinks=True)
    for target in "build/build.ninja", "build/bin/quintet_lib_checks":
        build(folder, "make", target, env={"XDG_CACHE_HOME": box / "cache"})


def test_a_copied_or_renamed_clone_builds_its_own_sources_with_the_same_options(box, origin):
    first = shutil.copytree(origin, box / "first", symlinks=True)
    configure(first, "build", "-DCMAKE_CXX_FLAGS=-DONE -DTWO")
    copy = shutil.copytree(first, box / "copy", symlinks=True)

    def check(folder):
        assert "anew" in build(folder, "make", "build/bin/help").out
        commands = (folder / "build/compile_commands.json").read_text()
        assert f"{folder}/common" in commands and str(first) not in commands and "-DONE -DTWO" in commands
        assert "anew" not in build(folder, "make", "build/bin/help").out

    check(copy)
    check(first.rename(box / "renamed"))


def test_two_clones_share_the_precompiled_header_if_the_compilers_name_does_not_show_that_it_is_gcc(box, origin):
    """GCC writes other bytes each time. With a header of its own, the second clone would get no object from ccache."""
    needs("ccache")
    env = {"CXX": box.write("path/c++", '#!/bin/sh\nexec g++ "$@"\n', 0o755), "CCACHE_DIR": box / "cache"}
    headers = []
    for name in "first", "second":
        folder = shutil.copytree(origin, box / name, symlinks=True)
        configure(folder, "build", env=env)
        build(folder, "cmake", "--build", "build", "--target", "quintet_precompiled", env=env)
        headers.append(folder / "build/CMakeFiles/quintet_precompiled.dir/cmake_pch.hxx.gch")
    run("cmp", *headers)
