"""The containers' commands as processes, with the image's programs alone on their PATH.

Mounts become folders of the test, and the containers' addresses become free ports on loopback.
"""
import contextlib
import os
import pathlib
import re
import shutil
import subprocess

import redis
import redis.sentinel
import yaml

from processes import eventually, start
from replicas_by_hand import TIMEOUT_S, run_tests, test

PATH = os.environ["IMAGE_ROOT"] + "/bin"
DOCKERFILE = pathlib.Path("deploy/Dockerfile").read_text().replace("\\\n", "")
REPLICAS = [f"replica{node}" for node in range(1, 6)]
PASSWORD = "the password"


def services_of(file, *flags, **variables):
    variables = {"PATH": os.environ["PATH"], **{name: str(value) for name, value in variables.items()}}
    return yaml.safe_load(subprocess.check_output(["docker-compose", "-f", file, *flags, "config"], env=variables))


def in_two(entry, first, second):
    """A mount or a port, which one version of compose prints as text and another as a map."""
    if isinstance(entry, dict):
        return str(entry[first]), str(entry[second])
    return tuple(re.sub(r"(:rw|/tcp)$", "", entry).split(":")[-2:])


def replaced(text, replacements):
    return re.sub("|".join(map(re.escape, replacements)), lambda found: replacements[found[0]], text)


class Project:
    """deploy/cluster/compose.yaml"""

    def __init__(self, cluster):
        self.cluster = cluster
        self.folder = pathlib.Path(cluster.folder)
        config = services_of("deploy/cluster/compose.yaml", QUINTET_PHASE=cluster.phase)
        self.services = config["services"]
        self.processes = {}
        self.addresses = {f"{name}:{port}": cluster.address() for name in REPLICAS for port in (7111, 6379, 9100)}
        for volume in config["volumes"]:
            (self.folder / volume).mkdir()
        (self.folder / "volumes").mkdir()
        for mount in self.services["found"]["volumes"]:
            volume, place = in_two(mount, "source", "target")
            assert os.path.isdir(os.environ["IMAGE_ROOT"] + place)
            (self.folder / place.removeprefix("/quintet/")).symlink_to(self.folder / volume)
        for secret in config["secrets"]:
            (self.folder / secret).write_text(PASSWORD if secret == "password" else "0123456789abcdef" * 4)

    def outside(self, name):
        """What the container's paths and addresses are here."""
        service = self.services[name]
        places = {"/quintet/volumes": f"{self.folder}/volumes", **self.addresses}
        for port in (7111, 6379, 9100) if name in REPLICAS else ():
            places[f"0.0.0.0:{port}"] = places[f"127.0.0.1:{port}"] = self.addresses[f"{name}:{port}"]
        for published, port in [in_two(each, "published", "target") for each in service.get("ports", [])]:
            places[f"127.0.0.1:{published}"] = self.addresses[f"{name}:{port}"]
        for volume, place in [in_two(mount, "source", "target") for mount in service["volumes"]]:
            places[place] = f"{self.folder}/{volume}"
        for secret in service.get("secrets", []):
            places["/run/secrets/" + secret["source"]] = f"{self.folder}/{secret['source']}"
        return places

    def run(self, name, words):
        places = self.outside(name)
        variables = {key: replaced(value, places) for key, value in self.services[name]["environment"].items()}
        words = [replaced(word.replace("$$", "$"), places) for word in words]
        with open(self.folder / f"{name}.out", "a") as output:
            return start(self.cluster, words, env={**variables, "PATH": PATH}, stdout=output, stderr=output)

    def up(self, names):
        assert all(list(self.services[name]["depends_on"]) == ["found"] for name in names)
        assert self.run("found", self.services["found"]["command"]).wait(TIMEOUT_S) == 0
        for name in names:
            self.processes[name] = self.run(name, self.services[name]["command"])

    def stop(self, names):
        for name in names:
            self.processes[name].terminate()
        assert all(self.processes[name].wait(TIMEOUT_S) == 0 for name in names)

    def is_healthy(self, name):
        assert self.processes[name].poll() is None, (self.folder / f"{name}.out").read_text()[-2000:]
        kind, *words = self.services[name]["healthcheck"]["test"]
        return kind == "CMD" and self.run(name, words).wait(TIMEOUT_S) == 0

    def become_healthy(self, names):
        for name in names:
            eventually(lambda: self.is_healthy(name))

    def published(self, name):
        host, port = self.addresses[f"{name}:6379"].split(":")
        return host, int(port)

    def client(self, name, password=PASSWORD):
        return redis.Redis(*self.published(name), password=password, socket_timeout=TIMEOUT_S)


