"""The image and the compose files of deploy/. No engine runs here: see `make container_test`.

The tests make the image's files, and run the containers' commands as processes with only these programs on their PATH.
Mounts become folders of the test, and the containers' addresses become free ports on loopback.
"""
import functools
import os
import re
import shutil
import signal

import pytest

from harness.clients import first_answer
from harness.needs import needs, needs_python
from harness.programs import BIN, ROOT, program, run
from harness.waiting import TIMEOUT_S, becomes, eventually

pytestmark = pytest.mark.deep
redis, yaml = needs_python("redis"), needs_python("yaml")
needs("docker-compose", "busybox", "strip")

DOCKERFILE = (ROOT / "deploy/Dockerfile").read_text().replace("\\\n", "")
PROGRAMS = ["quintet", "tcp_client", "udp_client", "rpc_client", "cs3700_replica",
            *(f"phase{phase}_server" for phase in range(1, 6)), *(f"phase{phase}_sim" for phase in (3, 4, 5))]
REPLICAS = [f"replica{node}" for node in range(1, 6)]
PORTS = (7111, 6379, 9100)
PASSWORD = "the password"


def instruction(pattern):
    """The rest of the Dockerfile's line that begins with the pattern."""
    return re.search(f"^{pattern}(.*)", DOCKERFILE, re.M)[1]


def only(variables):
    """An `env` without the test's own variables."""
    return {**dict.fromkeys(os.environ), **variables}


@functools.cache
def compose_config(file, *flags, **variables):
    env = only({"PATH": os.environ["PATH"], **variables})
    return yaml.safe_load(run("docker-compose", "-f", ROOT / file, *flags, "config", env=env).out)


def in_two(entry, first, second):
    """A mount or a port, which one version of compose prints as text and another as a map."""
    if isinstance(entry, dict):
        return str(entry[first]), str(entry[second])
    return tuple(re.sub(r"(:rw|/tcp)$", "", entry).split(":")[-2:])


def replaced(text, replacements):
    return re.sub("|".join(map(re.escape, replacements)), lambda found: str(replacements[found[0]]), text)


@pytest.fixture(scope="module")
def image(module_box):
    """The root of the files that the Dockerfile's command makes."""
    for name in PROGRAMS:
        program(name)
    root = module_box / "image"
    command = replaced(instruction("RUN (?=deploy/image_root.sh)"), {" /image ": f" {root} ", "build/bin": BIN})
    run("sh", "-c", command, cwd=ROOT)
    return root


class Project:
    """deploy/cluster/compose.yaml"""

    def __init__(self, box, image, phase):
        self.box, self.image, self.processes = box, image, {}
        config = compose_config("deploy/cluster/compose.yaml", QUINTET_PHASE=phase)
        self.services = config["services"]
        self.addresses = {f"{name}:{port}": box.free_address() for name in REPLICAS for port in PORTS}
        for folder in *config["volumes"], "volumes":
            (box / folder).mkdir()
        for mount in self.services["found"]["volumes"]:
            volume, place = in_two(mount, "source", "target")
            assert (image / place.lstrip("/")).is_dir()
            (box / place.removeprefix("/quintet/")).symlink_to(box / volume)
        for secret in config["secrets"]:
            box.write(secret, PASSWORD if secret == "password" else "0123456789abcdef" * 4)

    def outside(self, name):
        """What the container's paths and addresses are here."""
        service = self.services[name]
        places = {"/quintet/volumes": self.box / "volumes", **self.addresses}
        for port in PORTS if name in REPLICAS else ():
            places[f"0.0.0.0:{port}"] = places[f"127.0.0.1:{port}"] = self.addresses[f"{name}:{port}"]
        for published, port in [in_two(each, "published", "target") for each in service.get("ports", [])]:
            places[f"127.0.0.1:{published}"] = self.addresses[f"{name}:{port}"]
        for volume, place in [in_two(mount, "source", "target") for mount in service["volumes"]]:
            places[place] = self.box / volume
        for secret in service.get("secrets", []):
            places["/run/secrets/" + secret["source"]] = self.box / secret["source"]
        return places

    def start(self, name, words):
        places = self.outside(name)
        variables = {key: replaced(value, places) for key, value in self.services[name]["environment"].items()}
        words = [replaced(word.replace("$$", "$"), places) for word in words]
        return self.box.start(*words, env=only({**variables, "PATH": self.image / "bin"}))

    def up(self, names):
        """Returns when they are healthy."""
        assert all(list(self.services[name]["depends_on"]) == ["found"] for name in names)
        self.start("found", self.services["found"]["command"]).finish()
        for name in names:
            self.processes[name] = self.start(name, self.services[name]["command"])
        for name in names:
            eventually(lambda: self.is_healthy(name), what=f"{name} is not healthy")

    def stop(self, names):
        for name in names:
            self.processes[name].signal(signal.SIGTERM)
        for name in names:
            self.processes[name].finish()

    def is_healthy(self, name):
        assert self.processes[name].is_running, self.processes[name].finish(status=None)
        kind, *words = self.services[name]["healthcheck"]["test"]
        assert kind == "CMD"
        return self.start(name, words).wait() == 0

    def published(self, name):
        host, port = self.addresses[f"{name}:6379"].split(":")
        return host, int(port)

    def client(self, name, password=PASSWORD):
        return self.box.keep(redis.Redis(*self.published(name), password=password, socket_timeout=TIMEOUT_S))


