"""`quintet compare` on real servers whose keys are also changed by other clients, or expire."""
import json
import re
import signal
import socket

import pytest

from harness.logs import Log
from harness.server import start_server
from harness.waiting import TIMEOUT_S, eventually

NO, CANNOT_TELL = 1, 2
PHASES = [1, *(pytest.param(phase, marks=pytest.mark.ci) for phase in (2, 3, 4, 5))]
LAST_WORDS = {"resp": "QUIT", "memcache": "quit", "tcp": "EXIT"}


def start(box, phase, *flags):
    return start_server(box, phase, "--resp", 0, "--memcache", 0, *flags, log=None, data=None)


def ours(box, server, line, door="tcp"):
    return box.run(box.program(f"{door}_client"), server.addresses[door], "--no-demo", "--timeout", f"{TIMEOUT_S}s",
                   input=line + "\n").out


def theirs(server, door, *lines):
    with socket.create_connection((server.host(door), server.ports[door]), TIMEOUT_S) as connection:
        connection.sendall("\r\n".join([*lines, LAST_WORDS[door], ""]).encode())
        with connection.makefile("rb") as answers:
            assert b"ERR" not in answers.read()


def short_set(key):
    return f"*3\r\n$3\r\nSET\r\n${len(key)}\r\n{key}\r\n$3\r\nred"


def verdict_of(box):
    box.quintet("compare", "logs", "--html", "report.html")
    [run] = json.loads(re.search(r'id="data">(.*?)</script>', (box / "report.html").read_text(), re.S)[1])["runs"]
    return run["verdict"], run["why"]


def log_of(box):
    [path] = box.folder.glob("logs/*/server-1.log")
    return Log(path)


@pytest.mark.parametrize("phase", PHASES)
def test_a_change_by_another_client_is_never_blamed_on_the_server_whatever_its_protocol(box, phase):
    server = start(box, phase, *(("--threads", 1) if phase == 1 else ()))
    for key, door, *lines in [
            ("a", "resp", "DEL z a"), ("b", "resp", short_set("b")), ("c", "resp", "FLUSHALL"),
            ("d", "resp", "EVAL \"redis.call('del', 'd')\" 0"), ("e", "resp", "PEXPIRE e 20"),
            ("f", "resp", "SELECT 1", "MULTI", "SELECT 0", "RENAME f z", "EXEC"),
            ("g", "memcache", "delete g"), ("h", "memcache", "set h 0 0 3", "red"), ("i", "memcache", "flush_all"),
            ("j", "tcp", "DELETE j"), ("k", "tcp", "PUTFOR 20 k blue"), ("l", "tcp", "MULTI", "DELETE l", "EXEC"),
            ("m", "resp", *["SET z 1"] * 100, "DEL m")]:
        ours(box, server, f"PUT {key} blue")
        theirs(server, door, *lines)
        eventually(lambda key=key: "blue" not in ours(box, server, f"GET {key}"))
    server.stop(signal.SIGINT)
    verdict, why = verdict_of(box)
    assert verdict == CANNOT_TELL and "may have" in why, why


@pytest.mark.parametrize("door", ["tcp", "rpc"])
def test_the_expiry_of_our_own_clients_value_is_not_blamed_on_the_server(box, door):
    server = start(box, 2)
    ours(box, server, "PUTFOR 20 a blue", door)
    eventually(lambda: "NOT_FOUND" in ours(box, server, "GET a"))
    server.stop(signal.SIGINT)
    assert verdict_of(box) == (CANNOT_TELL, '"a" was written with a lifetime, and may have expired')


def test_unrelated_requests_of_other_clients_do_not_excuse_a_lost_write(box):
    server = start(box, 1)
    theirs(server, "resp", "FLUSHALL")
    ours(box, server, "PUTFOR 3600000 a blue")
    theirs(server, "resp", "GET a", "DEL b", "SET a red", "MULTI", "DEL a", "DISCARD", "SELECT 1", "DEL a")
    theirs(server, "memcache", "get a", "delete last")
    log_of(box).shows("key=last")
    server.kill()
    server = start(box, 1)
    ours(box, server, "GET a")
    theirs(server, "resp", "DEL a")
    server.stop(signal.SIGINT)
    verdict, why = verdict_of(box)
    assert verdict == NO and "A lost write" in why, why


@pytest.mark.ci
def test_a_burst_of_redis_writes_logs_few_lines_and_later_writes_log_their_keys_again(box):
    server = start(box, 1, "--threads", 1)
    theirs(server, "resp", *["SET z 1"] * 1000)
    log = log_of(box)
    span = log.shows(r"event=dialect_write (span=\d+) verb=update$")[1]
    log.shows(f"event=dialect_done {span}$")
    theirs(server, "resp", "DEL later")
    log.shows("verb=delete key=later")
    assert log.count("event=dialect_write") == 64 + 2
