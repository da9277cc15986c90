"""jemalloc (server/allocator/allocator.cc) where the kernel may refuse to overcommit, and under valgrind."""
import pathlib
import re

import pytest

from harness.etcd import Etcd
from harness.needs import needs, needs_jemalloc
from harness.process import memory_kib
from harness.programs import flag_words
from harness.server import server_words, start_listening, start_server
from harness.waiting import eventually

pytestmark = [pytest.mark.ci, pytest.mark.busy]

# jemalloc reads the setting at its start. These mounts change only what the server sees.
HIDDEN = "mount -t tmpfs none /proc/sys"  # as ProcSubset=pid
STRICT = "echo 2 >strict && mount --bind strict /proc/sys/vm/overcommit_memory"
VALUES = 10_000


def behind(box, mount):
    needs("unshare")
    if box.run("unshare", "-rm", "sh", "-c", mount, status=None).status != 0:
        pytest.skip("this machine forbids mounts in a namespace")
    return ["unshare", "-rm", "sh", "-c", mount + ' && exec "$@"', "sh"]


def store(client, keys, value):
    for first in range(0, len(keys), 100):
        batch = keys[first:first + 100]
        assert client.pipeline([("SET", key, value) for key in batch]) == [("+", b"OK")] * len(batch)


def case(name, *values, is_deep=False):
    return pytest.param(*values, id=name, marks=[pytest.mark.deep] if is_deep else [])


@pytest.mark.parametrize("phase, mount, settings", [
    case("phase1-hidden", 1, HIDDEN, None), case("phase1-strict", 1, STRICT, None),
    *(case(f"phase{phase}-hidden", phase, HIDDEN, None, is_deep=True) for phase in (2, 3, 4, 5)),
    case("more_arenas", 1, HIDDEN, "narenas:4", is_deep=True)])
def test_gaps_in_the_heap_go_back_to_the_system_and_cost_no_mappings(box, phase, mount, settings):
    server = start_server(box, phase, udp="off", resp=0, history_max="1MiB", log_level="warn",
                          wrapper=behind(box, mount), env={"MALLOC_CONF": settings})
    needs_jemalloc(server)
    server.comes_to_answer("PUT a 1", "OK$")
    client = box.keep(server.resp())
    keys = [f"key{number}" for number in range(VALUES)]
    store(client, keys, b"x" * 16_000)
    full_kib = memory_kib(server.pid)
    assert client.call("DEL", *keys[::2]) == VALUES // 2
    eventually(lambda: full_kib - memory_kib(server.pid), lambda kib: kib > VALUES // 2 * 14)
    assert len(pathlib.Path(f"/proc/{server.pid}/maps").read_text().splitlines()) < VALUES // 10
    store(client, keys[:200], b"y" * 100_000)
    assert client.call("GET", keys[-1]) == "x" * 16_000


def test_the_heap_refuses_huge_pages_also_without_overcommit(box):
    server = start_server(box, 1, udp="off", resp=0, wrapper=behind(box, HIDDEN))
    needs_jemalloc(server)
    mode = pathlib.Path("/sys/kernel/mm/transparent_hugepage/enabled")
    if not mode.exists() or "[never]" in mode.read_text():
        pytest.skip("this machine has no transparent huge pages")
    store(box.keep(server.resp()), range(500), b"x" * 100_000)
    mappings = re.findall(r"(?ms)^Anonymous: +(\d+) kB.*?^VmFlags:(.*?)$",
                          pathlib.Path(f"/proc/{server.pid}/smaps").read_text())
    assert sum(int(kib) for kib, flags in mappings if "nh" in flags.split()) > 45_000


def test_a_thread_that_frees_before_it_allocates_blocks_nobody(box):
    """The log's thread begins so. jemalloc's own hook for merges would hang about every second of these servers."""
    for _ in range(15):
        server = start_server(box, 1, udp="off", resp=0, threads=2)
        store(box.keep(server.resp()), range(200), b"x" * 100_000)
        assert server.stop() == 0


# --- valgrind ---

def run_under_valgrind(box, words, *flags):
    """Stores 10 MB, replaces a part, and stops the server. Returns valgrind's report."""
    needs("valgrind")
    server = start_listening(box, "valgrind", "--log-file=valgrind.log", *flags, *words)
    needs_jemalloc(server)
    server.comes_to_answer("PUT a 1", "OK$")
    for keys in range(200), range(20):
        store(box.keep(server.resp()), keys, b"x" * 50_000)
    threads = [path.read_text() for path in pathlib.Path(f"/proc/{server.pid}/task").glob("*/comm")]
    assert "jemalloc" not in "".join(threads)
    assert server.stop() == 0
    return (box / "valgrind.log").read_text()


@pytest.mark.deep
@pytest.mark.parametrize("phase", [1, 2, 3, 4, 5])
def test_memcheck_finds_no_error(box, phase):
    report = run_under_valgrind(box, server_words(box, phase, resp=0), "--leak-check=full")
    assert "ERROR SUMMARY: 0 errors" in report, report


@pytest.mark.deep
def test_memcheck_finds_nothing_of_jemalloc_in_the_gateway(box):
    needs("etcd")
    flags = flag_words(etcd=Etcd(box).addresses, tcp=0, udp="off", rpc="off", resp=0, timeout="30s", log="server.log")
    report = run_under_valgrind(box, [box.program("etcd_gateway"), *flags], "--leak-check=full")
    assert "jemalloc" not in report, report


@pytest.mark.deep
def test_massif_sees_the_values(box):
    run_under_valgrind(box, server_words(box, 1, resp=0), "--tool=massif", "--massif-out-file=heap")
    assert max(map(int, re.findall(r"mem_heap_B=(\d+)", (box / "heap").read_text()))) > 10_000_000


@pytest.mark.deep
def test_helgrind_reports_nothing_of_the_allocator(box):
    report = run_under_valgrind(box, server_words(box, 2, resp=0, threads=2), "--tool=helgrind")
    assert not re.search("jemalloc|allocator(_clock)?\\.cc|unknown cond var", report), report
