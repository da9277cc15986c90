"""A Debian system that runs its own systemd, under systemd-nspawn. It has no network but its own loopback."""
import os
import pathlib
import signal

from harness.programs import run
from harness.waiting import eventually

SLOW_TIMEOUT_S = 180  # for a boot, a shutdown or an installation
ENTER_CGROUPS = 'while [ "$1" != -- ]; do echo $$ >"$1/cgroup.procs"; shift; done; shift; exec "$@"'


def own_cgroups():
    """The folders of this process in the hierarchies that systemd manages: version 2, and its named one of 1."""
    paths = dict(line.split(":", 2)[1:] for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines())
    mounts = {"/sys/fs/cgroup": "", "/sys/fs/cgroup/unified": "", "/sys/fs/cgroup/systemd": "name=systemd"}
    return [pathlib.Path(mount + paths[name]) for mount, name in mounts.items()
            if os.path.exists(f"{mount}/cgroup.procs")]


def remove_cgroup(cgroup):
    for folder, _, _ in os.walk(cgroup, topdown=False):
        os.rmdir(folder)


class Machine:
    """It writes to an overlay, so `system` stays as it is. `machine / "etc/hosts"` is a file as the test sees it."""

    def __init__(self, box, system):
        self.box, self.root, self.nspawn, self.init = box, box / "root", None, None
        for name in "root", "upper", "work":
            (box / name).mkdir()
        box.run("mount", "-t", "overlay", "-o", f"lowerdir={system},upperdir=upper,workdir=work", "overlay", "root")
        box.at_end.callback(run, "umount", self.root)
        self.cgroups = [parent / box.root.name for parent in own_cgroups()]
        for cgroup in self.cgroups:
            cgroup.mkdir()
            box.at_end.callback(remove_cgroup, cgroup)
        self.boot()

    def __truediv__(self, path):
        return self.root / path

    def boot(self):
        self.nspawn = self.box.start(
            "sh", "-ec", ENTER_CGROUPS, "sh", *self.cgroups, "--", "systemd-nspawn", "--boot", "--directory", self.root,
            "--private-network", "--register=no", "--keep-unit", "--link-journal=no", "--resolv-conf=off",
            "--console=read-only")
        self.box.at_end.callback(self.shut_down)
        self.init = eventually(self.find_init, what="systemd does not start")
        eventually(lambda: self.run("systemctl is-system-running", status=None).out.strip(),
                   lambda state: state in ("running", "degraded"), timeout_s=SLOW_TIMEOUT_S)

    def find_init(self):
        assert self.nspawn.is_running, self.nspawn.out.text + self.nspawn.err.text
        return run("pgrep", "--parent", self.nspawn.pid, "--exact", "systemd", status=None).out.strip()

    def shut_down(self):
        if self.nspawn.is_running:
            self.nspawn.stop(signal.SIGTERM, timeout_s=SLOW_TIMEOUT_S)

    def run(self, command, **how):
        """A line for the shell of its root."""
        __tracebackhide__ = True
        return run("nsenter", "--target", self.init, "--mount", "--uts", "--ipc", "--net", "--pid", "--root", "--wd",
                   "env", "-i", "PATH=/usr/sbin:/usr/bin", "bash", "-ec", command, **how)

    def install(self, package):
        self.run(f"apt install -y --no-install-recommends {package}", timeout_s=SLOW_TIMEOUT_S)

    def edit(self, unit, text):
        """As `systemctl edit`."""
        self.run(f"install -D -m 644 /dev/stdin /etc/systemd/system/{unit}.d/override.conf; systemctl daemon-reload",
                 input=text)

    def show(self, unit, name):
        return self.run(f"systemctl show --value --property {name} {unit}").out.strip()
