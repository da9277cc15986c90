"""Runs the code of docs/RECIPES.md. watch.py starts these tests."""
import concurrent.futures
import queue
import re
import threading
import types
from pathlib import Path

from processes import eventually
from replicas_by_hand import TIMEOUT_S, test
from watch_steps import serve

page = types.ModuleType("recipes")
exec("".join(re.findall(r"(?s)```python\n(.*?)```", Path("docs/RECIPES.md").read_text())), vars(page))


@test(3, 5)
def a_fenced_lock_has_one_holder_and_shuts_out_a_paused_one(cluster):
    clients, resource = serve(cluster), page.Resource()
    paused = page.take(clients[0], "lock", "paused", 100)

    def count(db):
        for _ in range(10):
            with page.locked(db, "lock") as token:
                resource.write(token)
                db.set("count", int(db.get("count") or 0) + 1)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(count, clients))
    assert clients[0].get("count") == "30" and paused < resource.highest


@test(4)
def an_election_has_one_leader_at_a_time_with_rising_terms(cluster):
    clients, terms = serve(cluster), []

    def campaign(number):
        def work(token):
            terms.append((token, clients[0].get("leader"), f"candidate {number}"))
            return sum(term[0] == token for term in terms) < 3

        page.lead(clients[number], "leader", f"candidate {number}", work)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(campaign, range(3)))
    assert len(terms) == 9 and terms == sorted(terms) and all(seen == own for _, seen, own in terms), terms


@test(1, 5)
def a_live_configuration_follows_changes_also_after_falling_behind(cluster):
    writer, _, reader = serve(cluster, history_max="4KiB")
    writer.mset({"config/a": 1, "config/b": 2, "other": 3})
    versions = page.follow(reader, "config/")
    assert next(versions) == {"config/a": "1", "config/b": "2"}
    writer.pipeline().delete("config/a").set("config/c", 4).execute()
    assert next(versions) == {"config/b": "2", "config/c": "4"}
    for number in range(100):
        writer.set("config/b", number)
    assert reader.get("config/b") == "99" and next(versions) == {"config/b": "99", "config/c": "4"}


@test(4)
def a_list_of_members_loses_one_that_falls_silent(cluster):
    writer, _, reader = serve(cluster)
    lists = queue.Queue()

    def observe():
        for members in page.members(reader):
            lists.put(members)
            if members == {"a": "10.0.0.3"}:
                return

    page.announce(writer, "a", "10.0.0.1", 600_000)
    threading.Thread(target=observe, daemon=True).start()
    assert lists.get(timeout=TIMEOUT_S) == {"a": "10.0.0.1"}
    page.announce(writer, "b", "10.0.0.2", 600_000)
    assert lists.get(timeout=TIMEOUT_S) == {"a": "10.0.0.1", "b": "10.0.0.2"}
    page.announce(writer, "b", "10.0.0.2", 50)
    assert lists.get(timeout=TIMEOUT_S) == {"a": "10.0.0.1"}
    page.announce(writer, "a", "10.0.0.3")
    eventually(lambda: not lists.empty())
