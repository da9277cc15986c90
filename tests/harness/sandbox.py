"""A scratch folder, and all that one test starts in it."""
import contextlib
import itertools
import pathlib
import shutil
import socket
import tempfile

from harness.process import Process
from harness.programs import BIN, program, run

EVIDENCE = {".log", ".err", ".out", ".json", ".jsonl", ".scn"}
REPORT_PROCESSES_MAX = 12
REPORT_LINES_MAX = 15  # of each output


class Sandbox:
    """Programs run in `folder`, and ours come from `programs`. The end of `with` kills them, and removes the folder."""

    open = []  # all that exist now, for the report of a failure

    def __init__(self, programs=BIN, parent=None):
        self.programs = pathlib.Path(programs).absolute()
        self.processes = []
        self.numbers = itertools.count(1)
        self.at_end = contextlib.ExitStack()  # the last callback runs first
        self.root = pathlib.Path(self.at_end.enter_context(tempfile.TemporaryDirectory(prefix="quintet-", dir=parent)))
        self.folder = self.root / "box"
        self.folder.mkdir()
        Sandbox.open.append(self)
        self.at_end.callback(Sandbox.open.remove, self)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.at_end.close()

    def __truediv__(self, name):
        return self.folder / name

    def keep(self, closable):
        """Closes it at the end, and returns it."""
        self.at_end.callback(closable.close)
        return closable

    def another(self, programs=None):
        """A sandbox with a folder of its own, which ends with this one."""
        return self.keep(Sandbox(programs or self.programs, self.root.parent))

    def write(self, name, content, mode=0o600):
        """Writes text or bytes, and returns the path. A script needs mode=0o755."""
        path = self / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content.encode() if isinstance(content, str) else content)
        path.chmod(mode)
        return path

    def program(self, name):
        return program(name, self.programs)

    def run(self, *words, **how):
        """As programs.run(), in the folder."""
        __tracebackhide__ = True
        return run(*words, **{"cwd": self.folder, **how})

    def quintet(self, *words, **how):
        __tracebackhide__ = True
        return self.run(self.program("quintet"), *words, **how)

    def start(self, *words, kind=Process, **how):
        """Starts a command in the background. `kind` is Process or a subclass; `how` is for programs.spawn()."""
        outputs = self.root / f"process{next(self.numbers)}"
        process = self.keep(kind(words, outputs, **{"cwd": self.folder, **how}))
        self.processes.append(process)
        return process

    def free_port(self):
        """A TCP port that no other program gets. It refuses connections until a server with SO_REUSEADDR listens."""
        holder = self.keep(socket.socket())
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        return holder.getsockname()[1]

    def free_address(self):
        return f"127.0.0.1:{self.free_port()}"

    def report(self):
        """The last processes, with the last lines that they printed."""
        lines = []
        for process in self.processes[-REPORT_PROCESSES_MAX:]:
            lines.append(f"$ {process.command}  # {'runs' if process.is_running else f'exit status {process.status}'}")
            for output in process.out, process.err:
                lines += [f"  {line:.300}" for line in output.lines[-REPORT_LINES_MAX:]]
        return "\n".join(lines)

    def save_evidence(self, target):
        """Copies logs, outputs, histories and scenarios into that folder."""
        for path in self.root.rglob("*"):
            if path.suffix in EVIDENCE and path.is_file():
                copy = target / path.relative_to(self.root)
                copy.parent.mkdir(parents=True, exist_ok=True)
                shutil.copyfile(path, copy)
