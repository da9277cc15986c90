"""The Debian package of `make package`, unpacked into a folder."""
import re
import signal

import pytest

from harness.cluster import Cluster
from harness.logs import Log
from harness.needs import needs
from harness.programs import ROOT, run
from releases import BUILD_TIMEOUT_S, RUN_TIMEOUT_S, build_released_examples, check_manual, make, run_example

pytestmark = [pytest.mark.deep, pytest.mark.busy, pytest.mark.timeout(BUILD_TIMEOUT_S)]

needs("dpkg-deb", "dpkg-shlibdeps", "file", "systemctl")

# Its arguments are the file of the completion, and the words that were typed.
COMPLETE = '. "$1"; shift; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _quintet "$1"; echo "${COMPREPLY[*]}"'


@pytest.fixture(scope="module")
def package():
    make("package")
    version = re.search(r"^project\(Quintet VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text(), re.M)[1]
    [package] = (ROOT / "build").glob(f"quintet_{version}_*.deb")
    return package


@pytest.fixture(scope="module")
def root(module_box, package):
    module_box.run("dpkg-deb", "--extract", package, "root", timeout_s=RUN_TIMEOUT_S)
    return module_box / "root"


@pytest.fixture
def usr(root):
    return root / "usr"


@pytest.fixture
def man_page(usr):
    return Log(usr / "share/man/man1/quintet.1")


def completions(usr, *words):
    """What bash offers for the last word."""
    completion = usr / "share/bash-completion/completions/quintet"
    return run("bash", "-c", COMPLETE, "bash", completion, usr / "bin/quintet", *words).out.split()


def test_it_depends_on_the_libraries_that_its_programs_are_linked_with(package):
    assert "libevent" in run("dpkg-deb", "--field", package, "Depends").out


def test_its_programs_need_no_library_from_the_folder_of_the_compiler(usr):
    libraries = re.findall(r"=> (\S+)", run("ldd", *(usr / "bin").glob("phase?_server"), usr / "bin/quintet").out)
    assert libraries and [path for path in libraries if not path.startswith((str(usr), "/lib", "/usr/lib"))] == []


def test_the_runtime_that_it_brings_is_stripped_and_has_its_licence(usr):
    for library in usr.glob("lib/quintet/*.so.*"):
        assert ", stripped" in run("file", library).out
        assert library.name in (library.parent / "LICENSE").read_text()


def test_its_units_name_its_programs_and_a_replica_can_be_enabled(root):
    assert "=/usr/bin/phase" in (root / "usr/lib/systemd/system/quintet@.service").read_text()
    run("systemctl", "--root", root, "enable", "quintet@5.service")
    assert (root / "etc/systemd/system/multi-user.target.wants/quintet@5.service").is_symlink()


def test_it_rotates_the_logs_by_a_file_that_an_upgrade_leaves_as_you_changed_it(package, root):
    assert (root / "etc/logrotate.d/quintet").read_bytes() == (ROOT / "deploy/logrotate.conf").read_bytes()
    assert run("dpkg-deb", "--info", package, "conffiles").out.split() == ["/etc/logrotate.d/quintet"]


@pytest.mark.parametrize("name", ["quintet-logrotate.timer", "quintet-logrotate.service"])
def test_it_brings_the_hourly_check_of_the_logs(usr, name):
    assert (usr / "lib/systemd/system" / name).read_bytes() == (ROOT / "deploy" / name).read_bytes()


@pytest.mark.parametrize("name", ["alerts.yml", "haproxy.cfg"])
def test_it_brings_the_files_for_other_tools(usr, name):
    assert (usr / "share/quintet" / name).read_bytes() == (ROOT / "deploy" / name).read_bytes()


def test_its_quintet_certificates_makes_a_certificate(box, usr):
    box.run(usr / "bin/quintet-certificates", "pki", "node=127.0.0.1")
    assert "BEGIN CERTIFICATE" in (box / "pki/node.pem").read_text()


@pytest.mark.parametrize("name", ["backup", "restore", "copy", "ctl", "watch", "lock"])
def test_bash_completes_a_subcommand_and_its_flags_and_the_man_page_lists_it(usr, man_page, name):
    assert completions(usr, name[:-1]) == [name]
    assert completions(usr, name, "--hel") == ["--help"]
    assert f".SH QUINTET {name.upper()}" in man_page.lines


@pytest.mark.parametrize("verb", ["status", "add", "remove", "replace", "transfer", "upgrade", "kill", "heal"])
def test_bash_completes_a_verb_of_ctl_and_the_man_page_names_it(usr, man_page, verb):
    assert completions(usr, "ctl", verb[:-1]) == [verb]
    assert man_page.count(f"^Shows and changes .*[:,] {verb}")


def test_after_a_flag_for_a_file_bash_completes_files(usr):
    assert completions(usr, "ctl", "--tls-ca", usr) == [str(usr)]


def test_no_link_or_anchor_in_its_manual_is_dead(usr):
    check_manual(usr)


def test_its_quintet_cluster_starts_five_replicas_which_serve_its_client(box, usr):
    cluster = Cluster(box, 5, programs=usr / "bin")
    assert len(cluster) == 5
    box.run(usr / "bin/tcp_client", cluster[1].host(), cluster[1].ports["tcp"], "--log", "client.log",
            timeout_s=RUN_TIMEOUT_S)
    assert cluster.process.stop(signal.SIGINT) == 0


def test_the_examples_of_the_last_release_build_against_it_and_run(box, usr):
    for program in build_released_examples(box, f"-DCMAKE_PREFIX_PATH={usr}"):
        run_example(box, program)
