#!/usr/bin/env python3
"""Plays rude servers against tcp_client, udp_client or rpc_client.

The test types one operation at a time, deals the servers a few misdeeds, and compares what the client prints with
what the servers saw. At the end the servers are polite again, and the client must find them. Then its input ends, or
it gets SIGTERM or SIGINT.
"""
import fcntl
import os
import random
import re
import select
import signal
import subprocess
import sys

sys.dont_write_bytecode = True

import seeds  # noqa: E402
from fake_server import RpcServer, Store, TcpServer, UdpServer  # noqa: E402
from link import HOST, Link, serve_ready, wait_until  # noqa: E402
from seeds import require  # noqa: E402

DOUBTS = 'a client says "unknown" only if a server may have the request'
TRUE = "what a client says for certain is true"
ONCE = "a write is executed at most once"
FINDS = "a client finds a server that came back"
RENEWS = "no client is refused for good"
ENDS = "SIGTERM, SIGINT and the end of its input end a client"
SPEAKS = "a client prints a result for each operation"

CLIENT_TIMEOUT_MS = 60  # the checks also hold if a polite answer takes longer
PIPE_BYTES = 4096
EXPIRED = "UNKNOWN session expired"
SERVERS = {"tcp_client": TcpServer, "udp_client": UdpServer, "rpc_client": RpcServer}
MISDEEDS = ["drop", "silence", "late", "twice", "garbage", "strangers_answer", "unavailable", "unknown",
            "unknown_unexecuted", "expire", "expire", "lose_and_expire", "lose_and_expire", "crash", "restart"]
MISDEEDS_OF_CONNECTIONS = ["close_at_once", "reset_at_once", "reset_unread", "close", "reset", "close_unexecuted",
                           "reset_unexecuted", "half", "half_and_close", "answer_and_close", "restart"]


class Operation:
    def __init__(self, verb, key, value, misdeeds, noise):
        self.verb, self.key, self.value = verb, key, value
        self.misdeeds = misdeeds  # for its next attempts
        self.noise = noise  # for random bytes
        self.names = []  # the client's, in each copy that a server has read
        self.replies = []  # of the stores, sent or not
        self.executions = 0
        self.may_have_arrived = False  # a server ended a connection without reading it
        self.result = None  # as printed

    def __str__(self):
        return f"{self.verb} {self.key.decode()}"


