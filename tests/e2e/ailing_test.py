"""A replica that is slow, swamped or damaged does not stop the others: docs/operations/ailing.md."""
import contextlib
import os
import pathlib
import signal
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import resp
from harness.clients import first_answer, is_refusal
from harness.cluster import Cluster
from harness.disks import TroubledDisks
from harness.health import becomes_healthy, becomes_unhealthy, leader_first, start_healthy
from harness.members import Ctl
from harness.process import wait_until_stopped
from harness.stalls import expect, may_time_out, undisturbed
from harness.waiting import eventually

pytestmark = pytest.mark.deep
every_phase = pytest.mark.parametrize("phase", [3, 4, 5])

NUMBER = 7315908264


def start_on_troubled_disks(box, replicas):
    disks = TroubledDisks(box.folder)
    start_healthy(replicas, sync="always", env=disks.environment("all"))
    replicas.works()
    return disks


@pytest.mark.real_time
@pytest.mark.parametrize("phase, sync_ms, flag",
                         [(3, 450, "--data"), (4, 1000, "--election-min"), (5, 1000, "--election-timeout")])
def test_slow_disks_make_a_cluster_slow_and_status_names_them(box, replicas, sync_ms, flag):
    start_on_troubled_disks(box, replicas).set("all", sync_ms)

    def use(node):
        """Returns the first refusal of a write, or the value."""
        for value in "abc":
            if is_refusal(answer := replicas[node].ask(f"PUT k{node} {value}")):
                return answer
            assert answer == "OK"
        return replicas[node].call("GET", f"k{node}")

    health = set()
    with ThreadPoolExecutor() as pool:
        clients = [pool.submit(use, node) for node in replicas]

        def have_ended():
            health.update(replica.page("/healthz").body for replica in replicas.values())
            return all(client.done() for client in clients)

        eventually(have_ended)
    expect("c", *(client.result() for client in clients))
    undisturbed(health == {"ok\n"}, f"a replica was unhealthy: {health}")
    status = Ctl(replicas.servers).run("status", status=0).out
    assert "the disk of node 2 is slow" in status and flag in status


@pytest.mark.real_time
@pytest.mark.parametrize("phase", [4, 5])
def test_an_overloaded_cluster_completes_writes_and_says_that_it_refuses_the_others(box, replicas):
    start_on_troubled_disks(box, replicas).set("all", 200)
    value = "v" * 1_000_000
    with ThreadPoolExecutor(100) as pool:
        writes = [pool.submit(replicas[1].call, "SET", f"k{number}", value) for number in range(100)]
        eventually(lambda: replicas[1].metrics()["requests_waiting"] > 0)
        expect("NOT_FOUND", replicas[1].ask("GET other"))
    answers = [str(write.result()) for write in writes]
    refused = [number for number, answer in enumerate(answers) if "not done: the cluster is overloaded" in answer]
    undisturbed(answers.count("OK") >= 10 and answers.count("OK") + len(refused) == 100, f"the answers: {set(answers)}")
    assert refused and replicas[1].metrics()["writes_overloaded_total"] == len(refused)
    assert replicas[1].call("EXISTS", *(f"k{number}" for number in refused)) == 0


@pytest.mark.real_time
@pytest.mark.parametrize("phase", [4])
def test_proposers_without_a_leader_give_each_other_the_time_for_slow_syncs(box, replicas):
    replicas.flags["leader"] = "none"
    start_on_troubled_disks(box, replicas).set("all", 450)
    with ThreadPoolExecutor() as pool:
        answers = list(pool.map(lambda replica: replica.ask("PUT k v"), replicas.values()))
    if "OK" not in answers:
        expect("OK", *answers)


@pytest.mark.parametrize("phase", [3])
def test_a_replica_whose_writes_fail_on_slow_disks_is_unhealthy(box, replicas):
    disks = start_on_troubled_disks(box, replicas)
    disks.set("all", 1400)
    for _ in range(8):
        box.keep(replicas[1].talk()).send("PUT k v")
    becomes_unhealthy(replicas[1], "writes fail while a disk is slow")
    disks.set("all", "no")
    replicas.works()
    becomes_healthy(*replicas.values())


