"""Real replicas keep the formulas of docs/operations/capacity.md, on small volumes and on slow disks."""
import concurrent.futures
import contextlib
import re

import pytest

from harness.clients import first_answer
from harness.disks import SmallDisk, TroubledDisks
from harness.memory import in_imitated_cgroup, memory_max_of
from harness.process import memory_kib
from harness.programs import ROOT, program, run
from harness.resp import Error
from harness.server import start_server
from harness.waiting import eventually

pytestmark = [pytest.mark.deep, pytest.mark.busy]

MIB = 1 << 20
VALUES = [letter * 1_000_000 for letter in "abc"]  # phase 3 records only the part of a value that changes
PHASES = [3, 4, 5]


def formula(text, **sizes):
    """The page's formula, in bytes."""
    assert f"`{text}`" in (ROOT / "docs/operations/capacity.md").read_text()
    return eval(text.replace("×", "*").replace(" MiB", f" * {MIB}"), sizes)


def bytes_in(folder):
    return sum(path.stat().st_size for path in folder.iterdir())


def write(server, requests):
    """Returns how many succeed before the first error."""
    with contextlib.closing(server.resp()) as client:
        return next((done for done, words in enumerate(requests) if isinstance(client.call(*words), Error)),
                    len(requests))


def sets(count, keys):
    return [("SET", number % keys, VALUES[number % 3]) for number in range(count)]


def start_alone(box, phase, **flags):
    server = start_server(box, phase, resp=0, **flags)
    server.comes_to_answer("PUT first 1", "OK$")
    return server


