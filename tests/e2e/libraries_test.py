"""django-redis, tooz and Symfony Lock, unchanged, at one server and at two of five replicas."""
import pytest

from harness.needs import needs, needs_python
from harness.programs import ROOT, run
from harness.stores import redis_at, shared_ports

pytestmark = pytest.mark.deep

ports = shared_ports("resp", [1, 3, 4, 5])


def urls_of(ports):
    return [f"redis://127.0.0.1:{port}" for port in (ports[0], ports[-1])]


@pytest.fixture
def caches(ports):
    """Two of Django's caches, in database 1 of an empty store."""
    needs_python("django_redis")
    settings = needs_python("django.conf").settings
    if not settings.configured:
        settings.configure()
    redis_at(ports[0]).flushall()
    backends = {url: {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": f"{url}/1"} for url in urls_of(ports)}
    with needs_python("django.test").override_settings(CACHES=backends):
        yield [needs_python("django.core.cache").caches[url] for url in urls_of(ports)]


def test_django_caches_and_locks_in_its_own_database(ports, caches):
    one, other = caches
    one.set("user", {"name": "Zoë"}, timeout=1000)
    assert other.get("user") == {"name": "Zoë"} and 0 < other.ttl("user") <= 1000
    assert not other.add("user", 1) and other.add("visits", 1) and one.incr("visits", 2) == 3
    one.set_many({"page:1": "a", "page:2": "b"})
    assert other.get_many(["page:1", "page:3"]) == {"page:1": "a"}
    assert redis_at(ports[0], db=1).dbsize() == 4 and redis_at(ports[0]).dbsize() == 0
    assert other.delete_pattern("page:*") == 2
    with one.lock("report", timeout=1000):
        assert not other.lock("report").acquire(blocking=False)
    one.clear()
    assert other.keys("*") == []


def test_tooz_keeps_groups_and_locks(ports):
    coordination = needs_python("tooz.coordination")
    ann, bob = map(coordination.get_coordinator, urls_of(ports), (b"ann", b"bob"))
    for member in ann, bob:
        member.start()
    ann.create_group(b"workers").get()
    for member in ann, bob:
        member.join_group(b"workers", {"cores": 2}).get()
    assert bob.get_groups().get() == [b"workers"] and ann.get_members(b"workers").get() == {b"ann", b"bob"}
    assert ann.get_member_capabilities(b"workers", b"bob").get() == {"cores": 2}
    with ann.get_lock(b"leader"):
        assert not bob.get_lock(b"leader").acquire(blocking=False)
    bob.stop()
    assert ann.get_members(b"workers").get() == {b"ann"}
    ann.leave_group(b"workers").get()
    ann.delete_group(b"workers").get()
    assert ann.get_groups().get() == []
    ann.stop()


def test_symfony_has_locks_for_readers_and_writers(ports):
    needs("php")
    run("php", ROOT / "tests/e2e/libraries.php", ports[0], ports[-1])
