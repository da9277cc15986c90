"""The table of a script's lines against the phases, from generated logs. script_test.py plays real scripts."""
import json
import re
import unicodedata

import pytest

from harness.by_hand import FOLDERS
from harness.written_run import Run, report_of

NEEDS_ALL = "a write of two-phase commit needs all 5 replicas"


def played(box, phase, lines, folder=None, length=None):
    """Each line is its text, and then the result and fields of its answer, or the fields of `script_line`."""
    run = Run(box, folder or FOLDERS[phase], phase)
    run.operations = 100_000 * len(list(box.folder.glob("logs/**/cluster.log")))
    run.cluster(-1, "cluster_started replicas=1")
    run.start(0)
    for number, (text, result, *more) in enumerate(lines, 1):
        ms, (verb, key, value) = 1000 * number, (text.split(maxsplit=2) + ["", ""])[:3]
        if verb in ("KILL", "RESTART"):
            fields = f'kind=fault text="{text}" {result}'
            if verb == "KILL":
                run.cluster(ms, 'replica_ended on=1 how="signal 9"')
            else:
                run.start(ms)
                run.cluster(ms + 1, "replica_ready on=1")
        elif verb in ("UDP", "DEFAULT"):
            fields = f"kind=transport text={text} transport={result}"
        else:
            run.operations += 1
            op, fields = f"s{run.operations}.1", f"kind=operation text={verb} {' '.join(more)} up=1"
            written = f" value={json.dumps(value, ensure_ascii=False)}" * bool(value)
            run.log("client.log", ms, f"client=script event=request op={op} verb={verb.lower()} key={key}{written}")
            run.log("client.log", ms + 1, f"client=script event=answer op={op} us=1000 result={result}")
            run.served(ms, verb.lower(), key, result.split()[0], op=op)
        run.cluster(ms + 2, f"script_line line={number} lines={length or len(lines)} {fields}")
    run.stop(1000 * len(lines) + 500)
    run.cluster(1000 * len(lines) + 600, "cluster_stopped")
    return run.save()


def compared(box):
    """The text from the first table's heading on."""
    return "".join(re.split(r"^(?=logs/| +\d \w)", report_of(box)[0], maxsplit=1, flags=re.M)[1:])


def rows_of(text):
    return [re.split(" {2,}", line) for line in text.split("\n\n")[0].splitlines()]


def columns_of(line):
    return sum(2 if unicodedata.east_asian_width(character) == "W" else 1 for character in line)


def test_a_row_has_a_line_of_the_script_and_each_reason_stands_once_below(box):
    refused = 'unavailable why="replica 3 does not answer"', f'note="{NEEDS_ALL}"'
    played(box, 3, [("PUT a 1", "ok"), ("DEFAULT", "tcp"), ("KILL", "up=4 replicas=5"), ("PUT b 2", *refused),
                    ("DELETE a", *refused), ("GET a", 'unavailable why="it is in doubt"'), ("GET b", "not_found")])
    played(box, 5, [("PUT a 1", "ok"), ("DEFAULT", "tcp"), ("KILL", "up=4 replicas=5"), ("PUT b 2", "ok"),
                    ("DELETE a", "unknown why=late"), ("GET a", "ok value=1"), ("GET b", "ok value=2")])
    assert compared(box).startswith(f"""\
              3 2PC        5 Raft
PUT a 1       OK           OK
DEFAULT       TCP          TCP
KILL          4 of 5 up    4 of 5 up
PUT b 2       refused (a)  OK
DELETE a      refused (a)  unknown (b)
GET a         refused (c)  1
GET b         NOT_FOUND    2
linearizable  yes          yes

(a) {NEEDS_ALL}
(b) the write may or may not have been done: late
(c) it is in doubt
""")
    assert not re.search("by hand|not tried", report_of(box)[0])


@pytest.mark.parametrize("between, after, cells", [
    ([], [], ["lost (a)"]),
    ([("DELETE a", "ok")], [], ["NOT_FOUND"]),
    ([("DELETE a", "unknown")], [], ["NOT_FOUND"]),
    ([], [("DELETE a", "not_found")], ["lost (a)", "NOT_FOUND"])])
