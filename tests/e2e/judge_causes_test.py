"""`quintet judge` shows the cause of a failure, in the terminal and in its files."""
import html
import json
import re
import sys

from harness.waiting import TIMEOUT_S

# The beginning of a node's program, which answers init. Each test appends the rest.
NODE = """
import json, os, sys, threading
def line_of(dest, body, src=None):
    return json.dumps({"src": src or name, "dest": dest, "body": body}) + "\\n"
def answer(request, then="", **body):
    os.write(1, (line_of(request["src"], {**body, "in_reply_to": request["body"]["msg_id"]}) + then).encode())
requests = map(json.loads, sys.stdin)
init = next(requests)
name = init["body"]["node_id"]
answer(init, type="init_ok")
"""
SHORT_SCENARIO = "nodes 2\nat 0s for 300ms slow 1 2 delay=1ms\n"


def judged(box, code, status):
    box.write("node.py", NODE + code)
    box.write("short.scn", SHORT_SCENARIO)
    return box.quintet("judge", "--nodes", "2", "--scenario", "short.scn", "--dir", "run", "--", sys.executable,
                       "node.py", status=status, timeout_s=2 * TIMEOUT_S)


def test_invalid_json_is_shown_with_the_position_of_the_error_and_saved_in_a_file(box):
    line = json.dumps({"src": "n0", "dest": "n1", "body": {"log": "x" * 2000}}) + '{"second": "</title>@DATA@"}'
    said = judged(box, f"next(requests)\nif name == 'n0': print({line!r}, flush=True)\nlist(requests)", 2).out
    assert f"The JSON breaks at byte {line.index('}}') + 3}: a second message" in said and '}}{"second"' in said
    assert "The whole line is in run/bad_line.txt\n" in said and (box / "run/bad_line.txt").read_text() == line + "\n"

    said = judged(box, "if name == 'n0': os.kill(os.getpid(), 9)\nlist(requests)", 2).out
    assert "n0 has crashed with signal 9 (Killed)" in said and not (box / "run/bad_line.txt").exists()


def test_the_title_of_the_report_is_the_verdict_with_its_html_escaped(box):
    said = judged(box, "next(requests)\nprint('</title><img>@TITLE@&', flush=True)\nlist(requests)", 2).out
    page = (box / "run/report.html").read_text()
    titles = re.findall(r"<(?:title|h1)>(.*)</(?:title|h1)>", page)
    assert list(map(html.unescape, titles)) == [said.splitlines()[0]] * 2
    assert "<img" not in page and "phases compared" not in page


def test_a_pass_still_reports_a_dead_thread_and_lines_that_maelstrom_rejects(box):
    said = judged(box, """
if name == "n1":
    thread = threading.Thread(target=lambda: {}["term"])
    thread.start()
    thread.join()
    print("a line of the log\\n" * 9999, file=sys.stderr)
    print()
for request in requests: print(line_of("lin-kv", request["body"], request["src"]), end="", flush=True)
""", 0).out
    assert "\nn1 has lost a thread. The trace is in line 1 of run/n1.err: KeyError: 'term'\n" in said
    assert re.findall("Maelstrom.*", said) == ["Maelstrom would reject line 2 of n1's output: it is empty."]


def test_the_diagram_shows_a_long_message_that_carries_a_write_after_its_answer(box):
    finished = judged(box, """
store = {}  # each node has its own store
for request in requests:
    body = request["body"]
    if body["type"] == "read":
        answer(request, type="read_ok", value=store.get(body["key"]))
    elif body["type"] == "cas" and store.get(body["key"]) != body["from"]:
        answer(request, type="error", code=11)
    elif body["type"] != "batch":
        store[body["key"]] = value = body.get("to", body.get("value"))
        batch = {"type": "batch", "entries": ["x" * 3000, [body["key"], value]]}
        answer(request, type=body["type"] + "_ok", then=line_of("n1" if name == "n0" else "n0", batch))
""", 1)
    data = json.loads(re.search(r'id="data">(.*?)</script>', (box / "run/report.html").read_text(), re.DOTALL)[1])
    labels = [step["label"] for step in data["runs"][0]["proof"]["steps"]]
    values = re.findall(r" (?:put|cas \d+) \d+ (\d+) ", finished.out)
    assert any(f"batch with {value}" in labels for value in values), (values, labels)
    assert re.search(r"\d s  slow n0 n1 delay=1ms", finished.err)
