"""A program that reads a script, or makes load, says by its exit status whether the work was done."""
import json
import os

import pytest

from harness.copies import Proxy, Side, copy, start_quintet
from harness.server import start_server
from harness.terminal import PROTOCOLS, Client, client_words

each_client = pytest.mark.parametrize("protocol", PROTOCOLS)


@pytest.fixture
def phase():
    return 2


def run_script(box, server, script, protocol="tcp", *, status):
    with box.write("script", script).open() as lines:
        return box.run(*client_words(box, protocol, server.addresses[protocol]), stdin=lines, status=status).out


@each_client
def test_not_found_and_conflict_count_as_executed(box, server, protocol):
    printed = run_script(box, server, "GET a\nPUT a 1\nCAS a 2 3\nHELP\nEXIT\n\n# the end\n", protocol, status=0)
    assert "NOT_FOUND" in printed and "CONFLICT" in printed


@each_client
def test_a_full_store_is_exit_1(box, protocol):
    server = start_server(box, 2, memory_max="1MiB")
    script = "".join(f"PUT key{i} {'v' * 30_000}\n" for i in range(60)) + "GET key0\n"
    assert "61 operations, 61 answered; errors: " in run_script(box, server, script, protocol, status=1)


def test_a_missing_password_is_exit_1(box):
    server = start_server(box, 1, udp="off", password_file=box.write("password", "sesame"))
    assert "a password is needed" in run_script(box, server, "PUT a 1\n", status=1)


@pytest.mark.parametrize("line", ["PUT;k;v", 'PUT "my key" v', "PUT k, v", "PUT colour,dark green", "EXIT\n\nPUT k v"])
def test_a_line_that_is_not_sent_is_exit_1(box, server, line):
    printed = run_script(box, server, f"PUT first 1\n{line}\n", status=1)
    assert "not sent: " in printed and "1 operation, 1 answered; lines refused: 1" in printed


def test_exit_ends_a_client_whose_pipe_stays_open(box, server):
    client = box.start(*client_words(box, "tcp", server.addresses["tcp"]), kind=Client)
    client.type("PUT a 1\nEXIT\n")
    assert client.wait() == 0


def test_an_input_that_cannot_be_read_is_exit_1(box, server):
    folder = os.open(box / ".", os.O_RDONLY)
    ended = box.run(*client_words(box, "tcp", server.addresses["tcp"]), stdin=folder, status=1)
    os.close(folder)
    assert "cannot read standard input: Is a directory" in ended.err


def test_the_rows_of_a_spreadsheet_store_their_cells(box, server):
    rows = ["PUT,a,1,,", ",,,,", '"PUT","b,c","2, 3","",""', '"GET","a","","",""', '"PUT"\t"d"\t"4\t""5"""\t""',
            '"PUT";"e";"6;7"', "EXIT,,,,"]
    run_script(box, server, "\r\n".join(rows), status=0)
    assert server.tell("GET a", "GET b,c") == ["VALUE 1", "VALUE 2, 3"]
    assert server.tell("GET d", "GET e") == ['VALUE 4\t"5"', "VALUE 6;7"]


@pytest.mark.parametrize("flags, count", [("--no-fill --gets 0 --ops 4", "ops"), ("--history history --ops 4", "ops"),
                                          ("--accepts 2 --seconds 0", "served"), ("--idle 2 --seconds 0", "served")])
def test_bench_without_any_success_is_exit_1_and_prints_its_results(box, flags, count):
    server = start_server(box, 1, udp="off", password_file=box.write("password", "sesame"))
    ended = box.quintet("bench", "--target", f"line://{server.addresses['tcp']}", "--clients", 1, "--timeout", "200ms",
                        *flags.split(), status=1)
    assert json.loads(ended.out)[count] == 0


def test_a_copy_is_exit_3_only_if_it_drops_flags_of_memcached(box):
    server = start_server(box, 1, resp=0, memcache=0)
    source, target = Side(server.ports["resp"], server), start_quintet(box)
    assert server.memcache("set plain 0 0 1", "a") == ["STORED"]
    source.client.mset(dict.fromkeys(range(200), "c"))
    copy(source, target)
    assert server.memcache("set packed 4294967295 3600 1", "b") == ["STORED"]
    for counts in "1 copied", "202 already there":
        copy(source, target, status=3, says=[counts, "not copied: memcached's flags of 1 key\n  db 0: packed\n"])
    assert target.client.get("packed") == b"b"


def test_a_copy_is_exit_3_if_the_source_cannot_tell_its_flags(box):
    source, target = start_quintet(box), start_quintet(box)
    source.client.set("k", "v")
    refusal = b"+OK\r\n-ERR unknown subcommand\r\n-EXECABORT\r\n"
    old = Proxy(box, source, lambda piece, seen: refusal if b"FLAGS" in piece else None)
    copy(old, target, status=3, says=["1 copied", "the source is too old to tell"])