@pytest.mark.real_time
@pytest.mark.parametrize("phase, read, refusal", [
    *((phase, ["SDIFF", "a", "b"], "too busy with other reads") for phase in (3, 4, 5)),
    (5, ["EVAL_RO", "for i = 1, 3 do redis.call('SDIFF', 'a', 'b') end return {}", 0], "it has waited 10 s")])
def test_writes_pass_a_burst_of_costly_reads_and_late_reads_are_dropped(box, replicas, read, refusal):
    start_healthy(replicas)
    swamped = replicas[leader_first(replicas)[0]]
    for first in range(0, 100_000, 10_000):
        for key in "ab":
            expect(10_000, swamped.call("SADD", key, *range(first, first + 10_000)))
    readers = [box.keep(swamped.resp()) for _ in range(800)]
    for reader in readers:
        reader.send(*read)
    for node in list(replicas) * 2:
        expect("OK", replicas[node].ask(f"PUT k{node} v"))
    answers = [resp.plain(reader.read()) for reader in readers]
    assert [] in answers and any(refusal in answer for answer in answers)
    assert first_answer(lambda: swamped.call("SCARD", "a")) == 100_000


def flip_a_bit(pid, text):
    """Changes each copy of the text in the server's memory."""
    os.kill(pid, signal.SIGSTOP)
    wait_until_stopped(pid)
    try:
        memory = open(f"/proc/{pid}/mem", "r+b", buffering=0)
    except PermissionError:
        pytest.skip("this machine does not let a test write to its server's memory")
    with memory:
        for line in pathlib.Path(f"/proc/{pid}/maps").read_text().splitlines():
            span, mode = line.split()[:2]
            begin, end = (int(each, 16) for each in span.split("-"))
            if mode == "rw-p":
                memory.seek(begin)
                content, at = memory.read(end - begin), -1
                while (at := content.find(text, at + 1)) >= 0:
                    memory.seek(begin + at)
                    memory.write(bytes([text[0] ^ 2]))
    os.kill(pid, signal.SIGCONT)


def start_with_number(replicas):
    start_healthy(replicas, sync="always")
    replicas[1].comes_to_answer(f"PUT n {NUMBER}", "OK$")
    replicas.works()
    for replica in replicas.values():
        replica.comes_to_answer("GET n", f"VALUE {NUMBER}$")


def damage(replica, verdict, pid=None):
    """One write depends on the damaged value, and no other follows. Waits until /healthz has the verdict."""
    flip_a_bit(pid or replica.pid, str(NUMBER).encode())
    replica.comes_to_answer("PUT it works", "OK$")
    answer = replica.call("INCR", "n")
    with may_time_out(f"the increment never ran ({answer})") if is_refusal(answer) else contextlib.nullcontext():
        becomes_unhealthy(replica, verdict)


def have_the_right_number(replicas, nodes):
    """Phase 3 has refused the increment."""
    for node in nodes:
        replicas[node].comes_to_answer("GET n", f"VALUE {NUMBER + (replicas.phase != 3)}$")


