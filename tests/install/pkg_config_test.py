"""`make install`, and programs that are compiled with the flags of pkg-config."""
import re
import shlex

import pytest

from harness.needs import needs
from harness.programs import ROOT, run
from releases import BUILD_TIMEOUT_S, run_example

pytestmark = [pytest.mark.deep, pytest.mark.busy, pytest.mark.timeout(BUILD_TIMEOUT_S)]

needs("pkg-config")

NEED_GRPC = ["gateway/grpc/call_queue.h", "gateway/grpc/members.h"]
CALLER = "int run(int, char**); int main(int count, char** words) { return run(count, words); }\n"


def flags(prefix, *kinds):
    return shlex.split(run("pkg-config", *kinds, "quintet", env={"PKG_CONFIG_PATH": prefix / "lib/pkgconfig"}).out)


def compiler(box, *words):
    return box.run("g++", "-std=c++20", *words, timeout_s=BUILD_TIMEOUT_S)


def including(headers):
    return "".join(f'#include "{header}"\n' for header in headers)


@pytest.fixture
def embedded(box):
    return box.write("main.cc", (ROOT / "examples/embedded/main.cc").read_bytes())


def test_a_program_compiles_and_runs_five_replicas(box, prefix, embedded):
    compiler(box, embedded, "-o", "embedded", *flags(prefix, "--cflags", "--libs"))
    run_example(box, box / "embedded")


def test_it_links_into_a_shared_library_which_runs_five_replicas(box, prefix, embedded):
    compiler(box, "-shared", "-fPIC", "-Wl,-z,defs", "-Dmain=run", embedded, "-o", "librun.so",
             *flags(prefix, "--cflags", "--libs"))
    compiler(box, box.write("caller.cc", CALLER), "-o", "caller", "-L.", "-lrun", f"-Wl,-rpath,{box.folder}")
    run_example(box, box / "caller", "embedded")


def test_the_installed_headers_lack_nothing(box, prefix):
    headers = re.findall(r"^[^#\s]+", (ROOT / "cmake/packaging/headers.txt").read_text(), re.M)
    source = box.write("all.cc", including(header for header in headers if "/grpc/" not in header))
    compiler(box, "-fsyntax-only", source, *flags(prefix, "--cflags"))


def test_the_headers_that_need_grpc_lack_nothing_else(box, prefix):
    """-M names each header that it finds by its whole path, and -MG any other as it was included."""
    rule = compiler(box, "-M", "-MG", box.write("old.cc", including(NEED_GRPC)), *flags(prefix, "--cflags")).out
    assert [word for word in rule.split() if word.endswith(".h") and not word.startswith(("/", "grpcpp/"))] == []
