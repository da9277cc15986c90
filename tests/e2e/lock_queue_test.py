"""The order in which `quintet lock` and the recipe get a lock, and what the tool does when servers fail."""
import concurrent.futures
import contextlib
import hashlib
import re
import signal
import socket
import subprocess
import sys
import threading
import types

import pytest

from harness.clients import connect, first_answer
from harness.health import leader_first, start_healthy
from harness.links import Links, in_background
from harness.programs import ROOT
from harness.stalls import undisturbed
from harness.stores import serve
from harness.waiting import TIMEOUT_S, becomes, eventually

pytestmark = pytest.mark.ci

page = types.ModuleType("recipes")
exec("".join(re.findall(r"(?s)```python\n(.*?)```", (ROOT / "docs/RECIPES.md").read_text())), vars(page))

QUEUE = "quintet-lock:" + hashlib.sha256(b"job").hexdigest()[:32]
HOUR_MS = 3_600_000
RECIPE = ("import re, sys, redis; exec(''.join(re.findall(r'(?s)```python\\n(.*?)```', open(sys.argv[1]).read())))\n"
          "with locked(redis.Redis(port=int(sys.argv[2]), decode_responses=True), 'job', int(sys.argv[3])) as token:\n"
          "    print(sys.argv[4], token, file=open('turns', 'a'), flush=True)")


def deep(*values):
    return pytest.param(*values, marks=pytest.mark.deep)


def in_time(tool):
    """Waits for its end. A stall explains that it got no answer, or could not renew its lock."""
    done = tool.finish(status=None)
    undisturbed(not re.search("no answer|keeps trying|stays locked|the lock is lost", done.err), done.err)
    return done


def succeeds(tool):
    done = in_time(tool)
    assert (done.status, done.err) == (0, "")


class Line:
    """Waiters for the lock `job`. A client without a queue holds it until open()."""

    def __init__(self, box, replicas, **flags):
        self.box = box
        self.replicas = replicas
        self.db = serve(replicas, **flags)[0]
        self.db.set("job", "plain", px=HOUR_MS)
        self.started = 0

    def places(self):
        """Of the living waiters, in their order."""
        keys = [f"{QUEUE}:{each}" for each in (self.db.get(QUEUE) or "").split()]
        return [key for key in keys if self.db.exists(key)]

    def start(self, kind, name, life_ms=HOUR_MS, *flags):
        """Each waiter asks another replica."""
        self.started += 1
        node = self.started % len(self.replicas) + 1
        if kind == "recipe":
            return self.box.start(sys.executable, "-c", RECIPE, ROOT / "docs/RECIPES.md",
                                  self.replicas[node].ports["resp"], life_ms, name)
        return self.box.start(self.box.program("quintet"), "lock", "job", "--servers", self.replicas.rpc[node], "--ttl",
                              f"{life_ms}ms", *flags, "--", "sh", "-c", f"echo {name} $QUINTET_FENCING_TOKEN >>turns")

    def join(self, *words):
        """As start(). The waiter has its `place` when this returns."""
        before = set(self.places())
        waiter = self.start(*words)
        waiter.place, *others = eventually(lambda: set(self.places()) - before, what="the waiter does not join")
        undisturbed(not others, "a waiter has joined again")
        return waiter

    def keeps(self, *places):
        undisturbed(all(map(self.db.exists, places)), "a waiter's place has expired")

    def open(self, *waiters):
        """Returns the names in the order of their turns."""
        assert not (self.box / "turns").exists()
        self.db.delete("job")
        for waiter in waiters:
            waiter.finish()
        names, tokens = zip(*(line.split() for line in (self.box / "turns").read_text().splitlines()))
        assert list(map(int, tokens)) == sorted(set(map(int, tokens)))
        return "".join(names)

    def await_changes(self, key, count):
        position = self.db.execute_command("REVISION", key)
        for _ in range(count):
            position, [(_, kind, _, _)] = self.db.execute_command("CHANGES", key, "AFTER", position, "COUNT", 1,
                                                                  "BLOCK", 0)
            undisturbed(kind != "expire", f"{key} has expired")
            assert kind == "put"


@pytest.mark.parametrize("phase", [2, 3, deep(4), 5])
def test_tools_and_recipes_are_served_in_the_order_of_arrival(box, replicas):
    line = Line(box, replicas)
    kinds = ["tool", "recipe", "tool", "tool", "recipe", "recipe", "tool"]
    assert line.open(*[line.join(kind, name) for kind, name in zip(kinds, "abcdefg")]) == "abcdefg"
    assert line.db.keys("quintet-lock:*") == [], "the last tool has tidied up"


