"""A node inside another program, tests/quintet/node_user_main.cc: globals, chdir(), fork(), locales and libraries."""
import pathlib
import re
import subprocess

import pytest

from harness import resp
from harness.certificates import make_certificate
from harness.clients import connect
from harness.needs import lacks
from harness.programs import flag_words
from harness.waiting import eventually


def start(box, steps, env=None, **flags):
    env = {"NODE_FLAGS": " ".join(map(str, flag_words(sync="never", **flags))), "MALLOC_PERTURB_": "165", **(env or {})}
    return box.start(box.program("node_user"), *steps.split(), env=env, stdin=subprocess.PIPE)


def await_line(user, line):
    eventually(lambda: f"{line}\n" in user.out.text or not user.is_running)
    assert user.is_running, user.err.text


def go_on(user):
    user.type("\n")
    user.finish()


def credentials(box):
    """A context for clients, and flags with relative paths."""
    certificate = make_certificate(box)
    box.write("password", "a password of some length")
    box.write("secret", "a secret of quite some length, too")
    flags = {flag: path.name for flag, path in certificate.flags.items()}
    return certificate.context(), {**flags, "password_file": "password", "cluster_secret": "secret"}


def all_ports(box):
    flags = {name: box.free_port() for name in ("tcp", "resp", "memcache", "http")}
    return {**flags, "udp": flags["tcp"]}


def test_a_global_node_serves_while_the_program_exits(box):
    port = box.free_port()
    context, flags = credentials(box)
    user = start(box, "openssl open put wait wait_in_exit", resp=port, **flags)
    for count, moment in enumerate(["waiting", "exiting"], 1):
        await_line(user, moment)
        client = resp.Client(connect(port, tls=context))
        assert client.call("AUTH", "a password of some length") == "OK"
        assert client.call("HINCRBY", "hits", "home", 1) == count
        assert client.call("EVAL", f"return redis.call('APPEND', 'trail', {count})", 0) == count
        client.close()
        user.type("\n")
    user.finish()


def test_a_node_opens_before_main_and_has_no_port_then_either(box):
    start(box, "put", env={"NODE_OPENS_EARLY": "1"}, log="node.log").finish()
    assert not re.search(r"event=ready.*:\d", (box / "node.log").read_text())


def test_relative_paths_keep_their_meaning(box):
    (box / "elsewhere").mkdir()
    start(box, "open chdir fill_segments reload", log="node.log", **credentials(box)[1]).finish()
    assert list((box / "elsewhere").iterdir()) == []
    assert "event=stopped" in (box / "node.log").read_text()


def test_a_worker_keeps_neither_folder_nor_ports_nor_clients_of_a_closed_node(box):
    ports = all_ports(box)
    user = start(box, "open wait worker close open put", drain_timeout="50ms", **ports)
    await_line(user, "waiting")
    client = box.keep(resp.Client(connect(ports["resp"])))
    assert client.call("PING") == "PONG"
    go_on(user)
    assert client.input.read() == b""


def test_a_program_starts_again_while_the_worker_of_its_last_run_lives(box):
    ports = all_ports(box)
    user = start(box, "open worker wait", **ports)
    await_line(user, "waiting")
    user.kill()
    start(box, "open put", **ports).finish()


def test_a_child_is_refused_and_leaves_its_parents_node_alone(box):
    port = box.free_port()
    user = start(box, "open put child wait put", resp=port)
    await_line(user, "waiting")
    assert "belongs to the parent process" in user.out.text
    assert "in use" in start(box, "open").finish(status=1).err
    client = resp.Client(connect(port))
    assert client.call("GET", "key") == "value"
    client.close()
    go_on(user)


def test_the_program_keeps_its_log_of_libevent(box):
    assert "libevent: event_assign" in start(box, "hear_libevent open annoy_libevent").finish().out


def test_a_node_does_not_take_the_numbers_of_closed_outputs(box):
    start(box, "close_outputs open print_in_vain put").finish()


def test_a_warning_that_nobody_reads_does_not_end_the_program(box):
    assert "refused" in start(box, "open throw_in_refusal").finish().err
    start(box, "open break_standard_error throw_in_refusal").finish()


def test_a_node_changes_no_handler_of_a_signal_and_no_limit(box):
    def state_after(steps):
        user = start(box, steps)
        await_line(user, "waiting")
        folder = pathlib.Path(f"/proc/{user.pid}")
        masks = re.findall(r"Sig(?:Blk|Ign|Cgt):\s*(\w+)", (folder / "status").read_text())
        return [int(mask, 16) % 2**31 for mask in masks], (folder / "limits").read_text()  # 32 and 33 are glibc's

    assert state_after("open put wait") == state_after("wait")


@pytest.mark.ci
@pytest.mark.parametrize("language, charset", [("fr_FR", "UTF-8"), ("tr_TR", "ISO-8859-9")])
def test_answers_do_not_depend_on_the_locale(box, language, charset):
    if not pathlib.Path("/usr/share/i18n/locales", language).exists():
        pytest.skip(f"{language} is missing (package locales)")
    box.run("localedef", "-i", language, "-f", charset, box / language)
    port = box.free_port()
    user = start(box, "locale open put wait", env={"LOCPATH": str(box.folder), "LC_ALL": language}, resp=port)
    await_line(user, "waiting")
    client = box.keep(resp.Client(connect(port)))
    assert [client.call("INCRBYFLOAT", "price", "1.25") for _ in range(2)] == ["1.25", "2.5"]
    assert client.call("ZINCRBY", "scores", "0.5", "a") == "0.5"
    script = "return {tostring(1.5), tonumber('2.5') * 2, tostring('B' < 'a'), string.upper('i')}"
    assert client.call("EVAL", script, 0) == ["1.5", 5, "true", "I"]
    assert "used_memory_rss:" in client.call("INFO", "memory")
    assert "CLIENT ID" in client.call("CLIENT", "HELP")
    if client.call("EVAL", "return type(rawget(_G, 'cjson'))", 0) == "nil":
        lacks("Lua's cjson", "lua-cjson-dev lua-bitop-dev")
    assert client.call("EVAL", "return cjson.encode({0.5})", 0) == "[0.5]"
