"""Backups and restores that go wrong leave nothing half-made, and say why."""
import os
import resource
import signal
import struct
import subprocess
import time

from access_clients import certificates, write
from backup_steps import (answer_to, back_up, by_redis, files_in, lose, path, quintet, restore, restore_all,
                          restore_words, token_from)
from member_calls import ADD, call, change, comes_true
from replicas_by_hand import BIN, run_tests, test

BACKUP_READ = 13


def with_backup(cluster, **flags):
    one, *_ = cluster.start_all(resp=0, **flags)
    cluster.works()
    by_redis(one, "SET", "large", "x" * 1000000)
    back_up(cluster)
    return one


def small_disk():
    resource.setrlimit(resource.RLIMIT_FSIZE, (100000, 100000))


@test(5, size=1)
def wrong_flags_are_refused(cluster):
    for words in ("backup f", "backup --data d --servers 1 f", "backup --data d --timeout 1s f", "backup --data d",
                  "backup --data d -", "backup --servers 1 --timeout 0s f", "restore f", "restore f --phase 5",
                  "backup --data=d --insecure f",
                  "restore f --phase 2 --data d", "restore f --check --data d",
                  "restore f --phase 5 --data d --node 3 --peers 1=127.0.0.1:1"):
        assert len(quintet(cluster, *words.split(), status=2).splitlines()) == 1
    assert "no replica's data directory" in quintet(cluster, "backup", "--data", ".", "f", status=1)
    assert "no replica can give a backup" in quintet(cluster, "backup", "--servers", cluster.rpc[1], "--timeout",
                                                     "200ms", "f", status=1)
    assert os.listdir(cluster.folder) == []


@test(5, size=1)
def nothing_is_replaced_and_a_bad_file_or_a_full_disk_leaves_nothing(cluster):
    with_backup(cluster)
    whole = path(cluster, "saved").read_bytes()
    assert "exists" in back_up(cluster, status=1) and path(cluster, "saved").read_bytes() == whole
    assert "cannot write" in back_up(cluster, "more", status=1, preexec_fn=small_disk)
    assert not list(path(cluster, "").glob("more*"))
    assert "The file is whole" in quintet(cluster, "restore", "--check", "saved")
    cluster.replicas[1].kill()
    files = files_in(path(cluster, "data1"))
    assert "has a replica's data" in quintet(cluster, *restore_words(cluster, 1), status=1)
    assert files_in(path(cluster, "data1")) == files

    lose(cluster, 1)
    for content, why in ((whole[:-1], "cut off"), (whole[:5000] + b"y" + whole[5001:], "checksum"), (b"", "empty"),
                         (whole + whole, "more bytes"), (b"garbage" * 9, "no backup"),
                         (whole[:8] + struct.pack("<I", 2) + whole[12:], "format version 2")):
        path(cluster, "bad").write_bytes(content)
        assert why in quintet(cluster, *restore_words(cluster, 1, "bad"), status=1)
        assert not path(cluster, "data1").exists()
    quintet(cluster, *restore_words(cluster, 1), status=1, preexec_fn=small_disk)
    assert files_in(path(cluster, "data1")) == {}


@test(5, size=1)
def no_replica_starts_on_a_restore_that_was_killed_or_damaged(cluster):
    with_backup(cluster)

    def is_killed_midway():
        lose(cluster, 1)
        tool = subprocess.Popen([f"{BIN}/quintet", *map(str, restore_words(cluster, 1))], cwd=cluster.folder,
                                stdout=subprocess.DEVNULL)
        while tool.poll() is None and not path(cluster, "data1/founded").exists():
            time.sleep(0.001)
        tool.send_signal(signal.SIGKILL)
        tool.wait()
        return path(cluster, "data1/restoring").exists()

    comes_true(is_killed_midway, "each restore was faster than the signal")
    cluster.start(1).says("repeat `quintet restore`")
    quintet(cluster, *restore_words(cluster, 1))
    assert answer_to(cluster.start(1, join=True), "GET from") == "VALUE 1"

    restore(cluster, 1)
    cluster.start(1, phase=4, join=True).says("belongs to phase=5")
    os.truncate(next(path(cluster, "data1").glob("snapshot-*")), 5000)
    cluster.start(1, join=True).says("the snapshot for the earlier records is missing or damaged")


@test(5, size=1)
def a_backup_needs_the_secret_and_above_raises_the_revisions(cluster):
    path(cluster, "secret").write_text("a secret of this test, long enough\n")
    path(cluster, "secret").chmod(0o600)
    cluster.start(1, cluster_secret="secret")
    cluster.works()
    assert "needs the cluster's secret" in back_up(cluster, status=1)
    back_up(cluster, "saved", "--cluster-secret", "secret")
    lose(cluster, 1)
    assert "Warning" in quintet(cluster, *restore_words(cluster, 1), "--above", 2**52 + 2**51)
    assert token_from(cluster.start(1, join=True)) > 2**52 + 2**51


