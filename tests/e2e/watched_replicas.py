"""Replicas with their pages and their Redis port, on links that a test can cut in each direction."""
import collections
import contextlib
import http.client
import socket
import threading
import time

from replicas_by_hand import POLL_S, TIMEOUT_S


def until(condition, what):
    """Returns its first true result. `what` says what was awaited, or is a function that does."""
    deadline = time.monotonic() + TIMEOUT_S
    while not (result := condition()):
        assert time.monotonic() < deadline, what() if callable(what) else what
        time.sleep(POLL_S)
    return result


def page(replica, path):
    """The status and the body."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", replica.ports["http"], timeout=TIMEOUT_S)) as web:
        web.request("GET", path)
        answer = web.getresponse()
        return answer.status, answer.read().decode()


def metrics(replica):
    """By name, without `quintet_` and with the labels."""
    lines = (line.rsplit(" ", 1) for line in page(replica, "/metrics")[1].splitlines() if line[0] != "#")
    return {name.removeprefix("quintet_"): float(value) for name, value in lines}


def becomes_healthy(*replicas):
    for replica in replicas:
        until(lambda: page(replica, "/healthz") == (200, "ok\n"), lambda: page(replica, "/healthz"))


def becomes_unhealthy(replica, reason=""):
    def has_reason():
        status, body = page(replica, "/healthz")
        return status == 503 and reason in body and body.count("\n") == 1
    until(has_reason, lambda: f"{page(replica, '/healthz')} lacks {reason!r}")


def leader_first(cluster):
    """The nodes. Phase 3 has no leader."""
    def leaders():
        return [node for node, replica in cluster.replicas.items() if metrics(replica)["plays_leader"]]
    first = 1 if cluster.phase == 3 else until(leaders, "a leader")[0]
    return [first] + [node for node in cluster.replicas if node != first]


class Links:
    """A cut link holds back all data from one node to another, on the connections of both."""

    def __init__(self, cluster):
        self.nodes = list(cluster.rpc)
        self.cuts = set()
        self.healed = threading.Condition()
        self.routes = collections.defaultdict(list)
        for caller in self.nodes:
            for called in set(self.nodes) - {caller}:
                listener = socket.create_server(("127.0.0.1", 0))
                cluster.held.append(listener)
                self.routes[caller].append(f"{called}=127.0.0.1:{listener.getsockname()[1]}")
                port = int(cluster.rpc[called].split(":")[1])
                threading.Thread(target=self.accept, args=(listener, port, (caller, called)), daemon=True).start()

    def accept(self, listener, port, link):
        while listener.fileno() >= 0:
            with contextlib.suppress(OSError), contextlib.ExitStack() as on_failure:
                near = on_failure.enter_context(listener.accept()[0])
                far = socket.create_connection(("127.0.0.1", port))
                on_failure.pop_all()
                for way in (near, far, link), (far, near, link[::-1]):
                    way[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    threading.Thread(target=self.carry, args=way, daemon=True).start()

    def carry(self, source, sink, link):
        with contextlib.suppress(OSError):
            while True:
                data = source.recv(65536)
                with self.healed:
                    self.healed.wait_for(lambda: link not in self.cuts)
                if not data:
                    break
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def cut(self, *links):
        with self.healed:
            self.cuts.update(links)

    def isolate(self, node):
        self.cut(*(link for other in self.nodes for link in ((node, other), (other, node))))

    def heal(self):
        with self.healed:
            self.cuts.clear()
            self.healed.notify_all()


def start_watched(cluster, links=None, /, **flags):
    """Starts all replicas, and waits until they are healthy."""
    for node in cluster.rpc:
        routes = ",".join(links.routes[node]) if links else None
        cluster.start(node, **{"http": 0, "resp": 0, "routes": routes, **flags})
    becomes_healthy(*cluster.replicas.values())


class Talk:
    """A connection that stays open. ask() returns the first line of the answer; empty: it was closed."""

    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), TIMEOUT_S)
        self.lines = self.socket.makefile()

    def send(self, line):
        self.socket.sendall(line.encode() + b"\r\n")

    def read(self):
        return self.lines.readline().strip()

    def ask(self, line):
        try:
            self.send(line)
            return self.read()
        except ConnectionError:
            return ""
