"""At a terminal of 80 columns, a program prints the same words as into a pipe, and no line is too long."""
import re
import subprocess

import pytest

from harness.programs import ROOT, run
from harness.terminal import PROTOCOLS, client_words, screen_of

PLAIN_MAKE = {"MAKEFLAGS": None, "MAKELEVEL": None}


def assert_fits(screen, columns=80):
    assert [line for line in screen.splitlines() if len(line) > columns] == []


def words_of(text):
    """Without times, and other numbers that differ from run to run."""
    return re.sub(r"\d+", "0", re.sub(r"\([\d.]+ (us|ms|s)\)", "", text)).split()


def check_wrapping(box, *words, **how):
    """Runs the command twice. A pipe must get a line that is too long, or else the case shows nothing."""
    how = {"cwd": box.folder, "status": None, **how}
    piped, screen = run(*words, stderr=subprocess.STDOUT, **how).out, screen_of(*words, **how)
    assert max(map(len, piped.splitlines())) > 80, piped
    assert_fits(screen)
    assert words_of(screen) == words_of(piped)


def cells_of(text):
    """The cell of each node in each column, from all tables in the text."""
    cells = {}
    for head, rows in re.findall(r"^(node  .*)\n((?:\d.*\n)+)", text, re.M):
        for row in rows.splitlines():
            row = re.split("  +", row)
            cells.update({(row[0], name): cell for name, cell in zip(head.split(), row, strict=True)})
    return cells


@pytest.mark.parametrize("command", [
    "quintet --help", "quintet ctl --help", "tcp_client --help", "phase4_server --help", "phase4_server 32000",
    "quintet ctl status --dir a_folder_with_a_long_name/in_which_no_cluster_runs", "quintet ctl dance",
    "quintet no-subcommand-has-a-name-as-long-as-this-one",
    "quintet lesson no-lesson-has-a-name-as-long-as-this", "udp_client 127.0.0.1",
    "tcp_client 127.0.0.1 1 --password-file a_file_with_a_long_name/that_does_not_exist",
    "rpc_client 127.0.0.1 1 --list --password-file a_file_with_a_long_name/that_does_not_exist",
    "phase1_server 0 --log /dev/null/a_folder_that_cannot_be_made/server.log",
    "phase4_search --acceptor amnesia",
    f"phase5_sim --scenario {ROOT}/tests/scenarios/raft_partition.scn"], ids=lambda command: command[:32])
def test_help_errors_and_results_are_wrapped(box, command):
    name, *words = command.split()
    check_wrapping(box, box.program(name), *words)


def test_make_wraps_what_it_says(box):
    check_wrapping(box, "make", "--no-print-directory", "-C", ROOT, "lesson", "NAME=figure-9", env=PLAIN_MAKE)


def test_the_lists_of_lessons_fit(box):
    assert_fits(screen_of("make", "--no-print-directory", "-C", ROOT, "lesson", env=PLAIN_MAKE))
    assert_fits(screen_of(box.program("quintet"), "lesson"))


@pytest.mark.parametrize("phase", [2])
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_client_wraps_its_greeting_its_demo_and_its_refusals(box, server, protocol):
    check_wrapping(box, box.program(f"{protocol}_client"), server.addresses[protocol], "--name", "n" * 40,
                   input="HELP\nMULTI\nDISCARD\nPUT colour, blue\nDELETE colour,\n")


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_client_wraps_its_advice_when_no_server_listens(box, protocol):
    screen = screen_of(*client_words(box, protocol, box.free_address(), timeout="200ms"), input="PUT colour blue\n",
                       status=1)
    assert_fits(screen)
    assert "or start a server (make run, quintet ctl restart)" in " ".join(screen.split())


@pytest.mark.parametrize("phase", [1])
def test_a_client_never_wraps_a_value(box, server):
    short, long = "a  b " * 10, "a  b " * 40
    screen = screen_of(*client_words(box, "tcp", server.addresses["tcp"]),
                       input=f"PUT a_long_key {short}\nGET a_long_key\nPUT k {long}\nGET k\n")
    assert f"  GET a_long_key ->\n    VALUE {short}  (" in screen and f"  GET k -> VALUE {long}  (" in screen


@pytest.mark.parametrize("phase", [3])
def test_the_status_keeps_each_cell_and_remark(box, cluster):
    local = box.program("quintet"), "ctl", "--dir", cluster.dir
    remote = box.program("quintet"), "ctl", "--servers", cluster.addresses("rpc")
    cluster.ctl("kill", 2)
    cluster.ctl("kill", 3, "coordinator")
    for ctl, steady in (local, "state pid tcp udp rpc http role"), (remote, "address role standing disk version"):
        piped = box.run(*ctl, "status", status=None).text
        screen = screen_of(*ctl, "status", status=None)
        assert_fits(screen)
        cells, piped_cells = cells_of(screen), cells_of(piped)
        assert cells.keys() == piped_cells.keys() and ("3", "role") in cells
        assert all(cells[place] == piped_cells[place] for place in cells if place[1] in steady.split())
        assert "the coordinator of node 3" in " ".join(screen.split())
        assert screen_of(*ctl, "status", "--json", status=None).splitlines()[0].endswith("}")
    assert screen_of(*local, "status", columns=200).splitlines()[:4] == cluster.ctl("status").lines[:4]