@pytest.mark.parametrize("phase", PHASES)
def test_three_replicas_churn_on_the_least_volume_that_the_manual_names(box, replicas):
    for node in replicas.rpc:
        SmallDisk(box, f"data{node}", mib=formula("4 × D + 88 MiB", D=2 * MIB) // MIB).skip_unless_mounted()
    servers = replicas.start_all(resp=0, sync="always", answer_timeout="60s")
    replicas.works()

    def churn(server):
        for request in sets(30, 2):  # a busy machine may cause an election
            assert first_answer(lambda: server.call(*request)) == "OK"

    with concurrent.futures.ThreadPoolExecutor(9) as clients:
        list(clients.map(churn, servers * 3))
    assert not any(server.log.count("event=(disk_full|no_snapshot|snapshot_dropped)") for server in servers)


@pytest.mark.parametrize("phase", [4, 5])
def test_the_planned_volume_also_holds_a_peers_snapshot(box, replicas):
    SmallDisk(box, "data3", mib=formula("4 × D + 88 MiB", D=100_000_000) // MIB).skip_unless_mounted()
    first, second, third = replicas.start_all(resp=0, answer_timeout="60s")
    replicas.works()

    def churn(server, count):
        for request in sets(count, 100):
            assert first_answer(lambda: server.call(*request)) == "OK"

    churn(third, 180)
    third.kill()
    churn(first, 300)
    third = replicas.start(3, resp=0, answer_timeout="60s")
    eventually(lambda: any(server.log.count("event=image_taken") for server in (first, second, third)))
    churn(third, 200)
    assert not third.log.count("event=(disk_full|no_snapshot|disk_too_small)")


@pytest.mark.parametrize("phase", PHASES)
def test_a_replica_churns_on_the_smallest_volume_that_does_not_fill(box, phase):
    SmallDisk(box, "data", mib=int(formula("2.5 × D + 32 MiB", D=60_000_000)) // MIB).skip_unless_mounted()
    assert write(start_alone(box, phase), sets(300, 60)) == 300


@pytest.mark.parametrize("phase", PHASES)
def test_a_replica_treats_disk_max_as_the_size_of_its_volume(box, phase):
    planned = formula("4 × D + 88 MiB", D=20 * MIB)
    server = start_alone(box, phase, disk_max=planned, http=0)
    assert write(server, sets(200, 20)) == 200
    assert not server.log.count("event=(disk_full|no_snapshot|disk_too_small)")

    written = write(server, sets(200, 200))
    assert 20 < written < 200
    refusal = f"the disk is full: this replica needs .* Its --disk-max is {planned // MIB} MiB"
    eventually(lambda: re.search(refusal, str(server.call("SET", written, VALUES[written % 3]))))
    assert server.log.count("event=disk_too_small .*--disk-max")
    assert server.metrics()["disk_free_bytes"] < planned
    assert server.stop() == 0
    assert bytes_in(box / "data") <= planned

    server = start_server(box, phase, disk_max="20MiB")
    server.comes_to_answer("PUT first 1", "UNAVAILABLE the disk is full: .* and has 20 MiB. Its --disk-max is 20 MiB")
    assert server.stop() == 0

    server = start_alone(box, phase, disk_max="1GiB")
    assert server.ask(f"GET {written - 1}") == f"VALUE {VALUES[(written - 1) % 3]}"


def test_a_first_start_that_finds_no_space_names_disk_max(box):
    (box / "data").mkdir()
    (box / "data/notes").write_bytes(bytes(3 * MIB))
    started = run(program("phase5_server"), "--data", box / "data", "--disk-max", "2MiB", "--tcp", 0, "--udp", 0,
                  "--rpc", 0, "--log", box / "log", status=1)
    assert "No space left on device. Its --disk-max is 2 MiB" in started.complaint()


@pytest.mark.parametrize("phase", PHASES)
def test_a_directory_that_exceeds_a_new_disk_max_opens_and_shrinks(box, phase):
    """Release 0.7.0 tested for a quota with a file of zeros, which a crash could leave behind."""
    server = start_alone(box, phase)
    assert write(server, sets(300, 60)) == 300
    server.kill()
    with (zeros := box / "data/unfinished-snapshot").open("wb") as file:
        file.truncate(200 * MIB)

    planned = formula("4 × D + 88 MiB", D=60_000_000)
    server = start_alone(box, phase, disk_max=planned)
    eventually(lambda: not zeros.exists() and bytes_in(box / "data") <= planned, despite=FileNotFoundError)
    assert server.ask("GET 59") == f"VALUE {VALUES[2]}"
    assert write(server, sets(150, 60)) == 150


@pytest.mark.parametrize("phase", PHASES)
def test_with_ample_space_a_busy_replica_keeps_its_spare_copy_and_its_formula(box, phase):
    server = start_alone(box, phase)
    for _ in range(10):
        assert write(server, sets(30, 20)) == 30
        eventually(lambda: bytes_in(box / "data") <= formula("8 × D + 100 MiB", D=20 * MIB), despite=FileNotFoundError)
    assert not server.log.count("event=spare_copy_dropped")


@pytest.mark.parametrize("phase", [5])
def test_a_replica_without_fallocate_keeps_its_writes_across_kills(box, phase):
    disks = TroubledDisks(box.folder)
    disks.set("all", "plain")
    for count in (3, 40, 7):
        server = start_alone(box, phase, env=disks.environment("all"))
        assert count == 3 or server.ask("GET 2") == f"VALUE {VALUES[2]}"
        assert write(server, sets(count, 3)) == count
        server.kill()
    assert any(box.folder.glob("data/snapshot-*"))


@pytest.mark.parametrize("phase", PHASES)
def test_150_mb_fit_into_220_mib_and_leave_them_after_flushall(box, phase):
    SmallDisk(box, "data", mib=220).skip_unless_mounted()
    server = start_alone(box, phase)
    assert write(server, [*sets(150, 150), ("FLUSHALL",), ("SET", "last", 1)]) == 152
    eventually(lambda: bytes_in(box / "data") <= formula("6 × D + 48 MiB", D=0), despite=FileNotFoundError)

    server.kill()
    max(box.folder.glob("data/snapshot-*")).write_text("damaged")
    assert start_alone(box, phase).tell("GET last", "GET 0") == ["VALUE 1", "NOT_FOUND"]


@pytest.mark.parametrize("phase", PHASES)
def test_a_volume_that_a_fixed_interval_has_filled_takes_writes_again(box, phase):
    SmallDisk(box, "data", mib=200).skip_unless_mounted()
    server = start_alone(box, phase, snapshot_every="256MiB")
    assert (written := write(server, sets(200, 1))) < 200
    assert server.stop() == 0

    server = start_alone(box, phase)
    assert server.ask("GET 0") == f"VALUE {VALUES[(written - 1) % 3]}"
    assert write(server, sets(30, 1)) == 30


@pytest.mark.parametrize("phase", [4, 5])
def test_short_writes_that_take_long_lead_to_a_snapshot(box, phase):
    server = start_alone(box, phase)
    assert write(server, [("SADD", key, *range(40_000)) for key in "ab"]) == 2
    for _ in range(1000):  # which are 4 MiB of journal
        assert write(server, [("SDIFFSTORE", "c", "a", "b")])
        if any(box.folder.glob("data/snapshot-*")):
            return
    raise AssertionError("a start would repeat all these writes")


@pytest.mark.parametrize("phase", PHASES)
def test_memory_across_snapshots_stays_within_the_formula(box, phase):
    server = start_alone(box, phase)
    items, value = 500_000, "v" * 500

    def mset(keys):
        return "MSET", *(word for key in keys for word in (f"{key:08}", value))

    for first in range(0, items, 2000):
        assert write(server, [mset(range(first, first + 2000))])
    before, scattered = set(box.folder.glob("data/snapshot-*")), [mset(range(n, items, 250)) for n in range(10)]
    while set(box.folder.glob("data/snapshot-*")) <= before:
        assert write(server, scattered) == len(scattered)
    counted = items * (8 + len(value) + 32)
    assert memory_kib(server.pid, "VmHWM") * 1024 <= formula("1.3 × D + 192 MiB", D=counted)


@pytest.mark.parametrize("phase", [5])
def test_a_replica_that_begins_a_segment_on_a_slow_disk_gives_signs_of_life(box, replicas):
    """A new segment takes four syncs, which is longer than the election timeout. One sync is far shorter."""
    disks = TroubledDisks(box.folder)
    servers = replicas.start_all(resp=0, sync="always", election_timeout="1s", env=disks.environment("all"))
    replicas.works()
    disks.set("all", "very slow")
    assert write(servers[0], sets(3, 1)) == 3
    assert len(list(box.folder.glob("data1/segment-*"))) > 1
    assert [server.stop() for server in servers] == [0, 0, 0]
    assert not any(server.log.count("event=step_down .*own_disk_hangs") for server in servers)


@pytest.mark.parametrize("data_mib", [10, 280, 5000])
@pytest.mark.parametrize("phase, text", [(1, "1.4 × D + 80 MiB"), (5, "3.6 × D + 80 MiB")])
def test_the_container_that_the_manual_names_gets_a_default_that_holds_the_data(box, phase, text, data_mib):
    container = in_imitated_cgroup(box, int(formula(text, D=data_mib * MIB)) // MIB)
    assert memory_max_of(start_server(box, phase, wrapper=container)) >= data_mib * MIB
