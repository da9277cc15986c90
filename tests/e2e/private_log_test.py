"""Other users can't read the log of a server that has a password or TLS, at any time of the log's life.
They can't read a client's log either, or a page that quotes it.

security_table_test.py has the mode at the start, for each server and each setting.
"""
import os
import signal
import subprocess

import pytest

from harness.cluster import Cluster
from harness.logs import Log
from harness.needs import needs
from harness.server import start_server
from harness.terminal import client_words
from harness.waiting import eventually


def with_umask(umask="022"):
    return ["sh", "-c", f'umask {umask} && exec "$@"', "sh"]


def mode_of(path):
    return eventually(lambda: path.stat().st_mode & 0o777, despite=FileNotFoundError)


def start(box, phase=1, wrapper=None, **flags):
    return start_server(box, phase, udp="off", password_file=box.write("password", "sesame"),
                        wrapper=wrapper or with_umask(), **flags)


@pytest.mark.parametrize("phase", [1, 2, 5])
def test_the_log_after_a_rotation_is_hidden_too(box, phase):
    server = start(box, phase)
    server.log.path.rename(box / "first.log")
    server.signal(signal.SIGHUP)
    assert mode_of(server.log.path) == mode_of(box / "first.log") == 0o640


def test_a_log_that_somebody_else_has_created_is_hidden_before_it_gets_a_line(box):
    log = box.write("server.log", "from a start without the password\n", mode=0o664)
    server = start(box)
    assert mode_of(log) == 0o660
    log.rename(box / "first.log")
    box.write("server.log", "", mode=0o644)  # as logrotate's `create`
    server.signal(signal.SIGHUP)
    eventually(lambda: server.tell("AUTH sesame", "GET key") and server.log.text)
    assert mode_of(log) == 0o640


def test_the_umask_still_keeps_the_group_out(box):
    assert mode_of(start(box, wrapper=with_umask("077")).log.path) == 0o600


def test_a_device_and_standard_error_keep_their_mode(box):
    pipe = box / "pipe"
    os.mkfifo(pipe)
    pipe.chmod(0o666)
    box.keep(open(os.open(pipe, os.O_RDONLY | os.O_NONBLOCK), "rb"))
    start(box, log="pipe")
    box.write("errors", "", mode=0o644)
    start(box, log="-", wrapper=["sh", "-c", 'exec "$@" 2>>errors', "sh"])
    assert (mode_of(pipe), mode_of(box / "errors")) == (0o666, 0o644)


def test_a_server_warns_if_it_cannot_hide_the_log_of_another_user(box):
    needs("setpriv")
    if os.geteuid() != 0:
        pytest.skip("only root can give a file away")
    os.chown(box.write("server.log", "", mode=0o666), 65534, 65534)
    server = start(box, wrapper=["setpriv", "--bounding-set=-fowner", "--inh-caps=-fowner"])
    server.err.shows("cannot hide server.log from other users: Operation not permitted")
    server.log.shows("event=listening")


def test_the_log_of_a_node_is_hidden_after_a_reload(box):
    box.write("password", "sesame")
    user = box.start(box.program("node_user"), "open", "wait", "reload", "wait", stdin=subprocess.PIPE, umask=0o022,
                     env={"NODE_FLAGS": "--sync never --log node.log --password-file password"})
    user.out.shows("waiting")
    (box / "node.log").rename(box / "first.log")
    user.type("\n")
    assert mode_of(box / "node.log") == mode_of(box / "first.log") == 0o640


def test_the_logs_of_a_local_cluster_are_hidden_after_a_rotation(box):
    cluster = Cluster(box, 5, replicas=2, sync="never", password_file=box.write("password", "sesame"),
                      wrapper=with_umask())
    for node in cluster.values():
        node.log.path.unlink()
    cluster.process.signal(signal.SIGHUP)
    assert [mode_of(node.log.path) for node in cluster.values()] == [0o640, 0o640]


@pytest.mark.parametrize("phase", [2, 5])
def test_the_level_warn_keeps_keys_and_values_out_of_the_log(box, phase):
    server = start_server(box, phase, resp=0, memcache=0, log_level="warn")
    server.comes_to_answer("PUT cookie treasure", "OK$")
    server.tell("GET cookie", "CAS cookie treasure", "cookie treasure")
    server.call("SET", "cookie", "treasure")
    server.call("cookie", "treasure")
    server.memcache("set cookie 0 0 8", "treasure", "cookie treasure")
    assert server.stop() == 0
    assert "cookie" not in server.log.text and "treasure" not in server.log.text


def log_a_value(box):
    """Returns the ID of the operation, which is in logs/."""
    server = start_server(box, 1, log="logs/server-1.log")
    box.run(*client_words(box, "tcp", server.addresses["tcp"], log="logs/client.log"), input="PUT card 4711\n")
    assert server.stop() == 0
    return Log(box / "logs/client.log").events("request")[0]["op"]


def test_a_client_hides_a_log_that_exists_already(box):
    log = box.write("logs/client.log", "", mode=0o664)
    log_a_value(box)
    assert mode_of(log) == 0o600


@pytest.mark.parametrize("exists", [False, True])
@pytest.mark.parametrize("tool", ["compare", "trace"])
def test_only_its_owner_can_read_a_page_that_quotes_logs(box, tool, exists):
    op = log_a_value(box)
    if exists:
        box.write("page.html", "an older and longer page\n" * 100_000, mode=0o666)
    box.quintet(tool, "logs", *["--op", op] * (tool == "trace"), "--html", "page.html", umask=0o022)
    assert mode_of(box / "page.html") == 0o600
    assert "older and longer" not in (box / "page.html").read_text()


def test_a_page_can_go_into_a_pipe_which_keeps_its_mode(box):
    op = log_a_value(box)
    os.mkfifo(box / "pipe")
    (box / "pipe").chmod(0o666)
    reader = box.start("cat", "pipe")
    box.quintet("trace", "logs", "--op", op, "--html", "pipe")
    assert op in reader.finish().out and mode_of(box / "pipe") == 0o666
