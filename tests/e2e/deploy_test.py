"""deploy.sh and run_client.sh with plain processes, and what they ask of a Docker engine.

A stand-in for `docker` writes down its arguments. `make container_test` has a real engine.
"""
import os
import pathlib
import re
import shutil
import signal

import pytest

from harness.clients import Endpoints
from harness.logs import Log
from harness.process import has_ended, wait_until_stopped
from harness.programs import ROOT
from harness.terminal import Client, screen_of

DEPLOY, RUN_CLIENT = ROOT / "deploy/deploy.sh", ROOT / "deploy/run_client.sh"
BUILD_TIMEOUT_S = 280  # deploy.sh calls make
DOCKER = """#!/bin/sh
echo "$*" >>docker.log
case $1 in
  ps) echo left-over ;;
  inspect) echo /quintet-server ;;
  logs) echo 'ready tcp=0.0.0.0:7 udp=0.0.0.0:8' ;;
esac
"""


class Deployment:
    """The two scripts, with their state and logs in the sandbox."""

    def __init__(self, box):
        self.box = box
        self.state, self.logs = box / "state", box / "logs"
        self.env = {"QUINTET_MODE": "process", "QUINTET_TCP": 0, "QUINTET_UDP": 0, "QUINTET_STATE": self.state,
                    "QUINTET_LOGS": self.logs}

    def run(self, *words, status=0, **settings):
        __tracebackhide__ = True
        return self.box.run(*words, status=status, env={**self.env, **settings}, timeout_s=BUILD_TIMEOUT_S)

    def clean_up(self):
        return self.run(DEPLOY, "cleanup-only")

    def server(self):
        return Endpoints((self.state / "server.out").read_text())

    def server_pid(self):
        return int((self.state / "quintet-server.pid").read_text().split()[0])

    def start_client(self, name, port, protocol="TCP", **how):
        return self.box.start(RUN_CLIENT, name, port, protocol, env=self.env, **how)

    def start_waiting_client(self, name, port):
        """It has run its demo, and waits for input."""
        client = self.start_client(name, port, kind=Client)
        client.out.shows("no-such-fruit")
        return client

    def with_docker(self, script):
        """The setting that makes this script the program `docker`."""
        return {"PATH": f"{self.box.write('bin/docker', script, 0o755).parent}:{os.environ['PATH']}"}


@pytest.fixture
def deployment(box):
    deployment = Deployment(box)
    yield deployment
    deployment.clean_up()


def test_a_wrong_number_of_arguments_prints_how_run_client_is_used(box, deployment):
    usage = deployment.run(RUN_CLIENT, "alice", box.free_port(), status=1).out
    assert usage == "Usage: ./run_client.sh <container-name> <port-number> <protocol>\n"


@pytest.mark.parametrize("name, protocol, reason", [("alice", "SCTP", "is no protocol"),
                                                    ("../alice", "TCP", "is no name"),
                                                    ("server-1", "TCP", "is the name of a server's log")])
def test_run_client_refuses_a_wrong_name_or_protocol(box, deployment, name, protocol, reason):
    assert reason in deployment.run(RUN_CLIENT, name, box.free_port(), protocol, status=1).err


def test_a_folder_that_cannot_be_written_is_one_clear_line(box, deployment):
    ended = deployment.run(RUN_CLIENT, "alice", box.free_port(), "TCP", QUINTET_LOGS="/proc/nowhere", status=1)
    assert "the folder /proc/nowhere cannot be written" in ended.complaint()


def test_asking_for_containers_without_an_engine_is_one_clear_line(deployment):
    no_engine = deployment.with_docker("#!/bin/sh\nexit 1\n")
    ended = deployment.run(DEPLOY, "cleanup-only", QUINTET_MODE="docker", **no_engine, status=1)
    assert "no Docker engine answers" in ended.complaint()


@pytest.mark.parametrize("name, value", [
    ("QUINTET_PATIENCE_S", "15s"), ("QUINTET_PATIENCE_S", "08"), ("QUINTET_TCP", "abc"), ("QUINTET_UDP", "70000"),
    ("QUINTET_LEGACY", "1"), ("QUINTET_MODE", "lxc"), ("QUINTET_SERVER", "../server")])
def test_a_wrong_setting_is_one_clear_line_and_exit_1(deployment, name, value):
    assert f"{name} is '{value}'" in deployment.run(DEPLOY, **{name: value}, status=1).complaint()


def test_an_unknown_argument_of_deploy_is_exit_1(deployment):
    deployment.run(DEPLOY, "twice", status=1)


def test_cleaning_up_where_nothing_runs_is_no_error(deployment):
    assert re.search("nothing .* was running", deployment.clean_up().out)


