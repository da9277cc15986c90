"""Phase 2's programs: one store over RPC, TCP and UDP, the client's arguments, both logs, signals, pages."""
import random
import re
import shlex
import subprocess

import pytest

from harness.load import check
from harness.logs import Log
from harness.needs import needs
from harness.server import server_words, start_server

PROMPT = "Enter command (PUT key value / GET key / DELETE key / EXIT): "
# The C library refuses a name with an empty label, and asks no name server.
NO_HOST, NO_OTHER_HOST = "no..such.invalid:1", "no..other.invalid:1"


@pytest.fixture(params=["--threads 1", "--threads 2", "--threads 2 --handlers pool"])
def server(box, request):
    return start_server(box, 2, *request.param.split(), http=0)


@pytest.fixture(scope="module")
def rpc_only(module_box):
    return start_server(module_box, 2, tcp="off", udp="off", http=0)


def client(box, servers, *words, **how):
    return box.run(box.program("rpc_client"), servers, *words, "--log", "client.log", **how)


def list_methods(box, servers, **how):
    return box.run(box.program("rpc_client"), servers, "--list", **how)


def typed_by(name):
    """One of several clients changes three keys. No value is put twice."""
    draw = random.Random(name)
    forms = ["PUT {key} {new}"] * 2 + ["GET {key}"] * 2 + ["CAS {key} {old} {new}", "DELETE {key}"]
    return "".join(draw.choice(forms).format(key=f"k{draw.randrange(3)}", old=f"{name}.{i - 1}", new=f"{name}.{i}")
                   + "\n" for i in range(40)) + "EXIT\n"


def test_rpc_tcp_and_udp_share_one_store_and_logs_and_pages_count_the_calls(box, server):
    rpc = server.addresses["rpc"]
    client(box, rpc)
    log = Log(box / "client.log")
    assert [log.count(f"event=request .* verb={verb}") for verb in ("put", "get", "delete")] == [10, 5, 5]
    op = re.escape(re.search(r"op=\S*", log.text)[0])
    server.log.shows(f"event=request {op} .* transport=rpc method=kv.put verb=put")
    server.log.shows(f"event=answer {op} .* result=ok us=[0-9]")

    assert server.tell("@here.1 PUT shared by tcp") == ["@here.1 OK"]
    piped = client(box, rpc, "--no-demo", input="GET shared\nPUT shared by rpc\nCAS shared x y\nEXIT\n")
    assert "GET shared -> VALUE by tcp " in piped.out
    assert server.tell("GET shared") == ["VALUE by rpc"]
    by_udp = box.run(box.program("udp_client"), server.host("udp"), server.ports["udp"], "--no-demo",
                     "--log", "udp.log", input="GET shared\n")
    assert "GET shared -> VALUE by rpc" in by_udp.out

    assert [line.split()[1] for line in list_methods(box, rpc).text.splitlines()[1:]] == [
        "server.health", "server.methods", "kv.get", "kv.put", "kv.delete", "kv.cas", "kv.batch", "kv.scan", "kv.watch"]
    metrics = server.page("/metrics").body.splitlines()
    assert 'quintet_rpc_calls_total{method="kv.put",code="ok"} 11' in metrics
    assert 'quintet_rpc_latency_seconds_count{method="kv.put"} 11' in metrics
    assert re.search('"rpc_calls_total": {.*"kv.put.ok": 11', server.page("/status").body)


def test_what_sixteen_clients_logged_is_linearizable_and_a_forged_log_is_not(box, server):
    logs = {f"c{number}": box / f"c{number}.log" for number in range(1, 17)}
    clients = {name: box.start(box.program("rpc_client"), server.addresses["rpc"], "--name", name, "--no-demo",
                               "--log", log, stdin=subprocess.PIPE) for name, log in logs.items()}
    for name, process in clients.items():
        process.type(typed_by(name))
    for process in clients.values():
        process.finish()
    assert server.stop() == 0, "after all these calls, SIGTERM drains and exits 0"
    check(box, *logs.values())
    for log in logs.values():
        log.write_text(re.sub("(event=answer .* value=).*", r"\1never-put", log.read_text()))
        if "never-put" in log.read_text():
            break
    check(box, *logs.values(), status=1)


@pytest.mark.parametrize("flags", ["--threads 1", "--threads 2", "--threads 2 --handlers pool"])
def test_a_client_tells_whether_its_server_runs(box, flags):
    rpc = box.free_address()
    server = start_server(box, 2, *flags.split(), rpc=rpc)
    client(box, rpc, "--ping")
    assert server.stop() == 0
    client(box, rpc, "--ping", "--timeout", "50ms", status=1)
    demo = client(box, rpc, "--timeout", "20ms", status=1)
    assert sum(" -> " in line for line in demo.lines) == 1, "without a server the demo stops"


def test_a_terminal_sees_the_promised_prompt(box, rpc_only):
    needs("script")
    command = shlex.join([str(box.program("rpc_client")), rpc_only.addresses["rpc"], "--no-demo", "--log", "log"])
    shown = box.run("script", "-qec", command, "/dev/null", input="GET nothing\nEXIT\n").out
    assert PROMPT in shown and "GET nothing -> NOT_FOUND" in shown


def test_the_next_server_is_asked_if_the_first_is_down_or_has_no_address(box, rpc_only):
    for first in box.free_address(), NO_HOST:
        client(box, f"{first},{rpc_only.addresses['rpc']}", "--ping")


def test_a_list_without_any_address_is_one_line_and_exit_1(box):
    assert "cannot resolve" in list_methods(box, f"{NO_HOST},{NO_OTHER_HOST}", status=1).complaint()


def test_a_port_of_another_protocol_is_one_line_that_says_why(box, rpc_only):
    assert re.search("hello|last failure", list_methods(box, rpc_only.addresses["http"], status=1).complaint())


def test_a_wrong_flag_is_one_line_and_exit_2(box, rpc_only):
    client(box, rpc_only.addresses["rpc"], "--name", "no name", status=2).complaint()


def test_a_taken_port_is_one_line_and_exit_1(box, rpc_only):
    box.run(*server_words(box, 2, tcp="off", udp="off", rpc=rpc_only.ports["rpc"]), status=1).complaint()


def test_a_server_for_other_machines_wants_tls_or_insecure(box):
    refused = box.run(*server_words(box, 2, tcp="off", udp="off", rpc="0.0.0.0:0"), status=1)
    assert re.search("--tls-cert.*--insecure", refused.complaint())


def test_a_client_of_another_machine_wants_tls_or_insecure(box):
    """In a network of its own, from which nothing could leave."""
    needs("unshare")
    private = ["unshare", "--map-root-user", "--net"]
    if box.run(*private, "true", status=None).status != 0:
        pytest.skip("this machine allows no private network")
    refused = box.run(*private, box.program("rpc_client"), "198.51.100.1:7111", "--log", "client.log", status=1)
    assert re.search("--tls-cert.*--insecure", refused.complaint())


def test_a_certificate_without_its_key_is_exit_2(box):
    box.run(*server_words(box, 2, tls_cert="none"), status=2)
