"""`make install`, and programs that are compiled with the flags of pkg-config."""
import shlex

import pytest

from harness.needs import needs
from harness.programs import ROOT, run
from releases import BUILD_TIMEOUT_S, examples_in, run_example, unpack_released_examples

pytestmark = [pytest.mark.deep, pytest.mark.busy, pytest.mark.timeout(BUILD_TIMEOUT_S)]

needs("pkg-config")

CALLER = "int run(int, char**); int main(int count, char** words) { return run(count, words); }\n"


def flags(prefix, *kinds):
    return shlex.split(run("pkg-config", *kinds, "quintet", env={"PKG_CONFIG_PATH": prefix / "lib/pkgconfig"}).out)


def compiler(box, *words):
    return box.run("g++", *words, timeout_s=BUILD_TIMEOUT_S)


def test_the_examples_of_the_last_release_build_and_run(box, prefix):
    released = unpack_released_examples(box)
    for name in examples_in(released):
        compiler(box, *(released / name).glob("*.cc"), "-o", name, *flags(prefix, "--cflags", "--libs"))
        run_example(box, box / name)


def test_it_links_into_a_shared_library_which_runs_five_replicas(box, prefix):
    embedded = box.write("main.cc", (ROOT / "examples/embedded/main.cc").read_bytes())
    compiler(box, "-shared", "-fPIC", "-Wl,-z,defs", "-Dmain=run", embedded, "-o", "librun.so",
             *flags(prefix, "--cflags", "--libs"))
    compiler(box, box.write("caller.cc", CALLER), "-o", "caller", "-L.", "-lrun", f"-Wl,-rpath,{box.folder}")
    run_example(box, box / "caller", "embedded")


def test_the_flags_are_enough_for_all_installed_headers(box, prefix):
    includes = "".join(f'#include "{header}"\n' for header in prefix.glob("include/quintet/**/*.h"))
    compiler(box, "-fsyntax-only", box.write("all.cc", includes), *flags(prefix, "--cflags"))