def succeeds(request):
    with contextlib.suppress(redis.RedisError):
        return request()


@test(3, 4, 5, size=0)
def five_replicas_are_founded_once_and_keep_their_data(cluster):
    project = Project(cluster)
    project.up([])  # as if it was interrupted
    project.up(REPLICAS)
    project.become_healthy(REPLICAS)
    eventually(lambda: succeeds(lambda: project.client("replica1").set("kept", 1)))
    assert not succeeds(lambda: project.client("replica1", None).get("kept"))
    project.stop(REPLICAS[2:])
    eventually(lambda: not project.is_healthy("replica1"))
    project.stop(REPLICAS[:2])
    project.up(REPLICAS)
    project.become_healthy(REPLICAS)
    eventually(lambda: succeeds(lambda: project.client("replica5").get("kept")) == b"1")
    project.stop(REPLICAS)
    for volume in "data1", "data2", "data3", "data4":
        shutil.rmtree(project.folder / volume)
        (project.folder / volume).mkdir()
    project.up([])
    assert not list(project.folder.glob("data[1-4]/*"))


@test(5, size=0)
def a_client_on_the_host_finds_a_replica_by_sentinel(cluster):
    project = Project(cluster)
    project.up(REPLICAS)
    project.become_healthy(REPLICAS)
    for name in REPLICAS:
        sentinel = redis.sentinel.Sentinel([project.published(name)], sentinel_kwargs={"password": PASSWORD})
        eventually(lambda: succeeds(lambda: sentinel.master_for("quintet", password=PASSWORD).set("from", name)))
        assert sentinel.discover_master("quintet") in map(project.published, REPLICAS)


@test(5, size=0)
def the_manuals_ctl_shows_the_cluster_from_a_container(cluster):
    project = Project(cluster)
    project.up(REPLICAS)
    project.become_healthy(REPLICAS)
    page = pathlib.Path("docs/operations/install.md").read_text()
    name, *words = re.search(r"^docker compose exec (.*)", page, re.M)[1].split()
    eventually(lambda: project.run(name, words).wait(TIMEOUT_S) == 0)


@test(1, size=0)
def the_image_alone_is_a_healthy_server_for_its_clients(cluster):
    tcp, udp = [cluster.address().split(":")[1] for _ in range(2)]
    variables = {**dict(re.findall(r"(\w+)=(\S+)", re.search(r"^ENV .*", DOCKERFILE, re.M)[0])), "PATH": PATH}
    services = services_of("deploy/compose.yaml", "--profile", "clients", QUINTET_TCP=tcp, QUINTET_UDP=udp)["services"]
    variables.update(services["server"]["environment"])
    places = {"0.0.0.0": "127.0.0.1", "/quintet/logs": cluster.folder}

    def run(*words):
        return start(cluster, [replaced(word, places) for word in words], env=variables)
    check = re.search(r"^HEALTHCHECK .*? CMD (.*)", DOCKERFILE, re.M)[1]
    assert run("sh", "-c", check).wait(TIMEOUT_S) != 0
    server = run("sh", "-c", re.search(r"^CMD (.*)", DOCKERFILE, re.M)[1])
    eventually(lambda: run("sh", "-c", check).wait(TIMEOUT_S) == 0)
    for client in "tcp_client", "udp_client":
        words = ["127.0.0.1" if word == "server" else word for word in services[client]["command"]]
        assert run(*words).wait(TIMEOUT_S) == 0
    server.terminate()
    assert server.wait(TIMEOUT_S) == 0


run_tests()
