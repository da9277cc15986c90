"""Each security setting takes effect, or the start is refused with its cause (docs/operations/security.md).

One rule holds in every cell: a password or a certificate guards every port that serves keys. Only --insecure lets
--tls-ports leave one out. The rows are all that listens or connects. harness/security_cells.py has the columns.
"""
import contextlib
import dataclasses
import functools
import http.client
import os
import pathlib
import re
import select
import shutil
import socket
import ssl
import struct

import pytest

from harness import rpc
from harness.clients import Endpoints, connect
from harness.credentials import certificates, client_context
from harness.etcd import Etcd
from harness.logs import Log
from harness.needs import needs
from harness.programs import flag_words
from harness.security_cells import PASSWORD, SECRET, cells_of, write_files
from harness.server import server_words, start_server
from harness.terminal import client_words
from harness.waiting import TIMEOUT_S, eventually

pytestmark = [pytest.mark.ci, pytest.mark.busy]

KEY, VALUE = "cookie", "treasure"
RPC_MEMBERS, RPC_GET = 11, 16
TLS_HANDSHAKE = b"\x16\x03"
ALL_PORTS = "tcp,resp,memcache,http"
SERVER_TLS = {"tls_cert": "tls/server.pem", "tls_key": "tls/server.key", "tls_ca": "tls/ca.pem"}
PASSWORD_AND_SECRET = {"password": {"password_file": "password"}, "secret": {"cluster_secret": "secret"}}


@pytest.fixture(scope="module")
def files(module_box):
    """Our certificates are in tls/, and those of another authority in theirs/."""
    certificates(module_box)
    certificates(module_box, folder="theirs")
    write_files(module_box)
    return module_box


@pytest.fixture
def box(box, files):
    shutil.copytree(files.folder, box.folder, dirs_exist_ok=True)
    return box


@dataclasses.dataclass
class Row:
    """`words(box, flags)` is its command. `columns` names the settings that it has; None is all."""
    name: str
    words: callable
    columns: set = None
    is_deep: bool = False
    has_peers: bool = False


def table(rows, cells):
    return pytest.mark.parametrize("row, cell", [
        pytest.param(row, cell, id=f"{row.name}-{cell}", marks=[pytest.mark.deep] if row.is_deep else [])
        for row in rows for cell in cells if row.columns is None or row.columns >= set(cell.settings)])


def check_refusal(process, cause):
    said = process.finish(status=None)
    assert said.status in (1, 2) and re.search(cause, said.text), said


# --- all that listens ---

LISTENER_COLUMNS = {"tls": SERVER_TLS, "optional": {"tls_client_certs": "optional"}, "name": {"tls_name": "localhost"},
                    "resp_port": {"tls_ports": "resp"}, "all_ports": {"tls_ports": ALL_PORTS},
                    "insecure": {"insecure": True}, **PASSWORD_AND_SECRET}
LISTENER_CELLS = cells_of(LISTENER_COLUMNS, [
    ("tls", "optional", "password"), ("tls", "password", "secret"), ("tls", "all_ports", "password"),
    ("tls", "resp_port", "password"), ("tls", "resp_port", "insecure"), ("tls", "resp_port", "insecure", "password"),
    ("tls", "all_ports", "optional", "password", "secret")])
WITHOUT_SECRET = LISTENER_COLUMNS.keys() - {"secret"}


def with_ports(flags):
    """With a credential, UDP has its default."""
    udp = None if flags.keys() & {"password_file", "tls_cert"} else 0
    return {"tcp": 0, "udp": udp, "resp": 0, "memcache": 0, "http": 0, **flags}


def server_row(phase, is_deep):
    return Row(f"phase{phase}", lambda box, flags: server_words(box, phase, **with_ports(flags)),
               WITHOUT_SECRET if phase <= 2 else None, is_deep)


def gateway_words(box, flags):
    return [box.program("quintet"), "gateway", *flag_words(rpc=0, log="server.log", **with_ports(flags))]


def cluster_words(box, flags):
    flags = flag_words(phase=5, replicas=2, dir=".", base_port=0, sync="never", ready_within="2s", **flags)
    return [box.program("quintet"), "cluster", *flags]


