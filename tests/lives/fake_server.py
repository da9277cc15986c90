"""Servers that a client can't trust: each speaks one wire, on a port that stays reserved while it is down."""
import collections
import contextlib
import select
import socket
import ssl

import rpc_frames as rpc
from link import READ_BYTES_MAX, Link, reserve_port, tls_context

# `name` is the client's in the operation's ID. `encode` makes the bytes of an answer from a status and a text.
Call = collections.namedtuple("Call", "name sequence verb key value encode")


class Store:
    """Executes each ID once, as long as it remembers. The replicas of a cluster share one."""

    def __init__(self, name):
        self.name = name
        self.values = {}
        self.replies = {}
        self.expired = set()
        self.starts = 1

    def memory(self):
        return b"%s-%d" % (self.name, self.starts)

    def forget(self):
        self.replies.clear()
        self.expired.clear()
        self.starts += 1

    def execute(self, call, operation):
        if call.verb == "GET":
            return ("VALUE", self.values[call.key]) if call.key in self.values else ("NOT_FOUND", b"")
        if call.name in self.expired:
            return "UNKNOWN", b"session expired"
        if (call.name, call.sequence) not in self.replies:
            operation.executions += 1
            self.values[call.key] = call.value
            self.replies[call.name, call.sequence] = ("OK", b"")
        return self.replies[call.name, call.sequence]


class RudeServer:
    """`script` has the current operation, finds the operation of a call, and deals out the misdeeds."""
    socket_type = socket.SOCK_STREAM

    def __init__(self, run, script, store):
        self.run, self.script, self.store = run, script, store
        self.listener = None
        self.links = []
        self.late = []  # functions that send an answer
        run.at_end.callback(self.stop)
        self.address = run.keep(reserve_port(self.socket_type)).getsockname()

    def start(self):
        if not self.listener:
            self.listener = socket.socket(type=self.socket_type)
            self.listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            self.listener.bind(self.address)
            self.listener.setblocking(False)
            if self.socket_type == socket.SOCK_STREAM:
                self.listener.listen()

    def stop(self):
        if self.listener:
            self.listener.close()
            self.listener = None
        self.hang_up(Link.reset)

    def hang_up(self, how):
        for link in self.links:
            how(link)
        self.links.clear()
        self.late.clear()

    def answer_late(self):
        while self.late:
            self.late.pop(0)()

    def parties(self):
        return [self, *self.links]

    def fileno(self):
        return self.listener.fileno() if self.listener else -1

    def events(self):
        return select.POLLIN if self.listener else 0

    def on_call(self, call, link):
        if call.verb == "PING":
            return link.send(call.encode("OK", b""))
        operation = self.script.operation_of(call)
        operation.names.append(call.name)
        misdeed = self.script.take_misdeed(operation)
        if misdeed == "unavailable":
            return link.send(call.encode("UNAVAILABLE", b"no leader"))
        if misdeed == "expire":
            self.store.expired.add(call.name)
        if misdeed not in ("drop", "close_unexecuted", "reset_unexecuted", "unknown_unexecuted"):
            reply = self.store.execute(call, operation)
            operation.replies.append(reply)
        if misdeed in ("unknown", "unknown_unexecuted"):
            reply = ("UNKNOWN", b"timed out")
        if misdeed == "lose_and_expire":
            self.store.expired.add(call.name)
        if misdeed in ("close", "close_unexecuted", "lose_and_expire"):
            link.close()
        elif misdeed in ("reset", "reset_unexecuted"):
            link.reset()
        elif misdeed in ("crash", "restart"):
            self.crash(restarts=misdeed == "restart")
        elif misdeed not in ("drop", "silence"):
            self.answer(call, reply, link, misdeed)

    def answer(self, call, reply, link, misdeed):
        answer = call.encode(*reply)
        if misdeed == "late":
            self.late.append(lambda: link.is_open() and link.send(answer))
        elif misdeed in ("half", "half_and_close"):
            link.send(answer[:self.script.operation.noise.randrange(1, len(answer))])
            link.spoiled = True
        elif misdeed == "garbage":
            link.send(self.script.operation.noise.randbytes(100) + b"\n")
            link.spoiled = True
        else:
            if misdeed == "strangers_answer":
                link.send(self.strangers_answer())
            link.send(answer)
            if misdeed == "twice":
                link.send(answer)
        if misdeed in ("half_and_close", "answer_and_close"):
            link.close()

    def crash(self, restarts):
        self.stop()
        if self.script.forgets:
            self.store.forget()
        if restarts:
            self.start()

    def strangers_answer(self):
        return b"@stranger.1 VALUE wrong\n"

    def read_line(self, line):
        its_id, verb, key, value = (line.rstrip(b"\n").split(b" ", 3) + [b"", b""])[:4]
        name, sequence = its_id[1:].split(b".")
        return Call(name, sequence, verb.decode(), key, value,
                    lambda status, text: b" ".join([its_id, status.encode(), text]).rstrip() + b"\n")