@pytest.mark.parametrize("phase", [deep(3), 5])
def test_tools_that_join_at_once_all_get_into_the_list(box, replicas):
    line = Line(box, replicas)
    waiters = [line.start("tool", name) for name in "abcdefgh"]
    assert first_answer(lambda: len(line.places()), meanwhile=range(len(waiters))) == len(waiters)
    assert sorted(line.open(*waiters)) == list("abcdefgh")


@pytest.mark.real_time
@pytest.mark.parametrize("phase", [2])
@pytest.mark.parametrize("kind", ["tool", "recipe"])
def test_waiters_that_give_up_or_die_are_passed_over(box, replicas, kind):
    line = Line(box, replicas)
    first, quitter, *dead, last = (line.join(kind, name, life_ms) for name, life_ms in
                                   [("a", HOUR_MS), ("b", HOUR_MS), ("c", 1000), ("d", 1000), ("e", HOUR_MS)])
    line.keeps(*(waiter.place for waiter in dead))
    assert quitter.stop(signal.SIGINT) == -signal.SIGINT and not line.db.exists(quitter.place)
    assert in_time(line.start("tool", "f", HOUR_MS, "--wait", "20ms")).status == 75
    brief = line.join(kind, "g", 1000)
    for waiter in *dead, brief:
        waiter.kill()
    lasting = [first.place, last.place]
    assert eventually(line.places, lambda places: len(places) == 2 or not set(lasting) <= set(places)) == lasting
    assert line.open(first, last, line.join(kind, "h")) == "aeh"
    assert all(line.db.pttl(key) > 0 for key in line.db.keys("quintet-lock:*"))


@pytest.mark.real_time
@pytest.mark.parametrize("phase", [2])
@pytest.mark.parametrize("kind", [deep("tool"), deep("recipe")])
def test_a_waiter_keeps_its_place_beyond_its_life_and_a_paused_one_joins_again(box, replicas, kind):
    line = Line(box, replicas)
    paused, patient = line.join(kind, "a", 1000), line.join(kind, "b", 3000)
    paused.pause()
    line.keeps(paused.place, patient.place)
    line.await_changes(patient.place, 4)
    places = line.places()
    line.keeps(patient.place)
    assert places == [patient.place]
    paused.resume()
    assert first_answer(lambda: len(line.places()), meanwhile=[0, 1]) == 2
    line.keeps(patient.place)
    assert line.open(paused, patient) == "ba"


@pytest.mark.parametrize("phase", [2])
def test_a_tool_without_a_wait_takes_a_free_lock_but_passes_no_waiter(box, replicas):
    line = Line(box, replicas)
    waiter = line.join("tool", "a")
    waiter.pause()
    line.db.set("job", "expired", px=1)
    becomes(lambda: line.db.exists("job"), 0)
    assert line.start("tool", "b", HOUR_MS, "--wait", "0s").wait() == 75
    waiter.kill()
    line.db.delete(waiter.place)  # as if it had expired
    assert line.start("tool", "c", HOUR_MS, "--wait", "0s").wait() == 0


@pytest.mark.parametrize("phase", [2])
def test_the_list_forgets_those_that_gave_up(box, replicas):
    line = Line(box, replicas)
    stays = line.join("tool", "a")
    for _ in range(2):
        waiter = line.join("recipe", "b")
        becomes(lambda: len(line.db.get(QUEUE).split()), 2)
        waiter.stop(signal.SIGINT)

    def listed_after_a_tool():  # the signal can come before the tool has looked at the waiter ahead
        line.join("tool", "b").stop(signal.SIGINT)
        return len(line.db.get(QUEUE).split())

    becomes(listed_after_a_tool, 1)
    assert stays.stop(signal.SIGTERM) == -signal.SIGTERM and line.db.keys() == ["job"]


@pytest.mark.parametrize("phase", [2])
def test_a_hand_over_of_the_recipe_costs_the_same_with_few_and_many_waiters(replicas):
    db = serve(replicas)[0]

    class Counting(type(db)):
        def pipeline(self):
            calls.append(1)
            return super().pipeline()

    def take_turn():
        with page.locked(Counting(connection_pool=db.connection_pool), "job", HOUR_MS):
            pass

    calls, waiters = [], 40
    db.set("job", "plain")
    with concurrent.futures.ThreadPoolExecutor(waiters) as pool:
        turns = [pool.submit(take_turn) for _ in range(waiters)]
        try:
            assert first_answer(lambda: len((db.get(QUEUE) or "").split()), meanwhile=range(waiters)) == waiters
        finally:
            db.delete("job")
    assert [turn.result() for turn in turns] == [None] * waiters and len(calls) <= 8 * waiters