def test_only_a_value_that_should_be_there_is_called_lost(box, between, after, cells):
    played(box, 1, [("PUT a 1", "ok"), *between, ("KILL", "up=0 replicas=1"), ("RESTART", "up=1 replicas=1"),
                    ("GET never", "not_found"), *after, ("GET a", "not_found")])
    text = compared(box)
    assert [row[1] for row in rows_of(text)[-2 - len(cells):-1]] == ["NOT_FOUND", *cells], text
    assert text.count("have no disk") == ("lost (a)" in cells)


def test_a_value_that_looks_like_another_result_has_quotes(box):
    played(box, 1, [("PUT a lost", "ok"), ("GET a", "ok value=lost"), ("PUT a no server", "ok"),
                    ("GET a", 'ok value="no server"'), ("GET b", "ok value_bytes=300"), ("GET a", "ok value=OK")])
    assert [row[1] for row in rows_of(compared(box))[1:-1]] == [
        "OK", '"lost"', "OK", '"no server"', "<300 bytes>", '"OK"']


@pytest.mark.parametrize("phases", [[4], [1, 5], [1, 2, 3, 4, 5]])
@pytest.mark.parametrize("word", ["long" * 50, "値" * 40, "é😀" * 30], ids=["long", "wide", "mixed"])
def test_long_keys_and_values_are_cut_visibly_to_80_columns(box, phases, word):
    for phase in phases:
        played(box, phase, [(f"PUT {word} {word}", "ok"), (f"GET {word}", f"ok value={word}"),
                            ("PUT k v", f'aborted why="{word} {word}"')])
    text = compared(box)
    assert max(map(columns_of, text.splitlines())) <= 80, text
    _, _, read, refused, _ = rows_of(text)
    assert all(cell.endswith("…") for cell in read) and refused[1:] == ["refused (a)"] * len(phases), text
    starts = {columns_of(line[:line.rindex("  ")]) for line in text.splitlines()[:5]}
    assert len(starts) == 1, "the last column is straight"


def test_control_characters_are_escaped(box):
    played(box, 1, [("GET k", r'ok value="\x1b[2J"')])
    assert rows_of(compared(box))[1] == ["GET k", r"\x1b[2J"]


def test_a_long_script_shows_its_faults_and_differences_and_folds_the_rest(box):
    for phase, result in (3, "unavailable"), (4, "ok"):
        played(box, phase, [*[(f"PUT k{n} v", "ok") for n in range(2000)], ("KILL", "up=4 replicas=5"),
                            ("PUT b 2", result), *[("UDP", "udp"), ("GET c", "not_found")] * 20])
    assert [row[0] for row in rows_of(compared(box))[1:]] == [
        "PUT k0 v", "… lines 2 to 1999: the phases agree", "PUT k1999 v", "KILL", "PUT b 2",
        "UDP", "… lines 2004 to 2041: the phases agree", "GET c", "linearizable"]


def test_runs_of_different_scripts_get_no_common_table(box):
    for phase, key in (1, "a"), (2, "b"), (3, "a"):
        played(box, phase, [(f"PUT {key} 1", "ok")])
    text = compared(box)
    assert re.findall(r"^ +(\d .*)", text, re.M) == ["1 sockets  3 2PC", "2 RPC"], text
    assert "logs/phase2_rpc:" in text and "different scripts" in text


def test_an_interrupted_run_lacks_only_its_last_lines(box):
    played(box, 1, [("PUT a 1", "ok")], length=2)
    played(box, 2, [("PUT a 1", "ok"), ("GET a", "ok value=1")])
    assert rows_of(compared(box))[2] == ["GET a", "not played", "1"]


def test_the_demo_has_the_table_of_its_experiment_at_the_terminal_and_in_the_report(box):
    played(box, 2, [("PUT a 1", "ok")], "close_up/phase2_rpc_steps")
    Run(box, "phase2_rpc", 2).history([(1000, "put", "ok", 1)])
    table = [["", "2 RPC"], ["PUT a 1", "OK"], ["linearizable", "yes"]]
    assert rows_of(compared(box)) == table
    data = json.loads(re.search(r'id="data">(.*?)</script>', (box / "report.html").read_text(), re.S)[1])
    assert [script["rows"] for script in data["scripts"]] == [table]


def test_without_the_clients_log_no_operation_is_shown_as_failed(box):
    played(box, 1, [("PUT a 1", "ok"), ("GET a", "ok value=1")])
    (box / "logs" / FOLDERS[1] / "client.log").unlink()
    text = report_of(box)[0]
    assert "failed" not in text and "no client logs were found" in text, text
