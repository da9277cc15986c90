"""What applications do through python3-redis: redis_clients.py PORT… (of one server, or of a cluster's replicas).

Prints a line for each thing that went wrong, and exits 1 then."""
import sys
import threading
import time

import redis

ports = [int(port) for port in sys.argv[1:]]
clients = [redis.Redis(port=port, socket_timeout=10) for port in ports]
first, last = clients[0], clients[-1]
failures = []


def expect(what, got, wanted):
    if got != wanted:
        failures.append(f"{what}: {got!r}, not {wanted!r}")


def strings():
    expect("set", first.set("py:a", b"\x00\r\n\xff"), True)
    expect("get", last.get("py:a"), b"\x00\r\n\xff")
    expect("mset", first.mset({"py:b": 1, "py:c": 2}), True)
    expect("mget", last.mget("py:b", "py:c", "py:none"), [b"1", b"2", None])
    expect("long key", first.set("k" * 4096, "v") and last.get("k" * 4096), b"v")
    expect("delete", last.delete("py:a", "py:b", "py:none"), 2)
    expect("info", first.info()["redis_version"], "7.0.15")


def hashes():
    expect("hset", first.hset("py:h", mapping={"a": 1, "b": b"\x00\xff"}), 2)
    expect("hincrby", last.hincrby("py:h", "a", 4), 5)
    expect("hincrbyfloat", first.hincrbyfloat("py:h", "f", 0.5), 0.5)
    expect("hgetall", last.hgetall("py:h"), {b"a": b"5", b"b": b"\x00\xff", b"f": b"0.5"})
    expect("hmget", first.hmget("py:h", "a", "none"), [b"5", None])
    expect("hscan_iter", dict(last.hscan_iter("py:h", match="[ab]")), {b"a": b"5", b"b": b"\x00\xff"})
    expect("type", last.type("py:h"), b"hash")
    try:
        last.get("py:h")
        failures.append("GET read a hash")
    except redis.exceptions.ResponseError as error:
        expect("wrong type", str(error).startswith("WRONGTYPE"), True)
    expect("hdel", first.hdel("py:h", "a", "b", "f"), 3)
    expect("no hash without fields", last.exists("py:h"), 0)


def expiry():
    first.set("py:late", "x", px=3_600_000)
    expect("alive", last.get("py:late"), b"x")
    expect("ttl", 0 < last.pttl("py:late") <= 3_600_000, True)
    expect("set to expire", first.set("py:soon", "x", px=100), True)
    deadline = time.monotonic() + 30
    while first.get("py:soon") is not None and time.monotonic() < deadline:
        time.sleep(0.01)
    for client in clients:  # what one saw as over, none sees alive
        expect("over", client.get("py:soon"), None)


def transactions():
    first.set("py:n", 0)

    def add(client):
        for _ in range(20):
            client.transaction(lambda pipe: (pipe.multi(), pipe.incr("py:n")), "py:n")

    threads = [threading.Thread(target=add, args=[client]) for client in clients * 2]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    expect("transactions", last.get("py:n"), str(20 * len(threads)).encode())


def walks():
    with first.pipeline(transaction=False) as pipe:
        for number in range(500):
            pipe.set(f"py:walk:{number}", number)
        pipe.execute()
    expect("scan", len(set(last.scan_iter("py:walk:*", count=37))), 500)


def locks():
    one, other = first.lock("py:lock", timeout=20), last.lock("py:lock", timeout=20)
    expect("acquire", one.acquire(blocking=False), True)
    expect("held", other.acquire(blocking=False), False)
    expect("extend", one.extend(10), True)
    expect("reacquire", one.reacquire(), True)
    one.release()
    expect("free again", other.acquire(blocking=False), True)
    try:
        one.local.token = b"another's"
        one.release()
        failures.append("a lock was released by who did not hold it")
    except redis.exceptions.LockNotOwnedError:
        pass
    other.release()


for check in (strings, hashes, expiry, transactions, walks, locks):
    began = time.monotonic()
    check()
    print(f"{check.__name__}: {time.monotonic() - began:.2f} s", file=sys.stderr)
print("\n".join(failures), end="")
sys.exit(1 if failures else 0)
