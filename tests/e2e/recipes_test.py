"""Runs the code of docs/RECIPES.md."""
import concurrent.futures
import re
import types

import pytest

from harness.programs import ROOT
from harness.stores import serve

page = types.ModuleType("recipes")
exec("".join(re.findall(r"(?s)```python\n(.*?)```", (ROOT / "docs/RECIPES.md").read_text())), vars(page))


@pytest.mark.parametrize("phase", [pytest.param(3, marks=pytest.mark.deep), 5])
def test_a_fenced_lock_has_one_holder_and_shuts_out_a_paused_one(replicas):
    clients, resource = serve(replicas), page.Resource()
    paused = page.take(clients[0], "lock", "paused", 100)

    def count(db):
        for _ in range(10):
            with page.locked(db, "lock") as token:
                resource.write(token)
                db.set("count", int(db.get("count") or 0) + 1)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(count, clients))
    assert clients[0].get("count") == "30" and paused < resource.highest


@pytest.mark.parametrize("phase", [1])
def test_the_fence_in_lua_tells_neighbouring_tokens_apart(replicas):
    db = serve(replicas)[0]
    for token in 10, page.take(db, "lock", "holder", 100), 2**63 + 1:
        page.fenced_set(db, "resource", token, "first")
        page.fenced_set(db, "resource", token, "second")
        with pytest.raises(PermissionError):
            page.fenced_set(db, "resource", token - 1, "stale")
        assert db.hgetall("resource") == {"token": str(token), "value": "second"}


@pytest.mark.parametrize("phase", [4])
def test_an_election_has_one_leader_at_a_time_with_rising_terms(replicas):
    clients, terms = serve(replicas), []

    def campaign(number):
        def work(token):
            terms.append((token, clients[0].get("leader"), f"candidate {number}"))
            return sum(term[0] == token for term in terms) < 3

        page.lead(clients[number], "leader", f"candidate {number}", work)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(campaign, range(3)))
    assert len(terms) == 9 and terms == sorted(terms) and all(seen == own for _, seen, own in terms), terms


@pytest.mark.parametrize("phase", [1, 5])
def test_a_live_configuration_follows_changes_also_after_falling_behind(replicas):
    writer, _, reader = serve(replicas, history_max="4KiB")
    writer.mset({"config/a": 1, "config/b": 2, "other": 3})
    versions = page.follow(reader, "config/")
    assert next(versions) == {"config/a": "1", "config/b": "2"}
    writer.pipeline().delete("config/a").set("config/c", 4).execute()
    assert next(versions) == {"config/b": "2", "config/c": "4"}
    for number in range(100):
        writer.set("config/b", number)
    assert reader.get("config/b") == "99" and next(versions) == {"config/b": "99", "config/c": "4"}


@pytest.mark.parametrize("phase", [4])
def test_a_list_of_members_loses_one_that_falls_silent(replicas):
    writer, _, reader = serve(replicas)
    page.announce(writer, "a", "10.0.0.1", 600_000)
    lists = page.members(reader)
    assert next(lists) == {"a": "10.0.0.1"}
    page.announce(writer, "b", "10.0.0.2", 600_000)
    assert next(lists) == {"a": "10.0.0.1", "b": "10.0.0.2"}
    page.announce(writer, "b", "10.0.0.2", 50)
    assert next(lists) == {"a": "10.0.0.1"}
    page.announce(writer, "a", "10.0.0.3")
    assert next(lists) == {"a": "10.0.0.3"}
