"""The real clusters of `make soak` run for some seconds."""
import pytest

from harness.needs import needs, needs_python
from harness.programs import BIN, ROOT

SOAK_TIMEOUT_S = 550
pytestmark = [pytest.mark.deep, pytest.mark.busy, pytest.mark.timeout(SOAK_TIMEOUT_S + 30)]


def test_phases_3_to_5_survive_their_faults(box):
    needs_python("redis")
    needs("openssl")
    soak = box.start(ROOT / "tests/endurance/endure.py", BIN, "--minutes", 0.2, "--seed", 1)
    box.at_end.callback(soak.stop)  # then it ends its clusters
    verdicts = soak.finish(timeout_s=SOAK_TIMEOUT_S).lines
    assert all(f"ok phase {phase} survives its faults" in verdicts for phase in (3, 4, 5)), verdicts
