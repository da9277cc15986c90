"""deploy/haproxy.cfg with the real HAProxy. Only its addresses are changed."""
import re

import pytest

from harness.clients import Endpoints
from harness.health import becomes_healthy, start_healthy
from harness.links import Links
from harness.needs import needs
from harness.programs import ROOT
from harness.waiting import eventually

pytestmark = pytest.mark.deep


def start_haproxy(box, replicas):
    def server_line(found):
        ports = replicas[int(found[1])].ports
        return f"server node{found[1]} 127.0.0.1:{ports['resp']} port {ports['http']}"

    address = box.free_address()
    text = (ROOT / "deploy/haproxy.cfg").read_text().replace("127.0.0.1:6380", address)
    text = re.sub(r"server node(\d) \S+", server_line, text)
    assert set(re.findall(r"\d+\.\d+\.\d+\.\d+", text)) == {"127.0.0.1"}
    config = box.write("haproxy.cfg", text)
    box.run("haproxy", "-c", "-dW", "-f", config)
    box.start("haproxy", "-db", "-f", config)
    return Endpoints(f"resp={address}")


@pytest.mark.parametrize("size", [5])
def test_clients_leave_a_replica_that_is_paused_cut_off_or_killed(box, replicas):
    needs("haproxy")
    links = Links(replicas)
    start_healthy(replicas, links)
    haproxy = start_haproxy(box, replicas)

    def try_to_write():
        talk = box.keep(haproxy.talk("resp"))
        if talk.ask("SET k v") == "+OK":
            return talk
        talk.close()  # or it would count as a replica in use
        return None

    def writer():
        return eventually(try_to_write, what="no write passes HAProxy", despite=ConnectionRefusedError)

    def node_in_use():
        return eventually(lambda: [node for node, replica in replicas.items() if replica.metrics()["connections_open"]],
                          lambda used: len(used) == 1, what="not one replica is in use")[0]

    talk = writer()
    paused = replicas[node_in_use()]
    paused.pause()
    assert talk.read() == ""  # only HAProxy can have closed it
    talk = writer()
    paused.resume()
    becomes_healthy(*replicas.values())
    links.isolate(node_in_use())
    assert talk.read() == ""
    talk = writer()
    replicas[node_in_use()].kill()
    assert talk.read() == ""
    writer()
