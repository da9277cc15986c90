"""The set-up and the number of compilers on other people's machines. Scripts stand in for the system's programs."""
import os
import re
import shutil

import pytest

from harness.programs import ROOT

STAND_INS = {
    "id": "echo 1000", "sudo": "touch asked_for_root; exit 1", "apt-get": "exit 100", "npm": "exit 1",
    "dpkg-query": '[ "$4" != "$LACKING" ] && printf installed', "nproc": "echo 100000",
    "c++": 'echo "c++ (Some Linux) ${GCC:-16.1.0}"',
    "cmake": 'if [ "$1" = --version ]; then echo "cmake version ${CMAKE:-4.10.0}"; else echo "cmake $*"; exit 1; fi'}
OUTER_SETTINGS = "CI", "CONDA_PREFIX", "CXX", "MAKEFLAGS", "MFLAGS", "MAKELEVEL", "CMAKE_BUILD_PARALLEL_LEVEL"


@pytest.fixture
def student(box):
    """Runs a command in a configured tree, as a user whom sudo refuses."""
    for name, script in STAND_INS.items():
        box.write(f"path/{name}", f"#!/bin/sh\n{script}\n", 0o755)
    for name in "Makefile", "tools/setup.sh":
        box.write(name, (ROOT / name).read_text(), 0o755)
    for name in "cmake", "deploy":
        shutil.copytree(ROOT / name, box / name, ignore=shutil.ignore_patterns("secrets"))
    box.write("build/build.ninja", "")
    usual = {**dict.fromkeys(OUTER_SETTINGS), "PATH": f"{box / 'path'}:{os.environ['PATH']}"}
    return lambda *words, status=None, **env: box.run(*words, status=status, env={**usual, **env}).text


def test_a_missing_tool_is_named_and_stops_the_tests_only_in_ci(student):
    said = student("make", "test", LACKING="xfsprogs")
    assert "apt-get install xfsprogs" in said and "cmake --build" in said
    assert "cmake --build" not in student("make", "test", LACKING="xfsprogs", CI="true")


@pytest.mark.parametrize("package", ["clang-22", "clang-format-22", "shellcheck"])
def test_the_quick_tests_need_no_second_compiler_and_no_linter(student, package):
    assert "cmake --build" in student("make", "test", LACKING=package, CI="true")


def test_a_missing_library_is_named_with_the_way_without_root(student):
    said = student("tools/setup.sh", "build", LACKING="libevent-dev", status=1)
    assert "apt-get install libevent-dev" in said and "environment.yml" in said


@pytest.mark.parametrize("old", [{"GCC": "9.4.0"}, {"GCC": "15.2.0"}, {"CMAKE": "4.3.4"}, {"CXX": "no-such-compiler"}])
def test_an_old_toolchain_is_refused_before_anything_is_installed(box, student, old):
    said = student("tools/setup.sh", "build", LACKING="libevent-dev", status=1, **old)
    assert "GCC 16 and CMake 4.4" in said and "environment.yml" in said
    assert not (box / "asked_for_root").exists()


def test_an_optional_library_stops_nothing(student):
    assert "lua-cjson-dev" in student("tools/setup.sh", "build", LACKING="lua-cjson-dev", status=0)
    assert "libjemalloc-dev" in student("tools/setup.sh", "build", LACKING="libjemalloc-dev", status=0)


@pytest.mark.parametrize("command", ["make test", "deploy/deploy.sh"])
def test_a_configured_build_needs_no_library_of_debian(box, student, command):
    assert "cmake --build" in student(*command.split(), LACKING="libevent-dev", QUINTET_MODE="process")
    assert not (box / "asked_for_root").exists()


def test_only_a_conda_environment_with_the_libraries_replaces_the_set_up(box, student):
    words, env = ("tools/setup.sh", "build", "test"), {"LACKING": "libevent-dev", "CONDA_PREFIX": box / "conda"}
    student(*words, **env, status=1)
    for name in "bin/c++", "include/boost/version.hpp":
        box.write(f"conda/{name}", "", 0o755)
    assert student(*words, **env, status=0) == ""


@pytest.mark.parametrize("command, level, jobs", [
    ("make -j2 run PHASE=1", None, 2), ("make --jobs=1 demo", 5, 1), ("make -j 3 test", None, 3), ("make test", 5, 5)])
def test_the_user_chooses_the_number_of_compilers(student, command, level, jobs):
    assert f"--parallel {jobs} " in student(*command.split(), CMAKE_BUILD_PARALLEL_LEVEL=level)


@pytest.mark.parametrize("target, compiler_bytes", [("demo", 900e6), ("test", 1700e6)])
def test_by_default_the_compilers_fit_into_the_memory(student, target, compiler_bytes):
    jobs = int(re.search(r"--parallel (\d+)", student("make", target))[1])
    assert 1 <= jobs <= os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / compiler_bytes


@pytest.mark.parametrize("phase", range(1, 6))
def test_a_phase_is_built_without_the_whole_quintet_by_its_number_and_from_its_folder(box, student, phase):
    folder, = (path.name for path in ROOT.glob(f"phase{phase}_*"))
    box.write(f"{folder}/Makefile", (ROOT / folder / "Makefile").read_text())
    jobs = {"CMAKE_BUILD_PARALLEL_LEVEL": 2}  # the default changes with the free memory
    build, = re.findall(f"cmake --build .* phase{phase}_server .*", student("make", folder, **jobs))
    assert build.endswith(" quintet")
    assert f"{build}_run\n" in student("make", f"phase{phase}", status=2, **jobs)
    assert f"{build}_run\n" in student("make", "-C", folder, status=2, **jobs)
