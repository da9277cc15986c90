"""A client for RESP2 and RESP3 that keeps the type of each answer."""
import collections

Value = collections.namedtuple("Value", "kind content")  # kind: the first byte, as text


def words_of(request):
    return [word if isinstance(word, bytes) else str(word).encode() for word in request]


class Client:
    def __init__(self, link):
        self.link = link
        self.input = link.makefile("rb")

    def ask(self, *request):
        return self.pipeline([request])[0]

    def pipeline(self, requests):
        for words in map(words_of, requests):
            self.link.sendall(b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words))
        return [self.read() for _ in requests]

    def read(self):
        line = self.input.readline()
        if not line:
            raise ConnectionError("the server has closed")
        kind, head = line[:1].decode(), line[1:-2]
        if kind == ":":
            return Value(kind, int(head))
        if kind not in "$=*~%>" or head == b"-1":
            return Value(kind, None if kind in "$*" else head)
        if kind in "$=":
            return Value(kind, self.input.read(int(head) + 2)[:-2])
        return Value(kind, tuple(self.read() for _ in range(int(head) * (2 if kind == "%" else 1))))
