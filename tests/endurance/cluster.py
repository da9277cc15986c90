"""A `quintet cluster` with TLS, a password and a secret, and what its replicas use."""
import contextlib
import os
import re
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))
import harness.cluster  # noqa: E402
import harness.programs  # noqa: E402
from harness.sandbox import Sandbox  # noqa: E402
from harness.waiting import eventually  # noqa: E402

HOST = "127.0.0.1"
PASSWORD = "endurance"
TIMEOUT_S = 120  # only a failure waits as long
ATTEMPTS = 4


def run(*words):
    return harness.programs.run(*words, timeout_s=2 * TIMEOUT_S).out


def wait_until(holds, otherwise):
    eventually(holds, what=otherwise, timeout_s=TIMEOUT_S)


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
        with Sandbox(self.quintet.parent) as box:
            cluster = harness.cluster.Cluster(
                box, self.phase, *self.access, dir=self.folder, replicas=len(self.nodes), log_level="warn",
                snapshot_every="4MiB", tls_client_certs="optional", timeout_s=TIMEOUT_S)
            self.ports = {number: node.ports for number, node in cluster.items()}
            try:
                yield
            finally:
                cluster.process.stop(timeout_s=TIMEOUT_S)
                (self.folder / "output").write_text(cluster.process.out.text + cluster.process.err.text)

    def renew_certificate(self):
        run(harness.programs.ROOT / "deploy/certificates.sh", self.folder / "pki", f"node={HOST}")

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
            attempt = harness.programs.run(self.quintet, *words, status=None, timeout_s=2 * TIMEOUT_S)
            if attempt.status == 0:
                return attempt.out
            self.repeats.append(repr(attempt).strip())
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