def node_words(box, flags):
    flags = {flag: "yes" if value is True else value for flag, value in flags.items()}
    flags = flag_words(tcp=box.free_address(), rpc=box.free_address(), data="data", log="server.log", **flags)
    return [box.program("library_user"), "node", *flags]


def rpc_server_row(by_option):
    return Row(f"RpcServer_with_{by_option.replace(',', '_and_')}_by_option", lambda box, flags: [
        box.program("library_user"), "rpc_server", *flag_words(by_option=by_option, value=VALUE, **flags)],
        {"tls", "optional", "name", "password", "secret"})


LISTENERS = [*(server_row(phase, is_deep=phase in (2, 3, 4)) for phase in range(1, 6)),
             Row("phase1_with_only_tcp", lambda box, flags: server_words(box, 1, udp="off", **flags),
                 {"tls", "password", "resp_port", "insecure"}),
             Row("phase1_with_a_port", lambda box, flags: server_words(box, 1, 0, tcp=None, udp=None, **flags),
                 {"tls", "password", "resp_port", "insecure"}),
             Row("gateway", gateway_words, WITHOUT_SECRET, is_deep=True),
             Row("cluster", cluster_words, is_deep=True, has_peers=True),
             Row("Node", node_words),
             *map(rpc_server_row, ["nothing", "tls", "secret", "tls,secret"])]


def has_credential(cell):
    return "tls" in cell or "password" in cell


def why_listener_refuses(row, cell):
    """A pattern for the cause, or None if it must start."""
    if "name" in cell and row.name in ("phase1", "phase2", "gateway"):
        return "this server calls none"
    if "tls" not in cell and {"optional", "name", "resp_port", "all_ports"} & set(cell.settings):
        return "TLS needs"
    if "resp_port" in cell and "insecure" not in cell:
        return "leaves out tcp"
    if "optional" in cell and "password" not in cell and not row.name.startswith("RpcServer"):
        return "give --password-file"  # a program's own service may be public
    if "optional" in cell and "secret" not in cell and row.has_peers:
        return "--cluster-secret"
    return cell.bad_file or None


def credentials_for(port, cell):
    """What security.md lets this port ask for. `operator` is the RPC port, with a method that needs the secret."""
    tls_ports = ["rpc", "operator", *cell.flags.get("tls_ports", "tcp,resp,memcache").split(",")]
    has_tls = "tls" in cell and port in tls_ports
    has_password = "password" in cell and port != "http"
    return {"tls": has_tls, "certificate": "tls/client" if has_tls and "optional" not in cell else None,
            "password": PASSWORD if has_password else "",
            "secret": SECRET if port == "operator" and "secret" in cell else ""}


def strangers(right):
    """Peers that lack one of these credentials, or have a wrong one."""
    changes = [{"tls": False}, {"certificate": "theirs/client"}] if right["tls"] else []
    changes += [{"certificate": None}] if right["certificate"] else []
    if word := "secret" if right["secret"] else "password" if right["password"] else None:  # the secret alone will do
        changes += [{word: ""}, {word: "guess"}]
    return [{**right, **change} for change in changes]


def log_in(talk, port, password):
    if password and port == "memcache":
        talk.ask(f"set auth 0 0 {len(password) + 2}", f"a {password}")
    elif password:
        talk.ask(f"AUTH {password}")


def gets_data(box, server, port, tls, certificate, password, secret):
    context = client_context(box, own=certificate) if tls else None
    with contextlib.suppress(ConnectionError, ssl.SSLError, struct.error, http.client.BadStatusLine):  # it has closed
        if port == "http":
            return server.page("/metrics", tls=context).status == 200
        if port == "operator":
            return rpc.call(server, RPC_MEMBERS, password=password, secret=secret, tls=context).code == rpc.OK
        if port == "rpc":
            request = bytes([len(KEY)]) + KEY.encode()
            return VALUE.encode() in rpc.call(server, RPC_GET, request, password=password, tls=context).body
        with server.talk(port, tls=context) as talk:
            log_in(talk, port, password)
            return talk.ask(f"{'get' if port == 'memcache' else 'GET'} {KEY}").startswith(("VALUE", f"${len(VALUE)}"))
    return False


def store_value(box, server, tls, certificate, password, secret):
    def put():
        with server.talk(tls=client_context(box, own=certificate) if tls else None) as talk:
            log_in(talk, "tcp", password)
            return talk.ask(f"PUT {KEY} {VALUE}")

    eventually(put, "OK".__eq__)


