"""deploy/haproxy.cfg with the real HAProxy. Only its addresses are changed."""
import contextlib
import pathlib
import re
import shutil
import signal
import subprocess

from replicas_by_hand import run_tests, test
from watched_replicas import Links, Talk, becomes_healthy, metrics, start_watched, until


@contextlib.contextmanager
def haproxy_for(cluster):
    """Gives its port."""
    def server_line(found):
        ports = cluster.replicas[int(found[1])].ports
        return f"server node{found[1]} 127.0.0.1:{ports['resp']} port {ports['http']}"
    address = cluster.address()
    text = pathlib.Path("deploy/haproxy.cfg").read_text().replace("127.0.0.1:6380", address)
    text = re.sub(r"server node(\d) \S+", server_line, text)
    assert set(re.findall(r"\d+\.\d+\.\d+\.\d+", text)) == {"127.0.0.1"}
    path = pathlib.Path(cluster.folder, "haproxy.cfg")
    path.write_text(text)
    program = shutil.which("haproxy")
    checked = subprocess.run([program, "-c", "-dW", "-f", path], text=True, capture_output=True)
    assert checked.returncode == 0, checked.stdout + checked.stderr
    with subprocess.Popen([program, "-db", "-f", path], stderr=subprocess.DEVNULL) as process:
        try:
            yield int(address.split(":")[1])
        finally:
            process.kill()


def writer_at(port):
    """A connection that has written."""
    def attempt():
        with contextlib.suppress(ConnectionRefusedError):
            talk = Talk(port)
            return talk.ask("SET k v") == "+OK" and talk
    return until(attempt, "a write through HAProxy")


@test(5, size=5)
def clients_leave_a_replica_that_is_paused_cut_off_or_killed(cluster):
    links = Links(cluster)
    start_watched(cluster, links)

    def node_in_use():
        used = [node for node, replica in cluster.replicas.items() if metrics(replica)["connections_open"]]
        return len(used) == 1 and used[0]
    with haproxy_for(cluster) as port:
        talk = writer_at(port)
        paused = cluster.replicas[until(node_in_use, "one replica in use")]
        paused.process.send_signal(signal.SIGSTOP)
        assert talk.read() == ""  # only HAProxy can have closed it
        talk = writer_at(port)
        paused.process.send_signal(signal.SIGCONT)
        becomes_healthy(*cluster.replicas.values())
        links.isolate(until(node_in_use, "one replica in use"))
        assert talk.read() == ""
        talk = writer_at(port)
        cluster.replicas[until(node_in_use, "one replica in use")].kill()
        assert talk.read() == ""
        writer_at(port)


run_tests()
