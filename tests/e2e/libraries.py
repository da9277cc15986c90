"""What applications do through django-redis and tooz: libraries.py PORT PORT (of one server, or of two replicas)."""
import sys

import redis
from django.conf import settings
from django.core.cache import caches
from tooz import coordination

URLS = [f"redis://127.0.0.1:{port}" for port in sys.argv[1:]]


def django_cache():
    settings.configure(CACHES={url: {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": f"{url}/1"}
                               for url in URLS})
    one, other = (caches[url] for url in URLS)
    one.set("user", {"name": "Zoë"}, timeout=1000)
    assert other.get("user") == {"name": "Zoë"} and 0 < other.ttl("user") <= 1000
    assert not other.add("user", 1) and other.add("visits", 1) and one.incr("visits", 2) == 3
    one.set_many({"page:1": "a", "page:2": "b"})
    assert other.get_many(["page:1", "page:3"]) == {"page:1": "a"}
    assert redis.from_url(f"{URLS[0]}/1").dbsize() == 4 and redis.from_url(URLS[0]).dbsize() == 0
    assert other.delete_pattern("page:*") == 2
    with one.lock("report", timeout=1000):
        assert not other.lock("report").acquire(blocking=False)
    one.clear()
    assert other.keys("*") == []


def tooz_groups():
    ann, bob = (coordination.get_coordinator(url, name) for url, name in zip(URLS, (b"ann", b"bob")))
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


django_cache()
tooz_groups()
