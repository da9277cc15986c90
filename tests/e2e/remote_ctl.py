"""`quintet ctl --servers` shows and changes clusters that it has not started."""
import pathlib
import shutil
import signal
import subprocess

from ctl_calls import Ctl
from processes import start
from replicas_by_hand import run_tests, test


def start_empty(cluster, node, address):
    if node in cluster.replicas:
        cluster.replicas[node].kill()
    shutil.rmtree(f"{cluster.folder}/data{node}", ignore_errors=True)
    cluster.rpc[node] = address
    return cluster.start(node, join=True)


@test(3, 4, 5)
def members_are_added_replaced_and_removed_through_one_address(cluster):
    cluster.start_all()
    cluster.works()
    ctl = Ctl(cluster.rpc[1])
    old_disk = ctl.all_healthy(1, 2, 3)["members"][3]["disk"]
    start_empty(cluster, 4, cluster.address())
    ctl.refuses("Check the address", "add", 4, cluster.address(), "--timeout", "100ms")
    ctl.refuses("is node 2, not node 4", "add", 4, cluster.rpc[2])
    ctl.does("add", 4, cluster.rpc[4])
    ctl.does("add", 4, cluster.rpc[4])
    ctl.refuses("node 44 is no member", "remove", 44)
    ctl.refuses("still answers", "replace", 3, "--timeout", "100ms")
    start_empty(cluster, 3, cluster.rpc[3])
    ctl.comes_to_show(lambda status: status["members"][3]["disk_refused"])
    ctl.refuses("`replace 3", "add", 3, cluster.rpc[3])
    ctl.does("replace", 3)
    assert ctl.all_healthy(1, 2, 3, 4)["members"][3]["disk"] != old_disk
    start_empty(cluster, 2, cluster.address())
    ctl.does("replace", 2, cluster.rpc[2])
    ctl.does("remove", 1)
    ctl = Ctl(cluster.rpc[4])
    ctl.refuses("node 1 is no member", "remove", 1)
    cluster.replicas[1].kill()
    assert ctl.all_healthy(2, 3, 4)["members"][2]["address"] == cluster.rpc[2]
    status = ctl.comes_to_show(lambda status: all(each["store_items"] == 1 for each in status["members"].values()))
    for member in status["members"].values():
        assert None not in [value for name, value in member.items() if name != "why"], member
        assert member["store_bytes"] > 0 and member["disk_free_bytes"] > 0, member
    for node in 2, 3, 4:
        cluster.replicas[node].comes_to_answer("GET from", "VALUE 3$")


@test(4)
def replace_waits_for_a_node_that_is_slow_to_start(cluster):
    cluster.start_all()
    cluster.works()
    ctl = Ctl(cluster.rpc[1])
    ctl.all_healthy(1, 2, 3)
    newcomer = start_empty(cluster, 3, cluster.rpc[3]).process
    newcomer.send_signal(signal.SIGSTOP)
    replace = start(cluster, ctl.line + ["replace", "3"], text=True)
    assert replace.stdout.readline().startswith("waiting: node 3 does not answer"), replace.communicate()
    newcomer.send_signal(signal.SIGCONT)
    assert replace.stdout.read().endswith("\nok\n"), replace.stderr.read()


@test(4, 5)
def leadership_moves_and_a_removal_keeps_the_majority(cluster):
    replicas = cluster.start_all()
    cluster.works()
    ctl = Ctl(cluster.rpc[1])
    ctl.all_healthy(1, 2, 3)
    assert "node 2 leads" in ctl.does("transfer", 2)
    ctl.refuses("node 7 is no member", "transfer", 7)
    ctl.refuses("only for phase 3", "remove", 3, "--force")
    replicas[2].kill()
    status = ctl.comes_to_show(lambda status: status["writable"] and not status["members"][3]["answers"])
    assert "refused" in status["members"][3]["why"], status
    ctl.refuses("node 3 does not answer", "transfer", 3, "--timeout", "100ms")
    ctl.refuses("without node 2 there is no majority: node 3 is missing", "remove", 2)
    replicas[1].process.send_signal(signal.SIGSTOP)
    status = ctl.comes_to_show(lambda status: not status["writable"] and 2 in status["members"])
    assert "frozen" in status["members"][2]["why"], status
    ctl.refuses("the cluster takes no writes", "status")


