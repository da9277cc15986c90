"""Backups and restores that go wrong leave nothing half-made, and say why."""
import os
import resource
import struct

import pytest

from harness.backups import (answer_to, back_up, by_redis, files_in, lose, restore, restore_all, restore_words,
                             token_from)
from harness.credentials import certificates
from harness.members import ADD, call, change
from harness.waiting import eventually

pytestmark = pytest.mark.deep
BACKUP_READ = 13


def with_backup(replicas, **flags):
    one, *_ = replicas.start_all(resp=0, **flags)
    replicas.works()
    by_redis(one, "SET", "large", "x" * 1000000)
    back_up(replicas)
    return one


def small_disk():
    resource.setrlimit(resource.RLIMIT_FSIZE, (100000, 100000))


def test_wrong_flags_are_refused(box):
    nobody = box.free_address()
    for words in ("backup f", f"backup --data d --servers {nobody} f", "backup --data d --timeout 1s f",
                  "backup --data d", "backup --data d -", f"backup --servers {nobody} --timeout 0s f",
                  "backup --data=d --insecure f", "restore f", "restore f --phase 5", "restore f --phase 2 --data d",
                  "restore f --check --data d", f"restore f --phase 5 --data d --node 3 --peers 1={nobody}"):
        assert len(box.quintet(*words.split(), status=2).text.splitlines()) == 1
    assert "no replica's data directory" in box.quintet("backup", "--data", ".", "f", status=1).text
    unanswered = box.quintet("backup", "--servers", nobody, "--timeout", "200ms", "f", status=1)
    assert "no replica can give a backup" in unanswered.text
    assert os.listdir(box.folder) == []


@pytest.mark.parametrize("size", [1])
def test_nothing_is_replaced_and_a_bad_file_or_a_full_disk_leaves_nothing(box, replicas):
    with_backup(replicas)
    whole = (box / "saved").read_bytes()
    assert "exists" in back_up(replicas, status=1) and (box / "saved").read_bytes() == whole
    assert "cannot write" in back_up(replicas, "more", status=1, preexec_fn=small_disk)
    assert not list(box.folder.glob("more*"))
    assert "The file is whole" in box.quintet("restore", "--check", "saved").text
    replicas[1].kill()
    files = files_in(box / "data1")
    assert "has a replica's data" in box.quintet(*restore_words(replicas, 1), status=1).text
    assert files_in(box / "data1") == files

    lose(replicas, 1)
    for content, why in ((whole[:-1], "cut off"), (whole[:5000] + b"y" + whole[5001:], "checksum"), (b"", "empty"),
                         (whole + whole, "more bytes"), (b"garbage" * 9, "not a Quintet backup"),
                         (whole[:8] + struct.pack("<I", 2) + whole[12:], "format version 2")):
        (box / "bad").write_bytes(content)
        assert why in box.quintet(*restore_words(replicas, 1, "bad"), status=1).text
        assert not (box / "data1").exists()
    box.quintet(*restore_words(replicas, 1), status=1, preexec_fn=small_disk)
    assert files_in(box / "data1") == {}


@pytest.mark.parametrize("size", [1])
def test_no_replica_starts_on_a_restore_that_was_killed_or_damaged(box, replicas):
    with_backup(replicas)

    def is_killed_midway():
        lose(replicas, 1)
        tool = box.start(box.program("quintet"), *restore_words(replicas, 1))
        eventually(lambda: not tool.is_running or (box / "data1/founded").exists())
        tool.kill()
        return (box / "data1/restoring").exists()

    eventually(is_killed_midway, what="each restore was faster than the signal")
    replicas.start(1, must_start=False).err.shows("repeat `quintet restore`")
    box.quintet(*restore_words(replicas, 1))
    assert answer_to(replicas.start(1, join=True), "GET from") == "VALUE 1"

    restore(replicas, 1)
    replicas.start(1, phase=4, join=True, must_start=False).err.shows("belongs to phase=5")
    os.truncate(next((box / "data1").glob("snapshot-*")), 5000)
    damaged = replicas.start(1, join=True, must_start=False)
    damaged.err.shows("the snapshot for the earlier records is missing or damaged")


@pytest.mark.parametrize("size", [1])
def test_a_backup_needs_the_secret_and_above_raises_the_revisions(box, replicas):
    box.write("secret", "a secret of this test, long enough\n")
    replicas.start(1, cluster_secret="secret")
    replicas.works()
    assert "needs the cluster's secret" in back_up(replicas, status=1)
    back_up(replicas, "saved", "--cluster-secret", "secret")
    lose(replicas, 1)
    assert "Warning" in box.quintet(*restore_words(replicas, 1), "--above", 2**52 + 2**51).text
    assert token_from(replicas.start(1, join=True)) > 2**52 + 2**51


