"""Talks to a server at its ports: the line protocol, Redis's, memcached's and HTTP."""
import collections
import contextlib
import http.client
import re
import socket

from harness import resp
from harness.programs import as_text
from harness.waiting import TIMEOUT_S, eventually

Page = collections.namedtuple("Page", "status body")
REFUSAL = re.compile(r"(@\S+ )?(REV \d+ )?(UNAVAILABLE|ABORTED|UNKNOWN)\b|-?(CLUSTERDOWN|TRYAGAIN|UNKNOWN)\b")


def is_refusal(answer):
    """Whether it says "not done" or "outcome unknown", in the line protocol or Redis's. It tells nothing about data."""
    return isinstance(answer, str) and bool(REFUSAL.match(answer))


def first_answer(ask, *, meanwhile=(), **how):
    """Returns the first result of `ask` that is neither a refusal nor in `meanwhile`. `how` is for eventually()."""
    __tracebackhide__ = True
    return eventually(ask, lambda answer: not is_refusal(answer) and answer not in meanwhile,
                      what="no other answer comes", **how)


def connect(port, host="127.0.0.1", *, udp=False, tls=None):
    """A socket with a timeout. `tls` is an ssl.SSLContext."""
    if udp:
        link = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET, socket.SOCK_DGRAM)
        link.settimeout(TIMEOUT_S)
        link.connect((host, port))
        return link
    link = socket.create_connection((host, port), TIMEOUT_S)
    return tls.wrap_socket(link, server_hostname=host) if tls else link


class Talk:
    """Lines of text on a connected socket: for the line protocol, memcached's, and Redis's inline commands."""

    def __init__(self, link):
        self.link = link
        self.input = link.makefile("rb", 65536)

    def send(self, *lines):
        self.link.sendall("".join(line + "\r\n" for line in lines).encode())

    def read(self):
        """The next line without its end. Empty if the server has closed."""
        return as_text(self.input.readline()).rstrip("\r\n")

    def read_all(self):
        """All lines until the server closes."""
        return as_text(self.input.read()).splitlines()

    def ask(self, *lines):
        """Sends one request, and returns the first line of its answer. Empty if the server has closed or reset."""
        try:
            self.send(*lines)
            return self.read()
        except ConnectionError:
            return ""

    def close(self):
        self.input.close()
        self.link.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


class Endpoints:
    """A server as its clients see it. Its ports have the names of its `ready` line: tcp, udp, rpc, resp, http …"""

    def __init__(self, line=""):
        self.addresses = {}
        self.ports = {}
        self.read_addresses(line)

    def read_addresses(self, line):
        """Notes each NAME=HOST:PORT."""
        for name, address, port in re.findall(r"(\w+)=(\S+:(\d+))", line):
            self.addresses[name] = address
            self.ports[name] = int(port)

    def host(self, port="tcp"):
        host = self.addresses[port].rpartition(":")[0].strip("[]")
        return {"0.0.0.0": "127.0.0.1", "::": "::1"}.get(host, host)

    def connect(self, port="tcp", **how):
        return connect(self.ports[port], self.host(port), **{"udp": port == "udp", **how})

    def talk(self, port="tcp", **how):
        return Talk(self.connect(port, **how))

    def resp(self, **how):
        return resp.Client(self.connect("resp", **how))

    def ask(self, line, port="tcp", **how):
        """The first line of the answer, on a new connection."""
        with self.talk(port, **how) as talk:
            talk.send(line)
            return talk.read()

    def tell(self, *lines, **how):
        """Sends these lines and EXIT at once, and returns all lines that come back."""
        with self.talk(**how) as talk:
            talk.send(*lines, "EXIT")
            return talk.read_all()

    def comes_to_answer(self, line, pattern, *, meanwhile=None, **how):
        """Repeats the request until its answer begins with the pattern, and returns that answer.

        It polls past refusals, lost connections, and answers that begin with the pattern `meanwhile`. Any other answer
        fails at once. A write without an ID can take effect twice, so give a CAS or DELETE an ID if its answer matters.
        """
        __tracebackhide__ = True

        def is_wanted(answer):
            if answer and re.match(pattern, answer):
                return True
            may_wait = not answer or is_refusal(answer) or (meanwhile and re.match(meanwhile, answer))
            assert may_wait, f"{line:.200} gets {answer!r:.200}, and not {pattern!r}"
            return False

        return eventually(lambda: self.ask(line, **how), is_wanted, despite=ConnectionError,
                          what=f"{line:.200} does not get {pattern!r}")

    def call(self, *request, **how):
        """One of Redis's commands on a new connection. Returns the plain answer."""
        with contextlib.closing(self.resp(**how)) as client:
            return client.call(*request)

    def memcache(self, *lines, **how):
        """Sends these lines and quit to memcached's port, and returns all lines that come back."""
        with self.talk("memcache", **how) as talk:
            talk.send(*lines, "quit")
            return talk.read_all()

    def page(self, path, headers=None, **how):
        with contextlib.closing(http.client.HTTPConnection(self.host("http"), self.ports["http"])) as web:
            web.sock = self.connect("http", **how)
            web.request("GET", path, headers=headers or {})
            answer = web.getresponse()
            return Page(answer.status, answer.read().decode())

    def metrics(self, **how):
        """By name, without `quintet_` and with the labels. They may be a second old."""
        lines = (line.rsplit(" ", 1) for line in self.page("/metrics", **how).body.splitlines() if line[0] != "#")
        return {name.removeprefix("quintet_"): float(value) for name, value in lines}
