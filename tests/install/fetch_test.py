"""A project that gets Quintet from a git URL, by FetchContent. It takes the last commit, and compiles all of it."""
import re
import shutil

import pytest

from harness.programs import ROOT
from releases import BUILD_TIMEOUT_S, build_released_examples, configure, run_example

pytestmark = [pytest.mark.deep, pytest.mark.busy, pytest.mark.timeout(BUILD_TIMEOUT_S)]


@pytest.fixture(scope="module")
def programs(module_box):
    env = {"CMAKE_CXX_COMPILER_LAUNCHER": f"{ROOT}/cmake/ccache.sh;{module_box.folder}",
           "CXXFLAGS": f"-fmacro-prefix-map={module_box.folder}="}
    return build_released_examples(module_box, f"-DQUINTET_GIT=file://{ROOT}", env=env)


@pytest.fixture
def build_folder(module_box, programs):
    return module_box / "build"


def test_the_examples_of_the_last_release_build_and_run(box, programs):
    for program in programs:
        run_example(box, program)


def test_no_source_is_compiled_twice(build_folder):
    objects = re.findall(r"\t(\S+\.o)\t", (build_folder / ".ninja_log").read_text())
    assert objects and len(objects) == len(set(objects))


@pytest.mark.parametrize("name, needless", [("store", "os"), ("rpc_service", "raft"), ("sixth_protocol", "rpc")])
def test_an_example_compiles_only_its_part_of_quintet(box, name, needless):
    folder = shutil.copytree(ROOT / "examples" / name, box / name, ignore=shutil.ignore_patterns("build"))
    configure(folder, "-G", "Ninja", f"-DQUINTET_GIT=file://{ROOT}")
    libraries = re.findall(r"quintet_lib_(\w+)\.dir", box.run("ninja", "-C", folder / "build", "-t", "commands").out)
    assert "store" in libraries and needless not in libraries
