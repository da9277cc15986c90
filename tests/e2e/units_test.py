"""The units and the logrotate file of deploy/. No systemd runs here: the tests run their commands in a scratch root.

tests/machines/systemd_test.py has a real one.
"""
import os
import re

import pytest

from harness.certificates import make_certificate
from harness.logs import Log
from harness.needs import needs
from harness.programs import BIN, ROOT, flag_words
from harness.server import start_listening
from harness.waiting import eventually

pytestmark = pytest.mark.deep
needs("systemd-analyze", "systemctl", "logrotate")

DEPLOY = ROOT / "deploy"


def installed(name):
    return (DEPLOY / name).read_text().replace("/usr/local/bin", str(BIN))


each_log = pytest.mark.parametrize("name, log", [("quintet-phase1", "quintet-phase1/server.log"),
                                                 ("quintet@5", "quintet/phase5.log")])


class Unit:
    """As systemd reads it. `defaults` is the text of its file in /etc/default."""

    def __init__(self, box, name, defaults):
        self.box, self.name, self.server = box, name, None
        template, at, instance = name.partition("@")
        text = installed(f"{template}{at}.service").replace("%i", instance)
        self.settings = dict(re.findall(r"^(\w+)=(.*)", text, re.M))
        self.environment = dict(re.findall(r"(\w+)=(\S*)", self.settings.get("Environment", "")))
        self.environment.update(re.findall(r"^(\w+)=(.*)", defaults, re.M))
        for setting, variable, parent in ("StateDirectory", "STATE", "lib"), ("LogsDirectory", "LOGS", "log"):
            if setting in self.settings:
                folder = box / "var" / parent / self.settings[setting]
                folder.mkdir(0o755, parents=True, exist_ok=True)
                self.environment[variable + "_DIRECTORY"] = str(folder)

    def words(self, setting):
        """$NAME is split into words, and ${NAME} is not."""
        words = []
        for word in self.settings[setting].split():
            if re.fullmatch(r"\$\w+", word):
                words += self.environment.get(word[1:], "").split()
            else:
                words.append(re.sub(r"\$\{(\w+)\}", lambda found: self.environment[found[1]], word))
        return words

    def run(self, setting="ExecStart", status=0):
        self.box.run(*self.words(setting), status=status)

    def start(self):
        self.server = start_listening(self.box, *self.words("ExecStart"))
        self.environment["MAINPID"] = str(self.server.pid)
        return self.server

    def stop(self):
        assert self.server.stop(timeout_s=int(self.settings["TimeoutStopSec"].removesuffix("s"))) == 0


def rotate_logs(box, unit, command=("logrotate", "--force")):
    """Its `systemctl` signals the server, if a pattern that it is given has the unit's name."""
    systemctl = box.write("systemctl", f"""case $1 in
        kill) case {unit.name}.service in $3) kill -s ${{2#--signal=}} {unit.server.pid};; esac;;
        *) exit 1;;
        esac""")
    text = (DEPLOY / "logrotate.conf").read_text().replace("/var/log", str(box / "var/log"))
    config = box.write("logrotate.conf", text.replace("systemctl", f"sh {systemctl}"), mode=0o644)
    box.run(*command, "--state", box / "state", config)


def log_survives_rotation(box, unit, name, login=()):
    log = box / "var/log" / name
    for key in "first", "second":
        assert set(unit.server.tell(*login, f"PUT {key} 1")) == {"OK"}
        Log(log).shows(f"key={key}")
        rotate_logs(box, unit)
        eventually(log.exists)
    assert "key=second" in log.with_suffix(".log.1").read_text() and log.with_suffix(".log.2.gz").exists()


@pytest.fixture
def flags(box):
    """Of a replica that is the only member."""
    address = box.free_address()
    return f"--node 1 --peers 1={address} --rpc {address} --tcp 0 --udp off"


def test_the_units_are_valid_and_can_be_enabled(box):
    for unit in DEPLOY.glob("quintet*"):
        box.write(f"etc/systemd/system/{unit.name}", installed(unit.name), mode=0o644)
    folder = box / "etc/systemd/system"
    enabled = ["quintet@3.service", "quintet@4.service", "quintet@5.service", "quintet-phase1.service"]
    paths = [folder / name for name in [*enabled, "quintet-found@5.service", "quintet-logrotate.timer"]]
    assert "quintet" not in box.run("systemd-analyze", "verify", "--man=no", *paths).err
    box.run("systemctl", "--root", box.folder, "enable", *enabled)
    assert sorted(os.listdir(folder / "multi-user.target.wants")) == sorted(enabled)