@pytest.mark.real_time
@every_phase
def test_the_majority_stops_a_damaged_replica_until_it_is_replaced(box, replicas, phase):
    start_with_number(replicas)
    odd, *sound = leader_first(replicas)
    damage(replicas[odd], f"quintet ctl replace {odd}")
    assert replicas[odd].ask("GET n").startswith("UNAVAILABLE this replica is damaged")
    have_the_right_number(replicas, sound)
    for node in sound:
        if phase == 3:
            becomes_unhealthy(replicas[node])
        else:
            replicas[node].comes_to_answer("PUT goes on", "OK$")

    becomes_unhealthy(replicas.start(odd, http=0), "this replica is damaged")
    assert replicas[odd].ask("GET n").startswith("UNAVAILABLE this replica is damaged")
    assert f"node {odd} is unhealthy: this replica is damaged" in Ctl(replicas.servers).run("status").out
    assert replicas[odd].stop() == 0
    assert "was outvoted" in box.quintet("backup", "--data", f"data{odd}", "file").out
    assert "was outvoted" in box.quintet("restore", "--check", "file").out
    assert "was outvoted" in box.quintet("restore", "file", "--data", "restored", "--phase", phase).out
    assert not (box / "restored/damaged").exists()

    (box / f"data{odd}").rename(box / "damaged_data")
    replicas.start(odd, http=0, join=True)
    ctl = Ctl(replicas.rpc[sound[0]])
    if (first := ctl.run("replace", odd)).status != 0:  # the short restart above may have reached only the other member
        assert phase == 3 and "was restarted meanwhile" in first.err, first
        ctl.does("replace", odd)
    replicas.works()
    have_the_right_number(replicas, replicas)
    becomes_healthy(*replicas.values())


@pytest.mark.real_time
@every_phase
def test_a_local_cluster_replaces_a_damaged_replica_that_still_runs(box, phase):
    cluster = Cluster(box, phase, replicas=3)
    cluster[1].comes_to_answer(f"PUT n {NUMBER}", "OK$")
    rows = cluster.status()
    odd = next((node for node, row in rows.items() if "leader" in row.role), 1)
    cluster[odd].comes_to_answer("GET n", f"VALUE {NUMBER}$")
    damage(cluster[odd], "this replica is damaged", rows[odd].pid)
    cluster.ctl("replace", odd)
    assert (cluster.dir / f"data/node{odd}.left/damaged").exists()
    cluster.status()
    have_the_right_number(cluster, cluster)
    cluster[odd].comes_to_answer("PUT goes on", "OK$")


@pytest.mark.real_time
@pytest.mark.parametrize("phase", [3])
def test_two_damaged_replicas_of_phase_3_are_removed_before_they_are_added(box, replicas):
    replicas.rpc.update({node: box.free_address() for node in (4, 5)})
    start_with_number(replicas)
    flip_a_bit(replicas[2].pid, str(NUMBER).encode())
    damage(replicas[1], "this replica is damaged")
    becomes_unhealthy(replicas[2], "this replica is damaged")
    for node in 1, 2:
        replicas[node].stop()
    ctl = Ctl(replicas.rpc[3])
    for node in 1, 2:
        ctl.run("remove", node)
    for node in 1, 2:
        replicas.start(node, data=f"new{node}", join=True)
        ctl.does("add", node, replicas.rpc[node])
    replicas.works()
    have_the_right_number(replicas, replicas)


@pytest.mark.real_time
@pytest.mark.parametrize("phase", [4, 5])
def test_in_a_tie_nobody_serves_until_the_missing_replica_decides(box, replicas):
    start_with_number(replicas)
    odd, sound, missing = leader_first(replicas)
    replicas[missing].kill()
    damage(replicas[odd], "disputed")
    becomes_unhealthy(replicas[sound], "disputed")
    assert "disputed" in replicas.start(sound, http=0, sync="always").ask("GET n")
    assert not list(box.folder.glob("data*/damaged"))

    replicas.start(missing, http=0, sync="always")
    becomes_unhealthy(replicas[odd], "this replica is damaged")
    have_the_right_number(replicas, [sound, missing])
    assert not list(box.folder.glob(f"data{sound}/disputed*"))


@pytest.mark.real_time
@every_phase
def test_a_restart_that_undoes_the_damage_ends_a_tie_of_two(replicas):
    del replicas.rpc[3]
    start_with_number(replicas)
    damage(replicas[1], "disputed")
    becomes_unhealthy(replicas[2], "disputed")
    replicas.start(1, http=0, sync="always")
    have_the_right_number(replicas, replicas)
    replicas.works()
