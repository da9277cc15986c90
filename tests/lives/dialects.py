"""What a client says on each port of a server, and which answers are right."""
import dataclasses
import json
import re
import struct

import rpc_frames as rpc
from harness import resp

DONE, NOT_DONE, UNKNOWN = "done", "not done", "unknown"


@dataclasses.dataclass
class Request:
    number: int
    verb: str  # put or get
    key: bytes
    value: bytes  # to write, or to expect
    silent: bool = False  # it wants no answer
    whole: bool = True  # all its bytes were sent
    outcome: str = None  # what its answer said

    def __str__(self):
        return f"request {self.number} ({self.verb} {self.key.decode()})"


def cut(received, length):
    """Removes so many bytes from the bytearray. None if they have not come yet."""
    if not 0 < length <= len(received):
        return None
    taken = bytes(received[:length])
    del received[:length]
    return taken


class Dialect:
    """One object serves one connection."""
    port = None  # its name in the `ready` line
    datagrams = False
    ordered = True  # answers come in the order of the requests
    has_silent = False  # it has requests without an answer
    stores = True  # a put reaches the store
    requests_max = 400
    value_bytes_max = 1 << 20
    greeting = b""
    not_done = unknown = ()  # how a replica's refusals begin

    def encode(self, request):
        raise NotImplementedError

    def take_answer(self, link):
        """Removes the next whole answer from what the link has received, or returns None."""
        return link.received.pop(0) if link.received else None

    def right_answer(self, request):
        raise NotImplementedError

    def judge(self, request, answer):
        """DONE, NOT_DONE or UNKNOWN. None if this is no answer to the request."""
        if answer == self.right_answer(request):
            return DONE
        return NOT_DONE if answer.startswith(self.not_done) else UNKNOWN if answer.startswith(self.unknown) else None


class Line(Dialect):
    port = "tcp"
    not_done, unknown = (b"UNAVAILABLE", b"ABORTED"), b"UNKNOWN"

    def encode(self, request):
        return b"PUT %s %s\n" % (request.key, request.value) if request.verb == "put" else b"GET %s\n" % request.key

    def take_answer(self, link):
        return cut(link.received, link.received.find(b"\n") + 1)

    def right_answer(self, request):
        return b"OK\n" if request.verb == "put" else b"VALUE %s\n" % request.value


class LineWithIds(Line):
    def encode(self, request):
        return self.id_of(request) + super().encode(request)

    def judge(self, request, answer):
        its_id = self.id_of(request)
        return super().judge(request, answer[len(its_id):]) if answer.startswith(its_id) else None

    def id_of(self, request):
        return b"@%s.%d " % (request.key + b"-%x" % id(self), request.number)


class Legacy(Dialect):
    port = "tcp"
    value_bytes_max = 30000
    not_done, unknown = b"Not done", b"Perhaps done"

    def encode(self, request):
        return struct.pack(">H", len(self.text_of(request))) + self.text_of(request)

    def text_of(self, request):
        return Line().encode(request)[:-1]

    def take_answer(self, link):
        answer = cut(link.received, 2 + int.from_bytes(link.received[:2], "big"))
        return answer and answer[2:]

    def right_answer(self, request):
        return b"%s %s -> %s" % (b"Stored" if request.verb == "put" else b"Retrieved", request.key, request.value)


class Resp(Dialect):
    port = "resp"
    has_silent = True
    not_done, unknown = (b"-CLUSTERDOWN", b"-TRYAGAIN"), b"-UNKNOWN"

    def encode(self, request):
        if request.silent:
            return b"\r\n"
        words = [b"SET", request.key, request.value] if request.verb == "put" else [b"GET", request.key]
        return resp.encode(*words)

    def take_answer(self, link):
        bulk = re.match(rb"\$(\d+)\r\n", link.received)
        return cut(link.received, bulk.end() + int(bulk[1]) + 2 if bulk else link.received.find(b"\n") + 1)

    def right_answer(self, request):
        return b"+OK\r\n" if request.verb == "put" else b"$%d\r\n%s\r\n" % (len(request.value), request.value)


