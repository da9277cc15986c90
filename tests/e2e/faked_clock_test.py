"""Servers under libfaketime, which jemalloc alone would hang."""
import glob

import pytest

from harness.needs import lacks
from harness.server import start_server

pytestmark = pytest.mark.ci


@pytest.mark.parametrize("phase", [1, 5])
def test_a_server_serves_and_logs_by_the_faked_clock(box, phase):
    libraries = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
    if not libraries:
        lacks("libfaketime", "libfaketime")
    env = {"LD_PRELOAD": libraries[0], "FAKETIME": "@2099-06-15 12:00:00", "FAKETIME_DONT_FAKE_MONOTONIC": "1",
           "FAKETIME_FORCE_MONOTONIC_FIX": "0"}
    server = start_server(box, phase, env=env)
    server.comes_to_answer("PUT city Paris", "OK$")
    assert server.stop() == 0
    assert (box / "server.log").read_text().startswith("2099-06-")
