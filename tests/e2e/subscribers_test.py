"""Subscribers belong to the cluster: all replicas count them, and they get what was published while they were there."""
import pytest

from harness.health import becomes_healthy, leader_first, start_healthy
from harness.links import Links
from harness.needs import needs_node
from harness.programs import ROOT
from harness.stalls import undisturbed
from harness.stores import may_be_refused, redis, redis_of, serve
from harness.waiting import TIMEOUT_S, becomes, eventually


def deep(phase):
    return pytest.param(phase, marks=pytest.mark.deep)


class Subscriber(redis.Connection):
    def __init__(self, server, *command):
        super().__init__(host="127.0.0.1", port=server.ports["resp"], socket_timeout=TIMEOUT_S, decode_responses=True)
        assert self.ask(*command)[0] == command[0].lower()

    def ask(self, *words):
        self.send_command(*words)
        return self.read_response()


def count_at(server, channel="c"):
    with redis_of(server) as db:
        return db.pubsub_numsub(channel)[0][1]


@pytest.mark.parametrize("phase", [3, deep(4), 5])
def test_every_replica_counts_a_subscriber_from_its_answer_on(replicas):
    clients = serve(replicas)
    by_pattern = Subscriber(replicas[3], "PSUBSCRIBE", "c*")
    for turn in range(6):
        db = clients[(turn + 1) % 3]
        subscriber = Subscriber(replicas[turn % 3 + 1], "SUBSCRIBE", "c")
        assert (db.pubsub_numsub("c"), db.pubsub_channels(), db.pubsub_numpat()) == ([("c", 1)], ["c"], 1)
        assert db.pipeline().publish("c", 1).eval("return redis.call('publish', 'c', 2)", 0).execute() == [2, 2]
        subscriber.send_command(*[["UNSUBSCRIBE"], ["RESET"], ["QUIT"]][turn // 2])
        assert [subscriber.read_response()[2] for _ in range(2)] == ["1", "2"]
        assert subscriber.read_response() == [["unsubscribe", "c", 0], "RESET", "OK"][turn // 2]
        assert db.publish("c", 3) == 1
    by_pattern.disconnect()
    becomes(clients[0].pubsub_numpat, 0)


@pytest.mark.parametrize("phase", [1, 2, deep(3), deep(4), 5])
def test_an_unsubscribe_is_answered_after_a_long_backlog(replicas):
    db = serve(replicas)[0]
    subscriber = Subscriber(replicas[max(replicas)], "SUBSCRIBE", "c")
    for number in range(60):
        db.publish("c", f"{number:<200000}")
    subscriber.send_packed_command([b"SUBSCRIBE d\r\nUNSUBSCRIBE c\r\n"])
    got = [subscriber.read_response() for _ in range(62)]
    assert [int(each[2]) for each in got if each[0] == "message"] == list(range(60))
    assert got[-1] == ["unsubscribe", "c", 1]


@pytest.mark.deep
@pytest.mark.parametrize("phase", [3, 4, 5])
def test_only_the_subscribers_of_living_replicas_count(replicas):
    serve(replicas)
    subscribers = [Subscriber(replicas[node], "SUBSCRIBE", "c") for node in (1, 2, 3)]
    replicas[3].kill()
    becomes(lambda: count_at(replicas[1]), 2)
    subscribers.append(Subscriber(replicas[2], "SUBSCRIBE", "d"))
    assert count_at(replicas[1], "d") == 1
    replicas.start(3, resp=0)
    becomes(lambda: [count_at(replicas[node]) for node in (1, 2, 3)], [2, 2, 2])


@pytest.mark.real_time
@pytest.mark.parametrize("phase", [deep(4), 5])
@may_be_refused()
def test_two_followers_count_each_other_although_their_link_is_cut(replicas):
    links = Links(replicas)
    start_healthy(replicas, links)
    _, one, other = leader_first(replicas)
    links.cut((one, other), (other, one))
    subscriber = Subscriber(replicas[one], "SUBSCRIBE", "c")
    count = count_at(replicas[other])
    undisturbed(count != 0, "right after a pause, a replica counts too few subscribers")  # docs/WATCH.md
    assert count == 1
    assert subscriber.ask("UNSUBSCRIBE")[2] == 0 and count_at(replicas[other]) == 0


@pytest.mark.deep
@pytest.mark.parametrize("phase", [3, 4, 5])
def test_socket_io_finds_its_servers_at_other_replicas(box, replicas):
    env = needs_node("socket.io", "socket.io-client", "@socket.io/redis-adapter", "ioredis")
    serve(replicas)
    ports = [replicas[node].ports["resp"] for node in (1, 3)]
    done = box.run("node", ROOT / "tests/e2e/socket_io_servers.js", *ports, env=env)
    assert done.lines == ["fetchSockets", "serverSideEmit", "broadcast"]


@pytest.mark.deep
@pytest.mark.parametrize("phase", [5])
def test_the_subscribers_of_libraries_hear_again_after_a_partition(box, replicas):
    env = needs_node("ioredis", "redis")
    links = Links(replicas)
    start_healthy(replicas, links)
    leader, follower, _ = leader_first(replicas)
    programs = [box.start("node", ROOT / "tests/e2e/subscriber.js", library, replicas[follower].ports["resp"], env=env)
                for library in ("ioredis", "node-redis")]
    python = box.keep(redis_of(replicas[follower], decode_responses=True).pubsub(ignore_subscribe_messages=True))
    python.subscribe("news")
    becomes(lambda: count_at(replicas[follower], "news"), 3)

    def is_closed():
        try:
            python.get_message(timeout=0.1)
        except redis.ConnectionError:
            return True

    links.isolate(follower)
    for _ in range(2):  # first it is dismissed, and then its new SUBSCRIBE fails
        eventually(is_closed)
    eventually(lambda: min(each.out.text.count("connected") for each in programs) >= 3)
    links.heal()
    becomes_healthy(*replicas.values())
    eventually(lambda: not is_closed() and count_at(replicas[follower], "news") == 3)
    box.keep(redis_of(replicas[leader])).publish("news", "again")
    assert eventually(python.get_message)["data"] == "again"
    eventually(lambda: all("got again" in each.out.text for each in programs))
