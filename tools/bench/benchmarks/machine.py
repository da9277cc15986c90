"""The first lines of the report: versions, the processor, and how busy the machine is."""
import os
import re
import shutil
from pathlib import Path

from .bench import ROOT, Bench
from .processes import Failure
from .servers import MEMCACHED, REDIS, REDIS_SERVER

QUIET_LOAD_MAX = 0.5


def describe(bench: Bench) -> None:
    say, run = bench.report.fact, bench.processes.run
    version = run([bench.program("quintet"), "--version"]).split()[1]
    say(f"Quintet {version}, {_commit(bench)}")
    if bench.baseline:
        say(f"baseline: Quintet {run([bench.program('quintet', is_baseline=True), '--version']).split()[1]}")
    if not REDIS.missing():
        say(run([REDIS_SERVER, "--version"]).partition(" sha=")[0].strip())
    if not MEMCACHED.missing():
        say(run(["memcached", "--version"]).strip())
    say(f"CPU: {_processor()}, {len(bench.cores)} cores; Linux {os.uname().release.partition('-')[0]}")
    say(f"{bench.settings.rounds} rounds of {bench.settings.seconds:g} s a case, unless a group has its own")
    averages = " ".join(f"{average:.2f}" for average in os.getloadavg())
    say(f"server on core {bench.server_cores[0]}, load on core {bench.load_cores[0]}; load average {averages}")
    if os.getloadavg()[0] > QUIET_LOAD_MAX:
        say("This machine is not quiet: trust the ratios a little and the figures not at all.")


def package_version(bench: Bench, package: str) -> str:
    if not shutil.which("dpkg-query"):
        return "of an unknown version"
    return bench.processes.run(["dpkg-query", "-W", "-f", "${Version}", package])


def _commit(bench: Bench) -> str:
    try:
        return bench.processes.run(["git", "-C", ROOT, "describe", "--always", "--dirty"], quiet=True).strip()
    except (Failure, FileNotFoundError):  # sources from an archive
        return "no git"


def _processor() -> str:
    model = re.search(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    return model[1] if model else "unknown"
