"""Links between replicas that a test can cut in each direction, or make narrow."""
import contextlib
import itertools
import socket
import threading

from harness.clients import connect

CHUNK_BYTES = 32 * 1024


class Links:
    """A proxy for each pair of nodes. Start each replica with `routes=links.routes(node)`.

    A link is a pair (sender, receiver). While it is cut, it holds back the sender's data, on the connections of both.
    With `bytes_a_second`, each connection carries at most that much in each direction.
    """

    def __init__(self, replicas, bytes_a_second=None):
        self.nodes = list(replicas.rpc)
        self.bytes_a_second = bytes_a_second
        self.cuts = set()
        self.healed = threading.Condition()
        self.closed = threading.Event()
        self.listeners = {}
        replicas.box.keep(self)
        for link in itertools.permutations(self.nodes, 2):
            listener = self.listeners[link] = socket.create_server(("127.0.0.1", 0))
            if bytes_a_second:  # or the kernel would take megabytes at once
                listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, CHUNK_BYTES)
            in_background(self.accept, link, int(replicas.rpc[link[1]].rpartition(":")[2]))

    def routes(self, node):
        return ",".join(f"{called}=127.0.0.1:{listener.getsockname()[1]}"
                        for (caller, called), listener in self.listeners.items() if caller == node)

    def cut(self, *links):
        with self.healed:
            self.cuts.update(links)

    def isolate(self, node):
        self.cut(*(link for link in self.listeners if node in link))

    def heal(self):
        with self.healed:
            self.cuts.clear()
            self.healed.notify_all()

    def close(self):
        self.closed.set()
        self.heal()
        for listener in self.listeners.values():
            listener.shutdown(socket.SHUT_RDWR)  # ends accept()
            listener.close()

    def accept(self, link, port):
        while not self.closed.is_set():
            with contextlib.suppress(OSError):  # the caller gave up, or the test has ended
                in_background(self.serve, self.listeners[link].accept()[0], link, port)

    def serve(self, near, link, port):
        with near, contextlib.suppress(ConnectionError), connect(port) as far:  # the called replica may be down
            for end in near, far:
                end.settimeout(None)
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            back = in_background(self.carry, far, near, link[::-1])
            self.carry(near, far, link)
            back.join()

    def carry(self, source, sink, link):
        """A cut also holds back the end of a connection."""
        with contextlib.suppress(OSError):
            while True:
                chunk = source.recv(CHUNK_BYTES)
                with self.healed:
                    self.healed.wait_for(lambda: link not in self.cuts)
                if not chunk:
                    break
                if self.bytes_a_second:
                    self.closed.wait(len(chunk) / self.bytes_a_second)
                sink.sendall(chunk)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)


def in_background(function, *arguments):
    thread = threading.Thread(target=function, args=arguments, daemon=True)
    thread.start()
    return thread
