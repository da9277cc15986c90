"""The default of --memory-max under a limit of memory, and the short paths of a store with a limit."""
import itertools

import pytest

from harness import resp
from harness.members import Ctl
from harness.process import memory_kib
from harness.programs import with_ulimit
from harness.replicas import Replicas
from harness.server import start_server
from harness.waiting import eventually

MIB = 1 << 20
ALL_PHASES = [1, *(pytest.param(phase, marks=pytest.mark.ci) for phase in (2, 3, 4)), 5]


def under_address_limit(mib):
    return with_ulimit(f"-s 8192 -v {mib * 1024}")


def in_imitated_cgroup(box, mib):
    """The server finds a limit that nothing enforces."""
    (box / "cgroup").write_text("0::/\n")
    (box / "mountinfo").write_text(f"1 0 0:1 / {box / '.'} ro - cgroup2 cgroup2 rw\n")
    (box / "memory.max").write_text(f"{mib * MIB}\n")
    words = ["unshare", "-rm", "sh", "-c", 'mount --bind cgroup /proc/$$/cgroup && '
             'mount --bind mountinfo /proc/$$/mountinfo && exec "$@"', "sh"]
    if box.run("env", *words, "true", status=None).status != 0:
        pytest.skip("this machine forbids a mount namespace")
    return words


def memory_max_of(server):
    return int(server.log.shows(r"event=listening .*memory_max=(\d+)")[1])


def client_of(box, server):
    server.comes_to_answer("PUT first 1", "OK$")
    return resp.Client(box.keep(server.connect("resp")))


