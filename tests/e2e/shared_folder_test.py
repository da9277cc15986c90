"""Folders such as WSL's /mnt/c, VirtualBox's shared folders, and NFS without locks. shared_folder.c imitates them."""
import contextlib
import os
import socket

import pytest

from harness.cluster import Cluster
from harness.needs import needs
from harness.programs import ROOT
from harness.server import server_words, start_server
from harness.waiting import TIMEOUT_S, eventually

pytestmark = pytest.mark.ci


@pytest.fixture(scope="module")
def without(module_box):
    needs("cc")
    module_box.run("cc", "-shared", "-fPIC", "-o", "folder.so", ROOT / "tests/e2e/shared_folder.c")
    return lambda what: {"LD_PRELOAD": module_box / "folder.so", "LACKS": what}


def test_without_socket_files_each_folder_has_one_cluster_that_ctl_finds(box, without):
    env = without("sockets")
    first, second = Cluster(box, 5, replicas=3, env=env), Cluster(box, 1, dir="second", env=env)
    assert not (first.dir / "control.sock").exists()
    assert (len(first.status()), len(second.status())) == (3, 1)
    (box / "link").symlink_to(first.dir)
    assert "already" in box.quintet("cluster", "--phase", 5, "--dir", "link", "--base-port", 0, env=env, status=1).err
    first.stop()
    second.process.kill()
    eventually(lambda: "no cluster runs" in second.ctl("status", status=None).err)
    Cluster(box, 1, dir="second", env=env).stop()


def test_without_socket_files_another_user_gets_no_answer(box, without):
    if os.geteuid() != 0:
        pytest.skip("playing two users needs root")
    folder = Cluster(box, 1, env=without("sockets")).dir.stat()

    def answer_for(user):
        with socket.socket(socket.AF_UNIX) as link:
            link.settimeout(TIMEOUT_S)
            os.seteuid(user)
            try:
                link.connect(f"\0quintet-control-{folder.st_dev}-{folder.st_ino}")
            finally:
                os.seteuid(0)
            with contextlib.suppress(ConnectionError):
                link.sendall(b"status\n")
                link.shutdown(socket.SHUT_WR)
                return link.recv(100)

    assert answer_for(0) and not answer_for(4321)


@pytest.mark.parametrize("has_data", [False, True])
@pytest.mark.parametrize("lack", ["sync", "lock"])
def test_a_replica_names_the_file_system_and_the_remedy(box, without, lack, has_data):
    if has_data:
        start_server(box, 4, sync=None).stop()
    said = box.run(*server_words(box, 4, sync=None), env=without(lack), status=1).complaint()
    assert f"file system cannot {lack}" in said and "--data" in said
    start_server(box, 4, sync=None).comes_to_answer("PUT k v", "OK$")


@pytest.mark.parametrize("lack", ["sync", "lock"])
def test_a_cluster_passes_the_reason_on(box, without, lack):
    said = box.quintet("run", "--phase", 5, "--base-port", 0, env=without(lack), status=1).err
    assert f"file system cannot {lack}" in said and "move the clone" in said and "--dir" not in said
