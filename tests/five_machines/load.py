"""Five clients that work by Sentinel, and record a history for `quintet check`.

They share a few registers, which they read, write and swap. They take a lock for its fencing token. And they
write pairs of new keys, which never change: so a copy of the store shows exactly which of these writes it includes.
"""
import contextlib
import itertools
import random
import threading
import time

import redis

from harness.waiting import eventually

REGISTERS = [f"register:{number}" for number in range(4)]
LOCK = "lock"
PAUSE_S = 0.03  # between two operations of a client
TIMEOUT_S = 60  # only a failure waits as long
SWAP = """local found = redis.call('get', KEYS[1])
if not found then return 'not_found' elseif found ~= ARGV[1] then return 'conflict' end
redis.call('set', KEYS[1], ARGV[2])
return 'ok'"""

now = time.monotonic_ns


def comes_true(holds):
    """Whether it does before the timeout."""
    try:
        return eventually(holds, timeout_s=TIMEOUT_S)
    except AssertionError:
        return False


def insist(request):
    """The answer to a request that may be repeated."""
    return eventually(request, lambda _: True, despite=redis.RedisError, what="Redis's client fails",
                      timeout_s=TIMEOUT_S)


def read_of(key, value, call, returned):
    """As a line of the history."""
    found = {"result": "not_found"} if value is None else {"result": "ok", "value": value}
    return {"op": "get", "key": key, "call": call, "return": returned, **found}


def is_expected(error):
    """What the manual says that a failure can cause."""
    return isinstance(error, (redis.ConnectionError, redis.TimeoutError)) or any(
        word in str(error) for word in ("not done", "UNKNOWN"))


class Client:
    def __init__(self, number, connect):
        self.number = number
        self.connect = connect
        self.store = None
        self.random = random.Random(number)
        self.values = (f"{number}.{count}" for count in itertools.count())
        self.seen = {}  # the last value of each register
        self.history = []
        self.tokens = []  # call, return, token
        self.surprises = []
        self.last_write = 0  # when the last acknowledged write began

    def reconnect(self):
        """Starts anew, and asks its own replica first. So each replica has a client when the next failure comes."""
        self.store = self.connect(self.number)

    def record(self, op, keys, request, **fields):
        """`request` returns the fields that the answer adds."""
        call = now()
        try:
            fields |= {"result": "ok", **request(), "return": now()}
            if op != "get":
                self.last_write = call
        except redis.RedisError as error:
            self.note(error)
            is_refused = isinstance(error, redis.sentinel.MasterNotFoundError) or "not done" in str(error)
            fields |= {"result": "unavailable", "return": now()} if is_refused else {"result": "unknown"}
        self.history += [{"client": self.number, "op": op, "key": key, "call": call, **fields} for key in keys]

    def note(self, error):
        if not is_expected(error):
            self.surprises.append(repr(error))

    def put(self, keys, value):
        self.record("put", keys, lambda: self.store.mset(dict.fromkeys(keys, value)) and {}, value=value)

    def put_pair(self):
        value = next(self.values)
        self.put([f"left:{value}", f"right:{value}"], value)

    def put_register(self):
        self.put([self.random.choice(REGISTERS)], next(self.values))

    def get(self):
        def request():
            if (value := self.store.get(key)) is None:
                return {"result": "not_found"}
            self.seen[key] = value.decode()
            return {"value": value.decode()}

        key = self.random.choice(REGISTERS)
        self.record("get", [key], request)

    def swap(self):
        key, value = self.random.choice(REGISTERS), next(self.values)
        old = self.seen.get(key, "none")
        before = self.last_write
        self.record("cas", [key], lambda: {"result": self.store.eval(SWAP, 1, key, old, value).decode()},
                    old=old, value=value)
        self.last_write = before  # a script that only reads is no write

    def take_lock(self):
        call = now()
        try:
            transaction = self.store.pipeline().set(LOCK, self.number, nx=True, px=50)
            is_taken, token = transaction.execute_command("REVISION", LOCK).execute()
            if is_taken:
                self.tokens.append((call, now(), token))
        except redis.RedisError as error:
            self.note(error)

    def step(self):
        steps = [self.put_pair] * 3 + [self.get] * 3 + [self.put_register, self.swap, self.take_lock]
        self.random.choice(steps)()


class Load:
    """`connect(node)` gives a client that asks this node first."""

    def __init__(self, nodes, connect):
        self.clients = [Client(node, connect) for node in nodes]
        self.pause_s = PAUSE_S
        self.is_running = False
        self.threads = []

    def start(self):
        self.is_running = True
        self.threads = [threading.Thread(target=self.work, args=[client], daemon=True) for client in self.clients]
        for thread in self.threads:
            thread.start()

    def stop(self):
        self.is_running = False
        for thread in self.threads:
            thread.join()

    def spread(self):
        self.stop()
        for client in self.clients:
            client.reconnect()
        self.start()

    def work(self, client):
        while self.is_running:
            client.step()
            time.sleep(self.pause_s)

    @contextlib.contextmanager
    def at_full_speed(self):
        self.pause_s = 0.001
        try:
            yield
        finally:
            self.pause_s = PAUSE_S

    def all_write_again(self):
        since = now()
        return comes_true(lambda: all(client.last_write > since for client in self.clients))

    def all_of(self, name):
        """The clients' lists of that name, as one."""
        return [entry for client in self.clients for entry in list(getattr(client, name))]
