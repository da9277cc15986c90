"""What a test needs besides our programs. A missing thing is a skip, and in CI a failure.

Call these in a test, in a fixture, or at the top of a file. For what the machine forbids, call pytest.skip().
"""
import importlib
import os
import shutil

import pytest

from harness.programs import ROOT

NODE_MODULES = ROOT / "build/npm/node_modules"


def lacks(thing):
    __tracebackhide__ = True
    reason = f"{thing} is not installed; see tools/setup.sh"
    if os.environ.get("CI") == "true":
        pytest.fail(reason, pytrace=False)
    pytest.skip(reason, allow_module_level=True)


def needs(*programs):
    for name in programs:
        if not shutil.which(name):
            lacks(f"the program {name}")


def needs_python(module):
    """Returns the module: `redis = needs_python("redis")`."""
    try:
        return importlib.import_module(module)
    except ModuleNotFoundError:
        lacks(f"the Python module {module}")


def needs_node(*packages):
    """Returns the `env` in which node finds them."""
    needs("node")
    for name in packages:
        if not (NODE_MODULES / name).is_dir():
            lacks(f"the Node.js package {name}")
    return {"NODE_PATH": NODE_MODULES}
