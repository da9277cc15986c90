"""A server tells systemd of its start, through NOTIFY_SOCKET. Here the test listens in systemd's place."""
import select
import socket

import pytest

from harness.held_file import held
from harness.server import Server, server_words, start_server
from harness.waiting import TIMEOUT_S


class Listener(socket.socket):
    def __init__(self, name):
        super().__init__(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.bind("\0" + name)
        self.settimeout(TIMEOUT_S)
        self.env = {"NOTIFY_SOCKET": "@" + name}

    def next_status(self):
        ready, status = self.recv(4096).decode().split("\nSTATUS=")
        assert ready == "READY=1"
        return status


@pytest.fixture
def systemd(box):
    return box.keep(Listener(box.root.name))


@pytest.fixture
def segment(box):
    """Of a replica of phase 5 that has stopped."""
    assert start_server(box, 5).stop() == 0
    return min((box / "data").glob("segment-*"))


@pytest.mark.parametrize("phase", [1, 2, 3, 4, 5])
def test_a_server_reports_its_ready_line(box, systemd, phase):
    server = start_server(box, phase, env=systemd.env)
    while (status := systemd.next_status()) != server.ready:
        assert phase >= 3 and "loading" in status


def test_a_server_warns_and_serves_if_nobody_listens(box):
    server = start_server(box, 1, env={"NOTIFY_SOCKET": "/nowhere"})
    server.err.shows("cannot report the start to NOTIFY_SOCKET /nowhere: No such file")
    assert server.ask("PUT k v") == "OK"


@pytest.mark.ci
def test_a_replica_reports_its_start_during_a_long_replay(box, systemd, segment):
    with held(segment):
        server = box.start(*server_words(box, 5), kind=Server, env=systemd.env)
        assert "loading" in systemd.next_status()
    assert systemd.next_status() == server.wait_until_ready().ready


def test_a_replica_refuses_wrong_ports_and_files_before_its_replay(box, systemd, segment):
    port = box.free_port()
    with held(segment):
        for flags, reason in [({"resp": "0.0.0.0:0"}, "is for other machines too"),
                              ({"tcp": port, "resp": port}, "in use"),
                              ({"cluster_secret": "missing"}, "missing")]:
            assert reason in box.run(*server_words(box, 5, **flags), env=systemd.env, status=1).complaint()
    assert not select.select([systemd], [], [], 0)[0]
