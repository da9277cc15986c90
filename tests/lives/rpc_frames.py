"""The RPC frame and the fields encoding, as docs/PROTOCOL.md has them."""
import collections
import struct

HELLO, REQUEST, ANSWER, CANCEL, PING, PONG, GO_AWAY = range(1, 8)
ONE_WAY, NOT_EXECUTED = 1, 4
HEALTH, PEER_HELLO, PEER_MESSAGES, GET, PUT, DELETE = 1, 8, 9, 16, 17, 18
CODE_UNAVAILABLE = 14
STATUSES = ["OK", "NOT_FOUND", "CONFLICT", "ERROR", "ABORTED", "UNAVAILABLE", "UNKNOWN"]

HEADER = struct.Struct("<IBBBBHHIQ")
NO_DEADLINE = 2**32 - 1

Frame = collections.namedtuple("Frame", "kind flags code method number metadata body")


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def fields(*values):
    """Integers, and bytes for strings and inner structs."""
    return b"".join(varint(value) if isinstance(value, int) else varint(len(value)) + value for value in values)


def read_fields(data, *types):
    """The first fields of `data`. Each of `types` is int or bytes."""
    values, at = [], 0
    for wanted in types:
        number = shift = 0
        while at < len(data):
            number |= (data[at] & 127) << shift
            at, shift = at + 1, shift + 7
            if data[at - 1] < 128:
                break
        values.append(number if wanted is int else data[at:at + number])
        at += 0 if wanted is int else number
    return values


def frame(kind, body=b"", method=0, number=0, flags=0, code=0):
    return HEADER.pack(len(body), 1, kind, flags, code, method, 0, NO_DEADLINE, number) + body


def hello(memory=None):
    """`memory`: a server's name for its memory of operations."""
    features = fields(1, fields(1, memory)) if memory else fields(0)
    return frame(HELLO, fields(1024, 64 << 20, b"", b"") + features)


def take_frame(received):
    """Removes the first frame from the bytearray. None if it is not whole yet."""
    if len(received) < HEADER.size:
        return None
    length, _, kind, flags, code, method, metadata_bytes, _, number = HEADER.unpack_from(received)
    if len(received) < HEADER.size + length:
        return None
    payload = bytes(received[HEADER.size:HEADER.size + length])
    del received[:HEADER.size + length]
    return Frame(kind, flags, code, method, number, payload[:metadata_bytes], payload[metadata_bytes:])
