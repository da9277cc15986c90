"""A `quintet cluster` with TLS, a password and a secret, and what its replicas use."""
import contextlib
import os
import re
import subprocess
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
HOST = "127.0.0.1"
PASSWORD = "endurance"
TIMEOUT_S = 120  # only a failure waits as long
POLL_S = 0.2
ATTEMPTS = 4


class Failure(Exception):
    pass


def run(*words):
    done = subprocess.run(list(map(str, words)), stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=2 * TIMEOUT_S)
    if done.returncode:
        raise Failure(f"`{' '.join(done.args)}` ended with {done.returncode}: {done.stdout}{done.stderr}")
    return done.stdout


def wait_until(holds, otherwise):
    deadline = time.monotonic() + TIMEOUT_S
    while not holds():
        if time.monotonic() > deadline:
            raise Failure(f"after {TIMEOUT_S} s, {otherwise}")
        time.sleep(POLL_S)


class Cluster:
    def __init__(self, programs, phase, folder):
        self.quintet = programs / "quintet"
        self.phase = phase
        self.folder = folder
        self.nodes = [1, 2, 3] if phase == 3 else [1, 2, 3, 4, 5]
        self.ca = folder / "pki/ca.pem"
        self.access = ["--tls-ca", self.ca, "--tls-cert", folder / "pki/node.pem", "--tls-key", folder / "pki/node.key",
                       "--password-file", folder / "password", "--cluster-secret", folder / "secret"]
        self.ports = {}  # by node and listener
        self.repeats = []  # why commands were repeated

    @contextlib.contextmanager
    def running(self):
        self.folder.mkdir()
        (self.folder / "password").write_text(PASSWORD)
        (self.folder / "secret").write_text(os.urandom(16).hex())
        self.renew_certificate()
        words = [self.quintet, "cluster", "--phase", self.phase, "--replicas", len(self.nodes), "--dir", self.folder,
                 "--base-port", 0, "--log-level", "warn", "--snapshot-every", "4MiB", "--tls-ports", "resp",
                 "--tls-client-certs", "optional", *self.access]
        output = self.folder / "output"
        with open(output, "w") as file, subprocess.Popen(list(map(str, words)), stdin=subprocess.DEVNULL, stdout=file,
                                                         stderr=file) as process:
            try:
                wait_until(lambda: process.poll() is not None or "\nready" in output.read_text(), "it is not ready")
                if process.poll() is not None:
                    raise Failure(f"it did not start: {output.read_text()}")
                for node, line in re.findall(r"^node (\d+) (.*pid=.*)", output.read_text(), re.M):
                    self.ports[int(node)] = {name: int(port) for name, port in re.findall(r"(\w+)=\S+:(\d+)", line)}
                yield
            finally:
                process.terminate()

    def renew_certificate(self):
        run(ROOT / "deploy/certificates.sh", self.folder / "pki", f"node={HOST}")

    def ctl(self, *words):
        return run(self.quintet, "ctl", "--dir", self.folder, *words)

    def change(self, *words):
        self.insist("ctl", "--dir", self.folder, *words)

    def back_up(self):
        (self.folder / "backup").unlink(missing_ok=True)
        servers = ",".join(f"{HOST}:{ports['rpc']}" for ports in self.ports.values())
        self.insist("backup", "--servers", servers, *self.access, self.folder / "backup")

    def insist(self, *words):
        """On a busy machine, an election can interrupt a command. The manual says to repeat it."""
        for _ in range(ATTEMPTS - 1):
            try:
                return run(self.quintet, *words)
            except Failure as failure:
                self.repeats.append(str(failure).strip())
        return run(self.quintet, *words)

    def pids(self):
        """Of the replicas that run."""
        return {int(node): int(pid) for node, pid in re.findall(r"^(\d+) +running +(\d+) ", self.ctl("status"), re.M)}

    def disk_use(self, node):
        sizes = []
        for path in (self.folder / f"data/node{node}").glob("*"):
            with contextlib.suppress(FileNotFoundError):  # the replica has just removed it
                sizes.append(path.stat().st_size)
        return {"disk": sum(sizes) / 2**20, "files": len(sizes)}


def process_use(pid):
    status = dict(line.split(":", 1) for line in Path(f"/proc/{pid}/status").read_text().splitlines())
    return {"memory": sum(int(status[part].split()[0]) for part in ("RssAnon", "RssShmem", "VmSwap")) / 2**10,
            "descriptors": len(os.listdir(f"/proc/{pid}/fd")), "threads": int(status["Threads"])}