@pytest.mark.parametrize("phase", [1])
def test_the_tokens_of_the_recipe_rise_across_a_restart(replicas):
    tokens = [page.take(serve(replicas)[0], "job", "holder", HOUR_MS) for _ in range(2)]
    assert tokens[0] < tokens[1]


def locker(box, servers, *flags, script="echo; read -r line"):
    return box.start(box.program("quintet"), "lock", "job", "--servers", servers, *flags, "--", "sh", "-c", script,
                     stdin=subprocess.PIPE)


@pytest.mark.real_time
@pytest.mark.parametrize("phase", [deep(4), 5])
def test_frozen_dead_and_cut_off_servers_cost_neither_the_lock_nor_a_short_wait(box, replicas):
    links = Links(replicas)
    start_healthy(replicas, links)
    bad = leader_first(replicas)[-1]
    silent = box.keep(socket.create_server(("127.0.0.1", 0)))
    servers = f"127.0.0.1:{silent.getsockname()[1]},{box.free_address()},{replicas.rpc[bad]},{replicas.servers}"
    holder = locker(box, servers, "--wait", "0s")
    eventually(lambda: holder.out.text or not holder.is_running)
    assert holder.out.text, in_time(holder)
    links.isolate(bad)
    holder.type("\n")
    succeeds(holder)
    for trouble in lambda: None, replicas[bad].pause:
        trouble()
        succeeds(locker(box, servers, "--wait", "0s", script="true"))


class SlowAnswers:
    """A proxy that passes requests at once. It holds answers back while `flows` is clear."""

    def __init__(self, box, port):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.flows = threading.Event()
        self.flows.set()
        self.holds_after = b"no request has this"
        self.has_held = threading.Event()
        self.delay_s = 0
        self.closed = threading.Event()
        box.keep(self)
        in_background(self.accept, port)

    def accept(self, port):
        with contextlib.suppress(OSError):
            while True:
                near, far = self.listener.accept()[0], connect(port)
                in_background(self.carry, near, far, False)
                in_background(self.carry, far, near, True)

    def carry(self, source, sink, is_answer):
        with source, contextlib.suppress(OSError):
            while chunk := source.recv(65536):
                if is_answer:
                    if not self.flows.is_set():
                        self.has_held.set()
                    self.flows.wait(TIMEOUT_S)
                    self.closed.wait(self.delay_s)
                elif self.holds_after in chunk:
                    self.holds_after = b"no request has this"
                    self.flows.clear()
                sink.sendall(chunk)

    def hold_next(self, word):
        """Passes answers until one comes to a request with this word."""
        self.has_held.clear()
        self.holds_after = word
        self.flows.set()

    def close(self):
        self.closed.set()
        self.flows.set()
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


@pytest.mark.real_time
@pytest.mark.deep
@pytest.mark.parametrize("phase", [2])
def test_a_renewal_counts_if_its_answer_takes_longer_than_a_ninth_of_the_life(box, replicas):
    line = Line(box, replicas)
    line.db.delete("job")
    proxy = SlowAnswers(box, replicas[1].ports["rpc"])
    holder = locker(box, proxy.address, "--ttl", "6s")
    holder.out.take()
    proxy.delay_s = 0.7
    line.await_changes("job", 3)
    holder.type("\n")
    succeeds(holder)


@pytest.mark.parametrize("phase", [2])
def test_a_lock_that_expires_before_its_answer_comes_is_not_used(box, replicas):
    db = serve(replicas)[0]
    proxy = SlowAnswers(box, replicas[1].ports["rpc"])
    proxy.holds_after = socket.gethostname().encode() + b":"  # the holder's name
    position, _ = db.execute_command("CHANGES", "job")
    waiter = locker(box, proxy.address, "--ttl", "600ms", script="echo ran")
    eventually(lambda: db.execute_command("CHANGES", "job", "AFTER", position)[1])
    eventually(lambda: db.set("job", "next", nx=True, px=HOUR_MS))
    proxy.flows.set()
    eventually(lambda: db.exists(QUEUE))
    assert waiter.out.text == "" and waiter.stop() == -signal.SIGTERM


