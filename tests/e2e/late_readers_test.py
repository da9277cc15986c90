"""Clients that send a whole pipeline before they read. tests/oracles compares their answers with Redis's."""
import concurrent.futures
import contextlib
import itertools
import resource
import signal
import socket
import time

import pytest

from harness import resp, rpc
from harness.certificates import make_certificate
from harness.process import memory_kib
from harness.memory import under_address_limit
from harness.server import start_server
from harness.waiting import eventually

MIB = 1 << 20
PAGE = b"x" * 100_000
BLOCKING = b"PUT page %b\n" % PAGE + b"GET page\n" * 200  # no kernel takes these answers
BLOCKED = b"OK\n" + b"VALUE %b\n" % PAGE * 200


def pipeline_of(mib):
    """Requests of nearly this size, and their answers."""
    values = [b"%06d" % number + PAGE for number in range(mib * MIB // (len(PAGE) + 20))]
    return (b"".join(b"PUT k %b\nGET k\n" % value for value in values),
            b"".join(b"OK\nVALUE %b\n" % value for value in values))


def blocked_client(box, server):
    link = box.keep(server.connect("tcp"))
    link.sendall(BLOCKING)
    return link


def ends_with_answers(link, answers):
    with link.makefile("rb") as stream:
        return stream.read() == answers


def send_until_closed(link, request):
    with pytest.raises(ConnectionError):
        for _ in range(100):
            link.sendall(request * (MIB // len(request)))


def send_until_blocked(link, requests):
    """Returns the rest of the requests."""
    timeout, rest = link.gettimeout(), memoryview(requests)
    link.settimeout(0.2)
    with contextlib.suppress(TimeoutError):
        while rest:
            rest = rest[link.send(rest[:MIB]):]
    link.settimeout(timeout)
    return rest


def finishes(link, requests, answers):
    link.sendall(requests)
    link.sendall(b"EXIT\n")
    return ends_with_answers(link, BLOCKED + answers)


@pytest.mark.parametrize("phase, has_tls", [(1, False), *(
    pytest.param(*each, marks=pytest.mark.ci) for each in [(1, True), (2, False), (3, False), (4, False), (5, True)])])
def test_a_line_client_sends_64_mib_and_half_closes_before_it_reads(box, phase, has_tls):
    certificate = make_certificate(box)
    tls = certificate.context() if has_tls else None
    server = start_server(box, phase, udp="off", **certificate.flags if has_tls else {})
    server.comes_to_answer("PUT k 1", "OK$", tls=tls)
    requests, answers = pipeline_of(64)
    link = box.keep(server.connect("tcp", tls=tls))
    link.sendall(requests)
    socket.socket.shutdown(link, socket.SHUT_WR)  # an SSLSocket's own shutdown() would stop decrypting
    assert ends_with_answers(link, answers)


def test_waiting_requests_are_executed_only_when_the_client_reads(box):
    server = start_server(box, 1)
    link = blocked_client(box, server)
    requests, answers = pipeline_of(20)
    link.sendall(requests + b"EXIT\n" + requests)
    server.comes_to_answer("GET k", "NOT_FOUND$")
    assert ends_with_answers(link, BLOCKED + answers)


def test_a_stop_answers_the_waiting_requests(box):
    server = start_server(box, 1, http=0, drain_timeout="60s")
    link = blocked_client(box, server)
    requests, answers = pipeline_of(5)
    link.sendall(requests)
    eventually(lambda: server.metrics()["received_bytes_total"] == len(BLOCKING + requests))
    witness = box.keep(server.connect("tcp"))
    server.signal(signal.SIGTERM)
    with contextlib.suppress(ConnectionResetError):
        witness.recv(1)
    assert ends_with_answers(link, BLOCKED + answers)


@pytest.mark.ci
@pytest.mark.parametrize("shared, limit", [("256MiB", "64 MiB for one connection"), ("1MiB", "--read-ahead-max"),
                                           (0, "--read-ahead-max")])
def test_a_warning_names_the_limit_that_has_stopped_a_client(box, shared, limit):
    server = start_server(box, 1, read_ahead_max=shared, write_timeout="1s")
    send_until_closed(blocked_client(box, server), b"PING\n")
    server.stop()
    [warning] = [line for line in server.log.text.splitlines() if "event=read_ahead_full" in line]
    assert " warn " in warning and limit in warning


def test_a_client_goes_on_when_another_has_freed_the_shared_memory(box):
    server = start_server(box, 1, http=0, threads=2, read_ahead_max="24MiB")
    requests, answers = pipeline_of(23)
    first, second = blocked_client(box, server), blocked_client(box, server)
    first.sendall(requests)
    eventually(lambda: server.metrics()["received_bytes_total"] > len(requests))
    rest = send_until_blocked(second, requests)
    assert rest
    first.close()
    assert finishes(second, rest, answers)


@pytest.mark.parametrize("phase, shared", [(1, "24MiB"), *(
    pytest.param(*each, marks=pytest.mark.ci) for each in [(1, "80MiB"), (5, "24MiB")])])
def test_workers_whose_pipelines_exceed_the_budget_together_all_finish(box, phase, shared):
    server = start_server(box, phase, read_ahead_max=shared, threads=2 if phase == 1 else None)
    server.comes_to_answer("PUT k 1", "OK$")
    requests, answers = b"PUT k %b\n" % PAGE * 200, b"OK\n" * 200
    links = [blocked_client(box, server) for _ in range(8)]
    with concurrent.futures.ThreadPoolExecutor(len(links)) as pool:
        assert all(pool.map(lambda link: finishes(link, requests, answers), links))


def test_one_thread_may_send_on_several_connections_before_it_reads(box):
    server = start_server(box, 1, http=0, read_ahead_max="64MiB")
    links = [blocked_client(box, server) for _ in range(3)]
    for link in links:
        link.sendall(b"PUT k %b\n" % PAGE)
    eventually(lambda: server.metrics()["received_bytes_total"] == 3 * len(BLOCKING + b"PUT k %b\n" % PAGE))
    assert all(finishes(link, b"", b"OK\n") for link in links)


@pytest.mark.ci
def test_a_client_that_waits_for_space_outlasts_the_timeouts_of_others(box):
    server = start_server(box, 1, threads=2, read_ahead_max="24MiB", write_timeout="2s")
    requests, answers = pipeline_of(20)
    for _ in range(2):
        send_until_blocked(blocked_client(box, server), requests * 2)
    assert finishes(blocked_client(box, server), requests, answers)


@pytest.mark.ci
def test_a_client_waits_for_space_as_long_as_another_reads(box):
    server = start_server(box, 1, threads=2, read_ahead_max="8MiB", write_timeout="2s")
    reader = blocked_client(box, server)
    send_until_blocked(reader, b"GET page\n" * 4 * MIB)
    waiter, requests = blocked_client(box, server), b"PUT k %b\n" % PAGE * 70
    rest = send_until_blocked(waiter, requests)
    for timeouts in 1, 2:  # so much time passes
        blocked_client(box, server)
        eventually(lambda: reader.recv(MIB) and server.log.text.count("deadline_progress"), timeouts.__le__)
    reader.close()
    assert finishes(waiter, rest, b"OK\n" * 70)


@pytest.mark.parametrize("phase, limit_mib, flags, expected_mib", [
    (1, 4096, {"threads": 2}, 256),
    (1, 316, {"threads": 2}, 100),
    (1, 316, {"threads": 2, "memory_max": "150MiB"}, 30),
    (1, 336, {"threads": 2, "memory_max": "1GiB"}, 10),
    (1, 316, {"threads": 2, "read_ahead_max": "256MiB"}, 256),
    (2, 348, {"threads": 2}, 100),
    (5, 712, {}, 200)])
def test_only_the_default_of_the_budget_follows_the_memory_that_is_left(box, phase, limit_mib, flags, expected_mib):
    server = start_server(box, phase, wrapper=under_address_limit(limit_mib), **flags)
    assert int(server.log.shows(r"event=listening .*read_ahead_max=(\d+)")[1]) == expected_mib * MIB


def test_a_budget_beyond_the_memory_does_not_end_the_server(box):
    server = start_server(box, 1, wrapper=under_address_limit(170), threads=2, read_ahead_max="1GiB")
    requests, answers = pipeline_of(50)
    first, *others = [blocked_client(box, server) for _ in range(4)]
    first.sendall(requests)
    assert any([send_until_blocked(link, requests) for link in others])
    assert server.tell("PUT long " + "x" * MIB) == ["OK"]
    assert finishes(first, b"", answers)


@pytest.mark.ci
def test_receiving_counts_as_progress(box):
    server = start_server(box, 1, http=0, write_timeout="1s")
    sender, pings = blocked_client(box, server), []
    for timeouts in 1, 2:  # so much time passes
        blocked_client(box, server)
        eventually(lambda: pings.append(sender.sendall(b"PING\n")) or server.log.text.count("deadline_progress"),
                   timeouts.__le__)
    sender.sendall(b"EXIT\n")
    assert ends_with_answers(sender, BLOCKED + b"OK\n" * len(pings))


def test_nothing_is_read_ahead_before_the_password(box):
    box.write("password", "a long secret\n").chmod(0o600)
    server = start_server(box, 1, http=0, resp=0, password_file="password", write_timeout="100ms")
    send_until_closed(box.keep(server.connect("resp")), resp.encode("GET", "k"))
    assert server.metrics()["received_bytes_total"] < 20 * MIB


@pytest.mark.ci
def test_a_thousand_clients_that_never_read_share_one_budget(box):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    server = start_server(box, 1, http=0, threads=2, log_level="warn", read_ahead_max="32MiB", output_max="4KiB")
    server.comes_to_answer("PUT k " + "x" * 4000, "OK$")
    links = [box.keep(socket.socket()) for _ in range(1000)]
    for link in links:
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1000)  # so the kernel's buffers stay small
        link.connect(("127.0.0.1", server.ports["tcp"]))
    for _ in range(10):
        for link in links:
            with contextlib.suppress(BlockingIOError):
                link.send(b"GET k\n" * 10_000, socket.MSG_DONTWAIT)
        server.comes_to_answer("PUT other 1", "OK$")
    eventually(lambda: server.metrics()["received_bytes_total"] > 32 * MIB)
    own_buffers_kib = 64 + 16  # one recv(), and its answers
    assert memory_kib(server.pid) < (32 + 16) * 1024 + len(links) * own_buffers_kib


@pytest.mark.ci
def test_idle_loops_free_the_buffers_of_long_answers(box):
    server = start_server(box, 1, resp=0, threads=8)
    for _ in range(8):
        client = box.keep(server.resp())
        client.ask("SET", "page", PAGE)
        assert len(client.ask("MGET", *["page"] * 150).content) == 150
    eventually(lambda: memory_kib(server.pid), lambda kib: kib < 30_000)


LONG = b"x" * 1_000_000


def replica_with_long_value(box, phase):
    """It has 512 MiB of memory."""
    server = start_server(box, phase, wrapper=under_address_limit(512), log_level="warn")
    server.comes_to_answer("PUT short 1", "OK$")
    assert server.tell("PUT long " + LONG.decode()) == ["OK"]
    return server


@pytest.mark.parametrize("phase", [5, *(pytest.param(each, marks=pytest.mark.ci) for each in (3, 4))])
def test_line_clients_whose_answers_become_long_do_not_end_a_replica(box, phase):
    server = replica_with_long_value(box, phase)
    links = [box.keep(server.connect("tcp")) for _ in range(3)]
    streams = [box.keep(link.makefile("rb")) for link in links]
    for link, stream in zip(links, streams):
        link.sendall(b"GET short\n" * 1000)  # after short answers, a connection may have many open reads
        assert stream.read(8000) == b"VALUE 1\n" * 1000
    for link in links:
        link.sendall(b"GET long\n" * 260)
    assert all(stream.readline() == b"VALUE %b\n" % LONG for stream in streams)
    assert all(streams[0].readline() == b"VALUE %b\n" % LONG for _ in range(259))


def read_long(number):
    kv_get = 16
    return rpc.frame(rpc.REQUEST, b"\4long", kv_get, number)


@pytest.mark.parametrize("phase, clients, calls", [(5, 1, 600), *(
    pytest.param(*each, marks=pytest.mark.ci) for each in [(3, 1, 600), (4, 1, 600), (5, 24, 40)])])
def test_rpc_clients_that_read_late_get_all_long_answers_of_a_replica(box, phase, clients, calls):
    server = replica_with_long_value(box, phase)
    links = [box.keep(server.connect("rpc")) for _ in range(clients)]
    began = time.monotonic()
    for link in links:
        link.sendall(rpc.frame(rpc.HELLO, bytes(5)) + b"".join(read_long(1 + each) for each in range(calls)))
    eventually(lambda: server.tell("GET short") == ["VALUE 1"])
    for link in links:
        with link.makefile("rb") as stream:
            numbers = itertools.count(1 + calls)
            for _ in range(calls):
                while LONG not in (body := rpc.read_frame(stream, rpc.ANSWER).body):
                    # A busy machine can't copy all values in the 4 s that a read may wait: docs/operations/ailing.md.
                    assert body.endswith(b"too busy with other reads") and time.monotonic() - began > 3.5, body[:200]
                    link.sendall(read_long(next(numbers)))
    assert memory_kib(server.pid, "VmHWM") < 160 * 1024  # a connection that is done keeps no long buffer