def test_a_deployed_server_serves_clients_until_the_cleanup(box, deployment):
    assert "running plain processes" in deployment.run(DEPLOY, QUINTET_LEGACY="yes").out
    server, pid = deployment.server(), deployment.server_pid()
    tcp, udp = server.ports["tcp"], server.ports["udp"]
    clients = [deployment.start_client("alice", tcp), deployment.start_client("bob", udp, "udp")]
    assert [client.wait() for client in clients] == [0, 0], "both get all their answers at the same time"
    assert (deployment.logs / "alice.log").read_text() and (deployment.logs / "bob.log").read_text()
    with server.connect("udp") as legacy:
        legacy.send(b"PUT k one")
        assert legacy.recv(15) == b"Stored k -> one", "the original course's UDP clients are served"

    carol = deployment.start_waiting_client("carol", tcp)
    assert "runs already" in deployment.run(RUN_CLIENT, "carol", tcp, "TCP", status=1).err

    stranger = box.start("sleep", "infinity")
    box.write("state/stranger.pid", f"{stranger.pid} 1\n")  # a process ID that came again
    deployment.clean_up()
    assert has_ended(pid)
    assert carol.wait() == 1, "the cleanup politely ends a client whose pipe is still open"
    assert "op=alice-" in (deployment.logs / "server-1.log").read_text()
    assert stranger.is_running
    assert not list(deployment.state.glob("*.pid"))


def test_without_the_pid_files_names_stay_taken_and_the_cleanup_ends_all(deployment):
    """`make clean` removes the folder with these files."""
    deployment.run(DEPLOY)
    tcp, pid = deployment.server().ports["tcp"], deployment.server_pid()
    erin = deployment.start_waiting_client("erin", tcp)
    shutil.rmtree(deployment.state)
    assert "runs already" in deployment.run(RUN_CLIENT, "erin", tcp, "TCP", status=1).err
    os.kill(pid, signal.SIGSTOP)
    wait_until_stopped(pid)
    said = deployment.clean_up().out
    if not has_ended(pid):
        os.kill(pid, signal.SIGKILL)
        pytest.fail("the cleanup does not end the server")
    assert "killed" not in said, "it ends politely, although it was paused"
    assert has_ended(erin.pid)
    assert re.search("nothing .* was running", deployment.clean_up().out)


def test_server_txt_is_current_after_each_client_and_after_the_cleanup(box, deployment):
    text, notes = box.write("logs/server.txt", "of an earlier run\n", 0o644), box.write("logs/notes.txt", "mine")
    deployment.run(DEPLOY)
    ports = deployment.server().ports
    clients = [deployment.start_client("ann", ports["tcp"]), deployment.start_client("bob", ports["udp"], "UDP")]
    assert [client.wait() for client in clients] == [0, 0]
    for name in "ann", "bob":
        assert f"DELETE {name}:no-such-fruit: NOT_FOUND" in text.read_text(), "it has each one's last operation"
    assert text.stat().st_mode & 0o777 == 0o600

    carol = deployment.start_waiting_client("carol", ports["tcp"])
    carol.signal(signal.SIGTERM)
    assert carol.wait() == 1, "the script passes a signal on, and exits like the client"
    assert "carol:no-such-fruit" in text.read_text()

    assert deployment.server().ask("PUT by-hand 1") == "OK"
    assert str(text) in deployment.clean_up().out
    assert "PUT by-hand" in text.read_text() and "stopped" in text.read_text()
    text.write_text("with my remarks")
    deployment.clean_up()
    assert (text.read_text(), notes.read_text()) == ("with my remarks", "mine"), "nothing has happened since"
    assert not list(deployment.logs.glob(".*"))


@pytest.mark.parametrize("words", [(RUN_CLIENT, "dave", 8, "UDP"), (DEPLOY, "cleanup-only")], ids=["client", "cleanup"])
def test_with_an_engine_a_container_writes_server_txt_and_a_failure_keeps_the_old_one(box, deployment, words):
    def run(trace):
        docker = f'{DOCKER}case "$*" in *"--network none "*" quintet trace /quintet/logs") {trace} ;; esac\n'
        return deployment.run(*words, QUINTET_MODE="docker", **deployment.with_docker(docker))

    box.write("logs/server-1.log", "2027-01-05T18:45:22.773999Z info phase=1 node=1 event=request op=c.1\n")
    run("echo from the image")
    text = deployment.logs / "server.txt"
    assert (text.read_text(), text.stat().st_mode & 0o777) == ("from the image\n", 0o600)
    assert "server.txt could not be brought up to date" in run("echo half; exit 1").err
    assert text.read_text() == "from the image\n" and not list(deployment.logs.glob(".*"))
    (deployment.logs / "server-1.log").unlink()


