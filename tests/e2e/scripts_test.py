"""Scripts on real processes, beside other clients' writes."""
import concurrent.futures
import contextlib
import threading

import pytest

from harness.cluster import Cluster
from harness.server import start_server
from harness.stores import may_be_refused, redis_of, serve
from harness.waiting import becomes

pytestmark = pytest.mark.busy
PHASES = [pytest.param(3, marks=pytest.mark.deep), pytest.param(4, marks=pytest.mark.deep), 5]
READ = "return redis.call('get', 'data:' .. redis.call('get', 'current'))"


@pytest.fixture
def cluster(box, phase):
    return Cluster(box, phase, replicas=3, sync="never", log_level="warn")


@contextlib.contextmanager
def writing(writes):
    """Calls each of `writes` with 1, 2, 3 … on a thread of its own."""
    ended, done = threading.Event(), [0] * len(writes)

    def go_on(place):
        while not ended.is_set():
            writes[place](done[place] + 1)
            done[place] += 1

    with concurrent.futures.ThreadPoolExecutor(len(writes)) as pool:
        running = [pool.submit(go_on, place) for place in range(len(writes))]
        try:
            becomes(lambda: min(done) > 0, True)
            yield
        finally:
            ended.set()
    for each in running:
        each.result()


@pytest.mark.parametrize("phase", PHASES)
def test_scripts_end_beside_writes_of_other_ports_over_slow_links(box, cluster):
    for one, other in ((1, 2), (1, 3), (2, 3)):
        cluster.ctl("slow", one, other, "delay=5ms")
    client = box.keep(redis_of(cluster[2], decode_responses=True))

    def publisher(node):
        talk = box.keep(cluster[node].talk())

        def publish(number):
            version = f"{node}.{number}"
            batch = ["MULTI", f"PUT data:{version} {version}", f"PUT current {version}", "EXEC"]
            talk.send(*batch)
            assert [talk.read() for _ in batch][-1].startswith("OK")

        return publish

    many_keys = "for i = 1, 100 do redis.call('get', 'a' .. i) end redis.call('incr', 'calls') "
    with writing([publisher(node) for node in cluster]):
        for _ in range(3):
            assert client.eval(READ, 0)
            assert client.eval(many_keys + READ, 0)
    assert client.get("calls") == "3"


@pytest.mark.deep
@pytest.mark.parametrize("phase", [3, 4, 5])
def test_a_script_ends_while_the_keys_that_it_reads_expire_one_after_another(box, cluster):
    client, other = (box.keep(redis_of(cluster[node])) for node in (2, 3))
    client.eval("for i = 1, 1000 do redis.call('set', 't' .. i, 1, 'px', 10 * i) end", 0)
    for one, another in ((1, 2), (1, 3), (2, 3)):
        cluster.ctl("slow", one, another, "delay=10ms")
    script = "for i = 1, 1000 do redis.call('exists', 't' .. i) end return redis.call('incr', 'calls')"
    with writing([lambda number: other.set("unrelated", number)]):
        assert [client.eval(script, 0) for _ in range(2)] == [1, 2]


@pytest.mark.parametrize("phase", PHASES)
def test_a_script_moves_members_of_a_large_sorted_set(box, cluster):
    first, last = (box.keep(redis_of(cluster[node])) for node in (1, 3))
    for begin in range(0, 20_000, 1000):
        first.zadd("later", {f"job:{i:07}": i for i in range(begin, begin + 1000)})
    move = ("local due = redis.call('zrangebyscore', 'later', '-inf', '+inf', 'limit', 0, 1000) "
            "for _, job in ipairs(due) do redis.call('zrem', 'later', job) redis.call('zadd', 'ready', 0, job) end "
            "return #due")
    assert last.eval(move, 0) == 1000
    assert (first.zcard("later"), first.zcard("ready")) == (19_000, 1000)


@pytest.mark.real_time
@pytest.mark.deep
@pytest.mark.parametrize("phase", [3])
@may_be_refused()
def test_an_undecided_key_stops_only_the_scripts_that_read_it(box, cluster):
    client = box.keep(redis_of(cluster[2], decode_responses=True))
    read = client.register_script("return redis.call('get', ARGV[1])")
    client.mset({"calm": "1", "busy": "old"})
    assert read(args=["calm"]) == "1"
    cluster.ctl("slow", 1, 3, "delay=400ms")
    cluster.ctl("slow", 2, 3, "delay=400ms")
    writer = box.keep(redis_of(cluster[1]))
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        write = pool.submit(writer.set, "busy", "new")
        while not write.done():
            assert read(keys=["busy"], args=["calm"]) == "1"
        assert write.result()
    assert box.keep(redis_of(cluster[3])).evalsha(read.sha, 0, "busy") == b"new"


def test_a_script_sees_one_moment_of_all_shards_and_is_never_overtaken(box):
    server = start_server(box, 1, resp=0, threads=4)
    keys = [f"k{i}" for i in range(200)]

    def setter():
        client = box.keep(redis_of(server))
        return lambda number: client.mset(dict.fromkeys(keys, number))

    script = ("local first = redis.call('get', 'k0') for i = 1, 199 do "
              "if redis.call('get', 'k' .. i) ~= first then return 0 end end return redis.call('incr', 'calls')")
    client = box.keep(redis_of(server))
    with writing([setter(), setter()]):
        assert [client.eval(script, 0) for _ in range(100)] == list(range(1, 101))


@pytest.mark.parametrize("phase", [1, 2, *PHASES])
def test_a_script_sees_a_later_time_than_those_whose_writes_it_sees(replicas):
    stamp = "local t = redis.call('time') redis.call('append', KEYS[1], string.format('%s%06d ', t[1], t[2]))"
    clients = serve(replicas)

    def send(db):
        for _ in range(10):
            pipeline = db.pipeline(transaction=False)
            for _ in range(5):
                pipeline.eval(stamp, 1, "times")
            pipeline.execute()

    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(send, clients))
    times = clients[0].get("times").split()
    assert len(times) == 50 * len(clients) and times == sorted(set(times))
