"""Starts Quintet and the server that it imitates, for one seed."""
import pathlib
import re
import socket
import sys

sys.path.append(str(pathlib.Path(__file__).parent.parent / "lives"))

import seeds  # noqa: E402
from harness.server import start_server  # noqa: E402
from harness.waiting import eventually  # noqa: E402
from link import tls_context  # noqa: E402

MANUAL = pathlib.Path(__file__).parent.parent.parent / "docs" / "REDIS.md"
main, require = seeds.main, seeds.require


def start_quintet(run, protocol):
    """A server of any phase, maybe with TLS; a replica is its cluster's only one. Returns a function that connects."""
    phase = run.random.choice([1, 1, 2, 3, 4, 5])
    flags = ["--http", "off", f"--{protocol}", 0] + (["--threads", run.random.choice([1, 2, 8])] if phase < 3 else [])
    tls = tls_context(run.certificate) if run.chance(0.3) else None
    flags += run.tls_flags() if tls else []
    port = start_server(run, phase, *flags, tcp="off", udp="off").ports[protocol]

    def connect():
        link = socket.create_connection(("127.0.0.1", port), run.timeout_s)
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return run.keep(tls.wrap_socket(link, server_hostname="127.0.0.1") if tls else link)
    return connect


def start_original(run, program, flags):
    """`flags` make it listen on the file `socket` alone. Returns a function that connects."""
    process = run.start(program, *flags)

    def connect():
        link = run.keep(socket.socket(socket.AF_UNIX))
        eventually(lambda: not process.is_running or link.connect_ex(str(run.folder / "socket")) == 0,
                   what=f"{program} does not listen", timeout_s=run.timeout_s)
        require(process.is_running, f"{program} starts", "it has ended")
        link.settimeout(run.timeout_s)
        return link
    return connect


def differences_in_manual(heading):
    """The first column of the table under this heading."""
    section = MANUAL.read_text().partition(f"\n### {heading}\n")[2].partition("\n#")[0]
    return set(re.findall(r"^\| (.+?) \|", section, re.MULTILINE)[1:])