@pytest.mark.parametrize("script", [DEPLOY, RUN_CLIENT], ids=lambda script: script.name)
def test_the_scripts_leave_addresses_and_ports_to_the_settings(script):
    assert not re.search(r"127\.0\.0\.1|[^0-9](1111|5555)", script.read_text())


def test_where_an_engine_runs_the_server_and_its_clients_are_containers(box, deployment):
    settings = {"QUINTET_MODE": "auto", "QUINTET_TCP": 7, "QUINTET_UDP": 8, **deployment.with_docker(DOCKER)}
    earlier = box.start("sleep", "infinity")
    started_at = pathlib.Path(f"/proc/{earlier.pid}/stat").read_text().split()[21]
    box.write("state/earlier.pid", f"{earlier.pid} {started_at}\n")
    said = deployment.run(DEPLOY, **settings).out
    assert has_ended(earlier.pid), "a process from before the engine started is stopped too"
    assert "using containers" in said and "ready tcp=" in said
    asked = Log(box / "docker.log")
    assert asked.count(r"^stop -t \d+ left-over$"), "the server gets the time to complete its log"
    assert asked.count("^rm -f left-over$"), "it removes what an earlier call left"
    assert asked.count(r"^run -d .* -p \S*:7:7/tcp -p \S*:8:8/udp ")
    deployment.run(RUN_CLIENT, "dave", 8, "UDP", **settings)
    assert asked.count("^run --rm -i --name dave .* udp_client quintet-server 8 --name dave ")
    assert not asked.count("--user 0"), "nothing runs as root"


@pytest.mark.parametrize("engine, info, flags", [("podman", "rootless: true", "--userns keep-id"),
                                                 ("docker", "  rootless", "--user 0:0")])
def test_in_a_rootless_engine_the_caller_writes_the_logs(box, deployment, engine, info, flags):
    path = deployment.with_docker("#!/bin/sh\nexit 1\n")
    box.write(f"bin/{engine}", f"{DOCKER}[ $1 != info ] || echo '{info}'\n", 0o755)
    deployment.run(DEPLOY, QUINTET_MODE="auto", **path)
    assert Log(box / "docker.log").count(f"^run -d .*:/quintet/logs:z .*{flags} ")


def test_each_deployment_cleans_up_by_its_own_label(box, deployment):
    (box / "link").symlink_to(box.folder)
    for setting in {}, {"QUINTET_STATE": "link/state"}, {"QUINTET_SERVER": "other"}, {"QUINTET_STATE": "other"}:
        deployment.run(DEPLOY, "cleanup-only", QUINTET_MODE="docker", **deployment.with_docker(DOCKER), **setting)
    assert len({line for line in Log(box / "docker.log").lines if line.startswith("ps ")}) == 3


def test_the_demo_in_a_container_replaces_only_the_files_of_the_last_one(box, deployment):
    for folder in "deploy", "tools":
        shutil.copytree(ROOT / folder, box / folder, ignore=shutil.ignore_patterns("secrets", "*.cc", "*.h"))
    old = [box.write(f"logs/container/{name}", "") for name in ("report.html", "demo/phase5_raft/history.jsonl")]
    mine = [box.write(f"logs/container/{name}", "") for name in ("notes.md", "demo/phase5_raft/answers.md")]
    deployment.run(box / "deploy/demo.sh", QUINTET_MODE="docker", **deployment.with_docker(DOCKER))
    assert all(path.exists() for path in mine) and not any(path.exists() for path in old)


@pytest.mark.parametrize("name", ["demo.sh", "deploy.sh", "engine.sh", "run_client.sh", "settings.sh",
                                  "../tools/logs/run_files.sh"])
def test_the_scripts_avoid_what_macos_is_known_to_lack(name):
    lacking = r"\$\{\w+(\^|,|@)|=\(\)|mapfile|readarray|(declare|local) -[An]|realpath|readlink -|stat -|sed -i"
    assert not re.search(lacking, (ROOT / "deploy" / name).read_text())


def test_at_a_terminal_the_scripts_wrap_their_lines_and_shorten_their_paths(deployment):
    def shown(*words):
        return screen_of(*words, cwd=deployment.box.folder, env=deployment.env, timeout_s=BUILD_TIMEOUT_S)

    screen = shown(DEPLOY)
    screen = screen[screen.index("deploy.sh: the server runs"):]  # behind what the build prints
    screen += shown(RUN_CLIENT, "ann", deployment.server().ports["tcp"], "TCP") + shown(DEPLOY, "cleanup-only")
    assert [line for line in screen.splitlines() if len(line) > 80] == []
    assert {"logs/server-1.log", "logs/ann.log", "cleanup-only"} <= set(screen.split())
