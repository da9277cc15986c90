"""Servers and a proxy for the tests of `quintet copy`, and a way to compare two stores."""
import contextlib
import os
import socket
import threading
import time

from harness.programs import program, run
from harness.server import start_server
from harness.stores import redis, redis_at, until_served
from harness.waiting import TIMEOUT_S, eventually

MIB = 1024 * 1024
REDIS_SERVER = os.environ.get("REDIS_SERVER", "redis-server")


class Side:
    """The source or the target of a copy. `access` has the options that python3-redis needs for it."""

    def __init__(self, port, process, **access):
        self.port = port
        self.process = process
        self.access = access
        self.url = f"{'rediss' if access.get('ssl') else 'redis'}://127.0.0.1:{port}"
        self.client = self.database(0)

    def database(self, number):
        return redis_at(self.port, db=number, **self.access)

    def content(self):
        """For each database and key: its value or fields, and when it expires."""
        found = {}
        for number in range(16):
            client = self.database(number)
            keys = list(client.scan_iter(count=1000))
            asked = client.pipeline(transaction=False)
            for key in keys:
                asked.type(key).get(key).execute_command("PEXPIRETIME", key)
            answers = asked.execute(raise_on_error=False)
            for key, kind, value, expiry in zip(keys, answers[::3], answers[1::3], answers[2::3]):
                found[number, key] = (value if kind == b"string" else fields_of(client, key, kind)), expiry
        return found


def fields_of(client, key, kind):
    if kind == b"set":
        return set(client.sscan_iter(key, count=500))
    return client.zrange(key, 0, -1, withscores=True) if kind == b"zset" else dict(client.hscan_iter(key, count=500))


def start_quintet(box, phase=1, access=None, **flags):
    """One server with a folder of its own."""
    server = start_server(box.another(), phase, resp=0, **flags)
    side = Side(server.ports["resp"], server, **access or {})
    assert until_served(lambda: side.client.set("ready", 1) and side.client.delete("ready"))
    return side


def start_redis(box, *flags, **access):
    port = box.free_port()
    ports = ["--port", 0, "--tls-port", port] if access.get("ssl") else ["--port", port]
    side = Side(port, box.start(REDIS_SERVER, "--bind", "127.0.0.1", "--save", "", *ports, *flags), **access)
    eventually(side.client.ping, despite=redis.ConnectionError)
    return side


def copy(*words, status=0, says=()):
    """Runs `quintet copy`, with sides for their URLs. Returns all that it printed."""
    __tracebackhide__ = True
    words = [getattr(word, "url", word) for word in words]
    printed = run(program("quintet"), "copy", *words, status=status, timeout_s=4 * TIMEOUT_S).text
    for text in [says] if isinstance(says, str) else says:
        assert text in printed, f"it lacks {text!r}:\n{printed}"
    return printed


def fill_with_every_kind(side):
    every_byte = bytes(range(256))
    client = side.client
    client.mset({b"": b"empty key", b"empty": b"", every_byte: every_byte, b"k" * 4096: b"v" * MIB})
    client.mset({f"key{i}": i for i in range(1500)})
    client.set("expires", "later", px=3_600_000)
    for name in "hash", "hash that expires":
        client.hset(name, mapping={b"": b"", every_byte: every_byte, b"a": b"1"})
    client.hset("many fields", mapping={i: i for i in range(5000)})
    client.hset("long field", b"f" * MIB, b"v" * MIB)
    client.sadd("set", b"", every_byte)
    client.sadd("large set", *range(5000))
    client.zadd("sorted set", {b"": 0.1, every_byte: "-inf", b"a": 1e17, b"m" * 65536: 5e-324})
    client.zadd("large sorted set", {i: i / 3 for i in range(5000)})
    for name in "hash that expires", "many fields", "set", "large sorted set":
        client.pexpire(name, 7_200_000)
    for number in range(1, 16):
        side.database(number).set("database", number)


class Proxy:
    """Stands for a side. `meddle` sees each piece of the requests, with all before it, and can act or answer.

    It returns None to pass the piece on, b"" to end the connection, or an answer in the server's place.
    `edit` changes each piece of the answers.
    """

    def __init__(self, box, side, meddle=lambda piece, seen: None, edit=lambda piece: piece):
        self.listener = box.keep(socket.create_server(("127.0.0.1", 0)))
        self.url = f"redis://127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.serve, args=(side, meddle, edit), daemon=True).start()

    def serve(self, side, meddle, edit):
        with contextlib.suppress(OSError), self.listener.accept()[0] as client, \
                socket.create_connection(("127.0.0.1", side.port)) as server:
            threading.Thread(target=self.answer, args=(server, client, edit), daemon=True).start()
            seen = b""
            while piece := client.recv(MIB):
                seen += piece
                instead = meddle(piece, seen)
                if instead == b"":
                    break
                (server if instead is None else client).sendall(instead or piece)
            server.shutdown(socket.SHUT_RDWR)

    @staticmethod
    def answer(server, client, edit):
        with contextlib.suppress(OSError):
            while piece := server.recv(MIB):
                client.sendall(edit(piece))


def once_at(word, action):
    """For a Proxy: acts before the first request with that word, and returns what the action does."""
    waiting = [action]
    return lambda piece, seen: waiting.pop()() if waiting and word in piece else None


def in_ms(seconds):
    return int((time.time() + seconds) * 1000)
