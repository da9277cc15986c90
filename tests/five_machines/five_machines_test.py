"""Types docs/operations/five_machines.md for Paxos and for Raft at once.

QUINTET_PACKAGE_ROOT names the files of an unpacked package; by default the test installs build/ into a root of its own.
With QUINTET_LOOPBACK=1 it does without namespaces, as it does where it may not make them.
"""
import os
import pathlib
import shutil
import sys

import pytest

from harness.needs import needs, needs_python
from harness.programs import ROOT

TYPING_TIMEOUT_S = 550
pytestmark = [pytest.mark.deep, pytest.mark.busy, pytest.mark.timeout(TYPING_TIMEOUT_S + 30)]

PHASES = [4, 5]
NAMESPACE_TOOLS = ["ip", "iptables", "unshare", "nsenter", "setpriv"]
# Each run has a private network and its own processes and mounts. They end with it, however it ends.
PRIVATE = "setpriv --pdeathsig KILL unshare --net --mount --pid --fork --kill-child --mount-proc".split()
TRIAL = """ip link add name lan type bridge
ip link add name one type veth peer name other
iptables -I INPUT -p tcp --dport 1 -j DROP
mount -t overlay -o "lowerdir=$0:/usr" overlay /usr"""


@pytest.fixture(scope="module")
def has_namespaces(module_box):
    if os.environ.get("QUINTET_LOOPBACK") or os.getuid() != 0 or not all(map(shutil.which, NAMESPACE_TOOLS)):
        return False
    return module_box.run(*PRIVATE, "sh", "-ec", TRIAL, module_box.folder, status=None).status == 0


@pytest.fixture(scope="module")
def package(module_box):
    needs_python("redis")
    needs("openssl", "curl")
    if given := os.environ.get("QUINTET_PACKAGE_ROOT"):
        return pathlib.Path(given).resolve()
    module_box.run("cmake", "--install", ROOT / "build", "--prefix", "/usr", env={"DESTDIR": module_box / "root"},
                   timeout_s=TYPING_TIMEOUT_S)
    return (module_box / "root").resolve()


def test_the_page_does_what_it_says(box, package, has_namespaces):
    wrapper, kind = (PRIVATE, "namespaces") if has_namespaces else ([], "loopback")
    runs = []
    for phase in PHASES:
        folder = box / str(phase)
        folder.mkdir()
        runs.append(box.start(*wrapper, sys.executable, "-B", ROOT / "tests/five_machines/type_page.py", phase, kind,
                              package, folder, cwd=ROOT, env={"PYTHONPATH": ROOT / "tests"}))
        if not has_namespaces:
            box.at_end.callback(runs[-1].stop)  # then it ends its replicas
    statuses = [run.wait(TYPING_TIMEOUT_S) for run in runs]
    print(*(run.out.text + run.err.text for run in runs), sep="")
    assert statuses == [0, 0]

    if not has_namespaces and not os.environ.get("QUINTET_LOOPBACK"):
        if os.getuid() == 0:
            needs(*NAMESPACE_TOOLS)
        pytest.skip("five network namespaces need root, veth, iptables and overlayfs; it passed on loopback addresses")