@pytest.mark.parametrize("phase", [3, 4, 5])
def test_a_replica_is_founded_once_and_is_started_reloaded_and_stopped(box, phase, flags):
    unit, found = (Unit(box, f"{name}@{phase}", f"QUINTET_FLAGS=--join {flags}")
                   for name in ("quintet", "quintet-found"))
    assert unit.settings["EnvironmentFile"] == found.settings["EnvironmentFile"] == f"-/etc/default/quintet-{phase}"
    found.run()
    unit.start().comes_to_answer("PUT kept 1", "OK$")
    log_survives_rotation(box, unit, f"quintet/phase{phase}.log")
    unit.stop()
    assert (box / f"var/lib/quintet/phase{phase}/owner").exists()
    found.run(status=1)
    unit.start().comes_to_answer("GET kept", "VALUE 1$")


@pytest.mark.parametrize("phase", [3, 4, 5])
def test_the_flags_of_release_0_2_need_no_founding_and_a_reload_begins_a_new_log(box, phase, flags):
    unit = Unit(box, f"quintet@{phase}", f"QUINTET_FLAGS={flags}")
    unit.start().comes_to_answer("PUT key 1", "OK$")
    log = box / f"var/log/quintet/phase{phase}.log"
    log.unlink()
    unit.run("ExecReload")
    eventually(log.exists)
    unit.stop()


def test_the_server_of_phase_1_is_started_reloaded_and_stopped(box):
    unit = Unit(box, "quintet-phase1", "QUINTET_TCP=0\nQUINTET_UDP=0")
    unit.start()
    log_survives_rotation(box, unit, "quintet-phase1/server.log")
    unit.stop()


@pytest.mark.parametrize("has_tls", [False, True])
def test_the_unit_of_phase_1_opens_no_udp_port_beside_a_credential(box, has_tls):
    credential = make_certificate(box).flags if has_tls else {"password_file": box.write("password", "old")}
    unit = Unit(box, "quintet-phase1", "QUINTET_TCP=0\nQUINTET_FLAGS=" + " ".join(flag_words(**credential)))
    assert "udp=off" in unit.start().ready


@each_log
def test_a_rotation_succeeds_while_reloads_are_refused(box, name, log, flags):
    password = box.write("password", "old")
    unit = Unit(box, name, f"QUINTET_TCP=0\nQUINTET_UDP=off\nQUINTET_FLAGS=--password-file {password} --resp 0 "
                + (flags if "@" in name else ""))
    server = unit.start()
    eventually(lambda: server.tell("AUTH old", "PUT key 1"), ["OK", "OK"].__eq__)
    box.write("password", "")
    log_survives_rotation(box, unit, log, login=["AUTH old"])
    Log(box / "var/log" / log).shows("event=reload_failed")


@pytest.mark.parametrize("name", ["quintet-phase1", "quintet@5"])
def test_a_refused_reload_fails_with_its_reason(box, name, flags):
    password = box.write("password", "old")
    unit = Unit(box, name, f"QUINTET_TCP=0\nQUINTET_UDP=off\nQUINTET_FLAGS=--password-file {password} "
                + (flags if "@" in name else ""))
    server = unit.start()
    box.write("password", "")
    assert f"{password} is empty" in box.run(*unit.words("ExecReload"), status=1).err
    box.write("password", "new")
    unit.run("ExecReload")
    assert server.ask("AUTH new") == "OK"


@pytest.mark.parametrize("name", ["quintet-phase1", "quintet@5"])
def test_a_wrong_flag_is_not_tried_again(box, name):
    unit = Unit(box, name, "QUINTET_FLAGS=--wrong")
    unit.run(status=int(unit.settings["RestartPreventExitStatus"]))


@each_log
def test_an_hourly_check_rotates_a_log_only_if_it_is_large(box, name, log, flags):
    unit = Unit(box, name, "QUINTET_TCP=0\nQUINTET_UDP=off\nQUINTET_FLAGS=" + (flags if "@" in name else ""))
    assert "quintet-logrotate.timer" in unit.words("Wants")
    assert "\nOnCalendar=hourly\n" in installed("quintet-logrotate.timer")
    *command, config = Unit(box, "quintet-logrotate", "").words("ExecStart")
    assert config == "/etc/logrotate.d/quintet"
    unit.start()
    path = box / "var/log" / log
    for size_mib in 99, 101:
        os.truncate(path, size_mib << 20)
        rotate_logs(box, unit, command)
        assert path.with_suffix(".log.1").exists() == (size_mib > 100)
    eventually(path.exists)
