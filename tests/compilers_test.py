"""A seed gives the same run with GCC and with clang. It needs the simulators of `make`, and builds them once more.

The two compilers evaluate operands and arguments in different orders. The second build also imitates Arm: its `char`
is unsigned, and it fuses a multiplication with an addition if this processor can.
"""
import os
import platform
import re

import pytest

from harness.needs import needs
from harness.programs import BIN, ROOT, program, run

PHASES = (3, 4, 5)
FEATURES = ("", "--commands", "--operated", "--restores", "--volumes", "--ailing")
SEEDS = range(1, 7)
BUILD_TIMEOUT_S = 2400
RUN_TIMEOUT_S = 300


@pytest.fixture(scope="module")
def other_programs():
    is_by_clang = b"clang version" in program("phase5_sim").read_bytes()
    compiler = "g++" if is_by_clang else "clang++-22"
    needs(compiler)
    folder = os.path.relpath(BIN.parent / "other_compiler", ROOT)
    flags = "-funsigned-char -ffp-contract=fast" + (" -march=native" if platform.machine() == "x86_64" else "")
    # A debug build is the quickest to make.
    run("make", "-C", ROOT, "MODE=debug", f"CXX={compiler}", f"BUILD={folder}",
        *(f"{folder}/bin/phase{phase}_sim" for phase in PHASES), env={"CXXFLAGS": flags}, timeout_s=BUILD_TIMEOUT_S)
    return ROOT / folder / "bin"


@pytest.mark.parametrize("feature", FEATURES)
@pytest.mark.parametrize("phase", PHASES)
def test_a_seed_gives_the_same_run_with_both_compilers(other_programs, phase, feature):
    def fingerprint(folder, seed):
        ended = run(program(f"phase{phase}_sim", folder), "--seed", seed, "--shrink", 0, *feature.split(),
                    timeout_s=RUN_TIMEOUT_S)
        return re.search(r"fingerprint=(\w+)", ended.out)[1]

    assert [seed for seed in SEEDS if fingerprint(BIN, seed) != fingerprint(other_programs, seed)] == []
