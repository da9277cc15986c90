"""One client's connection to a real server: what it has asked, and whether the answers are right."""
import socket
import ssl

from dialects import DONE, NOT_DONE, Request, Resp
from link import HOST, DatagramLink, Link, tls_context
from seeds import require

ANSWERED = "a client that keeps reading gets the answer of every request that was executed"
IN_ORDER = "answers are right, whole and in order"
TRUE = "an answer says what the store did"


class Visitor:
    def __init__(self, name, server, dialect, receive_bytes=None, tls_version=ssl.TLSVersion.TLSv1_3):
        self.dialect = dialect
        self.requests = []
        self.pending = []  # requests that wait for their answer
        self.rest = b""  # of the last request, not sent yet
        self.sends = True  # it has not ended its output
        self.keeps_reading = True  # until the server ends the connection, or all is answered
        self.tls_version = tls_version if dialect.port in server.tls_ports and not dialect.datagrams else None
        self.name = name
        self.title = f"{name} (phase {server.phase}, {type(dialect).__name__}"
        self.title += f", {self.tls_version.name})" if self.tls_version else ")"
        if dialect.datagrams:
            self.link = server.run.keep(DatagramLink(server.ports[dialect.port]))
            return
        connection = server.run.keep(socket.socket())
        if receive_bytes:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_bytes)
        connection.connect((HOST, server.ports[dialect.port]))
        self.link = Link(connection, self.tls_version and tls_context(server.run.certificate, tls_version))
        self.link.send(dialect.greeting)

    def fileno(self):
        return self.link.fileno()

    def events(self):
        return self.link.events()

    def serve(self):
        self.link.serve()
        while (answer := self.dialect.take_answer(self.link)) is not None:
            self._match(answer)

    def _match(self, answer):
        for request in self.pending[:1] if self.dialect.ordered else self.pending:
            if outcome := self.dialect.judge(request, answer):
                request.outcome = outcome
                self.pending.remove(request)
                return
        complains_of_half = self.rest and not self.pending
        awaited = self.pending[0] if self.pending else "nothing"
        require(complains_of_half, IN_ORDER, f"{self.title} waits for {awaited}, and gets {str(answer)[:200]}")

    def new_request(self, verb, key, value, silent=False):
        self.requests.append(Request(len(self.requests) + 1, verb, key, value, silent))
        return self.requests[-1]

    def send(self, requests, last_share=1):
        """Completes a half request, and sends these. Of the last one it sends only `last_share`."""
        parts = [self.rest] * bool(self.rest) + [self.dialect.encode(request) for request in requests]
        completed = [request for request in self.requests if not request.whole] + requests
        self.rest = b""
        if last_share < 1:
            sent = max(1, int(last_share * (len(parts[-1]) - 2)))  # some dialects need only a part of CR LF
            sent -= sent == 2  # a legacy length that ends in LF, and then silence, is a line
            parts[-1], self.rest = parts[-1][:sent], parts[-1][sent:]
            completed.pop().whole = False
        for request in completed:
            request.whole = True
        self.pending += [request for request in completed if not request.silent]
        for part in parts if self.dialect.datagrams else [b"".join(parts)]:
            self.link.send(part)

    def is_served(self):
        return not self.pending or self.link.ended

    def require_answers(self, requests, why):
        missing = [request for request in requests if request.whole and not request.silent and not request.outcome]
        if missing:
            answers = sum(bool(request.outcome) for request in self.requests)
            require(False, ANSWERED, f"{self.title} got {answers} answers, then {self.link.ended or 'nothing'}; "
                                     f"{len(missing)} are missing, first of {missing[0]}; {why}")

    def writes(self):
        is_empty_line = isinstance(self.dialect, Resp)
        return [request for request in self.requests
                if request.verb == "put" and self.dialect.stores and not (request.silent and is_empty_line)]

    def check_executed(self, keys, witness):
        """`keys` were written, says `witness`. On an ordered connection, the requests before them ran too."""
        executed = [request for request in self.writes() if request.key in keys]
        if executed and self.keeps_reading:
            due = self.requests[:executed[-1].number] if self.dialect.ordered else executed
            self.require_answers(due, f"{witness} has {executed[-1]}")

    def check_store(self, store):
        """`store` has the values of all keys that exist, read after the last answer."""
        for request in self.writes():
            value = store.get(request.key)
            if value is None:
                require(request.outcome != DONE, TRUE, f"{self.title}: {request} is done, but not in the store")
            else:
                require(request.whole and value == request.value and request.outcome != NOT_DONE, TRUE,
                        f"{self.title}: the store has {len(value)} of {len(request.value)} bytes of {request}; "
                        f"whole: {request.whole}, answer: {request.outcome}")
        self.check_executed(store, "the store")
