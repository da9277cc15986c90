"""Every log line arrives whole, wherever it goes."""
import concurrent.futures
import contextlib
import os
import pathlib
import re
import resource
import signal

from processes import ask, eventually, fill, output_of_kind, port_of, server, start
from replicas_by_hand import TIMEOUT_S, run_tests, test

LINE = re.compile(r'\d{4}-\d\d-\d\dT[\d:.]{15}Z (info|warn)( \w+=("[^"]*"|[^ "=]*))+')
REQUESTS = 300
LONG_PUT = f"PUT {'k' * 200} 1"
LINES_A_CONNECTION = 2 * REQUESTS + 2  # with `connected` and `closed`
LINES_A_SERVER = 3  # `started`, `listening`, `stopped`


def whole_lines(text):
    assert text.endswith("\n"), text[-200:]
    lines = [line for line in text.splitlines() if not line.startswith("ready ")]
    for line in lines:
        assert LINE.fullmatch(line), line[:300]
    return lines


def read_to_end(reading):
    text = b""
    with contextlib.suppress(OSError):  # so ends a terminal
        while more := reading.read(1000):
            text += more
    return text.decode()


def share(cluster, kind, blocking):
    with output_of_kind(kind) as (reading, writing):
        os.set_blocking(writing.fileno(), blocking)
        servers = [start(cluster, server(cluster), stderr=writing) for _ in range(3)]
        writing.close()
        for process in servers:  # so that all three wait for room
            ask(port_of(process), [LONG_PUT] * REQUESTS)
        for process in servers:
            process.terminate()
        lines = whole_lines(read_to_end(reading))
    assert sum("event=request " in line for line in lines) == 3 * REQUESTS
    assert sum(line.endswith("event=stopped") for line in lines) == 3


@test(1)
def servers_share_a_pipe(cluster):
    share(cluster, "pipe", blocking=True)
    share(cluster, "pipe", blocking=False)


@test(1)
def servers_share_a_socket(cluster):
    share(cluster, "socket", blocking=False)


@test(1)
def servers_share_a_terminal(cluster):
    share(cluster, "terminal", blocking=True)
    share(cluster, "terminal", blocking=False)


@test(1)
def servers_share_a_file_that_each_got_from_its_shell(cluster):
    path = pathlib.Path(cluster.folder, "shared")
    with open(path, "wb") as one, open(path, "wb") as other:
        servers = [start(cluster, server(cluster), stderr=file) for file in (one, other)]
    for process in servers:
        port_of(process)
        process.terminate()
        process.wait(TIMEOUT_S)
    assert sum(line.endswith("event=stopped") for line in whole_lines(path.read_text())) == 2


@test(1)
def dev_stdout_may_be_a_socket(cluster):
    with output_of_kind("socket") as (reading, writing):
        process = start(cluster, server(cluster, log="/dev/stdout"), stdout=writing)
        writing.close()
        first = reading.readline().decode()
        process.terminate()
        assert whole_lines(first + read_to_end(reading))[-1].endswith("event=stopped")


@test(1)
def the_ready_line_waits_for_room_in_a_pipe_that_does_not_block(cluster):
    with output_of_kind("pipe") as (reading, writing):
        os.set_blocking(writing.fileno(), False)
        fill(writing.fileno())
        process = start(cluster, server(cluster), stdout=writing)
        writing.close()
        assert any(b"event=listening" in line for line in process.stderr)
        assert any(line.startswith(b"ready ") for line in reading)


@test(1)
def a_disk_that_is_full_for_a_while_cuts_no_line(cluster):
    log = pathlib.Path(cluster.folder, "log")
    process = start(cluster, server(cluster, log="log"))
    port = port_of(process)
    _, most = resource.prlimit(process.pid, resource.RLIMIT_FSIZE)
    resource.prlimit(process.pid, resource.RLIMIT_FSIZE, (700, most))
    ask(port, [LONG_PUT] * REQUESTS)
    assert b"lines are dropped and counted" in process.stderr.readline()
    resource.prlimit(process.pid, resource.RLIMIT_FSIZE, (most, most))
    process.terminate()
    process.wait(TIMEOUT_S)
    lines = whole_lines(log.read_text())
    counts = [int(count) for count in re.findall(r"dropped_lines count=(\d+)", log.read_text())]
    assert len(lines) - len(counts) + sum(counts) == LINES_A_CONNECTION + LINES_A_SERVER


@test(1)
def rotation_under_load_loses_no_line(cluster):
    log = pathlib.Path(cluster.folder, "log")
    process = start(cluster, server(cluster, log="log"))
    port = port_of(process)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for turn in range(3):
            load = pool.submit(ask, port, ["PUT a 1"] * REQUESTS)
            log.rename(f"{log}.{turn}")
            process.send_signal(signal.SIGHUP)
            eventually(log.exists)
            load.result()
    process.terminate()
    process.wait(TIMEOUT_S)
    texts = [path.read_text() for path in log.parent.glob("log*")]
    lines = sum(len(whole_lines(text)) for text in texts if text)
    assert lines == 3 * LINES_A_CONNECTION + LINES_A_SERVER


run_tests()
