"""Each file installs Quintet in another way, as a user would, and builds programs with it outside the tree.

They need what `make` built, and the history in git.
"""
import pytest

from releases import make


@pytest.fixture(scope="module")
def prefix(module_box):
    """Where `make install` has installed."""
    make("install", f"PREFIX={module_box / 'prefix'}")
    return module_box / "prefix"
