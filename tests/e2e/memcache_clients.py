"""What applications do through python3-pymemcache: memcache_clients.py PORT… (of one server, or of a cluster's replicas)."""
import sys
import time

from pymemcache import serde
from pymemcache.client.base import Client

ports = [int(port) for port in sys.argv[1:]]
first, last = [Client(("127.0.0.1", port), serde=serde.pickle_serde, timeout=10) for port in (ports[0], ports[-1])]

assert first.set("mc:a", {"x": 1}, noreply=False)
assert last.get("mc:a") == {"x": 1}
assert first.set_many({f"mc:{number}": number for number in range(100)}, noreply=False) == []
assert last.get_many([f"mc:{number}" for number in range(100)])["mc:42"] == 42
assert first.incr("mc:n", 1) is None
assert first.add("mc:n", "5", noreply=False) and not last.add("mc:n", "6", noreply=False)
assert last.incr("mc:n", 3) == 8 and first.decr("mc:n", 1) == 7
value, unique = last.gets("mc:n")
assert first.cas("mc:n", "9", unique) and not last.cas("mc:n", "10", unique)
assert first.touch("mc:n", 100, noreply=False)
assert first.set("mc:soon", "x", expire=1, noreply=False)
deadline = time.monotonic() + 30
while first.get("mc:soon") is not None and time.monotonic() < deadline:
    time.sleep(0.05)
assert last.get("mc:soon") is None
assert first.delete("mc:n", noreply=False) and not last.delete("mc:n", noreply=False)
assert last.version() == b"1.6.18"
first.flush_all(noreply=False)
assert last.get("mc:a") is None