@pytest.mark.parametrize("phase", [5])
def test_a_waiter_whose_answer_is_lost_has_one_place(box, replicas):
    line = Line(box, replicas)
    proxy = SlowAnswers(box, replicas[1].ports["rpc"])
    proxy.holds_after = b"-3600000 "  # its entry in the list
    first = locker(box, f"{proxy.address},{replicas.rpc[1]}", "--ttl", "1h", script="echo a 1 >>turns")
    eventually(line.places)
    second = line.join("tool", "b")
    assert len(line.places()) == 2 and not proxy.flows.is_set()
    assert line.open(first, second) == "ab"


def join_beside_recipes(box, line, stack):
    """A recipe joins after each step of a tool but the first, its watch, until the tool has a place.

    Returns the tool, the proxy that holds back the answer to this write, and all places in the order of arrival.
    """
    proxy = SlowAnswers(box, line.replicas[1].ports["rpc"])
    proxy.hold_next(QUEUE.encode())
    places = line.places()
    tool = locker(box, proxy.address, "--ttl", "1h")
    assert proxy.has_held.wait(TIMEOUT_S)
    proxy.hold_next(QUEUE.encode())
    while True:
        assert proxy.has_held.wait(TIMEOUT_S)
        if own := set(line.places()) - set(places):
            return tool, proxy, [*places, *own]
        places.append(f"{QUEUE}:{stack.enter_context(page.place_in(line.db, QUEUE, HOUR_MS))[0]}")
        proxy.hold_next(QUEUE.encode())


@pytest.mark.parametrize("phase", [2, 3, deep(5)])
@pytest.mark.parametrize("has_list", [False, True])
def test_a_tool_drops_no_waiter_from_a_list_that_is_older_than_the_history(box, replicas, has_list):
    line = Line(box, replicas, history_max="64KiB")
    with contextlib.ExitStack() as stack:
        if has_list:
            stack.enter_context(page.place_in(line.db, QUEUE, HOUR_MS))
        for _ in range(8):
            line.db.set("other", "x" * 32768)
        _, proxy, places = join_beside_recipes(box, line, stack)
        proxy.flows.set()
        becomes(line.places, places)


@pytest.mark.deep
@pytest.mark.parametrize("phase", [2])
def test_a_tool_drops_no_waiter_if_the_answer_to_its_join_is_lost(box, replicas):
    line = Line(box, replicas)
    with contextlib.ExitStack() as stack:
        stack.enter_context(page.place_in(line.db, QUEUE, HOUR_MS))
        line.db.execute_command("CHANGES", QUEUE)
        line.db.pexpire(QUEUE, HOUR_MS)  # the history has this revision
        tool, proxy, [*others, lost] = join_beside_recipes(box, line, stack)
        tool.err.shows("this client keeps trying")
        proxy.flows.set()
        becomes(lambda: line.db.exists(lost), 0)
        becomes(lambda: line.places()[:-1], others)


@pytest.mark.deep
@pytest.mark.parametrize("phase", [2])
def test_a_signal_ends_a_tool_whose_server_freezes_after_the_join(box, replicas):
    line = Line(box, replicas)
    with contextlib.ExitStack() as stack:
        tool, proxy, _ = join_beside_recipes(box, line, stack)
        replicas[1].pause()
        stack.callback(replicas[1].resume)
        proxy.hold_next(QUEUE.encode())
        eventually(lambda: not proxy.flows.is_set(), what="the tool does not watch the list")
        assert tool.stop(signal.SIGTERM) == -signal.SIGTERM


@pytest.mark.real_time
@pytest.mark.parametrize("phase", [2])
def test_a_recipe_that_is_missing_in_the_list_joins_again(box, replicas):
    line = Line(box, replicas)
    first, overwritten = line.join("tool", "a"), line.join("recipe", "b", 1500)
    line.db.set(QUEUE, line.db.get(QUEUE).split()[0] + " ", keepttl=True)
    assert first_answer(lambda: len(line.places()), meanwhile=[0, 1]) == 2
    places, last = line.places(), line.join("tool", "c")
    line.keeps(*places)
    assert line.open(first, overwritten, last) == "abc"


@pytest.mark.parametrize("phase", [3, deep(4), 5])
def test_keys_expire_in_time_whatever_numbers_the_nodes_have(replicas):
    replicas.rpc = {8 * node: address for node, address in replicas.rpc.items()}
    db = serve(replicas)[0]
    position, _ = db.execute_command("CHANGES", "brief")
    db.pipeline().set("brief", 1, px=1).set("long", 1, px=10_000).execute()
    kinds = []
    while "expire" not in kinds:
        position, changes = db.execute_command("CHANGES", "brief", "AFTER", position, "BLOCK", 0)
        kinds += [kind for _, kind, _, _ in changes]
    assert db.exists("long")
