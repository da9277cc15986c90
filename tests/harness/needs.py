"""What a test needs besides our programs. A missing thing is a skip, and in CI a failure.

Call these in a test, in a fixture, or at the top of a file. For what the machine forbids, call pytest.skip().
"""
import importlib
import os
import pathlib
import shutil

import pytest

from harness.programs import ROOT

NODE_MODULES = ROOT / "build/npm/node_modules"
# Debian's packages, where their names differ from those of the programs.
PACKAGES = {name: package for package, names in {
    "binutils": "as ld strip", "bsdutils": "script", "busybox-static": "busybox", "clang-22": "clang++-22",
    "clang-tools-22": "clang-scan-deps-22",
    "coreutils": "env timeout", "dpkg": "dpkg-deb", "dpkg-dev": "dpkg-shlibdeps", "e2fsprogs": "mkfs.ext4",
    "etcd-client": "etcdctl", "etcd-server": "etcd", "gcc": "cc", "iproute2": "ip", "ninja-build": "ninja",
    "libmemcached-tools": "memccapable", "nodejs": "node", "php-cli": "php", "prometheus": "promtool",
    "redis-tools": "redis-cli redis-benchmark", "systemd": "systemctl systemd-analyze", "valgrind": "vgdb",
    "util-linux": "flock nsenter prlimit setpriv setsid taskset unshare", "xfsprogs": "mkfs.xfs", "xz-utils": "xz",
}.items() for name in names.split()}


def lacks(thing, package):
    __tracebackhide__ = True
    reason = f"{thing} is not installed (package {package})"  # tests/run collects the packages
    if os.environ.get("CI") == "true":
        pytest.fail(reason, pytrace=False)
    pytest.skip(reason, allow_module_level=True)


def needs(*programs):
    for name in programs:
        if not shutil.which(name):
            lacks(f"the program {name}", PACKAGES.get(name, name))


def needs_jemalloc(server):
    if "jemalloc" not in pathlib.Path(f"/proc/{server.pid}/maps").read_text():
        lacks("the servers' allocator", "libjemalloc-dev")


def needs_python(module):
    """Returns the module: `redis = needs_python("redis")`."""
    try:
        return importlib.import_module(module)
    except ModuleNotFoundError:
        lacks(f"the Python module {module}", "python3-" + module.split(".")[0].replace("_", "-"))


def needs_node(*packages):
    """Returns the `env` in which node finds them."""
    needs("node")
    for name in packages:
        if not (NODE_MODULES / name).is_dir():
            lacks(f"the Node.js package {name}", "npm")
    return {"NODE_PATH": NODE_MODULES}
