"""The first lines of the report: the command, the processor, versions, and how busy the machine is."""
import os
import re
import shlex
import sys
import time
from pathlib import Path

from .bench import ROOT, Bench
from .processes import Failure
from .report import Report
from .servers import MEMCACHED, REDIS, REDIS_SERVER

QUIET_LOAD_MAX = 0.5
QUIET_WAIT_S = 300  # after a build, the load average falls to a third each minute
QUIET_POLL_S = 5  # the kernel computes it this often


def wait_until_quiet(report: Report) -> None:
    """Fails if the machine is still busy after QUIET_WAIT_S."""
    deadline = time.monotonic() + QUIET_WAIT_S
    if os.getloadavg()[0] > QUIET_LOAD_MAX:
        report.line(f"waiting up to {QUIET_WAIT_S} s for the load average to fall to {QUIET_LOAD_MAX}")
    while (load := os.getloadavg()[0]) > QUIET_LOAD_MAX:
        if time.monotonic() >= deadline:
            raise Failure(f"--publish needs a quiet machine, but the load average is {load:.2f}: stop other work")
        time.sleep(QUIET_POLL_S)


def describe(bench: Bench) -> None:
    say, run, settings = bench.report.fact, bench.processes.run, bench.settings
    peer = [f"REDIS_SERVER={Path(REDIS_SERVER).name}"] if os.environ.get("REDIS_SERVER") else []
    say("Command", f"`{shlex.join([*peer, 'tools/bench/run.py', *_flags_without_folder()])}`")
    say("Settings", f"{settings.rounds} rounds of {settings.seconds:g} s a system, over {settings.keys:,} keys")
    if settings.headline_rounds() > settings.rounds:
        say("Settings", f"{settings.headline_rounds()} rounds for the README's rates")
    say("Machine", f"{_processor()}, {len(bench.cores)} cores, Linux {os.uname().release.partition('-')[0]}")
    say("Versions", f"Quintet {run([bench.program('quintet'), '--version']).split()[1]} ({_commit(bench)})")
    if bench.baseline:
        say("Baseline", f"Quintet {run([bench.program('phase5_server', is_baseline=True), '--version']).split()[1]}")
    if not REDIS.missing():
        say("Versions", run([REDIS_SERVER, "--version"]).partition(" sha=")[0].replace("server v=", "").strip())
    if not MEMCACHED.missing():
        say("Versions", run(["memcached", "--version"]).strip())
    say("Load average at the start", f"{os.getloadavg()[0]:.2f}")
    if os.getloadavg()[0] > QUIET_LOAD_MAX:
        bench.report.line("warning: this machine is busy, which disturbs the ratios, and the absolute figures more")


def _flags_without_folder() -> list[str]:
    """The folder of our programs means nothing on another machine."""
    return [word for before, word in zip(sys.argv, sys.argv[1:])
            if before != "--programs" and not word.startswith("--programs")]


def _commit(bench: Bench) -> str:
    try:
        return bench.processes.run(["git", "-C", ROOT, "describe", "--always", "--dirty"], quiet=True).strip()
    except (Failure, FileNotFoundError):  # sources from an archive
        return "no git"


def _processor() -> str:
    text = Path("/proc/cpuinfo").read_text()
    model = re.search(r"^model name\s*: (.*)", text, re.MULTILINE)
    return (model[1] if model else "unknown") + (" in a virtual machine" if " hypervisor" in text else "")
