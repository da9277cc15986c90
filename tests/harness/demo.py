"""tools/demo.sh, as `make demo` runs it, but shorter."""
import re

from harness.programs import ROOT

DEMO_TIMEOUT_S = 180  # beside other tests, phase 4's demo can take more than 30 s


def start_demo(box, phases, seconds, scenario):
    """Returns the Process. Its logs go to box / "logs"."""
    demo = box.start(ROOT / "tools/demo.sh", env={
        "QUINTET_BIN": box.programs, "QUINTET_LOGS": box / "logs", "QUINTET_DEMO_PHASES": phases,
        "QUINTET_DEMO_SECONDS": seconds, "QUINTET_DEMO_SCENARIO": box.write("short.scn", scenario)})
    box.at_end.callback(demo.stop)
    return demo


def table_of(demo):
    """The words of each row in the comparison that a finished demo has printed."""
    rows = (line.split() for line in demo.lines if re.match("phase[0-9]_|etcd ", line))
    return [row for row in rows if row[1].isdigit()]


def last_screen_of(demo):
    """The lines from the last title on."""
    return demo.lines[max(i for i, line in enumerate(demo.lines) if line.startswith("=== ")):]
