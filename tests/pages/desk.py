"""A new user's desk: a fresh clone, and terminals in it. `desk.py` alone makes the clone."""
import contextlib
import os
import pathlib
import pty
import queue
import re
import shutil
import signal
import subprocess
import tempfile
import termios
import threading
import time

from pages import ROOT, tree_files

CLONE = ROOT / "build/fresh/quintet"
SILENCE_S_MAX = 1200  # a build without a cache; only a failure waits as long


def make_clone():
    """With the changes that are not committed yet."""
    shutil.rmtree(CLONE, ignore_errors=True)
    subprocess.run(["git", "clone", "--quiet", "--no-checkout", ROOT, CLONE], check=True)
    for name in tree_files():
        (CLONE / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, CLONE / name)
    subprocess.run(["git", "add", "--all"], cwd=CLONE, check=True)


class Terminal:
    """Runs one command until it ends, or prints `ready` and so turns out to be a server.

    It prints to a pipe, or with `size` to a real terminal of so many rows and columns. If `typed` is None, it also
    reads that terminal, and gets its input from enter().
    """

    def __init__(self, command, typed, environment, size=None):
        self.command = command
        self.screen, output = pty.openpty() if size else os.pipe()
        if size:
            termios.tcsetwinsize(output, size)
        with tempfile.TemporaryFile() as keys:
            keys.write((typed or "").encode())
            keys.seek(0)
            self.process = subprocess.Popen(
                ["bash", "-o", "pipefail", "-c", command], cwd=CLONE, env=environment,
                stdin=output if typed is None else keys, stdout=output, stderr=output, start_new_session=True,
                preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
        os.close(output)
        self.shown = ""
        self.status = None  # while it runs
        self.lines = queue.Queue()
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        with open(self.screen, errors="replace") as screen, contextlib.suppress(OSError):  # a terminal ends with EIO
            for line in screen:
                self.lines.put(re.sub("\x1b\\[[0-9;]*[A-Za-z]", "", line))
        self.lines.put(None)

    def wait_for(self, is_wanted, silence_s=SILENCE_S_MAX):
        """Whether such a line comes before the command ends."""
        while self.status is None:
            line = self.lines.get(timeout=silence_s)
            if line is None:
                self.status = self.process.wait()
            else:
                self.shown += line
                if is_wanted(line):
                    return True
        return False

    def shows(self, text, since=0):
        """Within a minute, whether the command stays silent or prints other lines."""
        deadline = time.monotonic() + 60
        try:
            if text not in self.shown[since:]:
                self.wait_for(lambda line: text in line or time.monotonic() > deadline, 60)
        except queue.Empty:
            return False
        return text in self.shown[since:]

    def enter(self, line):
        """Types a line at a client's prompt. Returns what the client prints, up to the operation's time."""
        since = len(self.shown)
        os.write(self.screen, f"{line}\n".encode())
        self.wait_for(lambda shown: re.search(r"\([\d.]+ \w+\)$", shown), 60)
        return self.shown[since:]

    def press_ctrl_c(self):
        if self.status is None:
            os.killpg(self.process.pid, signal.SIGINT)
            self.wait_for(lambda line: False, 60)


class Desk:
    """Begins without programs and logs. The object files stay, so that all tests share one build."""

    def __init__(self, size=None):
        self.size = size

    def __enter__(self):
        subprocess.run(["git", "checkout", "--quiet", "."], cwd=CLONE, check=True)
        subprocess.run(["git", "clean", "-qfdx", "--exclude=/build"], cwd=CLONE, check=True)
        for programs in CLONE.glob("build/**/bin"):
            for program in programs.iterdir():
                program.unlink()
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith(("MAKE", "MFLAG"))}
        self.environment["QUINTET_MODE"] = "process"  # deploy.sh leaves this machine's containers alone
        self.terminals = []
        self.prompt = None  # the terminal of the latest client with a prompt
        return self

    def __exit__(self, *error):
        for terminal in self.terminals:
            if terminal.process.poll() is None:
                os.killpg(terminal.process.pid, signal.SIGKILL)

    def type(self, command, typed=""):
        """In a new terminal."""
        terminal = Terminal(command, typed, self.environment, self.size)
        self.terminals.append(terminal)
        # The demo shows the lines of its clusters, and goes on.
        terminal.wait_for(lambda line: re.match(r"ready\s", line) and not command.startswith("make demo"))
        return terminal

    def open_prompt(self, command):
        """Starts a client in a new terminal, and waits for its greeting, or for the end of its demo."""
        terminal = Terminal(command, None, self.environment, self.size or (24, 80))
        self.terminals.append(terminal)
        last_line = " talks to " if "--no-demo" in command else "DELETE .*no-such-fruit"
        terminal.wait_for(lambda line: re.search(last_line, line), 60)
        self.prompt = terminal
        return terminal

    def stop_servers(self):
        for terminal in self.terminals:
            terminal.press_ctrl_c()

    @staticmethod
    def read(name):
        return pathlib.Path(CLONE, name).read_text()


if __name__ == "__main__":
    make_clone()
