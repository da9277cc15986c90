"""The logs of a run, written line by line, and what `quintet compare` makes of them."""
import datetime
import json
import re

START = datetime.datetime(2026, 1, 1, tzinfo=datetime.timezone.utc)


class Run:
    """Writes the logs of one run. Times are in milliseconds."""

    def __init__(self, box, folder, phase):
        self.box, self.folder, self.phase = box, f"logs/{folder}", phase
        self.files = {}
        self.operations = 0

    def log(self, name, ms, fields):
        time = (START + datetime.timedelta(milliseconds=ms)).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        self.files.setdefault(name, []).append(f"{time} info phase={self.phase} {fields}\n")

    def server(self, ms, event, node=1):
        self.log(f"server-{node}.log", ms, f"node={node} event={event}")

    def cluster(self, ms, event):
        self.log("cluster.log", ms, f"process=cluster event={event}")

    def served(self, ms, verb="put", key="k", result="ok", took=1, op="nc.1"):
        self.server(ms, f"request op={op} transport=tcp verb={verb} key={key}")
        self.server(ms + took, f"answer op={op} transport=tcp verb={verb} result={result} us={round(took * 1000)}")

    def ask(self, ms, verb="put", key="k", result="ok", took=1):
        self.operations += 1
        op = f"c.{self.operations}"
        written, found = (" value=v", "") if verb == "put" else ("", " value=v" * (result == "ok"))
        self.log("client.log", ms, f"client=c event=request op={op} verb={verb} key={key}{written}")
        self.log("client.log", ms + took,
                 f"client=c event=answer op={op} result={result} us={round(took * 1000)}{found}")
        self.served(ms, verb, key, result, took, op)
        return op

    def history(self, operations):
        """Each is its time, verb, result and node."""
        self.box.write(f"{self.folder}/history.jsonl", "".join(json.dumps({
            "op": verb, "key": "k", "value": "v", "call": ms * 10**6, "return": (ms + 1) * 10**6, "result": result,
            "id": f"load.{ms}", "node": f"n{node - 1}", "wall_ns": int(START.timestamp()) * 10**9}) + "\n"
            for ms, verb, result, node in operations))

    def start(self, ms, nodes=1):
        for node in range(1, nodes + 1):
            self.server(ms, "started", node)
            self.server(ms + 1, f"listening tcp=127.0.0.1:{node}", node)

    def stop(self, ms, nodes=1):
        for node in range(1, nodes + 1):
            self.server(ms, "stopped", node)

    def totals(self, ms, node, writes, idle=0, more=""):
        """A write costs each node 2 messages, 20 bytes and 1 sync."""
        self.server(ms, f"totals messages_sent={2 * writes + idle} bytes_sent={20 * writes + idle} syncs={writes + 3} "
                        f"write_messages={2 * writes} write_bytes={20 * writes} write_syncs={writes} {more}", node)

    def save(self, sort=True):
        for name, lines in self.files.items():
            ordered = sorted(lines, key=lambda line: line.split()[0]) if sort else lines
            self.box.write(f"{self.folder}/{name}", "".join(ordered))
        return self


def report_of(box, *runs):
    """The terminal's text, and the data of the first run."""
    for run in runs:
        run.save()
    text = box.quintet("compare", "logs", "--html", "report.html").out
    data = re.search(r'id="data">(.*?)</script>', (box / "report.html").read_text(), re.S)[1]
    return text, json.loads(data)["runs"][0]
