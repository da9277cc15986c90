"""A server of phase 1, 2 or 5 with random flags, and what the kernel and its log say about it."""
import contextlib
import fcntl
import os
import pathlib
import re
import signal
import threading

from harness import server
from harness.replicas import found
from seeds import require

PIPE_BYTES = 4096
UNREAD = ("unread_pipe", "full_pipe")  # until the server has ended
KEEPALIVE_TIMER = 2
LOG_LINE = re.compile(rb'\d{4}-\d\d-\d\dT[\d:.]{15}Z (debug|info|warn|error)( [\w.]+=("([^"\\]|\\.)*"|[^ "]*))+\n')
TIME_STAMP = re.compile(rb"\dT[\d:.]{15}Z (?:debug|info|warn|error) ")


class Server:
    """`log_to` is file, pipe, nonblocking_pipe, unread_pipe or full_pipe. A pipe is its standard error.

    Some replicas have a real `peer`, node 2, which no client talks to.
    """

    def __init__(self, run, connections_max, drain_s):
        self.run = run
        self.phase = run.random.choice([1, 1, 1, 2, 2, 2, 2, 5, 5])
        self.connections_max = connections_max
        self.drain_s = drain_s
        self.legacy = self.phase == 1 and run.chance(0.5)
        self.log_to = run.pick(file=30, pipe=4, nonblocking_pipe=4, unread_pipe=1, full_pipe=1)
        self.tls_ports = []
        self.flags = self._draw_flags()
        self.paused = False
        self.peer = None
        if self.phase == 5 and run.chance(0.3):
            self._found_cluster()
        self._launch()

    def _draw_flags(self):
        run = self.run
        flags = ["--connections-max", self.connections_max, "--drain-timeout", f"{round(1000 * self.drain_s)}ms"]
        for port in ["tcp", "udp", "resp", "memcache", "http"] + ["rpc"] * (self.phase > 1):
            flags += [f"--{port}", 0]
        if run.chance(0.4):
            chosen = [port for port in ("tcp", "http", "resp", "memcache") if run.chance(0.75)] or ["tcp"]
            flags += [*run.tls_flags(), "--tls-ports", ",".join(chosen), "--insecure", "--udp", "off"]
            self.tls_ports = [*chosen, "rpc"]
        if self.phase == 5:
            return flags + ["--data", "data", "--election-timeout", "40ms", "--answer-timeout", "60s"]
        flags += ["--threads", run.random.randint(1, 3)]
        if self.phase == 2:
            return flags + ["--handlers", run.random.choice(["reading-thread", "pool"])]
        return flags + ["--output-max", run.random.choice(["64KiB", "1MiB"])] + ["--legacy"] * self.legacy

    def _found_cluster(self):
        own, other = self.run.free_address(), self.run.free_address()
        peers = f"1={own},2={other}"
        shared = ["--peers", peers, "--election-timeout", "100ms"]
        self.flags += ["--rpc", own, *shared]
        self._peer_flags = ["--node", 2, "--rpc", other, "--tcp", "off", "--udp", "off", "--data", "peer",
                            "--log", "peer.log", *shared, *self.run.tls_flags() * bool(self.tls_ports)]
        for node, data in (1, "data"), (2, "peer"):
            found(self.run, 5, node, peers, data)
        self.restart_peer()

    def restart_peer(self):
        if self.peer:
            self.peer.kill()
        self.peer = self.run.start(self.run.program("phase5_server"), *self._peer_flags)

    def _launch(self):
        self._errors, writing = os.pipe()
        fcntl.fcntl(writing, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
        if self.log_to == "full_pipe":
            os.write(writing, b"x" * (fcntl.fcntl(writing, fcntl.F_GETPIPE_SZ) - 1) + b"\n")
        os.set_blocking(writing, self.log_to != "nonblocking_pipe")
        log = ["--log", "server.log" if self.log_to == "file" else "-"]
        self.process = self.run.start(self.run.program(f"phase{self.phase}_server"), *self.flags, *log,
                                      kind=server.Server, stderr=writing)
        os.close(writing)
        self.run.tell(f"its log goes to: {self.log_to}")
        self._reader = threading.Thread(target=self._read_errors, daemon=True)
        if self.log_to not in UNREAD:
            self._reader.start()
        self._proc = pathlib.Path(f"/proc/{self.process.pid}")

    def await_ready(self):
        self.ports = self.process.wait_until_ready(timeout_s=self.run.timeout_s).ports

    def _read_errors(self):
        with open(self._errors, "rb") as errors:
            self.errors = errors.read()

    def restart(self):
        self.log_to = "file"
        self._launch()
        self.await_ready()

    def pause(self):
        """What clients do now reaches the server all at once, as on a busy machine."""
        self.process.pause()
        self.paused = True

    def resume(self):
        if self.paused:
            self.run.tell("the server continues")
            self.process.resume()
            self.paused = False

    def has_ended(self):
        return not self.process.is_running

    def awaits(self, ending):
        """Whether it has taken this signal over. Before that, the signal kills any program."""
        masks = re.findall(r"Sig(?:Blk|Cgt):\s*(\w+)", (self._proc / "status").read_text())
        # A thread that starts another one blocks all signals for a moment. jemalloc does that before main().
        lasting = [bits for bits in (int(mask, 16) for mask in masks) if not bits >> (signal.SIGSEGV - 1) & 1]
        return any(bits >> (ending - 1) & 1 for bits in lasting) or bool(self.process.out.text)

    def descriptors(self):
        """Without those of the journal, which opens and closes its files at its own times."""
        journal = f"{self.run.folder.resolve()}/data"
        targets = set()
        for number in os.listdir(f"{self._proc}/fd"):
            with contextlib.suppress(FileNotFoundError):
                targets.add((number, os.readlink(f"{self._proc}/fd/{number}")))
        return {target for target in targets if not target[1].startswith(journal)}

    def memory_bytes(self):
        return 1024 * int(re.search(r"RssAnon:\s*(\d+)", (self._proc / "status").read_text())[1])

    def keepalive_s(self, link):
        """The time until the server's kernel probes this client. None if it does not plan to."""
        ends = ":%04X 0100007F:%04X 01 " % (link.socket.getpeername()[1], link.socket.getsockname()[1])
        with open("/proc/net/tcp") as table:
            row = next((row for row in table if ends in row), None)
        timer, ticks = (int(part, 16) for part in row.split()[5].split(":")) if row else (0, 0)
        return ticks / os.sysconf("SC_CLK_TCK") if timer == KEEPALIVE_TIMER else None

    def read_log(self):
        """After the server's end. Checks that each line is whole."""
        if self.log_to in UNREAD:
            self._reader.start()
        self._reader.join()
        log = (self.run.folder / "server.log").read_bytes() if self.log_to == "file" else self.errors
        rule = "every log line arrives whole"
        for line in log.splitlines(keepends=True):
            is_remark = self.log_to != "file" and re.fullmatch(rb"[a-z].*\n", line) and not TIME_STAMP.search(line)
            require(is_remark or LOG_LINE.fullmatch(line) and len(TIME_STAMP.findall(line)) == 1, rule,
                    f"{self.log_to}: {line[:300]}")
        if self.log_to not in UNREAD:
            require(b" event=stopped" in log and b" event=dropped_lines" not in log, rule,
                    f"{self.log_to}: lines are missing; the log ends with {log[-200:]}")
        return log
