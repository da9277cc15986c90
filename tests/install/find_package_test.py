"""`make install`, and projects that use find_package(Quintet)."""
import shutil

import pytest

from harness.programs import ROOT
from releases import (BUILD_TIMEOUT_S, PROJECT, RELEASES, build, build_released_examples, check_manual, configure,
                      examples_in, listing_of_missing, run_example, targets, unpack_examples)

pytestmark = [pytest.mark.ci, pytest.mark.busy, pytest.mark.timeout(BUILD_TIMEOUT_S)]

VERSIONS = ["0.1", "0.2", "0.3", "0.4", "0.5", "0.6", "0.7", "0.8"]
EXAMPLES = examples_in(ROOT / "examples")


def ask_for(box, prefix, version="", then="", status=0):
    box.write("CMakeLists.txt", f"{PROJECT}find_package(Quintet {version} REQUIRED)\n{then}")
    return configure(box.folder, f"-DCMAKE_PREFIX_PATH={prefix}", status=status)


def test_no_link_or_anchor_in_the_manual_is_dead(prefix):
    check_manual(prefix)


def test_the_examples_of_the_releases_build_and_run(box, prefix):
    for program in build_released_examples(box, f"-DCMAKE_PREFIX_PATH={prefix}"):
        run_example(box, program)


@pytest.mark.parametrize("name", EXAMPLES)
def test_an_example_of_today_is_a_project_of_its_own(box, prefix, name):
    """It is built and run too, unless a release has the same."""
    folder = shutil.copytree(ROOT / "examples" / name, box / name, ignore=shutil.ignore_patterns("build"))
    configure(folder, f"-DCMAKE_PREFIX_PATH={prefix}")
    if all(examples_in(unpack_examples(box, release)).get(name) != EXAMPLES[name] for release in RELEASES):
        build(folder)
        run_example(box, folder / "build" / name)


def test_every_target_of_the_releases_exists(box, prefix):
    ask_for(box, prefix, then=listing_of_missing([*targets(), "Quintet::dependencies"]))
    assert (box / "build/missing.txt").read_text() == ""


@pytest.mark.parametrize("version", VERSIONS)
def test_a_project_that_asks_for_this_or_an_earlier_version_gets_it(box, prefix, version):
    ask_for(box, prefix, version)


def test_a_project_that_asks_for_a_later_version_does_not(box, prefix):
    assert "compatible with requested version" in ask_for(box, prefix, "0.99", status=1).err