@test(3, size=2)
def a_minority_needs_force_because_nobody_has_seen_the_process_end(cluster):
    replicas = cluster.start_all()
    cluster.works()
    ctl = Ctl(cluster.rpc[1])
    ctl.all_healthy(1, 2)
    replicas[1].kill()
    ctl.refuses("--force", "remove", 2)
    ctl.does("remove", 2, "--force")
    ctl.all_healthy(1)
    ctl.refuses("can't leave", "remove", 1)


@test(5)
def tls_and_the_secret_let_it_in_and_their_lack_is_named(cluster):
    folder = pathlib.Path(cluster.folder)
    subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN=ours "
                   "-addext subjectAltName=IP:127.0.0.1 -keyout key -out cert".split(),
                   cwd=folder, check=True, capture_output=True)
    (folder / "secret").write_text("the secret of this cluster")
    (folder / "other").write_text("the secret of another cluster")
    cluster.start_all(tls_cert="cert", tls_key="key", tls_ca="cert", cluster_secret="secret")
    tls = ["--tls-cert", folder / "cert", "--tls-key", folder / "key", "--tls-ca", folder / "cert"]
    ctl = Ctl(cluster.rpc[1], *tls, "--cluster-secret", folder / "secret")
    ctl.all_healthy(1, 2, 3)
    ctl.does("transfer", 3)
    Ctl(cluster.rpc[1]).refuses("--tls-ca", "status")
    Ctl(cluster.rpc[1], *tls).refuses("give --cluster-secret", "status")
    Ctl(cluster.rpc[1], *tls, "--cluster-secret", folder / "other").refuses("another --cluster-secret", "remove", 3)
    (folder / "both").write_text("the secret of another cluster\n--- or ---\nthe secret of this cluster\n")
    Ctl(cluster.rpc[1], *tls, "--cluster-secret", folder / "both").does("transfer", 2)
    piped = Ctl(cluster.rpc[1], *tls, "--tls-key", "/dev/stdin", "--cluster-secret", folder / "secret")
    done = subprocess.run(piped.line + ["transfer", "1"], input=(folder / "key").read_bytes(), capture_output=True)
    assert done.returncode == 0, done


@test(3, 4, 5)
def a_password_lets_it_in_where_there_is_no_secret(cluster):
    folder = pathlib.Path(cluster.folder)
    (folder / "password").write_text("the password of this cluster")
    (folder / "other").write_text("the password of another cluster")
    cluster.start_all(password_file="password", udp="off")
    ctl = Ctl(cluster.rpc[1], "--password-file", folder / "password")
    ctl.all_healthy(1, 2, 3)
    Ctl(cluster.rpc[1]).refuses("--password-file", "status")
    Ctl(cluster.rpc[1], "--password-file", folder / "other").refuses("the password is wrong", "status")
    ctl.does("remove", 3)


@test(5, size=1)
def wrong_words_are_refused_before_any_call(cluster):
    ctl = Ctl(cluster.rpc[1])
    for advice, line in [("needs the processes of a local", "kill 1"), ("needs the processes", "for 1s pause 1"),
                         ("say add NODE HOST:PORT", "add 4"), ("is no node", "remove leader"),
                         ("is no address at which", "add 4 0.0.0.0:7000"), ("is no feature level", "upgrade 0"),
                         ("only for status", "remove 1 --json"), ("--force is only", "status --force"),
                         ("don't go with", "status --dir x"), ("more than 0", "status --timeout 0s")]:
        ctl.refuses(advice, *line.split(), status=2)
    assert "no replica gives its status" in ctl.status()["why"]


run_tests()
