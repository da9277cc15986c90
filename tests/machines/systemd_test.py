"""The package and its units under a real systemd, as docs/operations/install.md describes them.

systemd.sh prepares the system. Each test boots its own copy, so the default ports are free.
"""
import os
import pathlib
import re
import shutil

import pytest
from booted import SLOW_TIMEOUT_S, Machine

from harness import resp
from harness.clients import first_answer
from harness.held_file import held
from harness.logs import Log
from harness.programs import ROOT, run
from harness.sandbox import Sandbox
from harness.waiting import becomes, eventually

SCRATCH = pathlib.Path(os.environ["QUINTET_SCRATCH"])
SYSTEM = SCRATCH / "system"
PACKAGE = "/srv/quintet.deb"
LAST_RELEASE = "6680a45c"
PAGE = (ROOT / "docs/operations/install.md").read_text()

each_unit = pytest.mark.parametrize("phase", [1, 5])


class Service:
    """The unit of a phase. A replica is the only member, unless its flags say more."""

    def __init__(self, machine, phase):
        self.machine, self.phase = machine, phase
        self.unit = "quintet-phase1" if phase == 1 else f"quintet@{phase}"
        self.log = machine / "var/log" / ("quintet-phase1/server.log" if phase == 1 else f"quintet/phase{phase}.log")
        self.set_flags("")

    def set_flags(self, flags):
        defaults = self.machine / "etc/default" / self.unit.replace("@", "-")
        defaults.write_text(f"QUINTET_FLAGS=--http 9100 {flags}\n")

    def type(self, command, **how):
        """A command of the page, for this unit."""
        assert f"`{command}`" in PAGE
        return self.machine.run(command.replace("quintet@5", self.unit).replace("@5", f"@{self.phase}"), **how)

    def systemctl(self, verb, **how):
        return self.machine.run(f"systemctl {verb} {self.unit}", **how)

    def show(self, name):
        return self.machine.show(self.unit, name)

    def journal_shows(self, text):
        eventually(lambda: self.type("journalctl -u quintet@5").out, lambda journal: text in journal)

    def health(self):
        return self.machine.run("curl --silent 127.0.0.1:9100/healthz", status=None).out

    def ask(self, line):
        command = f"exec 3<>/dev/tcp/127.0.0.1/1111; echo {line} >&3; head -1 <&3"
        return first_answer(lambda: self.machine.run(command, status=None).out.strip(), meanwhile=[""])

    def call_all(self, requests):
        """The lines of the answers at Redis's usual port."""
        command = "exec 3<>/dev/tcp/127.0.0.1/6379; cat <&3 & cat >&3; wait"
        pipeline = b"".join(resp.encode(*request) for request in [*requests, ["QUIT"]])
        return self.machine.run(command, input=pipeline, timeout_s=SLOW_TIMEOUT_S).lines[:-1]

    def process_file(self, name):
        return self.machine.run(f"cat /proc/{self.show('MainPID')}/{name}").out

    def memory_mib(self):
        return int(re.search(r"RssAnon:\s*(\d+)", self.process_file("status"))[1]) / 1024

    def put(self, key):
        """Returns when the present log file has it."""
        eventually(self.log.exists)
        assert self.ask(f"PUT {key} 1") == "OK"
        Log(self.log).shows(f"key={key}")

    def rotate(self, by="quintet-logrotate"):
        """Lets a day pass for logrotate, and starts one of the two units that run it."""
        state = f'logrotate state -- version 2\n"/var/log/{self.log.parent.name}/{self.log.name}" 2020-1-1-0:0:0\n'
        (self.machine / "var/lib/logrotate/status").write_text(state)
        self.machine.run(f"systemctl start {by}")

    def old_log(self, suffix):
        return run("zcat", "--force", f"{self.log}.{suffix}").out


@pytest.fixture
def machine():
    with Sandbox(parent=SCRATCH) as box:
        machine = Machine(box, SYSTEM)
        # Only the test rotates, even at a full hour.
        machine.run("systemctl disable --now logrotate.timer")
        machine.edit("quintet-logrotate.timer", "[Timer]\nOnCalendar=\nOnActiveSec=1h\n")
        yield machine
        print(machine.run("journalctl --lines 60").out)  # for the report of a failure


@pytest.fixture
def service(machine, phase):
    machine.install(PACKAGE)
    return Service(machine, phase)