class Memcache(Dialect):
    port = "memcache"
    has_silent = True
    unknown = b"SERVER_ERROR"

    def encode(self, request):
        if request.verb == "get":
            return b"get %s\r\n" % request.key
        noreply = b" noreply" if request.silent else b""
        return b"set %s 0 0 %d%s\r\n%s\r\n" % (request.key, len(request.value), noreply, request.value)

    def take_answer(self, link):
        item = re.match(rb"VALUE \S+ \d+ (\d+)\r\n", link.received)
        length = item.end() + int(item[1]) + len(b"\r\nEND\r\n") if item else link.received.find(b"\n") + 1
        return cut(link.received, length)

    def right_answer(self, request):
        if request.verb == "put":
            return b"STORED\r\n"
        return b"VALUE %s 0 %d\r\n%s\r\nEND\r\n" % (request.key, len(request.value), request.value)


class Datagrams:
    """So few and so short that no socket's buffer overflows: loopback then loses nothing."""
    port = "udp"
    datagrams = True
    ordered = False
    requests_max = 8
    value_bytes_max = 3000
    take_answer = Dialect.take_answer


class LineOverUdp(Datagrams, LineWithIds):
    pass


class LegacyOverUdp(Datagrams, Legacy):
    encode = Legacy.text_of


class Rpc(Dialect):
    port = "rpc"
    ordered = False
    has_silent = True
    greeting = rpc.hello()
    told_to_go = False

    def encode(self, request):
        method, body = self.call_of(request)
        return rpc.frame(rpc.REQUEST, body, method, request.number, rpc.ONE_WAY if request.silent else 0)

    def call_of(self, request):
        if request.verb == "put":
            return rpc.PUT, rpc.fields(request.key, request.value)
        return rpc.GET, rpc.fields(request.key)

    def take_answer(self, link):
        while frame := rpc.take_frame(link.received):
            self.told_to_go |= frame.kind == rpc.GO_AWAY
            if frame.kind == rpc.ANSWER:
                return frame
        return None

    def judge(self, request, answer):
        if answer.number != request.number:
            return None
        if answer.code != 0:
            return NOT_DONE if answer.flags & rpc.NOT_EXECUTED else UNKNOWN
        return self.judge_body(request, answer.body)

    def judge_body(self, request, body):
        status, value = rpc.read_fields(body, int, bytes)
        if status == 0:
            return DONE if value == (b"" if request.verb == "put" else request.value) else None
        return {"ABORTED": NOT_DONE, "UNAVAILABLE": NOT_DONE, "UNKNOWN": UNKNOWN}.get(rpc.STATUSES[status])


class Peer(Rpc):
    """Node 3, a stranger, introduces itself to node 1, and sends messages that are damaged. Any answer is right."""
    stores = False

    def call_of(self, request):
        if request.silent:
            return rpc.PEER_MESSAGES, request.value
        return rpc.PEER_HELLO, rpc.fields(b"quintet", 3, 1)

    def judge(self, request, answer):
        return DONE if answer.number == request.number else None


class Http(Dialect):
    port = "http"
    stores = False
    requests_max = 1
    version = b"1.1"

    def path_of(self, request):
        return b"/metrics" if request.verb == "get" else b"/status" if len(request.value) % 2 else b"/healthz"

    def encode(self, request):
        return b"GET %s HTTP/%s\r\nHost: test\r\n\r\n" % (self.path_of(request), self.version)

    def take_answer(self, link):
        """A page ends with its length, or with the orderly end of the connection."""
        head, blank_line, _ = link.received.partition(b"\r\n\r\n")
        if length := blank_line and re.search(rb"(?i)\ncontent-length: (\d+)", head):
            return cut(link.received, len(head + blank_line) + int(length[1]))
        return cut(link.received, len(link.received)) if link.ended == "end" else None

    def judge(self, request, answer):
        head, _, page = answer.partition(b"\r\n\r\n")
        if not re.match(rb"HTTP/1\.[01] (200|503) ", head):
            return None
        if self.path_of(request) != b"/status":
            return DONE if page.endswith(b"\n") else None
        try:
            return DONE if json.loads(page) else None
        except ValueError:
            return None


class Http10(Http):
    version = b"1.0"