def udp_ports_of(pid):
    own = set()
    for descriptor in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):  # a connection has just ended
            own.add(os.readlink(descriptor))
    sockets = [line.split() for line in pathlib.Path("/proc/net/udp").read_text().splitlines()[1:]]
    return {int(words[1].partition(":")[2], 16) for words in sockets if f"socket:[{words[9]}]" in own}


def check_datagrams(server, pid, cell):
    """A datagram has no credentials. So a server with one has no UDP socket, and any other answers at each."""
    ports = udp_ports_of(pid)
    assert not (ports and has_credential(cell))
    for port in ports:
        assert port == server.ports.get("udp")
        with connect(port, udp=True) as link:
            link.send(f"@a.1 GET {KEY}\n".encode())
            assert VALUE.encode() in link.recv(2000), port


def check_log(box, log, cell):
    """No file that others can read has the key."""
    log.shows(f"key={KEY}")
    if not has_credential(cell):
        assert log.path.stat().st_mode & 0o777 == 0o644
        return
    for path in box.root.rglob("*"):
        with contextlib.suppress(FileNotFoundError):  # a replica renames files
            is_exposed = path.is_file() and path.stat().st_mode & 0o007 and KEY.encode() in path.read_bytes()
            assert not is_exposed, f"others can read the key in {path.name}"


@pytest.fixture(scope="module")
def etcd(module_box):
    needs("etcd")
    return Etcd(module_box)


@table(LISTENERS, LISTENER_CELLS)
def test_a_listener_gives_data_only_for_the_credentials_or_refuses_to_start(request, box, row, cell):
    upstream = {"etcd": request.getfixturevalue("etcd").addresses} if row.name == "gateway" else {}
    process = box.start(*row.words(box, {**cell.flags, **upstream}), umask=0o022)
    eventually(lambda: re.search("(?m)^ready.*\n", process.out.text) or not process.is_running)
    if cause := why_listener_refuses(row, cell):
        assert "ready" not in process.out.text, "it has started"
        return check_refusal(process, cause)
    assert process.is_running, process.err.text
    first_line = process.out.lines[0]
    server = Endpoints(first_line)
    if "tcp" in server.ports:
        store_value(box, server, **credentials_for("tcp", cell))
    has_operator = row.columns is None or "secret" in row.columns
    for port in [*(server.ports.keys() - {"udp"}), *["operator"] * has_operator]:
        right = credentials_for(port, cell)
        for stranger in strangers(right):
            assert not gets_data(box, server, port, **stranger), f"{port} serves {stranger}"
        assert gets_data(box, server, port, **right), f"{port} does not serve {right}"
    if "tcp" in server.ports:
        is_cluster = row.name == "cluster"
        check_datagrams(server, first_line.partition("pid=")[2] if is_cluster else process.pid, cell)
        check_log(box, Log(box / ("logs/server-1.log" if is_cluster else "server.log")), cell)


@pytest.mark.parametrize("setting", ["tls", "password"])
def test_a_local_cluster_of_etcd_refuses_a_credential(box, setting):
    flags = flag_words(engine="etcd", dir="etcd", base_port=0, **LISTENER_COLUMNS[setting])
    assert "etcd's own ports" in box.run(box.program("quintet"), "cluster", *flags, status=2).complaint()
    assert not (box / "etcd").exists()


# --- all that connects ---

CLIENT_TLS = {"tls_cert": "tls/client.pem", "tls_key": "tls/client.key", "tls_ca": "tls/ca.pem"}
CONNECTOR_COLUMNS = {"tls": CLIENT_TLS, "authority": {"tls_ca": "tls/ca.pem"}, "name": {"tls_name": "localhost"},
                     "certificate": {"tls_cert": "tls/client.pem", "tls_key": "tls/client.key"}, **PASSWORD_AND_SECRET}
CONNECTOR_CELLS = cells_of(CONNECTOR_COLUMNS, [("tls", "name", "password", "secret")])
CLIENT_COLUMNS = CONNECTOR_COLUMNS.keys() - {"secret"}


@dataclasses.dataclass
class Connector(Row):
    """`words(box, address, flags)` calls that address, which is a `port` of a server."""
    port: str = "rpc"


