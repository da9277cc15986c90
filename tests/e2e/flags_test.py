"""Every program answers --help and --version, and says in one line what is wrong with a flag."""
import re

import pytest

from harness.programs import loses_output, program, programs_with_flags, run

SIMULATORS = [f"phase{phase}_sim" for phase in (3, 4, 5)]
# `make test` does not build the gateway, so only a deep test has it.
every_program = pytest.mark.parametrize("name", [*programs_with_flags(),
                                                 pytest.param("etcd_gateway", marks=pytest.mark.deep)])


def refusal_of(box, name, *words):
    finished = box.run(program(name), *words, status=2)
    assert finished.out == ""
    return finished.complaint()


@every_program
def test_a_program_answers_help(name):
    finished = run(program(name), "--help")
    assert "--version" in finished.out and finished.err == ""


@every_program
def test_a_program_tells_its_version_in_one_line(name):
    finished = run(program(name), "--version")
    assert re.fullmatch(r".*\d+\.\d+\.\d+.*\n", finished.out) and finished.err == ""


@every_program
def test_a_program_says_that_its_help_was_lost(name):
    loses_output(program(name), "--help")


@every_program
def test_a_program_refuses_an_unknown_flag(box, name):
    assert "--no-such-flag" in refusal_of(box, name, "--no-such-flag")


@pytest.mark.parametrize("phase, words, reason", [
    (1, "--tcp 65536", "port 65536 is out of range"),
    (1, "--udp", "--udp"),
    (1, "--log-level loud", "loud"),
    (1, "0 surplus", "one too many"),
    (3, "32000", "`make run PHASE=3` starts them all"),
    (4, "localhost:32000 32001", "`make run PHASE=4` starts them all"),
    (5, "0", "one too many. This server is one replica of a cluster, and `make run PHASE=5`"),
    (5, "surplus", "'surplus' is one too many (see --help)"),
    (1, "surplus", "PORT: 'surplus'"),
    (1, "off", "PORT: 'off' is not a port"),
    (2, "65536", "PORT: port 65536 is out of range"),
    (1, "{address} --udp 0", "given twice: leave out this argument, or --udp"),
    (2, "--rpc 0 {address}", "given twice: leave out this argument, or --rpc"),
    (1, "--peers 1=a:1", "--peers"),
    (5, "--election-timeout 0ms", "20ms is the least"),
    (5, "--disk-max 100", "--disk-max: even an empty replica needs 2MiB"),
    (5, "--snapshot-every 0", "--snapshot-every: 0"),
    (5, "--snapshot-every off", "2GiB, or auto"),
    (5, "--peers 1={address},2={address}", "--peers: address {address} is there twice"),
])
def test_a_server_refuses_a_wrong_flag_with_the_reason(box, phase, words, reason):
    address = box.free_address()
    refusal = refusal_of(box, f"phase{phase}_server", *words.format(address=address).split())
    assert reason.format(address=address) in refusal


@pytest.mark.parametrize("name", SIMULATORS)
def test_a_simulator_whose_result_is_lost_exits_2(box, name):
    loses_output(program(name), "--seed", 1, status=2, cwd=box.folder)
