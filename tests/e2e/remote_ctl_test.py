"""`quintet ctl --servers` shows and changes clusters that it has not started."""
import shutil

import pytest

from harness.certificates import make_certificate
from harness.members import Ctl
from harness.needs import needs
from harness.programs import flag_words
from harness.replicas import Replicas
from harness.stalls import undisturbed

pytestmark = pytest.mark.deep


@pytest.fixture
def ctl(replicas):
    """Starts all replicas, waits until they are healthy, and returns a `ctl` that knows only the address of node 1."""
    replicas.start_all()
    replicas.works()
    ctl = Ctl(replicas.rpc[1])
    ctl.all_healthy(*replicas)
    return ctl


def start_empty(replicas, node, address):
    if node in replicas:
        replicas[node].kill()
        shutil.rmtree(replicas.box / f"data{node}")
    replicas.rpc[node] = address
    return replicas.start(node, join=True)


def refuses_at_once(ctl, advice, *words):
    """Expects a refusal with `advice`. If the machine stalls, `ctl` may name a silent member or leader instead."""
    done = ctl.run(*words, "--timeout", "100ms", status=1)
    assert "ok" not in done.lines
    undisturbed(advice in done.err, f"it has another objection: {done.err}")


@pytest.mark.real_time
@pytest.mark.parametrize("phase", [3, 4, 5])
def test_members_are_added_replaced_and_removed_through_one_address(box, replicas, ctl):
    old_disk = ctl.all_healthy(1, 2, 3)["members"][3]["disk"]
    start_empty(replicas, 4, box.free_address())
    refuses_at_once(ctl, "Check the address", "add", 4, box.free_address())
    ctl.refuses("is node 2, not node 4", "add", 4, replicas.rpc[2])
    ctl.does("add", 4, replicas.rpc[4])
    ctl.does("add", 4, replicas.rpc[4])
    ctl.refuses("node 44 is no member", "remove", 44)
    refuses_at_once(ctl, "still answers", "replace", 3)
    start_empty(replicas, 3, replicas.rpc[3])
    ctl.comes_to_show(lambda status: status["members"][3]["disk_refused"])
    ctl.refuses("`replace 3", "add", 3, replicas.rpc[3])
    ctl.does("replace", 3)
    assert ctl.all_healthy(1, 2, 3, 4)["members"][3]["disk"] != old_disk
    start_empty(replicas, 2, box.free_address())
    ctl.does("replace", 2, replicas.rpc[2])
    ctl.does("remove", 1)
    ctl = Ctl(replicas.rpc[4])
    ctl.refuses("node 1 is no member", "remove", 1)
    replicas[1].kill()
    assert ctl.all_healthy(2, 3, 4)["members"][2]["address"] == replicas.rpc[2]
    status = ctl.comes_to_show(lambda status: all(each["store_items"] == 1 for each in status["members"].values()))
    for member in status["members"].values():
        assert {name for name, value in member.items() if value is None} <= {"why"}
        assert member["store_bytes"] > 0 and member["disk_free_bytes"] > 0
    for node in 2, 3, 4:
        replicas[node].comes_to_answer("GET from", "VALUE 3$")


@pytest.mark.parametrize("phase", [4])
def test_replace_waits_for_a_node_that_is_slow_to_start(box, replicas, ctl):
    newcomer = start_empty(replicas, 3, replicas.rpc[3])
    newcomer.pause()
    replace = box.start(*ctl.line, "replace", 3)
    assert replace.out.take().startswith("waiting: node 3 does not answer")
    newcomer.resume()
    assert replace.finish(timeout_s=60).out.endswith("\nok\n")


@pytest.mark.parametrize("phase", [4, 5])
def test_leadership_moves_and_a_removal_keeps_the_majority(replicas, ctl):
    assert "node 2 leads" in ctl.does("transfer", 2)
    ctl.refuses("node 7 is no member", "transfer", 7)
    ctl.refuses("only for phase 3", "remove", 3, "--force")
    replicas[3].kill()
    status = ctl.comes_to_show(lambda status: status["writable"] and not status["members"][3]["answers"])
    assert "refused" in status["members"][3]["why"]
    ctl.refuses("node 3 does not answer", "transfer", 3, "--timeout", "100ms")
    ctl.refuses("without node 2 there is no majority: node 3 is missing", "remove", 2)
    replicas[2].pause()
    status = ctl.comes_to_show(lambda status: not status["writable"] and 2 in status["members"])
    assert "frozen" in status["members"][2]["why"]
    ctl.refuses("the cluster takes no writes", "status")


@pytest.mark.parametrize("phase, size", [(3, 2)])
def test_removing_the_dead_member_of_two_needs_force_because_ctl_has_not_seen_it_end(replicas, ctl):
    replicas[2].kill()
    ctl.refuses("--force", "remove", 2)
    ctl.does("remove", 2, "--force")
    ctl.all_healthy(1)
    ctl.refuses("can't leave", "remove", 1)