def console_row(protocol):
    return Connector(f"{protocol}_client", lambda box, address, flags: client_words(
        box, protocol, address, "--ping", *flag_words(**flags)), CLIENT_COLUMNS, port=protocol)


def tool_row(subcommand, *words):
    return Connector(subcommand, lambda box, address, flags: [
        box.program("quintet"), subcommand, *flag_words(servers=address, **flags), *words], is_deep=subcommand != "ctl")


def bench_row(scheme, port, *more):
    return Connector("_".join(["bench", scheme, *more[1:]]), lambda box, address, flags: [
        box.program("quintet"), "bench", *flag_words(target=f"{scheme}://{address}", clients=1, keys=1, ops=2, **flags),
        *more], CLIENT_COLUMNS, is_deep=bool(more) or scheme != "line", port=port)


def copy_row(side):
    def words(box, address, flags):
        urls = [f"{'rediss' if 'tls_ca' in flags else 'redis'}://{address}",
                "redis://" + start_server(box, 1, udp="off", resp=0).addresses["resp"]]
        return [box.program("quintet"), "copy", *(urls if side == "from" else reversed(urls)),
                *flag_words(**{f"{side}_{flag}": value for flag, value in flags.items()})]

    return Connector(f"copy_{side}", words, CLIENT_COLUMNS, is_deep=side == "to", port="resp")


def peer_words(box, address, flags):
    own = box.free_address()
    return server_words(box, 5, udp="off", rpc=own, peers=f"1={own},2={address}", join=True, **flags)


def etcd_client_words(box, address, flags):
    needs("etcd")  # it comes with the gateway
    return gateway_words(box, {"etcd": address, **{flag.replace("tls", "etcd"): path for flag, path in flags.items()}})


CLIENTS = [console_row("tcp"), console_row("rpc"),
           Connector("RpcClient", lambda box, address, flags: [
               box.program("library_user"), "rpc_client", *flag_words(server=address, key=KEY, **flags)]),
           tool_row("ctl", "status"), tool_row("backup", "saved"), tool_row("watch", KEY, "--load", "--count", 1),
           tool_row("lock", "lock", "--", "true"), copy_row("from"), copy_row("to"),
           bench_row("line", "tcp"), bench_row("rpc", "rpc"), bench_row("resp", "resp"),
           bench_row("memcache", "memcache"), bench_row("line", "tcp", "--history", "history"),
           bench_row("rpc", "rpc", "--history", "history")]
CONNECTORS = [*CLIENTS, Connector("replica", peer_words, has_peers=True),
              Connector("gateway", etcd_client_words, {"tls", "authority", "certificate"}, is_deep=True)]


def why_connector_refuses(row, cell):
    """A pattern for the cause, or None if it must connect."""
    has_tls_flag = any(flag.startswith("tls") for flag in cell.flags)
    if has_tls_flag and ("tls_ca" not in cell.flags or (row.has_peers and "tls_cert" not in cell.flags)):
        return "TLS needs|needs rediss://|and --etcd-ca"
    return cell.bad_file or None


def listen(box):
    listener = box.keep(socket.create_server(("127.0.0.1", 0)))
    listener.settimeout(TIMEOUT_S)
    return listener, f"127.0.0.1:{listener.getsockname()[1]}"


