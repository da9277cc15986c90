"""`make install`, and projects that use find_package(Quintet)."""
import re
import shutil

import pytest

from harness.programs import ROOT
from releases import (BUILD_TIMEOUT_S, INTERNAL_HEADERS, PROJECT, PUBLIC_HEADERS, build, build_released_examples,
                      check_manual, configure, examples_in, make, run_example, unpack_released_examples)

pytestmark = [pytest.mark.ci, pytest.mark.busy, pytest.mark.timeout(BUILD_TIMEOUT_S)]

VERSION = re.search(r"^project\(Quintet VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text(), re.M)[1]
LIBRARY = (ROOT / "docs/LIBRARY.md").read_text()
EXAMPLES = examples_in(ROOT / "examples")


def ask_for(box, prefix, version="", then="", status=0):
    box.write("CMakeLists.txt", f"{PROJECT}find_package(Quintet {version} REQUIRED)\n{then}")
    return configure(box.folder, f"-DCMAKE_PREFIX_PATH={prefix}", status=status)


def test_no_link_or_anchor_in_the_manual_is_dead(prefix):
    check_manual(prefix)


def test_the_examples_of_the_last_release_build_and_run(box, prefix):
    for program in build_released_examples(box, f"-DCMAKE_PREFIX_PATH={prefix}"):
        run_example(box, program)


@pytest.mark.parametrize("name", EXAMPLES)
def test_an_example_of_today_is_a_project_of_its_own(box, prefix, name):
    """It is built and run too, unless the last release has the same."""
    folder = shutil.copytree(ROOT / "examples" / name, box / name, ignore=shutil.ignore_patterns("build"))
    configure(folder, f"-DCMAKE_PREFIX_PATH={prefix}")
    if examples_in(unpack_released_examples(box)).get(name) != EXAMPLES[name]:
        build(folder)
        run_example(box, folder / "build" / name)


def test_the_installed_headers_are_those_of_the_sets(prefix):
    folder = prefix / "include/quintet"
    assert {str(path.relative_to(folder)) for path in folder.rglob("*.h")} == {*PUBLIC_HEADERS, *INTERNAL_HEADERS}


def test_each_public_header_compiles_on_its_own():
    make("all_verify_interface_header_sets")


def test_the_package_has_the_targets_that_the_manual_lists(box, prefix):
    listing = 'get_directory_property(all IMPORTED_TARGETS)\nfile(WRITE targets.txt "${all}")\n'
    ask_for(box, prefix, then=listing)
    targets = re.findall(r"Quintet::(?!internal_|dependencies)\w+", (box / "targets.txt").read_text())
    assert set(targets) == set(re.findall(r"Quintet::\w+", LIBRARY))


@pytest.mark.parametrize("version", ["0.7", VERSION])
def test_a_project_that_asks_for_this_or_an_earlier_version_gets_it(box, prefix, version):
    ask_for(box, prefix, version)


def test_a_project_that_asks_for_a_later_version_does_not(box, prefix):
    assert "compatible with requested version" in ask_for(box, prefix, "0.99", status=1).err
