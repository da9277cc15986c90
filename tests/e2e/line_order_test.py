"""The writes of a line connection take effect in their order, while another replica crashes."""
import itertools
import socket

import pytest

from harness.members import Ctl
from harness.waiting import TIMEOUT_S

WRITES = 100


@pytest.mark.parametrize("level", [pytest.param(2, marks=pytest.mark.deep), 3])
@pytest.mark.parametrize("phase", [4, 5])
def test_the_revisions_of_a_pipeline_rise_through_a_failover(replicas, level):
    replicas.start_all(feature_level_max=level)
    replicas.works()
    leader = Ctl(replicas.servers).all_healthy(1, 2, 3)["leader"]
    follower = replicas[leader % 3 + 1]
    keys = 7 if level == 3 else 1
    with socket.create_connection(("127.0.0.1", follower.ports["tcp"]), TIMEOUT_S) as link:
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        replicas[leader].pause()  # so that it dies with unread writes
        for number in range(1, WRITES + 1):
            name = f"@client.{number} " if number % 2 == 0 else ""  # these may go to a new leader at once
            link.sendall(f"{name}REV PUT key{number % keys} {number}\n".encode())
            follower.ask("PING")  # lets it forward this write alone
            if number == 5:
                replicas[leader].kill()
        answers = [line.split() for line in itertools.islice(link.makefile(), WRITES)]
    revisions = [int(answer[-2]) for answer in answers if answer[-1] == "OK"]
    assert revisions and revisions == sorted(set(revisions))
