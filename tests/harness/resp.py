"""Redis's protocol: the one encoder, and a client for RESP2 and RESP3."""
import collections

Value = collections.namedtuple("Value", "kind content")  # kind: the first byte, as text


class Error(str):
    """An error answer, as plain() gives it."""


def words_of(request):
    return [word if isinstance(word, bytes) else str(word).encode() for word in request]


def encode(*request):
    return b"*%d\r\n" % len(request) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words_of(request))


def decode(stream):
    """Reads one Value from a binary file. An array or a map is a tuple of Values."""
    line = stream.readline()
    if not line:
        raise ConnectionError("the server has closed")
    kind, head = line[:1].decode(), line[1:-2]
    if kind == ":":
        return Value(kind, int(head))
    if kind not in "$=*~%>" or head == b"-1":
        return Value(kind, None if kind in "$*" else head)
    if kind in "$=":
        return Value(kind, stream.read(int(head) + 2)[:-2])
    return Value(kind, tuple(decode(stream) for _ in range(int(head) * (2 if kind == "%" else 1))))


def plain(value):
    """A Value as text, an Error, a number, None, or a list of these."""
    if isinstance(value.content, tuple):
        return [plain(each) for each in value.content]
    if value.kind == "_" or not isinstance(value.content, bytes):
        return None if value.kind == "_" else value.content
    return (Error if value.kind == "-" else str)(value.content.decode(errors="backslashreplace"))


class Client:
    """On a connected socket. ask() keeps the type of each answer, and call() returns it plain."""

    def __init__(self, link):
        self.link = link
        self.input = link.makefile("rb")

    def send(self, *request):
        self.link.sendall(encode(*request))

    def read(self):
        return decode(self.input)

    def pipeline(self, requests):
        for request in requests:
            self.send(*request)
        return [self.read() for _ in requests]

    def ask(self, *request):
        return self.pipeline([request])[0]

    def call(self, *request):
        return plain(self.ask(*request))

    def close(self):
        self.input.close()
        self.link.close()
