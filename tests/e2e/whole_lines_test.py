"""Every log line arrives whole: in shared pipes, sockets, terminals and files, on a full disk, and in a rotation."""
import os
import re
import resource
import signal
import subprocess

import pytest

from harness.outputs import chunks_of, clog, output_of_kind
from harness.server import server_words, start_listening, start_server
from harness.waiting import eventually

LINE = re.compile(r'\d{4}-\d\d-\d\dT[\d:.]{15}Z (info|warn)( \w+=("[^"]*"|[^ "=]*))+')
REQUESTS = 300
LONG_PUTS = [f"PUT {'k' * 200} 1"] * REQUESTS
LINES_A_CONNECTION = 2 * REQUESTS + 2  # with `connected` and `closed`
LINES_A_SERVER = 3  # `started`, `listening`, `stopped`


def words(box, log="-"):
    return server_words(box, 1, udp="off", threads=2, log=log)


def read_answers(talk):
    assert [talk.read() for _ in range(REQUESTS)] == ["OK"] * REQUESTS


def put_long_keys(server):
    with server.talk() as talk:
        talk.send(*LONG_PUTS)
        read_answers(talk)


def whole_lines(text):
    assert text.endswith("\n"), text[-200:]
    lines = [line for line in text.splitlines() if not line.startswith("ready ")]
    for line in lines:
        assert LINE.fullmatch(line), line[:300]
    return lines


def read_to_end(reading):
    """In small chunks, so that the writers find little room."""
    return b"".join(chunks_of(reading.fileno(), 1000)).decode()


@pytest.mark.parametrize("kind, blocking", [("pipe", True), ("pipe", False), ("socket", False), ("terminal", True),
                                            ("terminal", False)])
def test_servers_share_an_output(box, kind, blocking):
    with output_of_kind(kind) as (reading, writing):
        os.set_blocking(writing.fileno(), blocking)
        servers = [start_listening(box, *words(box), stderr=writing) for _ in range(3)]
        writing.close()
        for server in servers:  # so that all three wait for room
            put_long_keys(server)
        for server in servers:
            server.signal(signal.SIGTERM)
        lines = whole_lines(read_to_end(reading))
    assert sum("event=request " in line for line in lines) == 3 * REQUESTS
    assert sum(line.endswith("event=stopped") for line in lines) == 3


def test_servers_share_a_file_that_each_got_from_its_shell(box):
    path = box / "shared.log"
    with open(path, "wb") as one, open(path, "wb") as other:
        servers = [start_listening(box, *words(box), stderr=file) for file in (one, other)]
    for server in servers:
        server.stop()
    assert sum(line.endswith("event=stopped") for line in whole_lines(path.read_text())) == 2


def test_dev_stdout_may_be_a_socket(box):
    with output_of_kind("socket") as (reading, writing):
        server = box.start(*words(box, log="/dev/stdout"), stdout=writing)
        writing.close()
        first = reading.readline().decode()
        server.signal(signal.SIGTERM)
        assert whole_lines(first + read_to_end(reading))[-1].endswith("event=stopped")


def test_the_ready_line_waits_for_room_in_a_pipe_that_does_not_block(box):
    with output_of_kind("pipe") as (reading, writing):
        os.set_blocking(writing.fileno(), False)
        clog(writing)
        server = box.start(*words(box), stdout=writing)
        writing.close()
        server.err.shows("event=listening")
        assert any(line.startswith(b"ready ") for line in reading)


def test_a_disk_that_is_full_for_a_while_cuts_no_line(box):
    server = start_listening(box, *words(box, log="server.log"), stderr=subprocess.PIPE)  # a pipe has no size limit
    _, most = resource.prlimit(server.pid, resource.RLIMIT_FSIZE)
    resource.prlimit(server.pid, resource.RLIMIT_FSIZE, (700, most))
    put_long_keys(server)
    assert b"lines are dropped and counted" in server.popen.stderr.readline()
    resource.prlimit(server.pid, resource.RLIMIT_FSIZE, (most, most))
    server.stop()
    text = (box / "server.log").read_text()
    counts = [int(count) for count in re.findall(r"dropped_lines count=(\d+)", text)]
    assert len(whole_lines(text)) - len(counts) + sum(counts) == LINES_A_CONNECTION + LINES_A_SERVER


def test_rotation_under_load_loses_no_line(box):
    server = start_server(box, 1, udp="off", threads=2)
    log = server.log.path
    for turn in range(3):
        with server.talk() as talk:
            talk.send(*["PUT a 1"] * REQUESTS)
            log.rename(f"{log}.{turn}")
            server.signal(signal.SIGHUP)
            eventually(log.exists)
            read_answers(talk)
    server.stop()
    texts = [path.read_text() for path in box.folder.glob("server.log*")]
    assert sum(len(whole_lines(text)) for text in texts if text) == 3 * LINES_A_CONNECTION + LINES_A_SERVER
