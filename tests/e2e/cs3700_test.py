"""cs3700_replica as a process, with a router in place of the course's simulator."""
import socket

from harness.programs import ROOT, program, run


def test_five_replicas_serve_also_when_their_leader_is_told_to_end():
    program("cs3700_replica")
    run(program("tests"), "-t", "cs3700_processes", cwd=ROOT, timeout_s=120)


def test_an_id_that_is_none_is_refused(box):
    router = box.keep(socket.socket(type=socket.SOCK_DGRAM))
    router.bind(("127.0.0.1", 0))
    refused = box.run(box.program("cs3700_replica"), router.getsockname()[1], 12, status=2)
    assert "'12' is no replica" in refused.err