def trusts(box, listener, certificate):
    """Whether the next caller sends a byte to a server with this certificate. It must not begin in plain text."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(box / f"{certificate}.pem", box / f"{certificate}.key")
    context.set_alpn_protocols(["h2"])  # for gRPC
    with listener.accept()[0] as link:
        link.settimeout(TIMEOUT_S)
        assert link.recv(2, socket.MSG_PEEK) == TLS_HANDSHAKE
        with contextlib.suppress(ConnectionError, ssl.SSLError), context.wrap_socket(link, server_side=True) as tls:
            return bool(tls.recv(1))
    return False


def is_called(listener):
    return bool(select.select([listener], [], [], 0)[0])


@table(CONNECTORS, [cell for cell in CONNECTOR_CELLS if cell.bad_file or set(cell.settings) - {"password", "secret"}])
def test_a_connector_with_tls_trusts_no_impostor_or_refuses_to_start(box, row, cell):
    """One impostor has another authority, and one another name."""
    checks_name = "name" in cell or not row.has_peers  # a replica's certificate need not name its address
    for certificate, is_trusted in {"theirs/server": False, "tls/client": not checks_name, "tls/server": True}.items():
        listener, address = listen(box)
        process = box.start(*row.words(box, address, cell.flags))
        eventually(lambda: is_called(listener) or not process.is_running)
        if cause := why_connector_refuses(row, cell):
            assert not is_called(listener), "it has connected"
            return check_refusal(process, cause)
        assert is_called(listener), process.err.text
        assert trusts(box, listener, certificate) == is_trusted, certificate
        process.kill()
        shutil.rmtree(box / "data", ignore_errors=True)  # a replica's next start has other addresses


@pytest.fixture(scope="module")
def server_with(module_box, files):
    """Returns a replica that has these flags and the value. Tests share it."""
    @functools.cache
    def server_with(**flags):
        box = module_box.another()
        shutil.copytree(files.folder, box.folder, dirs_exist_ok=True)
        server = start_server(box, 5, udp="off", resp=0, memcache=0, **flags)
        store_value(box, server, "tls_ca" in flags, "tls/client", PASSWORD if "password_file" in flags else "", "")
        return server

    return server_with


def server_flags_for(cell):
    """Those of a server that asks for all credentials of the client, and for no others. None if there is none."""
    flags = {flag: cell.flags[flag] for flag in ("password_file", "cluster_secret") if flag in cell.flags}
    if "tls_ca" in cell.flags:
        certs = "required" if "tls_cert" in cell.flags else "optional"
        flags.update(SERVER_TLS, tls_client_certs=certs)
    return None if flags.get("tls_client_certs") == "optional" and "password" not in cell else flags


@table(CLIENTS, [cell for cell in CONNECTOR_CELLS
                 if not why_connector_refuses(CLIENTS[0], cell) and server_flags_for(cell)])
def test_a_client_gets_in_where_its_credentials_are_needed(box, server_with, row, cell):
    box.run(*row.words(box, server_with(**server_flags_for(cell)).addresses[row.port], cell.flags))


@pytest.fixture(scope="module")
def far_server(module_box, files):
    """A replica beyond loopback, in a network of its own. `enter` has the words that start a command there."""
    needs("unshare", "nsenter", "ip")
    box, host = module_box.another(), "192.0.2.1"
    set_up = f'ip link set lo up && ip address add {host}/32 dev lo && exec "$@"'
    network = ["unshare", "--map-root-user", "--net", "sh", "-c", set_up, "sh"]
    if box.run(*network, "true", status=None).status != 0:
        pytest.skip("this machine allows no private network")
    server = start_server(box, 5, wrapper=network, udp="off", password_file=files / "password", insecure=True,
                          **dict.fromkeys(["tcp", "rpc", "resp", "memcache"], f"{host}:0"))
    server.enter = ["nsenter", "--target", server.pid, "--user", "--net", "--preserve-credentials"]
    return server


# RpcClient sends only a proof of the password. copy_test.py has this case for `quintet copy`.
@pytest.mark.parametrize("row", [row for row in CLIENTS if not re.match("RpcClient|copy", row.name)],
                         ids=lambda row: row.name)
def test_a_program_gives_no_password_to_another_machine_without_tls(box, far_server, row):
    words = row.words(box, far_server.addresses[row.port], {"password_file": "password"})
    assert "--insecure" in box.run(*far_server.enter, *words, status=1).text


@pytest.mark.parametrize("flag, path", [("--tls-ca", "tls/ca.pem"), ("--password-file", "password")])
def test_a_program_refuses_a_setting_that_it_has_no_use_for(box, flag, path):
    quintet, address = box.program("quintet"), box.free_address()
    benches = [[quintet, "bench", "--target", f"{scheme}://{address}"] for scheme in ("udp", "memcache-udp", "echo")]
    for words in [client_words(box, "udp", address), [quintet, "ctl", "status"], *benches,
                  [quintet, "backup", "--data", "data", "saved"], [quintet, "restore", "saved", "--data", "data"]]:
        complaint = box.run(*words, flag, path, status=2).complaint()
        assert re.search("there is no flag|only for|work only with|need --servers", complaint)
