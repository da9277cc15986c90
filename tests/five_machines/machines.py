"""Five machines with the installed package, and the operator's shell.

Each machine has a folder, named by its address. The commands in stand_ins/ find it through $MACHINES.
"""
import contextlib
import fcntl
import os
import random
import select
import signal
import subprocess
from pathlib import Path

HERE = Path(__file__).resolve().parent
NODES = 1, 2, 3, 4, 5
PAGE_NETWORK = "10.0.0."
SYSTEM_PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
COMMAND_TIMEOUT_S = 120  # only a failure waits as long

# Runs in a machine's new namespaces, and keeps them until its input ends.
BOOT = """
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs etc
mkdir etc/changes etc/work
mount -t overlay -o "lowerdir=$0,upperdir=$PWD/etc/changes,workdir=$PWD/etc/work" overlay /etc
mount --bind var/lib /var/lib
mount --bind var/log /var/log
DPKG_ROOT= "$1" configure
echo booted
exec cat
"""


def run(*lines):
    subprocess.run(["sh", "-ec", "\n".join(lines)], check=True)


class Machines:
    """Folders and loopback addresses. Another run draws other addresses."""

    def __init__(self, package, folder):
        self.package = package
        self.folder = folder
        self.network = self.choose_network()
        self.environment = {"MACHINES": str(folder), "PACKAGE": str(package),
                            "PATH": f"{HERE}/stand_ins/loopback:{HERE}/stand_ins:{package}/usr/bin:{SYSTEM_PATH}"}
        for node in NODES:
            for part in "etc/default", "var/lib", "var/log", "root", "units":
                (self.folder_of(node) / part).mkdir(parents=True)
        (folder / "restarts").touch()

    @staticmethod
    def choose_network():
        return f"127.{random.randrange(1, 255)}.{random.randrange(256)}."

    def address(self, node):
        return f"{self.network}{node}"

    def folder_of(self, node):
        return self.folder / self.address(node)

    def adapt(self, text):
        """A page's text, with our addresses."""
        return text.replace(PAGE_NETWORK, self.network)

    def replica_pids(self):
        return [path.read_text() for path in sorted(self.folder.glob("*/units/*.pid"))]

    def journal(self, node):
        """What its units printed, and how they ended."""
        path = self.folder_of(node) / "journal"
        return path.read_text(errors="replace") if path.exists() else ""

    @contextlib.contextmanager
    def restarts_held(self):
        """Inside, a replica that was killed stays down."""
        with open(self.folder / "restarts") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            yield


class NamespaceMachines(Machines):
    """This process is the first of its own namespaces, so all that it makes here ends with it."""

    def __init__(self, package, folder):
        assert os.getpid() == 1, "five_machines_test.py makes the namespaces for this process"
        super().__init__(package, folder)
        self.environment = {"MACHINES": str(folder), "PATH": f"{HERE}/stand_ins:{SYSTEM_PATH}"}
        run(f"mount -t overlay -o 'lowerdir={package}/usr:/usr' overlay /usr",
            "ip link set lo up",
            "ip link add name lan up type bridge",
            f"ip address add {self.address(100)}/24 dev lan")
        self.booted = [self.boot(node) for node in NODES]

    @staticmethod
    def choose_network():
        return PAGE_NETWORK

    def boot(self, node):
        etc = f"{self.package}/etc:/etc" if (self.package / "etc").exists() else "/etc"
        machine = subprocess.Popen(
            ["unshare", "--net", "--mount", "sh", "-ec", BOOT, etc, HERE.parents[1] / "cmake/packaging/postinst"],
            cwd=self.folder_of(node), env={"PATH": SYSTEM_PATH}, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert machine.stdout.readline() == b"booted\n", f"machine {node} did not boot"
        inside = f"nsenter --target {machine.pid} --net"
        run(f"ip link add name cable{node} up master lan type veth peer name eth0 netns {machine.pid}",
            f"{inside} ip link set lo up",
            f"{inside} ip link set eth0 up",
            f"{inside} ip address add {self.address(node)}/24 dev eth0")
        (self.folder_of(node) / "pid").write_text(str(machine.pid))
        return machine


class Shell:
    """One bash, which keeps its variables and functions. All that it has started ends with it."""

    def __init__(self, folder, environment):
        self.output = folder.parent / "output"
        self.process = subprocess.Popen(["bash"], cwd=folder, env={**environment, "HOME": str(folder)}, text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True)
        self.process.stdin.write("set -E -o pipefail; trap 'has_failed=1' ERR\n")

    def __enter__(self):
        return self

    def __exit__(self, *error):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def type(self, command):
        """Whether it failed, also inside a loop or a function, and what it printed."""
        self.process.stdin.write(f"has_failed=0; {{ {command}\n}} >'{self.output}' 2>&1 </dev/null\n"
                                 "echo $(($? || has_failed))\n")
        self.process.stdin.flush()
        has_ended = select.select([self.process.stdout], [], [], COMMAND_TIMEOUT_S)[0]
        shown = self.output.read_text(errors="replace")
        assert has_ended, f"it does not end: {command}\n{shown}"
        return self.process.stdout.readline() != "0\n", shown


def commands_in(lines):
    """Joins the lines of a loop, of a function, and those that are continued."""
    command = ""
    for line in lines:
        command += line + "\n"
        is_whole = subprocess.run(["bash", "-n", "-c", command], stderr=subprocess.DEVNULL).returncode == 0
        if is_whole and not line.endswith("\\"):
            yield command.strip()
            command = ""
    assert not command, f"the block ends inside a command: {command}"