class Connection(Link):
    """After half an answer or garbage it is `spoiled`: more answers would complete a wrong one, so it only listens."""

    def __init__(self, accepted, server):
        super().__init__(accepted, server.tls)
        self.server = server
        self.spoiled = False

    def send(self, data):
        if not self.spoiled and self.is_open():
            super().send(data)

    def serve(self):
        script = self.server.script
        if self.established and script.take_misdeed(script.operation, among=["reset_unread"]):
            script.operation.may_have_arrived = True
            return self.reset()
        super().serve()
        while self.is_open() and (call := self.server.take_call(self)):
            self.server.on_call(call, self)
        if self.ended:
            self.close()


class TcpServer(RudeServer):
    tls = None
    greets = False  # a client sends nothing before the server's first bytes

    def serve(self):
        try:
            accepted, _ = self.listener.accept()
        except (BlockingIOError, ConnectionAbortedError):
            return
        link = Connection(accepted, self)
        self.links.append(link)
        operation = self.script.operation
        misdeed = self.script.take_misdeed(operation, among=["close_at_once", "reset_at_once"])
        if misdeed:
            operation.may_have_arrived |= not self.greets
            (link.close if misdeed == "close_at_once" else link.reset)()
        else:
            self.greet(link)

    def greet(self, link):
        pass

    def take_call(self, link):
        length = link.received.find(b"\n") + 1
        line = bytes(link.received[:length])
        del link.received[:length]
        return line and self.read_line(line)


class RpcServer(TcpServer):
    greets = True

    def use_tls(self):
        self.tls = tls_context(self.run.certificate, protocol=ssl.PROTOCOL_TLS_SERVER)

    def greet(self, link):
        link.send(rpc.hello(self.store.memory()))

    def strangers_answer(self):
        return rpc.frame(rpc.ANSWER, rpc.fields(0, b"wrong", b""), rpc.GET, 1 << 40)

    def take_call(self, link):
        while frame := rpc.take_frame(link.received):
            if frame.kind == rpc.PING:
                link.send(rpc.frame(rpc.PONG, number=frame.number))
            elif frame.kind == rpc.REQUEST:
                return self._read_request(frame)
        return None

    def _read_request(self, frame):
        def encode(status, text):
            if frame.method == rpc.HEALTH:
                body = rpc.fields(1)
            elif status == "VALUE":
                body = rpc.fields(0, text, b"")
            else:
                body = rpc.fields(rpc.STATUSES.index(status), b"", text)
            return rpc.frame(rpc.ANSWER, body, frame.method, frame.number)

        _, origin = rpc.read_fields(frame.metadata, bytes, bytes)
        verb = {rpc.HEALTH: "PING", rpc.GET: "GET", rpc.PUT: "PUT"}[frame.method]
        return Call(*rpc.read_fields(origin, bytes, int), verb, *rpc.read_fields(frame.body, bytes, bytes), encode)


class Sender:
    """The way back for the answer to a datagram. There is no connection to end."""

    def __init__(self, server, address):
        self.server, self.address = server, address

    def is_open(self):
        return bool(self.server.listener)

    def send(self, data):
        if self.is_open():
            self.server.listener.sendto(data, self.address)

    def close(self):
        pass

    reset = close


class UdpServer(RudeServer):
    socket_type = socket.SOCK_DGRAM

    def serve(self):
        with contextlib.suppress(BlockingIOError):
            datagram, sender = self.listener.recvfrom(READ_BYTES_MAX)
            self.on_call(self.read_line(datagram), Sender(self, sender))
