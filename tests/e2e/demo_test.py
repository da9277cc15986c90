"""tools/demo.sh for the phases that are one process, with one fault."""
import re
import signal

from harness.demo import DEMO_TIMEOUT_S, start_demo, table_of
from harness.load import check
from harness.logs import Log
from harness.process import thread_states
from harness.programs import ROOT

SCENARIO = """scenario the only one is paused
nodes 5
at 300ms for 400ms pause leader
at 400ms for 100ms partition 1,2|3,4,5
"""
WITHOUT_WRITES = -3  # its column


def test_the_demo_runs_clients_load_and_faults_and_compares_the_phases(box):
    box.write("logs/demo/phase1_sockets/notes.md", "the report does not quote them\n")
    process = start_demo(box, "1 2", 1, SCENARIO)
    demo, printed = process.finish(timeout_s=DEMO_TIMEOUT_S), process.out
    assert printed.count("^[a-z]*_client *23 operations, 23 answered$") == 5
    assert "fault at 300ms pause leader (node 1)\n" in demo.out
    assert re.search("fault at 400ms partition .*: skipped, ", demo.out), "the phase has no part for this fault"
    assert not printed.count("pid=|^ready")
    assert not [line for line in demo.lines if len(line) > 80 and str(box.folder) not in line and "skipped" not in line]

    assert re.search(r"^GET colour +lost \(a\) +lost \(a\)$", demo.out, re.M), "the experiment has its table"
    table = table_of(demo)
    assert [(row[0], row[-1]) for row in table] == [("phase1_sockets", "yes"), ("phase2_rpc", "yes")]
    assert all(float(row[WITHOUT_WRITES]) >= 0.3 for row in table), table
    assert '"name":"phase2_rpc"' in (box / "logs/report.html").read_text()
    assert (box / "logs/report.html").stat().st_mode & 0o777 == 0o644, "it has only the demo's values"

    answers = Log(box / "logs/demo/phase2_rpc/logs/server-1.log")
    assert answers.count("event=answer .* transport=rpc .* thread=worker-") > answers.count("event=answer .*=tcp ")

    assert set(re.findall(r" phase=(\d)", (box / "logs/demo/phase2_rpc/tcp_client.log").read_text())) == {"2"}

    folder = box / "logs/demo/phase1_sockets"
    assert "PUT colour blue" in (folder / "server.txt").read_text(), "the demo plays the course's experiment"
    assert all((folder / name).stat().st_size for name in ("logs/server-1.log", "tcp_client.log", "history.jsonl"))
    assert Log(folder / "logs/server-1.log").count("event=stopped") == 1
    check(box, folder / "history.jsonl")
    assert [(folder / name).stat().st_mode & 0o077 for name in ("server.txt", "tcp_client.log")] == [0, 0]

    box.quintet("compare", "logs", "--html", "logs/report.html")
    assert (box / "logs/report.html").stat().st_mode & 0o077 == 0, "a later report may have a user's values"

    box.run("bash", "-c", '. "$0" && remove_demo logs/demo', ROOT / "tools/logs/run_files.sh")
    assert sorted(box.folder.glob("logs/demo/**/*")) == [folder, folder / "notes.md"], \
        "remove_demo deletes every file that the demo makes, and keeps the notes"


def test_a_users_files_stay_and_a_users_log_keeps_the_report_private(box):
    mine = [box.write(f"logs/demo/{name}", "\n") for name in (
        "notes.md", "phase1_sockets/mine.log", "phase1_sockets/data/times.csv", "phase4_copy/server.txt",
        "close_up/phase1_sockets_steps/answers.md")]
    demo = start_demo(box, "1", 1, SCENARIO).finish(timeout_s=DEMO_TIMEOUT_S)
    assert all(path.exists() for path in mine)
    assert (box / "logs/report.html").stat().st_mode & 0o077 == 0 and "mine.log" in demo.lines[-1]


def test_an_interrupted_demo_leaves_no_server_and_replaces_only_the_demo_before(box):
    by_hand = box.write("logs/phase1_sockets/tcp_client.log", "of a run by hand\n")
    older = box.write("logs/demo/phase5_raft/history.jsonl", "of the demo before\n")
    demo = start_demo(box, "1 2", 60, SCENARIO)
    demo.out.shows("fault at")
    server = Log(box / "logs/demo/phase1_sockets/logs/cluster.log").shows(r"event=replica_ready .*pid=(\d+)")[1]
    assert demo.stop() == 128 + signal.SIGTERM
    assert not thread_states(server)
    assert by_hand.read_text() == "of a run by hand\n" and not older.exists() and not (box / "logs/before").exists()
