"""A project that gets Quintet from a git URL, by FetchContent. It takes the last commit, and compiles all of it."""
import shutil

import pytest

from harness.programs import ROOT
from releases import BUILD_TIMEOUT_S, RELEASES, build_released_examples, listing_of_missing, run_example, targets

pytestmark = [pytest.mark.deep, pytest.mark.busy, pytest.mark.timeout(BUILD_TIMEOUT_S)]


def ccache_settings(folder):
    """As in cmake/own_modes.cmake."""
    return {"CMAKE_CXX_COMPILER_LAUNCHER": "ccache", "CCACHE_BASEDIR": folder, "CCACHE_NOHASHDIR": 1,
            "CXXFLAGS": f"-fmacro-prefix-map={folder}=",
            "CCACHE_SLOPPINESS": "pch_defines,time_macros,include_file_mtime,include_file_ctime"}


@pytest.fixture(scope="module")
def programs(module_box):
    env = ccache_settings(module_box.folder) if shutil.which("ccache") else None
    return build_released_examples(module_box, f"-DQUINTET_GIT=file://{ROOT}", env=env,
                                   then=listing_of_missing(targets()))


@pytest.fixture
def build_folder(module_box, programs):
    return module_box / list(RELEASES)[-1] / "build"


def test_the_examples_of_the_releases_build_and_run(box, programs):
    for program in programs:
        run_example(box, program)


def test_the_project_has_the_old_paths_of_headers(build_folder):
    assert (build_folder / "_deps/quintet-build/old_headers/common/host/disk.h").read_text()


def test_the_project_has_every_target_of_the_releases(build_folder):
    assert (build_folder / "missing.txt").read_text() == ""