def fill(client, value_bytes):
    """Returns the number of keys that the store has taken before it refused one."""
    value, count = b"x" * value_bytes, max(1, min(500, 200_000 // value_bytes))
    for first in itertools.count(0, count):
        answers = [resp.plain(each) for each in client.pipeline([("SET", first + n, value) for n in range(count)])]
        if answers[-1] != "OK":
            assert answers[-1].startswith("OOM")
            return first + answers.count("OK")


@pytest.mark.parametrize("phase", ALL_PHASES)
def test_under_a_limit_a_server_refuses_writes_takes_deletes_and_restarts(box, phase):
    flags = {"wrapper": under_address_limit(256), "resp": 0, "threads": 2 if phase <= 2 else None}
    server = start_server(box, phase, **flags)
    client = client_of(box, server)
    keys = fill(client, 100_000)
    assert memory_max_of(server) / 2 <= keys * 100_100 < memory_max_of(server) + MIB
    assert client.call("CONFIG", "GET", "maxmemory") == ["maxmemory", str(memory_max_of(server))]
    if phase >= 3:
        server.kill()
        server = start_server(box, phase, **flags)
        server.comes_to_answer("GET first", "VALUE 1$")
        client = resp.Client(box.keep(server.connect("resp")))
    assert client.call("DEL", *range(keys * 2 // 3)) == keys * 2 // 3
    assert client.call("SET", "new", "value") == "OK"
    assert client.call("GET", "first") == "1"


@pytest.mark.parametrize("phase, least_mib", [(1, 40), pytest.param(2, 20, marks=pytest.mark.ci)])
def test_128_mib_of_addresses_hold_much_data_and_deletes_make_space(box, phase, least_mib):
    client = client_of(box, start_server(box, phase, wrapper=under_address_limit(128), resp=0, threads=2))
    keys = fill(client, 5000)
    assert keys * 5000 >= least_mib * MIB
    assert client.call("DEL", *range(keys)) == keys
    eventually(lambda: fill(client, 5000) >= keys * 3 // 4)


@pytest.mark.ci
@pytest.mark.parametrize("phase, least_mib", [(3, 24), (4, 11), (5, 12)])
def test_a_full_replica_in_256_mib_of_addresses_survives_overwrites_and_restarts(box, phase, least_mib):
    flags = {"wrapper": under_address_limit(256), "resp": 0}
    server = start_server(box, phase, **flags)
    client = client_of(box, server)
    keys = fill(client, 500_000)
    assert keys * 500_000 >= least_mib * MIB
    assert client.call("DEL", 0, 1) == 2
    for _ in range(3):
        for number in range(120):
            assert client.call("SET", 2 + number % (keys - 2), b"y" * 500_000) == "OK"
        server.kill()
        server = start_server(box, phase, **flags)
        client = client_of(box, server)
    assert client.call("DBSIZE") == keys - 1


@pytest.mark.parametrize("phase, least_mib", [(1, 80), *(
    pytest.param(*each, marks=pytest.mark.ci) for each in [(2, 80), (3, 50), (4, 22), (5, 32)])])
def test_a_container_of_128_mib_holds_much_data_and_is_not_exceeded(box, phase, least_mib):
    server = start_server(box, phase, wrapper=in_imitated_cgroup(box, 128), resp=0, threads=2 if phase <= 2 else None)
    assert fill(client_of(box, server), 1000) * 1040 >= least_mib * MIB
    assert memory_kib(server.pid, "VmHWM") < 128 * 1024


@pytest.mark.ci
@pytest.mark.parametrize("threads", [1, 2])
def test_the_default_falls_when_remembered_ids_take_the_memory(box, threads):
    server = start_server(box, 1, wrapper=in_imitated_cgroup(box, 96), threads=threads, log_level="warn")
    link = box.keep(server.connect("tcp"))
    answers = link.makefile("rb")
    for first in range(0, 2_000_000, 1000):
        link.sendall(b"".join(b"@a.%d PUT %d %b\n" % (n + 1, n, b"x" * 64) for n in range(first, first + 1000)))
        if b"is full" in b"".join(answers.readline() for _ in range(1000)):
            break
    assert 300_000 < first < 1_000_000 and memory_kib(server.pid, "VmHWM") < 96 * 1024


def test_zero_is_no_limit_and_only_a_flag_makes_a_cache(box):
    limited = {"wrapper": under_address_limit(128), "resp": 0, "threads": 1}
    assert memory_max_of(start_server(box, 1, memory_max=0, log="none.log", **limited)) == 0
    cache = start_server(box, 1, when_full="evict", **limited)
    client = client_of(box, cache)
    for key in range(1500):
        assert client.call("SET", key, "x" * 100_000) == "OK"
    assert client.call("DBSIZE") * 100_000 < memory_max_of(cache)


@pytest.mark.parametrize("threads", [1, 2])
@pytest.mark.parametrize("port, write", [("tcp", b"PUT %04d %b\n"), ("resp", b"SET %04d %b\r\n"),
                                         ("resp", b"*3\r\n$3\r\nSET\r\n$4\r\n%04d\r\n$988\r\n%b\r\n"),
                                         ("memcache", b"set %04d 0 0 988\r\n%b\r\n")])
def test_a_pipeline_of_plain_writes_stops_at_the_limit(box, threads, port, write):
    server = start_server(box, 1, resp=0, memcache=0, threads=threads, memory_max="100KiB", log_level="warn")
    link = box.keep(server.connect(port))
    link.sendall(b"".join(write % (key, b"x" * 988) for key in range(200)))
    answers = link.makefile("rb")
    done = [answers.readline().strip() in (b"OK", b"+OK", b"STORED") for _ in range(200)]
    assert 100 <= sum(done) <= 104 and done == sorted(done, reverse=True)
    assert server.ask("PUT 0000 shorter") == "OK"


@pytest.mark.parametrize("phase", [*(pytest.param(phase, marks=pytest.mark.ci) for phase in (3, 4)), 5])
def test_a_default_binds_a_cluster_from_level_5_and_the_upgrade_waits_until_the_data_fits(box, phase):
    replicas = Replicas(box, phase, resp=0)
    replicas.start_all(feature_level_max=4)
    replicas.works()
    replicas.start_all(but=3)
    limit = memory_max_of(replicas.start(3, wrapper=in_imitated_cgroup(box, 48), log="small.log"))
    replicas.works()
    client, ctl = client_of(box, replicas[1]), Ctl(replicas.servers)
    keys = range(limit // 100_000 + 2)
    for key in keys:
        assert client.call("SET", key, "x" * 100_000) == "OK"
    eventually(lambda: ctl.all_healthy(1, 2, 3)["members"][1]["store_items"] > len(keys))
    for words in ["upgrade"], ["upgrade", 5]:
        ctl.refuses("the default --memory-max of node 3", *words)
    assert client.call("DEL", *keys) == len(keys)
    eventually(lambda: all(each["store_items"] < 5 for each in ctl.all_healthy(1, 2, 3)["members"].values()))
    assert "the feature level is 5" in ctl.does("upgrade")
    numbers = itertools.count()
    eventually(lambda: any(client.call("SET", next(numbers), "x" * 100_000).startswith("OOM") for _ in range(10)),
               what="node 1 refuses writes at the limit of node 3")