class Script:
    """The client, its servers, and the operations so far."""

    def __init__(self, run):
        self.run = run
        self.program = run.random.choice(list(SERVERS))
        self.operations = [Operation("PING", b"", b"", [], None)]
        # A datagram that is sent again can't know that the server is another one now.
        self.forgets = self.program != "udp_client" and run.chance(0.5)
        stores = [Store(b"first")]
        if run.chance(0.3):
            stores.append(Store(b"second") if self.forgets or run.chance(0.5) else stores[0])
        self.servers = [SERVERS[self.program](run, self, store) for store in stores]
        run.tell(f"servers: {len(stores)}, stores: {len(set(stores))}; a restart forgets the IDs: {self.forgets}")
        flags = ["--no-demo", "--timeout", f"{CLIENT_TIMEOUT_MS}ms", "--log", "client.log"]
        if self.program == "rpc_client" and run.chance(0.3):
            flags += run.tls_flags()
            for server in self.servers:
                server.use_tls()
        if run.chance(0.8):
            self.start_servers()
        addresses = ",".join(f"{HOST}:{server.address[1]}" for server in self.servers)
        self.process = run.start(run.program(self.program), addresses, *flags, stdin=subprocess.PIPE,
                                 stdout=subprocess.PIPE)
        self.client = self.process.popen  # for its pipes
        self.printed = b""
        self.reads = True

    # --- for the servers ---------------------------------------------------------------------------------------------

    @property
    def operation(self):
        return self.operations[-1]

    def operation_of(self, call):
        """Each key is written once and read once."""
        found = [each for each in self.operations if (each.verb, each.key, each.value) == call[2:5]]
        require(found, TRUE, f"the client sends what nobody typed: {call[2:5]}")
        return found[0]

    def take_misdeed(self, operation, among=None):
        """The next one, if it is among these. By default, if it is one for a call that was read."""
        if not operation.misdeeds:
            return None
        misdeed = operation.misdeeds[0]
        fits = misdeed in among if among else misdeed not in ("close_at_once", "reset_at_once", "reset_unread")
        return operation.misdeeds.pop(0) if fits else None

    # --- the client's output is a party too --------------------------------------------------------------------------

    def fileno(self):
        return self.client.stdout.fileno()

    def events(self):
        return select.POLLIN if self.reads and not self.client.stdout.closed else 0

    def serve(self):
        text = os.read(self.fileno(), 65536)
        self.printed += text
        if not text:
            self.client.stdout.close()

    def parties(self):
        return [self] + [party for server in self.servers for party in server.parties()]

    def wait(self, condition, rule, detail):
        require(wait_until(condition, self.run.timeout_s, self.parties), rule, detail)

    # --- steps -------------------------------------------------------------------------------------------------------

    def start_servers(self):
        for server in self.servers:
            server.start()

    def type_in(self, verb, key, misdeeds=()):
        value = b"value of %s" % key if verb == "PUT" else b""
        self.operations.append(Operation(verb, key, value, list(misdeeds), random.Random(len(self.operations))))
        self.run.tell(f"{self.operation}" + (f"; the servers: {', '.join(misdeeds)}" if misdeeds else ""))
        self.client.stdin.write(b" ".join([verb.encode(), key, value]).rstrip() + b"\n")

    def perform(self, verb, key, misdeeds=()):
        self.type_in(verb, key, misdeeds)
        operation = self.operation
        result = re.compile(rb"  %s %s\b.* -> (.*)  \(.*\)\n" % (verb.encode(), key))
        self.wait(lambda: result.search(self.printed) or self.client.stdout.closed, SPEAKS, f"none for {operation}")
        require(result.search(self.printed), SPEAKS, f"it has ended, with {self.process.status}")
        operation.result = result.search(self.printed)[1].decode(errors="replace")
        operation.misdeeds.clear()
        while serve_ready(self.parties()):
            pass
        self.run.tell(f"  -> {operation.result}   [copies: {len(operation.names)}, executions: {operation.executions}]")
        for server in self.servers:
            server.answer_late()
        return operation

    def stop_reading(self):
        self.run.tell("nobody reads the client's output, and it has more to print than the pipe holds")
        self.reads = False
        fcntl.fcntl(self.client.stdout, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
        self.client.stdin.write(b"HELP\n" * 200)
        self.wait(lambda: select.select([self.client.stdout], [], [], 0)[0], SPEAKS, "it prints no help")

    def disturb(self):
        """Between two operations."""
        server = self.run.random.choice(self.servers)
        deed = self.run.pick(nothing=8, starts=5, stops=2, restarts=2, closes_its_connections=2,
                             resets_its_connections=2)
        if deed != "nothing":
            self.run.tell(f"server {self.servers.index(server) + 1} {deed.replace('_', ' ')}")
        if deed == "starts":
            server.start()
        elif deed in ("stops", "restarts"):
            server.crash(restarts=deed == "restarts")
        elif deed != "nothing":
            server.hang_up(Link.close if deed == "closes_its_connections" else Link.reset)

    def new_key(self):
        return b"k%d" % len(self.operations)


def judge(operation):
    result, detail = operation.result, f"{operation} -> {operation.result}"
    require(operation.executions <= 1, ONCE, f"{detail}; executed {operation.executions} times")
    if result.startswith("UNKNOWN") or ": unknown, " in result:
        require(operation.names or operation.may_have_arrived, DOUBTS, f"{detail}; no server got it")
        may_be_sent_twice = len(operation.names) > 1 or operation.may_have_arrived
        require(may_be_sent_twice or not result.startswith(EXPIRED), RENEWS, f"{detail}; it was sent once")
    elif result.startswith(("not done", "UNAVAILABLE", "ABORTED", "ERROR")):
        require(operation.executions == 0, TRUE, f"{detail}; it was executed")
    elif result.startswith(("OK", "VALUE", "NOT_FOUND")):
        status, _, text = result.partition(" ")
        require((status, text.encode()) in operation.replies, TRUE, f"{detail}; the stores said {operation.replies}")
    else:
        require(operation.verb == "GET", SPEAKS, f"{detail}; is it done?")


def judge_sessions(operations):
    refused = set()
    for operation in operations:
        if operation.verb == "PUT":
            require(not refused & set(operation.names), RENEWS, f"{operation} comes from a session that has expired")
            if operation.result.startswith(EXPIRED):
                refused.add(operation.names[-1])


def play_operations(run, script):
    misdeeds = MISDEEDS + MISDEEDS_OF_CONNECTIONS * (script.program != "udp_client")
    unread = []
    for _ in range(run.random.randint(2, 7)):
        script.disturb()
        dealt = run.random.choices(misdeeds, k=run.random.choice([0, 1, 1, 1, 2, 3]))
        if unread and run.chance(0.35):
            script.perform("GET", unread.pop(), dealt)
        else:
            unread.append(script.perform("PUT", script.new_key(), dealt).key)


def come_back(run, script):
    run.tell("the servers run, and are polite")
    script.start_servers()
    for server in script.servers:
        for link in server.links:
            if link.spoiled:
                link.close()
    script.wait(lambda: script.perform("PUT", script.new_key()).result == "OK", FINDS, "no write succeeds")


def end_client(run, script):
    ending = run.random.choice([None, signal.SIGTERM, signal.SIGINT])
    if ending and run.chance(0.1):
        script.stop_reading()
    elif run.chance(0.5):
        script.type_in("PUT", script.new_key(), ["silence"] * 9)
        if run.chance(0.7):
            script.wait(lambda: script.operation.names or script.operation.key in script.printed, SPEAKS, "it hangs")
    run.tell(f"the client gets {ending.name}" if ending else "the input ends")
    if ending:
        script.process.signal(ending)
    else:
        script.client.stdin.close()
    script.wait(lambda: script.process.status is not None, ENDS, "it still runs")
    require(script.process.status in (0, 1), ENDS, f"its exit status is {script.process.status}")


def play(run):
    script = Script(run)
    play_operations(run, script)
    come_back(run, script)
    end_client(run, script)
    while serve_ready(script.parties()):
        pass
    finished = [operation for operation in script.operations if operation.result]
    for operation in finished:
        judge(operation)
    judge_sessions(finished)


if __name__ == "__main__":
    seeds.main(play, __doc__)