@pytest.fixture(scope="module")
def old_package(module_box):
    """With the units and scripts of 0.8.0. Its servers are today's, unless OLD_BIN names a folder of others."""
    module_box.run("dpkg-deb", "--raw-extract", f"{SYSTEM}{PACKAGE}", "old", timeout_s=SLOW_TIMEOUT_S)
    old = module_box / "old"
    sources = {old / "etc/logrotate.d/quintet": "deploy/logrotate.conf",
               **{unit: f"deploy/{unit.name}" for unit in old.glob("usr/lib/systemd/system/*")},
               **{script: f"cmake/packaging/{script.name}" for script in old.glob("DEBIAN/p*")}}
    for path, source in sources.items():
        text = run("git", "-c", f"safe.directory={ROOT}", "show", f"{LAST_RELEASE}:{source}", cwd=ROOT).out
        path.write_text(text.replace("/usr/local/bin", "/usr/bin"))
    if programs := os.environ.get("OLD_BIN"):
        for server in old.glob("usr/bin/phase?_server"):
            shutil.copy(pathlib.Path(programs, server.name), server)
    control = old / "DEBIAN/control"
    control.write_text(re.sub(r"(?m)^Version: .*", "Version: 0.8.0", control.read_text()))
    module_box.run("dpkg-deb", "-Znone", "--build", "old", "old.deb", timeout_s=SLOW_TIMEOUT_S)
    return module_box / "old.deb"


@pytest.mark.parametrize("phase", [3, 4, 5])
def test_a_replica_keeps_its_data_through_a_crash_a_boot_and_the_removal_of_the_package(machine, service, phase):
    service.set_flags("--join --node 1 --peers 1=127.0.0.1:7111")
    service.type("systemctl start quintet-found@5")
    service.type("systemctl enable --now quintet@5")
    service.put("kept")
    assert machine.run(f"stat --format %U /proc/{service.show('MainPID')}").lines == ["quintet"]
    service.systemctl("kill --signal KILL")
    becomes(lambda: service.show("NRestarts"), "1")
    assert service.ask("GET kept") == "VALUE 1"
    service.type("systemctl stop quintet@5")
    assert service.show("Result") == "success"
    service.type("systemctl start quintet-found@5", status=1)
    machine.shut_down()
    machine.boot()
    assert service.ask("GET kept") == "VALUE 1"
    machine.run("apt remove -y quintet", timeout_s=SLOW_TIMEOUT_S)
    assert service.show("ActiveState") == "inactive"
    assert (machine / f"var/lib/quintet/phase{phase}/owner").exists()


@each_unit
def test_a_reload_takes_new_files_or_fails_with_its_reason(machine, service):
    machine.run("quintet-certificates /etc/quintet node=127.0.0.1; echo old >/etc/quintet/password; "
                "chown -R quintet: /etc/quintet; chmod -R g+rX,o= /etc/quintet")
    machine.edit("quintet-phase1.service", "[Service]\nSupplementaryGroups=quintet\n")
    tls = "--tls-ca /etc/quintet/ca.pem --tls-cert /etc/quintet/node.pem --tls-key /etc/quintet/node.key"
    service.set_flags(f"--password-file /etc/quintet/password {tls}")
    service.type("systemctl enable --now quintet@5")
    (machine / "etc/quintet/password").write_text("")
    service.type("systemctl reload quintet@5", status=1)
    eventually(lambda: "password is empty" in service.systemctl("status").out)
    (machine / "etc/quintet/password").write_text("new")
    service.type("systemctl reload quintet@5")
    machine.run(f"tcp_client 127.0.0.1 1111 --ping --log /dev/null --password-file /etc/quintet/password {tls}")
    service.rotate()
    eventually(service.log.exists)
    assert [os.stat(f"{service.log}{suffix}").st_mode & 0o777 for suffix in ("", ".1")] == [0o640, 0o640]


@each_unit
def test_a_large_store_survives_deletes_and_returns_their_memory(machine, service, phase):
    service.set_flags("--resp 6379")
    service.systemctl("start")
    service.put("first")
    sees_settings = machine.run(f"test -e /proc/{service.show('MainPID')}/root/proc/sys", status=None).status == 0
    assert sees_settings == (phase != 1), "ProcSubset=pid works here"
    for first in range(0, 100_000, 10_000):
        assert service.call_all(("SET", key, b"x" * 4000) for key in range(first, first + 10_000)) == ["+OK"] * 10_000
    deletes = [("DEL", *range(first, first + 1000, 2)) for first in range(0, 100_000, 1000)]
    full_mib = service.memory_mib()
    assert service.call_all(deletes) == [":500"] * 100
    eventually(service.memory_mib, lambda mib: mib < full_mib - 170)
    assert service.process_file("maps").count("\n") < 1000
    assert service.call_all(("SET", f"new{key}", b"y" * 100_000) for key in range(200)) == ["+OK"] * 200
    assert service.call_all([["DBSIZE"]]) == [":50201"] and service.show("NRestarts") == "0"