@pytest.fixture
def project(box, image, phase):
    return Project(box, image, phase)


def test_the_images_user_can_run_its_programs_without_other_files_and_write_to_new_volumes(image):
    if run("chroot", "/", "true", status=None).status != 0:
        pytest.skip("chroot needs root")
    inside = ["chroot", "--userspec", "65532:65532", image]
    for pattern in "quintet", "*_server", "*_sim", "*_client":
        paths = list(image.glob(f"bin/{pattern}"))
        assert paths, pattern
        for path in paths:
            run(*inside, f"/bin/{path.name}", "--version")
    run(*inside, "/bin/sh", "-c", "wget --help && : >/quintet/data/new && : >/quintet/volumes/5/new")


@pytest.mark.parametrize("phase", [3, 4, 5])
def test_five_replicas_are_founded_once_and_keep_their_data(box, project):
    project.up([])  # as if it was interrupted
    project.up(REPLICAS)
    eventually(lambda: project.client("replica1").set("kept", 1), despite=redis.RedisError)
    with pytest.raises(redis.AuthenticationError):
        project.client("replica1", password=None).get("kept")
    project.stop(REPLICAS[2:])
    eventually(lambda: not project.is_healthy("replica1"))
    project.stop(REPLICAS[:2])
    project.up(REPLICAS)
    assert first_answer(lambda: project.client("replica5").get("kept"), despite=redis.RedisError) == b"1"
    project.stop(REPLICAS)
    for volume in "data1", "data2", "data3", "data4":
        shutil.rmtree(box / volume)
        (box / volume).mkdir()
    project.up([])
    assert not list(box.folder.glob("data[1-4]/*"))


def test_a_client_on_the_host_finds_a_replica_by_sentinel(project):
    project.up(REPLICAS)
    for name in REPLICAS:
        sentinel = redis.Sentinel([project.published(name)], sentinel_kwargs={"password": PASSWORD})
        eventually(lambda: sentinel.master_for("quintet", password=PASSWORD).set("from", name),
                   despite=redis.RedisError)
        assert sentinel.discover_master("quintet") in map(project.published, REPLICAS)


def test_the_manuals_ctl_shows_the_cluster_from_a_container(project):
    project.up(REPLICAS)
    page = (ROOT / "docs/operations/install.md").read_text()
    name, *words = re.search(r"^docker compose exec (.*)", page, re.M)[1].split()
    becomes(lambda: project.start(name, words).wait(), 0)


def test_the_image_alone_is_a_healthy_server_for_its_clients(box, image):
    services = compose_config("deploy/compose.yaml", "--profile", "clients",
                              QUINTET_TCP=box.free_port(), QUINTET_UDP=box.free_port())["services"]
    variables = dict(re.findall(r"(\w+)=(\S+)", instruction("ENV ")))
    env = only({**variables, "PATH": image / "bin", **services["server"]["environment"]})
    places = {"0.0.0.0": "127.0.0.1", "/quintet/logs": box.folder}

    def start(*words):
        return box.start(*(replaced(word, places) for word in words), env=env)

    check = ["sh", "-c", instruction("HEALTHCHECK .*? CMD ")]
    assert start(*check).wait() != 0
    server = start("sh", "-c", instruction("CMD "))
    becomes(lambda: start(*check).wait(), 0)
    for client in "tcp_client", "udp_client":
        start(*("127.0.0.1" if word == "server" else word for word in services[client]["command"])).finish()
    assert server.stop() == 0
