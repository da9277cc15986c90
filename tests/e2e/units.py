"""The units' command lines as processes, with their folders in a scratch root."""
import getpass
import grp
import os
import pathlib
import re
import subprocess

from processes import ask, eventually, port_of, start
from replicas_by_hand import BIN, TIMEOUT_S, run_tests, test

DEPLOY = pathlib.Path("deploy")


def installed(name):
    return (DEPLOY / name).read_text().replace("/usr/local/bin", BIN)


class Unit:
    """As systemd reads it. `defaults` is the text of its file in /etc/default."""

    def __init__(self, root, name, defaults):
        template, _, instance = name.partition("@")
        text = installed(template + ("@" if instance else "") + ".service").replace("%i", instance)
        self.settings = dict(re.findall(r"^(\w+)=(.*)", text, re.M))
        self.environment = dict(re.findall(r"(\w+)=(\S*)", self.settings.get("Environment", "")))
        self.environment.update(re.findall(r"^(\w+)=(.*)", defaults, re.M))
        for setting, variable, parent in ("StateDirectory", "STATE", "lib"), ("LogsDirectory", "LOGS", "log"):
            if setting in self.settings:
                folder = pathlib.Path(root, "var", parent, self.settings[setting])
                folder.mkdir(0o755, parents=True, exist_ok=True)
                self.environment[variable + "_DIRECTORY"] = str(folder)

    def words(self, setting, **more):
        """$NAME is split into words, and ${NAME} is not."""
        variables, words = {**self.environment, **more}, []
        for word in self.settings[setting].split():
            if re.fullmatch(r"\$\w+", word):
                words += variables.get(word[1:], "").split()
            else:
                words.append(re.sub(r"\$\{(\w+)\}", lambda found: variables[found[1]], word))
        return words


def rotate(cluster, unit, name, process):
    """Its `systemctl` reloads or signals the process, if a pattern that it is given has the unit's name."""
    root = pathlib.Path(cluster.folder)
    systemctl = root / "systemctl"
    reload = " ".join(unit.words("ExecReload", MAINPID=str(process.pid)))
    systemctl.write_text(f"""case $1 in
        try-reload-or-restart) case {name}.service in $2) {reload};; esac;;
        kill) case {name}.service in $3) kill -s ${{2#--signal=}} {process.pid};; esac;;
        *) exit 1;;
        esac""")
    systemctl.chmod(0o755)
    text = (DEPLOY / "logrotate.conf").read_text().replace("/var/log", f"{root}/var/log")
    text = text.replace("su quintet quintet", f"su {getpass.getuser()} {grp.getgrgid(os.getgid()).gr_name}")
    (root / "logrotate.conf").write_text(text.replace("systemctl", f"sh {systemctl}"))
    (root / "logrotate.conf").chmod(0o644)
    subprocess.run(["/usr/sbin/logrotate", "--force", "--state", root / "state", root / "logrotate.conf"], check=True)


def logs_survive_rotation(cluster, unit, name, process, port, log):
    log = pathlib.Path(cluster.folder, "var/log/quintet", log)
    for key in "first", "second":
        assert ask(port, [f"PUT {key} 1"]) == ["OK"]
        eventually(lambda: key in log.read_text())
        rotate(cluster, unit, name, process)
        eventually(log.exists)
    assert "second" in pathlib.Path(f"{log}.1").read_text() and pathlib.Path(f"{log}.2.gz").exists()


def stop(unit, process):
    process.terminate()
    assert process.wait(int(unit.settings["TimeoutStopSec"].removesuffix("s"))) == 0


@test(5, size=0)
def the_units_are_valid_and_can_be_enabled(cluster):
    folder = pathlib.Path(cluster.folder, "etc/systemd/system")
    folder.mkdir(parents=True)
    for unit in DEPLOY.glob("*.service"):
        (folder / unit.name).write_text(installed(unit.name))
    enabled = ["quintet@3.service", "quintet@4.service", "quintet@5.service", "quintet-phase1.service"]
    names = [folder / name for name in [*enabled, "quintet-found@5.service"]]
    verified = subprocess.run(["systemd-analyze", "verify", "--man=no", *names], capture_output=True, text=True)
    assert verified.returncode == 0 and "quintet" not in verified.stderr, verified.stderr
    subprocess.run(["systemctl", "--root", cluster.folder, "enable", *enabled], check=True, capture_output=True)
    assert sorted(os.listdir(folder / "multi-user.target.wants")) == sorted(enabled)


@test(3, 4, 5, size=1)
def a_replica_is_founded_once_and_is_started_reloaded_and_stopped(cluster):
    name = f"quintet@{cluster.phase}"
    defaults = f"QUINTET_FLAGS=--join --node 1 --peers {cluster.peers()} --rpc {cluster.rpc[1]} --tcp 0 --udp off"
    unit, found = [Unit(cluster.folder, each, defaults) for each in (name, name.replace("@", "-found@"))]
    assert unit.settings["EnvironmentFile"] == found.settings["EnvironmentFile"]
    assert unit.settings["EnvironmentFile"] == f"-/etc/default/quintet-{cluster.phase}"
    assert start(cluster, found.words("ExecStart")).wait(TIMEOUT_S) == 0
    process = start(cluster, unit.words("ExecStart"))
    port = port_of(process)
    eventually(lambda: ask(port, ["PUT kept 1"]) == ["OK"])
    logs_survive_rotation(cluster, unit, name, process, port, f"phase{cluster.phase}.log")
    stop(unit, process)
    assert pathlib.Path(cluster.folder, f"var/lib/quintet/phase{cluster.phase}/owner").exists()
    assert start(cluster, found.words("ExecStart")).wait(TIMEOUT_S) == 1
    port = port_of(start(cluster, unit.words("ExecStart")))
    eventually(lambda: ask(port, ["GET kept"]) == ["VALUE 1"])


@test(3, 4, 5, size=1)
def the_flags_of_release_0_2_need_no_founding_and_a_reload_begins_a_new_log(cluster):
    defaults = f"QUINTET_FLAGS=--node 1 --peers {cluster.peers()} --rpc {cluster.rpc[1]} --tcp 0 --udp off"
    unit = Unit(cluster.folder, f"quintet@{cluster.phase}", defaults)
    process = start(cluster, unit.words("ExecStart"))
    port = port_of(process)
    eventually(lambda: ask(port, ["PUT key 1"]) == ["OK"])
    log = pathlib.Path(unit.environment["LOGS_DIRECTORY"], f"phase{cluster.phase}.log")
    log.unlink()
    subprocess.run(unit.words("ExecReload", MAINPID=str(process.pid)), check=True)
    eventually(log.exists)
    stop(unit, process)


@test(1, size=0)
def its_server_is_started_reloaded_and_stopped(cluster):
    unit = Unit(cluster.folder, "quintet-phase1", "QUINTET_TCP=0\nQUINTET_UDP=0")
    process = start(cluster, unit.words("ExecStart"))
    logs_survive_rotation(cluster, unit, "quintet-phase1", process, port_of(process), "server.log")
    stop(unit, process)


@test(1, 5, size=0)
def a_wrong_flag_is_not_tried_again(cluster):
    unit = Unit(cluster.folder, "quintet@5" if cluster.phase == 5 else "quintet-phase1", "QUINTET_FLAGS=--wrong")
    assert start(cluster, unit.words("ExecStart")).wait(TIMEOUT_S) == int(unit.settings["RestartPreventExitStatus"])


run_tests()