@each_unit
def test_a_server_needs_nothing_that_its_unit_forbids(machine, service):
    """Here a forbidden system call kills the server. Under the unit itself, it would fail without a word."""
    machine.edit(f"{service.unit}.service", "[Service]\nSystemCallErrorNumber=\n")
    machine.run("quintet-certificates /etc/quintet node=localhost; chmod -R a+rX /etc/quintet")
    tls = "--tls-ca /etc/quintet/ca.pem --tls-cert /etc/quintet/node.pem --tls-key /etc/quintet/node.key"
    service.set_flags(f"--resp localhost:6379 {tls} --tls-ports tcp --insecure")
    service.systemctl("start")
    becomes(service.health, "ok\n")
    machine.run(f"tcp_client 127.0.0.1 1111 --ping --log /dev/null {tls}")
    assert service.call_all([["EVAL", "return redis.call('incr', KEYS[1])", 1, "count"]]) == [":1"]
    assert re.search(r"used_memory_rss:[1-9]", "".join(service.call_all([["INFO"]])))
    service.log.chmod(0o644)
    service.systemctl("reload")
    becomes(lambda: service.log.stat().st_mode & 0o777, 0o640)
    assert service.show("NRestarts") == "0"
    service.systemctl("stop")
    assert service.show("Result") == "success"


@each_unit
def test_a_start_fails_at_a_wrong_flag(service):
    for flags, reason, is_tried_again in [("--wrong", "--wrong", False),
                                          ("--password-file /etc/missing", "/etc/missing", True),
                                          ("--resp 0.0.0.0:6379", "is for other machines too", True)]:
        service.set_flags(flags)
        service.systemctl("start", status=1)
        service.journal_shows(reason)
        becomes(lambda: service.show("SubState"), "auto-restart" if is_tried_again else "failed")
        service.systemctl("stop")


@pytest.mark.parametrize("phase", [3, 4, 5])
def test_a_start_waits_neither_for_a_majority_nor_for_the_names_of_peers(service):
    service.set_flags("--node 1 --peers 1=127.0.0.1:7111,2=two.invalid:7111,3=three.invalid:7111")
    service.type("systemctl start quintet-found@5")
    service.systemctl("start")
    eventually(service.health, re.compile("no majority|needs all").search)


@pytest.mark.parametrize("phase", [5])
def test_a_start_does_not_wait_for_a_long_replay_and_a_rotation_meanwhile_is_followed(machine, service):
    service.systemctl("start")
    service.put("kept")
    service.systemctl("stop")
    with held(min((machine / "var/lib/quintet/phase5").glob("segment-*"))):
        service.systemctl("start")
        assert "this replica is starting" in service.health()
        service.rotate()
    assert service.ask("GET kept") == "VALUE 1"
    service.put("later")
    assert service.show("NRestarts") == "0" and service.show("StatusText").startswith("ready ")


@each_unit
def test_a_server_comes_back_after_a_rotation_in_its_first_moment(machine, service, phase):
    service.systemctl("start")
    service.put("before")
    service.systemctl("stop")
    with held(machine / f"usr/bin/phase{phase}_server") as is_awaited:
        service.systemctl("start --no-block")
        eventually(is_awaited)
        service.rotate()
    service.put("after")
    assert "key=before" in service.old_log("1")


@each_unit
def test_both_rotations_succeed_while_the_server_runs_has_stopped_or_has_failed(machine, service):
    service.systemctl("start")
    assert machine.show("quintet-logrotate.timer", "ActiveState") == "active"
    for unit in "quintet-logrotate", "logrotate":
        service.put(unit)
        service.rotate(by=unit)
    assert "key=quintet-logrotate" in service.old_log("2.gz") and "key=logrotate" in service.old_log("1")
    service.put("stopped")
    service.systemctl("stop")
    service.rotate()
    service.systemctl("start")
    service.put("failed")
    service.set_flags("--wrong")
    service.systemctl("restart", status=1)
    service.rotate()
    assert "key=stopped" in service.old_log("2.gz") and "key=failed" in service.old_log("1")


@each_unit
def test_an_upgrade_from_the_last_release_restarts_nothing_and_keeps_the_old_logs(machine, old_package, phase):
    shutil.copy(old_package, machine / "srv")
    machine.install("/srv/old.deb")
    service = Service(machine, phase)
    new_log, service.log = service.log, machine / "var/log/quintet" / service.log.name
    service.type("systemctl enable --now quintet@5")
    service.put("old")
    process = service.show("MainPID")
    machine.install(PACKAGE)
    service.rotate()
    service.put("upgraded")
    service.type("systemctl reload quintet@5")
    assert service.show("MainPID") == process
    service.systemctl("restart")
    assert "key=old" in service.old_log("1") and "key=upgraded" in service.log.read_text()
    service.log = new_log  # phase 1 has its own folder now
    service.put("new")
    service.rotate(by="logrotate")
    assert "key=new" in service.old_log("1")
    assert phase == 1 or "key=old" in service.old_log("2.gz") and "key=upgraded" in service.old_log("1")


def test_phase_1_and_a_replica_log_side_by_side(machine):
    machine.install(PACKAGE)
    single, replica = Service(machine, 1), Service(machine, 5)
    (machine / "etc/default/quintet-phase1").write_text("QUINTET_TCP=1112\nQUINTET_UDP=off\n")
    for service in replica, single:
        service.systemctl("start")
    for service in replica, single:
        service.rotate()
        eventually(service.log.exists)
    replica.put("beside")