@pytest.mark.parametrize("phase, join", [(3, False), (4, False), (5, False), (5, True)])
def test_a_replica_whose_peers_lead_to_another_cluster_is_no_way_to_change_it(box, phase, replicas, ctl, join):
    stray = Replicas(box, phase)
    stray.rpc.update({2: replicas.rpc[2], 3: replicas.rpc[3]})
    stray.start(1, data="stray", log="stray.log", join=join)
    astray = Ctl(stray.rpc[1])
    for words in ["remove", 3], ["replace", 1, stray.rpc[1]], ["add", 4, stray.rpc[1]], ["transfer", 2], ["upgrade"]:
        astray.refuses("the address of a member", *words, "--timeout", "500ms")
    ctl.all_healthy(1, 2, 3)
    stray[1].kill()
    Ctl(f"{stray.rpc[1]},{replicas.rpc[2].replace('127.0.0.1', 'localhost')}").does("remove", 3)


def test_ctl_checks_the_name_at_its_servers_but_not_at_an_address_of_the_member_list(box, replicas):
    certificate = make_certificate(box, names="DNS:one.invalid")
    named = make_certificate(box, "named", signed_by=certificate)
    replicas.start(1, **named.flags)
    replicas.start_all(but=1, **certificate.flags)
    tls = flag_words(**named.flags)
    ctl = Ctl(replicas.rpc[1], *tls)
    ctl.all_healthy(1, 2, 3)
    ctl.does("transfer", 2)
    ctl.does("transfer", 3, "--tls-key", "/dev/stdin", input=named.key.read_bytes())
    replicas.rpc[4] = box.free_address()
    replicas.start(4, join=True, **certificate.flags)
    ctl.does("add", 4, replicas.rpc[4])
    ctl.does("remove", 4)
    Ctl(replicas.rpc[2], *tls).refuses("mismatch", "status")
    assert "mismatch" in box.quintet("backup", "--servers", replicas.rpc[2], *tls, "--timeout", "1s", "file",
                                     status=1).err
    for typed, silent in (Ctl(f"{replicas.rpc[1]},{replicas.rpc[2]}", *tls), {2}), \
                         (Ctl(replicas.rpc[1], *tls, "--tls-name", "127.0.0.1"), {2, 3}):
        members = typed.status()["members"]
        assert {node for node in members if not members[node]["answers"]} == silent
        assert "mismatch" in members[2]["why"]


def test_ctl_connects_with_tls_and_the_secret_and_names_the_one_that_is_missing(box, replicas):
    needs("openssl")
    certificate = make_certificate(box, days=90)
    secret = box.write("secret", "the secret of this cluster")
    other = box.write("other", "the secret of another cluster")
    both = box.write("both", "the secret of another cluster\n--- or ---\nthe secret of this cluster\n")
    replicas.start_all(**certificate.flags, cluster_secret=secret)

    def with_tls(*words):
        return Ctl(replicas.rpc[1], *flag_words(**certificate.flags), *words)

    ctl = with_tls("--cluster-secret", secret)
    ctl.all_healthy(1, 2, 3)
    ctl.does("transfer", 3)
    Ctl(replicas.rpc[1]).refuses("--tls-ca", "status")
    with_tls().refuses("give --cluster-secret", "status")
    with_tls("--cluster-secret", other).refuses("another --cluster-secret", "remove", 3)
    with_tls("--cluster-secret", both).does("transfer", 2)
    piped = with_tls("--tls-key", "/dev/stdin", "--cluster-secret", secret)
    piped.does("transfer", 1, input=certificate.key.read_bytes())


@pytest.mark.parametrize("phase", [3, 4, 5])
def test_ctl_connects_with_a_password_if_the_cluster_has_no_secret(box, replicas):
    password = box.write("password", "the password of this cluster")
    other = box.write("other", "the password of another cluster")
    replicas.start_all(password_file=password, udp="off")
    ctl = Ctl(replicas.rpc[1], "--password-file", password)
    ctl.all_healthy(1, 2, 3)
    Ctl(replicas.rpc[1]).refuses("--password-file", "status")
    Ctl(replicas.rpc[1], "--password-file", other).refuses("the password is wrong", "status")
    ctl.does("remove", 3)


@pytest.mark.parametrize("line, advice", [
    ("kill 1", "needs the processes of a local"), ("for 1s pause 1", "needs the processes"),
    ("add 4", "say add NODE HOST:PORT"), ("remove leader", "is not a node"),
    ("add 4 0.0.0.0:{port}", "is not an address that"), ("upgrade 0", "is not a feature level"),
    ("remove 1 --json", "only for status"), ("status --force", "--force is only"),
    ("status --dir x", "don't go with"), ("status --timeout 0s", "more than 0")])
def test_wrong_arguments_are_refused_before_any_call(box, line, advice):
    Ctl(box.free_address()).refuses(advice, *line.format(port=box.free_port()).split(), status=2)


def test_the_status_says_when_no_replica_answers(box):
    assert "no replica gives its status" in Ctl(box.free_address()).status()["why"]
