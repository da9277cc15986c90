"""The Dockerfile, deploy/'s scripts and the compose files in a real engine. podman.sh prepares it.

The network is the test's own, so the default ports are free. The scripts run as under sudo.
"""
import os
import pathlib
import re
import socket

import pytest

from harness.clients import first_answer
from harness.programs import run
from harness.waiting import TIMEOUT_S, becomes, eventually

BUILD_TIMEOUT_S = 7200
pytestmark = pytest.mark.timeout(BUILD_TIMEOUT_S)

CLONE = pathlib.Path(os.environ["QUINTET_SCRATCH"], "clone")
OWNER = 4321
PASSWORD = "0123456789abcdef" * 4


def script(name, *words, status=0, **settings):
    env = {"QUINTET_MODE": "podman", "SUDO_UID": OWNER, "SUDO_GID": OWNER, **settings}
    return run(CLONE / "deploy" / name, *words, env=env, status=status, timeout_s=BUILD_TIMEOUT_S)


def podman(*words, **how):
    return run("podman", *words, timeout_s=BUILD_TIMEOUT_S, **how)


def containers():
    return sorted(podman("ps", "--all", "--format", "{{.Names}}").lines)


def ask(port, *lines):
    """The answer to the last line."""
    with socket.create_connection(("127.0.0.1", port), TIMEOUT_S) as link, link.makefile() as answers:
        link.sendall("".join(line + "\r\n" for line in lines).encode())
        return [answers.readline() for _ in lines][-1].strip()


def owners_of_logs():
    return {path.stat().st_uid for path in (CLONE / "logs").rglob("*")}


@pytest.fixture(scope="module", autouse=True)
def first_deployment():
    """What the first deploy.sh prints, in a clone with secrets and a build folder."""
    for name in "build/old", "deploy/cluster/secrets/password", "deploy/cluster/secrets/cluster_secret":
        (CLONE / name).parent.mkdir(exist_ok=True)
        (CLONE / name).write_text(PASSWORD if name.endswith("password") else PASSWORD[::-1])
    run("chown", "-R", f"{OWNER}:{OWNER}", CLONE)
    return script("deploy.sh").text


@pytest.fixture(autouse=True)
def no_containers(first_deployment):
    podman("rm", "--all", "--force")


@pytest.fixture
def compose(box):
    """docker-compose, in a folder of the clone."""
    box.start("podman", "system", "service", "--time", 0, f"unix://{box.folder}/engine")
    eventually((box / "engine").exists)
    return lambda folder, *words, **how: run("docker-compose", *words, cwd=CLONE / folder, timeout_s=600,
                                             env={"DOCKER_HOST": f"unix://{box.folder}/engine"}, **how)


def test_the_dockerfile_compiles_and_shows_its_progress(first_deployment):
    assert re.search(r"\[\d+/\d+\] Building CXX", first_deployment), first_deployment


def test_a_server_serves_its_clients_and_the_logs_are_the_owners():
    assert "Building CXX" not in script("deploy.sh").text, "new logs cause no new build"
    script("run_client.sh", "alice", 1111, "TCP")
    script("run_client.sh", "bob", 5555, "udp")
    assert ask(1111, "GET alice:date") == "VALUE brown"
    podman("healthcheck", "run", "quintet-server")
    script("deploy.sh", "cleanup-only")
    assert not containers() and "quintet" not in podman("network", "ls", "--quiet").lines
    assert "op=bob-" in (CLONE / "logs/phase1_sockets/server-1.log").read_text()
    assert "bob:no-such-fruit" in (CLONE / "logs/phase1_sockets/server.txt").read_text()
    assert owners_of_logs() == {OWNER}


def test_a_cleanup_leaves_other_deployments_alone(box):
    script("deploy.sh")
    script("deploy.sh", QUINTET_SERVER="other", QUINTET_TCP=2222, QUINTET_UDP=6666, QUINTET_LOGS=box / "logs")
    assert "QUINTET_SERVER" in script("deploy.sh", QUINTET_STATE=box / "another clone", status=1).err
    assert containers() == ["other", "quintet-server"]
    script("deploy.sh", "cleanup-only")
    assert containers() == ["other"] and ask(2222, "PUT k v") == "OK"


def test_the_demo_leaves_its_report_on_the_host_and_its_builder_got_no_secret():
    script("demo.sh")
    assert "phase5_raft" in (CLONE / "logs/container/report.html").read_text()
    assert owners_of_logs() == {OWNER} and not containers()
    podman("run", "--rm", "quintet-demo", "sh", "-c", "[ ! -e build/old ] && [ ! -e deploy/cluster/secrets ]")


def test_compose_runs_phase_1_and_its_clients(compose):
    compose("deploy", "up", "-d", "server")
    becomes(lambda: podman("healthcheck", "run", *containers(), status=None).status, 0)  # systemd would run it
    for client in "tcp_client", "udp_client":
        compose("deploy", "run", "-d", "--name", client, client)
        eventually(lambda: "cherry -> VALUE dark red" in podman("logs", client).text)


def test_compose_runs_five_replicas_that_keep_their_data(compose):
    for service in compose("deploy/cluster", "config", "--services").lines:  # the same image, compiled once
        podman("tag", "quintet-phase1", f"quintet_{service}", f"quintet-{service}")
    compose("deploy/cluster", "up", "-d", "--no-build")
    starting = {"meanwhile": [""], "despite": OSError}  # a lost connection
    assert first_answer(lambda: ask(6381, f"AUTH {PASSWORD}", "SET colour blue"), **starting) == "+OK"
    compose("deploy/cluster", "down")
    compose("deploy/cluster", "up", "-d", "--no-build")
    assert first_answer(lambda: ask(6385, f"AUTH {PASSWORD}", "STRLEN colour"), **starting) == ":4"
    becomes(lambda: podman("healthcheck", "run", containers()[-1], status=None).status, 0)
    compose("deploy/cluster", "down", "-v")
