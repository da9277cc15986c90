"""A paced load on a fixed set of keys: clients that stay, and visitors that come and go, often rudely."""
import contextlib
import functools
import itertools
import random
import socket
import ssl
import struct
import threading
import time

import redis

from cluster import HOST, PASSWORD

STRINGS = 1000
VALUE_BYTES = 400
LONG_VALUE_BYTES = 16_000  # one in each pipeline, so that the journal goes through many segments
EXPIRING = 500
HASHES = 20
FIELDS = 50
PIPELINES_PER_S = 15  # of all clients of a cluster
VISITS_PER_S = 3
CLIENT_TIMEOUT_S = 1
SCRIPT = "redis.call('hset', KEYS[1], ARGV[1], cjson.encode(ARGV)); return redis.call('hlen', KEYS[1])"


class Workload:
    """With `grows`, it keeps adding keys and connections: then the soak must fail."""

    def __init__(self, cluster, seed, grows):
        self.cluster = cluster
        self.seed = seed
        self.grows = grows
        self.last_write = dict.fromkeys(cluster.nodes, 0.0)  # when the last acknowledged pipeline began
        self.commands = dict.fromkeys(cluster.nodes, 0)  # that were acknowledged
        self.increments = dict.fromkeys(cluster.nodes, 0)  # that were acknowledged
        self.attempts = dict.fromkeys(cluster.nodes, 0)
        self.visits = 0
        self.kept = []
        self.crashes = []
        self.has_ended = threading.Event()

    def client_of(self, node, timeout_s=CLIENT_TIMEOUT_S):
        return redis.Redis(HOST, self.cluster.ports[node]["resp"], password=PASSWORD, socket_timeout=timeout_s,
                           ssl=True, ssl_ca_certs=str(self.cluster.ca))

    def fill(self):
        """Writes every key that stays, so that the store has its size from the start. Returns whether it could."""
        pipeline = self.client_of(1, 30).pipeline(transaction=False)
        pipeline.mset({f"string:{number}": "v" * VALUE_BYTES for number in range(STRINGS)})
        for number in range(HASHES):
            pipeline.hset(f"hash:{number}", mapping=dict.fromkeys(range(FIELDS), "v" * 20))
        with contextlib.suppress(redis.RedisError):
            return pipeline.execute()

    @contextlib.contextmanager
    def running(self):
        jobs = [(self.stay, node) for node in self.cluster.nodes] + [(self.visit, 0)]
        threads = [threading.Thread(target=self.guard, args=job) for job in jobs]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            self.has_ended.set()
            for thread in threads:
                thread.join()

    def guard(self, job, node):
        try:
            job(node, random.Random(f"{self.seed} {node}"))
        except Exception as crash:
            self.crashes.append(repr(crash))

    def stay(self, node, draw):
        client = self.client_of(node)
        while not self.has_ended.wait(draw.uniform(0, 2) * len(self.cluster.nodes) / PIPELINES_PER_S):
            call = time.monotonic()
            self.attempts[node] += 1
            with contextlib.suppress(redis.RedisError):  # a fault; after it, the soak waits for a write
                self.commands[node] += len(self.pipeline_of(client, draw).execute())
                self.increments[node] += 1
                self.last_write[node] = call
                self.commands[node] += self.now_and_then(client, draw)

    def pipeline_of(self, client, draw):
        pipeline = client.pipeline(transaction=draw.random() < 0.3).incr("counter")
        for _ in range(4):
            pipeline.set(f"string:{draw.randrange(STRINGS)}", draw.randbytes(draw.randrange(2 * VALUE_BYTES)))
            pipeline.get(f"string:{draw.randrange(STRINGS)}")
            pipeline.set(f"expiring:{draw.randrange(EXPIRING)}", "v" * 100, px=draw.randrange(50, 5000))
            pipeline.hset(f"hash:{draw.randrange(HASHES)}", draw.randrange(FIELDS), draw.randbytes(20))
        pipeline.set(f"long:{draw.randrange(4)}", draw.randbytes(LONG_VALUE_BYTES))
        pipeline.hdel(f"hash:{draw.randrange(HASHES)}", draw.randrange(FIELDS))
        pipeline.delete(f"expiring:{draw.randrange(EXPIRING)}")
        if self.grows:
            pipeline.set(f"more:{draw.random()}", "v" * LONG_VALUE_BYTES)
        return pipeline

    @staticmethod
    def now_and_then(client, draw):
        """Returns how many commands it was."""
        key = f"hash:{draw.randrange(HASHES)}"
        match draw.randrange(12):
            case 0 | 1:
                client.register_script(SCRIPT)([key], [draw.randrange(FIELDS)])
            case 2:
                lock = client.lock("lock", timeout=2)
                if lock.acquire(blocking=False):
                    lock.release()
            case 3:
                client.hgetall(key)
            case 4:
                client.scan(0, count=100)
            case 5:
                client.pipeline().hset("passing", mapping={"a": 1, "b": 2}).pexpire("passing", 100).execute()
            case _:
                return 0
        return 1

    def visit(self, _, draw):
        login = f"AUTH {PASSWORD}\r\n".encode()
        requests = [("resp", login + b"SENTINEL MASTERS\r\nINFO\r\nQUIT\r\n"),
                    ("resp", login + b"WATCH counter\r\nMULTI\r\nSET string:1 never\r\n"),
                    ("resp", login + b"HGETALL hash:1\r\n" * 20),
                    ("resp", login + b"*3\r\n$3\r\nSET\r\n$8\r\nstring:2\r\n$100000\r\nhalf"),
                    ("resp", b"AUTH wrong\r\nGET counter\r\n"),
                    ("rpc", b"no frame of RPC\r\n"),
                    ("tcp", b"GET counter\r\n"),
                    ("http", b"GET /metrics HTTP/1.0\r\n\r\n"),
                    ("http", b"GET /healthz HTTP/1.0\r\n\r\n")]
        for node in itertools.cycle(self.cluster.nodes):
            if self.has_ended.wait(1 / VISITS_PER_S):
                return
            listener, request = draw.choice(requests)
            with contextlib.suppress(OSError), self.connect(node, listener) as connection:
                connection.sendall(request)
                self.visits += 1
                if draw.random() < 0.3:
                    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # a reset
                else:
                    connection.recv(4096)
                if self.grows:
                    self.kept.append(self.connect(node, "resp"))
                    self.kept[-1].sendall(login)

    @functools.cached_property
    def tls(self):
        return ssl.create_default_context(cafile=self.cluster.ca)

    def connect(self, node, listener):
        connection = socket.create_connection((HOST, self.cluster.ports[node][listener]), CLIENT_TIMEOUT_S)
        return self.tls.wrap_socket(connection, server_hostname=HOST) if listener in ("resp", "tcp") else connection
