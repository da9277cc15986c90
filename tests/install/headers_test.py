"""The sets of headers in cmake/package_targets.cmake, which an installation has. These tests only read files."""
import re

from harness.programs import ROOT
from releases import INTERNAL_HEADERS, PUBLIC_HEADERS


def included_by(path):
    return set(re.findall(r'^#include "(.*/.*)"', path.read_text(), re.M))


def test_the_manual_lists_the_public_headers_with_their_targets():
    page = (ROOT / "docs/LIBRARY.md").read_text()
    listed = {header: targets for links, targets in re.findall(r"^\| (\[.*?\.h\)) \| (.*?) \|", page, re.M)
              for header in re.findall(r"\(\.\./(.*?)\)", links)}
    assert listed.keys() == PUBLIC_HEADERS.keys()
    for header, target in PUBLIC_HEADERS.items():
        is_named = f"`Quintet::{target}`" in listed[header]
        assert is_named != listed[header].startswith("any except"), header


def test_the_internal_headers_are_those_that_the_public_ones_include():
    """CMake's verification can't notice a missing one, because it compiles in the source tree."""
    needed, waiting = set(), set(PUBLIC_HEADERS)
    while waiting:
        needed |= waiting
        waiting = {included for header in waiting for included in included_by(ROOT / header)} - needed
    assert needed - PUBLIC_HEADERS.keys() == INTERNAL_HEADERS


def test_the_examples_include_only_public_headers():
    sources = [*ROOT.glob("examples/*/*.cc"), *ROOT.glob("examples/*/*.h")]
    included = {header for source in sources for header in included_by(source)}
    assert included and included <= PUBLIC_HEADERS.keys()
