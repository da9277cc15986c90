"""Finds Quintet's programs, and runs any program to its end."""
import dataclasses
import os
import pathlib
import re
import shlex
import signal
import subprocess

from harness.waiting import TIMEOUT_S, TimedOut

ROOT = pathlib.Path(__file__).resolve().parents[2]
BIN = pathlib.Path(os.environ.get("QUINTET_BIN", ROOT / "build/bin")).absolute()


def program(name, folder=BIN):
    """The path of one of our programs. A missing one is a failure."""
    path = pathlib.Path(folder, name).absolute()
    assert os.access(path, os.X_OK), f"{path} is not built"
    return path


def programs_with_flags():
    """The names of the programs that `make test` builds and that parse flags. They come from CMake's list, because
    the contents of BIN depend on what else was built."""
    declared = re.findall(r"^quintet_program\((\w+) ([^)]*)\)", (ROOT / "cmake/libraries.cmake").read_text(), re.M)
    return sorted(name for name, rest in declared
                  if "OPTIONAL" not in rest and not re.fullmatch("node_user|library_user|bench_.*", name))


def flag_words(**flags):
    """`log_level="debug", join=True, rpc=None` gives `--log-level debug --join`. A list repeats its flag."""
    words = []
    for name, values in flags.items():
        flag = "--" + name.replace("_", "-")
        for value in values if isinstance(values, list) else [values]:
            if value is not None and value is not False:
                words += [flag] if value is True else [flag, str(value)]
    return words


def with_ulimit(limit):
    """Words to put before a command: with_ulimit("-n 80")."""
    return ["bash", "-c", f'ulimit {limit} && exec "$@"', "bash"]


def spawn(words, env=None, **how):
    """A Popen in a session of its own, and so without a terminal. `env` changes variables; None removes one.

    A process group of its own would not do. When a group loses its last parent in the session, the kernel wakes its
    stopped members, so one test could resume the paused servers of another.
    """
    variables = {name: str(value) for name, value in {**os.environ, **(env or {})}.items() if value is not None}
    words = [word if isinstance(word, bytes) else str(word) for word in words]
    return subprocess.Popen(words, env=variables, **{"stdin": subprocess.DEVNULL, "start_new_session": True, **how})


def command_line(words):
    return shlex.join(map(str, words))[:2000]


def as_text(data):
    return (data or b"").decode(errors="backslashreplace")


@dataclasses.dataclass(repr=False)
class Finished:
    """A program that has ended. A negative status is the signal that ended it."""
    command: str
    status: int
    out: str
    err: str

    @property
    def text(self):
        return self.out + self.err

    @property
    def lines(self):
        return self.out.splitlines()

    def complaint(self):
        """Standard error, which must be exactly one line."""
        assert self.err.count("\n") == 1 and self.err.endswith("\n"), f"not one line on standard error: {self}"
        return self.err

    def __repr__(self):
        return f"{self.command}\nexit status {self.status}\n{self.out[-4000:]}{self.err[-4000:]}"


def run(*words, status=0, input=None, timeout_s=TIMEOUT_S, **how):
    """Runs a command, which must exit with `status`; None allows any. `how` is for spawn()."""
    __tracebackhide__ = True
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    if input is not None:
        pipes["stdin"] = subprocess.PIPE
    with spawn(words, **{**pipes, **how}) as process:
        try:
            out, err = process.communicate(input.encode() if isinstance(input, str) else input, timeout_s)
        except subprocess.TimeoutExpired as late:
            printed = as_text(late.stdout)[-4000:] + as_text(late.stderr)[-4000:]
            raise TimedOut(f"{command_line(words)}\ndid not end in {timeout_s} s\n{printed}", timeout_s) from None
        finally:
            if process.returncode is None:
                os.killpg(process.pid, signal.SIGKILL)
    finished = Finished(command_line(words), process.returncode, as_text(out), as_text(err))
    assert status in (None, finished.status), f"the exit status is not {status}: {finished}"
    return finished


def loses_output(*words, status=1, **how):
    """With a full disk as standard output, the command must say so in one line, and exit with `status`."""
    with open("/dev/full", "wb") as full:
        complaint = run(*words, status=status, stdout=full, **how).complaint()
    assert ": cannot write to standard output: No space left on device" in complaint, complaint
