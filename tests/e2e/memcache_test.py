"""libmemcached's tools and python3-pymemcache, at one server and at five replicas."""
import re

import pytest

from harness.clients import first_answer
from harness.needs import needs, needs_python
from harness.programs import run
from harness.stores import shared_ports
from harness.waiting import TIMEOUT_S

needs(*(f"memc{name}" for name in "capable cp cat exist dump stat touch rm ping slap aslap flush".split()))
pymemcache = needs_python("pymemcache")
serde = needs_python("pymemcache.serde")

ports = shared_ports("memcache",
                     [1, pytest.param(3, marks=pytest.mark.deep), pytest.param(4, marks=pytest.mark.deep), 5])


@pytest.fixture
def tool(ports):
    """Runs one of libmemcached's programs, which must succeed. Returns what it printed."""
    return lambda name, *words, **how: run(name, f"--servers=127.0.0.1:{ports[0]}", *words, **how).text.rstrip("\n")


def test_memccapable_passes_27_of_27(ports):
    done = run("memccapable", "-v", "-t", TIMEOUT_S, "-h", "127.0.0.1", "-p", ports[0], "-a", timeout_s=60)
    assert done.text.count("[pass]") == 27, done


def test_the_tools_store_show_and_remove_a_file(box, tool):
    tool("memccp", box.write("colour", "deep blue\n"))
    assert tool("memccat", "colour") == "deep blue"
    tool("memcexist", "colour")
    assert "colour" in tool("memcdump").splitlines()
    assert re.search("curr_items: [1-9]", tool("memcstat"))
    tool("memctouch", "colour")
    tool("memcrm", "colour")
    assert "deep blue" not in tool("memccat", "colour", status=1)


def test_the_tools_ping_load_and_flush_a_store(ports, tool):
    tool("memcping")
    assert re.search("set *40 keys", tool("memcslap", "--concurrency=4", "--execute-number=10", "--test=set"))
    assert "Ops: 100 " in run("memcaslap", "-s", f"127.0.0.1:{ports[0]}", "-T", 1, "-c", 4, "-x", 100).text
    tool("memcflush")


def test_pymemcache_gets_6000_keys_and_no_value_that_a_large_set_has_outdated(box, ports):
    first, last = (box.keep(pymemcache.Client(("127.0.0.1", port), timeout=10)) for port in (ports[0], ports[-1]))
    assert first.set_many({"page": "old", "other": "kept"}, noreply=False) == []
    first.set("page", "x" * 1_100_000, noreply=True)
    keys = [f"{number:039}" for number in range(6000)] + ["page", "other"]
    assert first.get_many(keys) == last.get_many(keys) == {"other": b"kept"}


def test_pymemcache_sees_one_store_at_two_replicas(box, ports):
    first, last = (box.keep(pymemcache.Client(("127.0.0.1", port), serde=serde.pickle_serde, timeout=10))
                   for port in (ports[0], ports[-1]))
    assert first.set("mc:a", {"x": 1}, noreply=False)
    assert last.get("mc:a") == {"x": 1}
    assert first.set_many({f"mc:{number}": number for number in range(100)}, noreply=False) == []
    assert last.get_many([f"mc:{number}" for number in range(100)])["mc:42"] == 42
    assert first.incr("mc:n", 1) is None
    assert first.add("mc:n", "5", noreply=False) and not last.add("mc:n", "6", noreply=False)
    assert last.incr("mc:n", 3) == 8 and first.decr("mc:n", 1) == 7
    _, unique = last.gets("mc:n")
    assert first.cas("mc:n", "9", unique) and not last.cas("mc:n", "10", unique)
    assert first.touch("mc:n", 100, noreply=False)
    assert first.set("mc:soon", "x", expire=1, noreply=False)
    assert first_answer(lambda: first.get("mc:soon"), meanwhile=["x"]) is None
    assert last.get("mc:soon") is None
    assert first.delete("mc:n", noreply=False) and not last.delete("mc:n", noreply=False)
    assert last.version() == b"1.6.18"
    first.flush_all(noreply=False)
    assert last.get("mc:a") is None