@pytest.mark.parametrize("size", [1])
def test_a_backup_works_over_tls_and_the_password_is_no_secret(box, replicas):
    certificates(box)
    password = ["--password-file", box.write("password", "the password of this test")]
    wrong = ["--password-file", box.write("wrong", "another password")]
    secret = ["--cluster-secret", box.write("secret", "a secret of this test, long enough")]
    authority = ["--tls-ca", "tls/ca.pem"]
    guarded = {"tls_cert": "tls/server.pem", "tls_key": "tls/server.key", "tls_ca": "tls/ca.pem",
               "tls_client_certs": "optional", "password_file": "password", "udp": None}
    replicas.start(1, **guarded)
    assert "password" in back_up(replicas, "refused", *authority, status=1)
    assert "password" in back_up(replicas, "refused", *authority, *wrong, status=1)
    back_up(replicas, "by_password", *authority, *password)

    replicas.start(1, cluster_secret="secret", **guarded)
    assert "needs the cluster's secret" in back_up(replicas, "refused", *authority, *password, status=1)
    back_up(replicas, "by_secret", *authority, *secret)
    assert not (box / "refused").exists()


@pytest.mark.parametrize("phase", [3, 4, 5])
def test_a_restored_founder_restarts_with_one_address_or_with_the_current_members(box, replicas):
    with_backup(replicas)
    restore_all(replicas)
    replicas.works()
    founders = list(replicas.values())
    replicas.rpc[4] = box.free_address()
    replicas.start(4, join=True)
    change(founders, ADD, 4, replicas.rpc[4])
    replicas.works()
    replicas.start(1)
    replicas.start(2, peers=replicas.peers({1: None, 4: None}))
    replicas.start(3, peers=replicas.peers({1: None, 2: None}), join=True)
    replicas.works()
    assert answer_to(replicas[1], "GET large") == "VALUE " + "x" * 1000000


@pytest.mark.parametrize("phase", [3, 4, 5])
@pytest.mark.parametrize("size", [1])
def test_a_restart_ends_a_backup_and_a_dead_tool_does_not_block_the_next(replicas):
    one = with_backup(replicas)
    assert call(one, BACKUP_READ, bytes([7, 0]))
    assert b"another backup is running" in call(one, BACKUP_READ, bytes([8, 0]))
    one = replicas.start(1)
    eventually(lambda: b"no longer has the frozen copy" in call(one, BACKUP_READ, bytes([7, 1])))
    assert call(one, BACKUP_READ, bytes([9, 0]))
    back_up(replicas, "next")


@pytest.mark.parametrize("phase", [3, 4, 5])
def test_founders_of_different_backups_refuse_each_other(replicas):
    with_backup(replicas)
    replicas.works()
    back_up(replicas, "other")
    restore(replicas, 1)
    restore(replicas, 2, "other")
    lose(replicas, 3)
    one, two, three = replicas.start(1, join=True), replicas.start(2, join=True), replicas.start(3)
    one.err.shows(r"was founded from backup \w+ at revision \d+, node \d from backup")
    three.err.shows("from no backup")
    assert all(each.ask("GET from").startswith("UNAVAILABLE") for each in (one, two, three))
    for node in (2, 3):
        restore(replicas, node)
        replicas.start(node, join=True)
    replicas.works()


@pytest.mark.parametrize("phase", [3, 4, 5])
@pytest.mark.parametrize("size", [2])
def test_survivors_of_the_lost_cluster_do_not_disturb_the_new_one(box, replicas):
    """The lost cluster is of the same backup, and has a member that joined later."""
    with_backup(replicas)
    restore_all(replicas)
    replicas.works()
    founders = list(replicas.values())
    replicas.rpc[3] = box.free_address()
    replicas.start(3, join=True)
    change(founders, ADD, 3, replicas.rpc[3])
    replicas.works()
    assert answer_to(replicas[3], "PUT lost 1") == "OK"
    del replicas.rpc[3]

    restore(replicas, 1)
    one = replicas.start(1, join=True)
    one.err.shows("are of different clusters: node 1 was restored")
    assert one.ask("GET lost").startswith("UNAVAILABLE")
    restore(replicas, 2)
    replicas.start(2, join=True)
    replicas.works()
    assert answer_to(one, "GET lost") == "NOT_FOUND"


@pytest.mark.parametrize("phase", [4])
def test_acceptors_without_disks_start_from_a_backup(replicas):
    with_backup(replicas, acceptor="diskless")
    restore_all(replicas, acceptor="diskless")
    assert answer_to(replicas[2], "GET from") == "VALUE 3"
    replicas.works()
