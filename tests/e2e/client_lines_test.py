"""A client that waits or ends has written all its lines, and needs no second thread for that."""
import os
import pathlib
import re
import resource
import signal
import socket
import subprocess

import pytest

from harness.logs import Log
from harness.terminal import PROTOCOLS, Client, client_words, start_client
from harness.waiting import TIMEOUT_S

each_client = pytest.mark.parametrize("protocol", PROTOCOLS)


@pytest.fixture
def phase():
    return 2


@pytest.fixture
def log(box):
    return Log(box / "client.log")


def sleeps_of_other_threads(client):
    tasks = [task for task in pathlib.Path(f"/proc/{client.pid}/task").iterdir() if int(task.name) != client.pid]
    return sum(int(re.search(r"^voluntary_ctxt_switches:\s*(\d+)", (task / "status").read_text(), re.MULTILINE)[1])
               for task in tasks)


@each_client
def test_a_printed_result_is_in_the_log_and_no_thread_was_woken_for_it(box, server, log, protocol):
    client = start_client(box, protocol, server.addresses[protocol], log=log.path)
    for done in range(1, 101):
        assert client.result_of("PUT k v").startswith("OK")
        assert log.count("event=request ") == log.count("event=answer ") == done
    assert sleeps_of_other_threads(client) < 50


@each_client
def test_a_client_that_waits_for_a_paused_server_has_logged_its_request(box, server, log, protocol):
    client = start_client(box, protocol, server.addresses[protocol], log=log.path, timeout="1h")
    client.result_of("PUT k v")
    server.pause()
    client.type("GET stalled\nGET next\n")
    log.shows("event=request .*key=stalled")
    client.kill()
    assert [request["key"] for request in log.events("request")] == ["k", "stalled"], "one request at a time"


def test_from_a_file_the_earlier_answer_is_printed_and_logged_before_a_request_leaves(box, log):
    server = box.keep(socket.socket(type=socket.SOCK_DGRAM))
    server.bind(("127.0.0.1", 0))
    server.settimeout(TIMEOUT_S)
    with box.write("script", "PUT k v\nGET stalled\n").open() as script:
        client = box.start(*client_words(box, "udp", *server.getsockname(), log=log.path), kind=Client, stdin=script)
    request, sender = server.recvfrom(200)
    server.sendto(request.split()[0] + b" OK\n", sender)
    while b"stalled" not in server.recv(200):
        pass  # a slow machine repeats the PUT
    assert "PUT k v -> OK" in client.out.text
    assert (log.count("event=request "), log.count("event=answer ")) == (2, 1)


def test_a_client_that_waits_for_the_reader_of_its_output_has_logged_the_answer(box, server, log):
    assert server.ask("PUT k " + "v" * 500_000) == "OK"
    with box.write("script", "GET k\nGET next\n").open() as script:
        box.start(*client_words(box, "tcp", server.addresses["tcp"], log=log.path), stdin=script,
                  stdout=subprocess.PIPE)
    log.shows("event=answer .*value_bytes=500000")


@each_client
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_after_a_signal_in_an_endless_script_each_operation_is_printed_and_logged(box, server, log, protocol, number):
    script = box.start("yes", "PUT k v", stdout=subprocess.PIPE)
    client = box.start(*client_words(box, protocol, server.addresses[protocol], log=log.path), kind=Client,
                       stdin=script.popen.stdout)
    client.out.shows(" -> OK")
    assert client.stop(number) == 1
    [stop] = log.events("stop")
    assert int(stop["operations"]) == client.out.count(" -> ") == log.count("event=request ")
    assert int(stop["answered"]) == log.count("event=answer ")


def test_a_client_does_not_wait_for_the_reader_of_its_log(box, server, log):
    os.mkfifo(log.path)
    box.keep(open(os.open(log.path, os.O_RDONLY | os.O_NONBLOCK), "rb"))
    client = start_client(box, "tcp", server.addresses["tcp"], log=log.path)
    client.type("PUT k v\n" * 1000 + "GET last\n")
    client.out.shows("GET last -> NOT_FOUND")


def test_a_client_outlives_a_log_that_is_too_large(box, server, log):
    limit = 1 << 20
    box.write(log.path, "\n" * limit)
    done = box.run(*client_words(box, "tcp", server.addresses["tcp"], log=log.path), input="PUT k v\n",
                   preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (limit, limit)))
    assert "PUT k v -> OK" in done.out and "File too large" in done.err
