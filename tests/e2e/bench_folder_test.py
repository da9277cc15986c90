"""The benchmarks that write into the folder of --dir. `make test` does not build them."""
import pytest

pytestmark = [pytest.mark.deep, pytest.mark.busy]


@pytest.mark.parametrize("program, flags", [
    ("bench_journal", ("--rounds", 1)), ("bench_replica_host", ("--items", 1000))])
def test_a_benchmark_leaves_its_folder_as_it_was(box, program, flags):
    mine = [box.write(f"ssd/{name}", "mine") for name in ("notes.txt", "bare", "append/monday", f"{program}/monday")]
    before = set(box.folder.glob("ssd/**/*"))
    ran = box.run(box.program(program), "--dir", "ssd", *flags, status=None, timeout_s=280)  # a slow disk gives 1
    assert ran.out and not ran.err
    assert set(box.folder.glob("ssd/**/*")) == before and all(path.read_text() == "mine" for path in mine)
