"""One call at a server's RPC port, byte by byte as docs/PROTOCOL.md describes it."""
import collections
import hmac
import struct

HEADER = struct.Struct("<IBBBBHHIQ")
HELLO, REQUEST, ANSWER = 1, 2, 3
OK, UNIMPLEMENTED, UNAUTHENTICATED = 0, 12, 16
NO_DEADLINE = 0xffffffff
Answer = collections.namedtuple("Answer", "code body")


def frame(kind, body, method=0, number=0):
    return HEADER.pack(len(body), 1, kind, 0, 0, method, 0, NO_DEADLINE, number) + body


def read_frame(stream, wanted):
    """The next frame of that kind."""
    while True:
        length, _, kind, _, code, _, skip, _, _ = HEADER.unpack(stream.read(HEADER.size))
        body = stream.read(length)[skip:]
        if kind == wanted:
            return Answer(code, body)


def call(server, method, body=b"", *, password="", secret="", **how):
    """Proves the password and the cluster's secret, if it has them, and returns the Answer. `how` is for connect()."""
    with server.connect("rpc", **how) as link, link.makefile("rb") as stream:
        link.sendall(frame(HELLO, bytes(5)))
        hello = read_frame(stream, HELLO).body
        at = [i for i, byte in enumerate(hello) if byte < 128][1] + 1  # after two numbers
        nonce = hello[at + 1:at + 1 + hello[at]]
        proof = b"\x20" + hmac.digest(secret.encode(), nonce, "sha256") if secret else b"\0"
        feature = b"\2\x20" + hmac.digest(b"password " + password.encode(), nonce, "sha256")
        features = b"\1" + bytes([len(feature)]) + feature if password else b"\0"
        link.sendall(frame(HELLO, bytes(3) + proof + features) + frame(REQUEST, body, method, 1))
        return read_frame(stream, ANSWER)