@test(5, size=1)
def a_backup_works_over_tls_and_the_password_is_no_secret(cluster):
    certificates(cluster)
    password = ["--password-file", write(cluster, "password", "the password of this test")]
    wrong = ["--password-file", write(cluster, "wrong", "another password")]
    secret = ["--cluster-secret", write(cluster, "secret", "a secret of this test, long enough")]
    authority = ["--tls-ca", "tls/ca.pem"]
    guarded = {"tls_cert": "tls/server.pem", "tls_key": "tls/server.key", "tls_ca": "tls/ca.pem",
               "tls_client_certs": "optional", "password_file": "password", "udp": None}
    cluster.start(1, **guarded)
    assert "password" in back_up(cluster, "refused", *authority, status=1)
    assert "password" in back_up(cluster, "refused", *authority, *wrong, status=1)
    back_up(cluster, "by_password", *authority, *password)

    cluster.start(1, cluster_secret="secret", **guarded)
    assert "needs the cluster's secret" in back_up(cluster, "refused", *authority, *password, status=1)
    back_up(cluster, "by_secret", *authority, *secret)
    assert not path(cluster, "refused").exists()


@test(3, 4, 5)
def a_restored_founder_restarts_with_one_address_or_with_the_current_members(cluster):
    with_backup(cluster)
    restore_all(cluster)
    cluster.works()
    founders = list(cluster.replicas.values())
    cluster.rpc[4] = cluster.address()
    cluster.start(4, join=True)
    change(founders, ADD, 4, cluster.rpc[4])
    cluster.works()
    cluster.start(1)
    cluster.start(2, peers=cluster.peers({1: None, 4: None}))
    cluster.start(3, peers=cluster.peers({1: None, 2: None}), join=True)
    cluster.works()
    assert answer_to(cluster.replicas[1], "GET large") == "VALUE " + "x" * 1000000


@test(3, 4, 5, size=1)
def a_restart_ends_a_backup_and_a_dead_tool_does_not_block_the_next(cluster):
    one = with_backup(cluster)
    assert call(one, BACKUP_READ, bytes([7, 0]))
    assert b"another backup is running" in call(one, BACKUP_READ, bytes([8, 0]))
    one = cluster.start(1)
    comes_true(lambda: b"no longer has the frozen copy" in call(one, BACKUP_READ, bytes([7, 1])), "it goes on")
    assert call(one, BACKUP_READ, bytes([9, 0]))
    back_up(cluster, "next")


@test(3, 4, 5)
def founders_of_different_backups_refuse_each_other(cluster):
    with_backup(cluster)
    cluster.works()
    back_up(cluster, "other")
    restore(cluster, 1)
    restore(cluster, 2, "other")
    lose(cluster, 3)
    one, two, three = cluster.start(1, join=True), cluster.start(2, join=True), cluster.start(3)
    one.says(r"was founded from backup \w+ at revision \d+, node \d from backup")
    three.says("from no backup")
    assert all(each.ask("GET from").startswith("UNAVAILABLE") for each in (one, two, three))
    for node in (2, 3):
        restore(cluster, node)
        cluster.start(node, join=True)
    cluster.works()


@test(3, 4, 5, size=2)
def survivors_of_the_lost_cluster_do_not_disturb_the_new_one(cluster):
    """The lost cluster is of the same backup, and has a member that joined later."""
    with_backup(cluster)
    restore_all(cluster)
    cluster.works()
    founders = list(cluster.replicas.values())
    cluster.rpc[3] = cluster.address()
    cluster.start(3, join=True)
    change(founders, ADD, 3, cluster.rpc[3])
    cluster.works()
    assert answer_to(cluster.replicas[3], "PUT lost 1") == "OK"
    del cluster.rpc[3]

    restore(cluster, 1)
    one = cluster.start(1, join=True)
    one.says("are of different clusters: node 1 was restored")
    assert one.ask("GET lost").startswith("UNAVAILABLE")
    restore(cluster, 2)
    cluster.start(2, join=True)
    cluster.works()
    assert answer_to(one, "GET lost") == "NOT_FOUND"


@test(4, size=3)
def acceptors_without_disks_start_from_a_backup(cluster):
    with_backup(cluster, acceptor="diskless")
    restore_all(cluster, acceptor="diskless")
    assert answer_to(cluster.replicas[2], "GET from") == "VALUE 3"
    cluster.works()


run_tests()
