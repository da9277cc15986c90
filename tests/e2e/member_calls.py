"""Calls members.change and members.list over RPC, as docs/PROTOCOL.md describes them."""
import socket
import struct
import time

from replicas_by_hand import POLL_S, TIMEOUT_S

ADD, REMOVE, RAISE = 0, 1, 3
CHANGE, LIST = 10, 11
HEADER = struct.Struct("<IBBBBHHIQ")


def call(replica, method, body=b""):
    """Returns the answer's body, which is empty if the call failed."""
    with socket.create_connection(("127.0.0.1", replica.ports["rpc"]), TIMEOUT_S) as client:
        client.sendall(HEADER.pack(0, 1, 1, 0, 0, 0, 0, 0xffffffff, 0) +
                       HEADER.pack(len(body), 1, 2, 0, 0, method, 0, 0xffffffff, 1) + body)
        stream = client.makefile("rb")
        while True:
            length, _, kind, _, code, _, skip, _, _ = HEADER.unpack(stream.read(HEADER.size))
            answer = stream.read(length)[skip:]
            if kind == 3:
                return answer if code == 0 else b""


def comes_true(condition, failure):
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        assert time.monotonic() < deadline, failure
        time.sleep(POLL_S)


def change(replicas, verb, node, address="", level=0, refusal=None):
    """Asks until one replica says ok, or gives this refusal."""
    body = bytes([verb, node, len(address)]) + address.encode() + bytes([0, level])

    def is_wanted(reply):
        return refusal.encode() in reply if refusal else reply.startswith(b"\0")

    comes_true(lambda: any(is_wanted(call(replica, CHANGE, body)) for replica in replicas),
               f"change {verb} of node {node} does not end with {refusal or 'ok'}")
