"""A server with credentials, and small clients for each of its ports."""
import contextlib
import hmac
import os
import pathlib
import re
import signal
import socket
import ssl
import struct
import subprocess
import urllib.request

from processes import eventually, server, start
from replicas_by_hand import BIN, TIMEOUT_S

SCRIPT = os.path.abspath("deploy/certificates.sh")
HEADER = struct.Struct("<IBBBBHHIQ")
HELLO, REQUEST, ANSWER = 1, 2, 3
OK, UNIMPLEMENTED, UNAUTHENTICATED = 0, 12, 16


def write(cluster, name, text):
    """Replaces the file at once, and returns its name."""
    pathlib.Path(cluster.folder, "next").write_text(text)
    os.rename(f"{cluster.folder}/next", f"{cluster.folder}/{name}")
    return name


def read(cluster, name):
    return pathlib.Path(cluster.folder, name).read_text()


def run(cluster, *words, typed=""):
    """The exit status, and all that it prints."""
    done = subprocess.run(words, cwd=cluster.folder, input=typed, text=True, timeout=2 * TIMEOUT_S,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return done.returncode, done.stdout


def certificates(cluster, *options, folder="tls", hosts="localhost,127.0.0.1"):
    """Makes or renews those of a server and of a client. Returns the server's flags."""
    status, said = run(cluster, SCRIPT, *options, folder, f"server={hosts}", "client=client")
    assert status == 0, said
    return ["--tls-cert", f"{folder}/server.pem", "--tls-key", f"{folder}/server.key", "--tls-ca", f"{folder}/ca.pem"]


def tls_of(cluster, own=None):
    context = ssl.create_default_context(cafile=f"{cluster.folder}/tls/ca.pem")
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    if own:
        context.load_cert_chain(f"{cluster.folder}/{own}.pem", f"{cluster.folder}/{own}.key")
    return context


def frame(text):
    return struct.pack(">H", len(text)) + text


def rpc_frame(kind, body, method=0, number=0):
    return HEADER.pack(len(body), 1, kind, 0, 0, method, 0, 0xffffffff, number) + body


def rpc_body(stream, wanted):
    """The code and the body of the next frame of that kind."""
    while True:
        length, _, kind, _, code, _, skip, _, _ = HEADER.unpack(stream.read(HEADER.size))
        body = stream.read(length)[skip:]
        if kind == wanted:
            return code, body


class Server:
    """One server with all ports. `words` replaces its command."""

    def __init__(self, cluster, *flags, words=None, log="log", **how):
        self.cluster, self.log_name, self.tls = cluster, log, None
        words = words or server(cluster, "--resp", "0", "--memcache", "0", "--http", "0", log=log)
        with open(f"{cluster.folder}/{log}.err", "w") as errors:
            self.process = start(cluster, [*words, *flags], stderr=errors, **how)
        self.ready = self.process.stdout.readline().decode()
        assert self.ready.startswith("ready"), read(cluster, f"{log}.err")
        self.ports = {name: int(port) for name, port in re.findall(r"(\w+)=\S+:(\d+)", self.ready)}

    def connect(self, port, **more):
        plain = socket.create_connection(("127.0.0.1", self.ports[port]), TIMEOUT_S)
        return self.tls.wrap_socket(plain, server_hostname="127.0.0.1", **more) if self.tls else plain

    def tell(self, port, request):
        """In plain: all that comes back until the server closes."""
        with self.connect(port) as client, contextlib.suppress(ConnectionError):
            client.sendall(request)
            client.shutdown(socket.SHUT_WR)
            return client.makefile("rb").read()
        return b""

    def ask(self, port, *lines):
        with self.connect(port) as client, client.makefile() as answers:
            client.sendall("".join(line + "\r\n" for line in lines).encode())
            return [answers.readline().strip() for _ in lines]

    def call(self, method, body=b"", password="", secret=""):
        """The code and the body of its answer."""
        with self.connect("rpc") as client, client.makefile("rb") as stream:
            client.sendall(rpc_frame(HELLO, bytes(5)))
            hello = rpc_body(stream, HELLO)[1]
            at = [i for i, byte in enumerate(hello) if byte < 128][1] + 1  # after two numbers
            nonce = hello[at + 1:at + 1 + hello[at]]
            proof = b"\x20" + hmac.digest(secret.encode(), nonce, "sha256") if secret else b"\0"
            feature = b"\2\x20" + hmac.digest(b"password " + password.encode(), nonce, "sha256")
            features = b"\1" + bytes([len(feature)]) + feature if password else b"\0"
            client.sendall(rpc_frame(HELLO, bytes(3) + proof + features) + rpc_frame(REQUEST, body, method, 1))
            return rpc_body(stream, ANSWER)

    def metric(self, name):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://127.0.0.1:{self.ports['http']}/metrics", timeout=TIMEOUT_S) as page:
            return float(re.search(rf"(?m)^quintet_{name} (\S+)", page.read().decode())[1])

    def log(self):
        return read(self.cluster, self.log_name)

    def warns(self, pattern):
        """Waits until the log and standard error have it."""
        for name in self.log_name, f"{self.log_name}.err":
            eventually(lambda: re.search(pattern, read(self.cluster, name)))

    def reload(self):
        """Whether it succeeded."""
        def outcomes():
            return re.findall(r"event=(reloaded|reload_failed)", self.log())
        before = len(outcomes())
        self.process.send_signal(signal.SIGHUP)
        eventually(lambda: len(outcomes()) > before)
        return outcomes()[-1] == "reloaded"

    def client(self, program, *flags, typed="PUT k v\nGET k\n"):
        port = self.ports[program.removesuffix("_client")]
        return run(self.cluster, f"{BIN}/{program}", f"127.0.0.1:{port}", "--no-demo", "--log", "client.log",
                   "--timeout", f"{TIMEOUT_S}s", *flags, typed=typed)

    def stop(self):
        self.process.terminate()
        assert self.process.wait(TIMEOUT_S) == 0
