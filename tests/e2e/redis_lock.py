"""One lock, many clients, each at its replica: redis_lock.py SECONDS CLIENTS HISTORY PORT…

Who holds the lock reads a number and writes it back, larger by one: two steps, which are one only as long as nobody else
holds it. HISTORY has each such pair as one compare-and-set, for `quintet check`. Prints how often the lock was taken, and
exits 1 if two ever held it, or if it never went from one client to another."""
import json
import random
import sys
import threading
import time

import redis
from redis.exceptions import ConnectionError, LockError, ResponseError, TimeoutError

seconds, count = float(sys.argv[1]), int(sys.argv[2])
ports = [int(port) for port in sys.argv[4:]]
end = time.monotonic() + seconds
not_done = ("CLUSTERDOWN", "TRYAGAIN")
holders = []
taken, doubles = [], []
history = []


def holds_alone(me):
    holders.append(me)
    if len(holders) > 1:
        doubles.append(list(holders))


def add_one(client, me):
    """Whether it is known how that ended."""
    call = time.monotonic_ns()
    line = {"client": me, "op": "cas", "key": "number", "call": call}
    old = client.get("number")
    if old is None:
        line = {**line, "op": "put", "value": "1"}
    else:
        line = {**line, "old": old.decode(), "value": str(int(old) + 1)}
    try:
        client.set("number", line["value"])
        line |= {"result": "ok", "return": time.monotonic_ns()}
    except ResponseError as error:
        line["result"] = "unavailable" if str(error).startswith(not_done) else "unknown"
        line["return"] = time.monotonic_ns() if line["result"] == "unavailable" else None
    except (ConnectionError, TimeoutError):
        line |= {"result": "unknown", "return": None}
    history.append(line)
    return line["result"] != "unknown"


def work(me):
    chance = random.Random(me)
    while time.monotonic() < end:
        client = redis.Redis(port=chance.choice(ports), socket_timeout=5)
        try:
            while time.monotonic() < end:
                lock = client.lock("lock", timeout=6, sleep=0.02, blocking_timeout=1)
                if not lock.acquire():
                    continue
                holds_alone(me)
                taken.append(me)
                try:
                    known = add_one(client, me)
                finally:
                    holders.remove(me)
                if known:  # else what was written may still come: the lock ends by itself, and later
                    lock.release()
        except (ConnectionError, TimeoutError, LockError, ResponseError):
            time.sleep(0.05)  # its replica is down, or without a leader: on to another one
        finally:
            client.close()


threads = [threading.Thread(target=work, args=[number + 1]) for number in range(count)]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
with open(sys.argv[3], "w", encoding="utf-8") as file:
    file.writelines(json.dumps(line) + "\n" for line in history)
print(f"taken {len(taken)} times by {len(set(taken))} clients; two at once: {doubles}")
sys.exit(1 if doubles or len(set(taken)) < 2 else 0)
