"""A polite client among the rude ones. It reads the store, and checks that the server has freed what they held."""
import re

import dialects
from crowd import KNOWN, SERVES
from dialects import DONE
from seeds import Fault, require
from visitor import Visitor

FREED = "when the clients are gone, descriptors, memory and connections_open are back where they began"
PLACES = "when the clients are gone, every place under --connections-max is free"
PROBED = "a client whose machine vanished loses its place within minutes"
KEEPALIVE_S_MAX = 600
GAUGES = re.compile(rb"^quintet_(\w*connections_open|answer_bytes_held|rpc_in_flight) (\S+)$", re.M)
ROUNDS_MAX = 8
REPEATS = 20  # in a round
HELD_BYTES = 800_000  # by each repeated client
GROWTH_BYTES_MAX = 1 << 20  # in a round


class Inspector:
    def __init__(self, crowd):
        self.crowd, self.server, self.run = crowd, crowd.server, crowd.run
        self.link = self._connect(dialects.Line).link

    def _connect(self, dialect):
        return Visitor("the inspector", self.server, dialect())

    def _ask(self, link, dialect, text, count=1):
        """The answers, with None for those that the end of the connection cut off."""
        answers = []

        def has_all():
            while len(answers) < count and (answer := dialect.take_answer(link)) is not None:
                answers.append(answer)
            return len(answers) == count or link.ended

        link.send(text)
        self.crowd.wait(has_all, SERVES, lambda: f"the inspector gets no answer to {text[:40]}", [link])
        return answers + [None] * (count - len(answers))

    def _ask_store(self, lines):
        """A replica refuses while it has no leader."""
        answers = []

        def is_served():
            answers[:] = self._ask(self.link, dialects.Line(), b"".join(lines), len(lines))
            require(all(answers), SERVES, f"the inspector's connection has ended: {self.link.ended}")
            return not any(answer.startswith((b"UNAVAILABLE", b"UNKNOWN")) for answer in answers)

        self.crowd.wait(is_served, SERVES, lambda: f"the inspector gets {answers[0][:200]}")
        return answers

    def fill_store(self):
        self._ask_store([b"PUT %s %s\n" % item for item in KNOWN.items()])
        self.descriptors = self.server.descriptors()

    def read_store(self):
        """The values of the keys that the clients have tried to write."""
        keys = [request.key for visitor in self.crowd.visitors for request in visitor.writes()]
        answers = self._ask_store([b"GET %s\n" % key for key in keys])
        return {key: answer[len(b"VALUE "):-1] for key, answer in zip(keys, answers) if answer != b"NOT_FOUND\n"}

    def _gauges_off(self):
        link = self._connect(dialects.Http).link
        page, = self._ask(link, dialects.Http(), b"GET /metrics HTTP/1.1\r\nHost: test\r\n\r\n")
        link.close()
        gauges = {name.decode(): float(value) for name, value in GAUGES.findall(page or b"")}
        require("connections_open" in gauges, SERVES, f"/metrics is {str(page)[:200]}")
        gauges["connections_open"] -= 1  # the inspector
        if self.server.peer:
            gauges["rpc_connections_open"] -= 1
        return {name: value for name, value in gauges.items() if value}

    def _await_descriptors(self):
        self.crowd.wait(lambda: len(self.server.descriptors()) <= len(self.descriptors), FREED,
                        lambda: f"phase {self.server.phase} still holds "
                                f"{sorted(self.server.descriptors() - self.descriptors)}; {self._gauges_off()}")

    def check_freed(self):
        self.run.tell("all clients are gone")
        self.crowd.wait(lambda: not self._gauges_off(), FREED,
                        lambda: f"phase {self.server.phase} has too many: {self._gauges_off()}")
        self._await_descriptors()

    def _is_admitted(self, visitor):
        request = visitor.new_request("get", b"known-1", KNOWN[b"known-1"])
        answer, = self._ask(visitor.link, visitor.dialect, visitor.dialect.encode(request))
        return answer is not None and visitor.dialect.judge(request, answer) == DONE

    def check_places(self):
        """Takes every place. Then more clients come, and all leave rudely."""
        doors = [dialects.Line, dialects.Resp, dialects.Memcache]
        kinds = [dialects.Rpc] if self.server.phase > 1 and self.run.chance(0.5) else doors
        free = self.server.connections_max - (kinds is doors or bool(self.server.peer))
        self.run.tell(f"{free} clients take all places of {kinds[0].port}, and 3 more are refused")
        guests = []
        for place in range(free):
            dialect = self.run.random.choice(kinds)
            self.crowd.wait(lambda: self._take_place(dialect, guests), PLACES, lambda: f"{place} of {free} are free")
        if kinds is doors:  # RPC has its own pings
            self._check_keepalive(self.run.random.choice(guests))
        for _ in range(3):
            guests.append(self._connect(self.run.random.choice(kinds)))
            guests[-1].send([guests[-1].new_request("get", b"known-1", b"")])
        for guest in guests:
            (guest.link.reset if self.run.chance(0.5) else guest.link.close)()
        self.check_freed()

    def _take_place(self, dialect, guests):
        guests.append(self._connect(dialect))
        if self._is_admitted(guests[-1]):
            return True
        guests.pop().link.close()
        return False

    def _check_keepalive(self, guest):
        self.crowd.wait(lambda: self.server.keepalive_s(guest.link) is not None, PROBED,
                        lambda: f"{guest.title} is never probed")
        seconds = self.server.keepalive_s(guest.link) or 0
        require(seconds <= KEEPALIVE_S_MAX, PROBED, f"{guest.title} is first probed in {seconds:.0f} s")

    def check_memory(self):
        """The same rude client comes many times. Each leaves half a request or unread answers in the server.

        The allocator keeps some memory for each thread, but only a leak grows in every round.
        """
        dialect = self.run.random.choice([dialects.Line, dialects.Resp, dialects.Memcache]
                                         + [dialects.Rpc] * 2 * (self.server.phase > 1))
        leave = self.run.random.choice([self._leave_half_a_request, self._leave_answers])
        for _ in range(ROUNDS_MAX):
            before = self.server.memory_bytes()
            for _ in range(REPEATS):
                visitor = Visitor("a repeated client", self.server, dialect(), receive_bytes=16384)
                require(self._is_admitted(visitor), PLACES, f"{visitor.title} is refused")
                leave(visitor)
                self._await_descriptors()
            growth = self.server.memory_bytes() - before
            self.run.tell(f"{REPEATS} clients{leave.__name__.replace('_', ' ')}; the memory grows by {growth} bytes")
            if growth <= GROWTH_BYTES_MAX:
                return
        raise Fault(FREED, f"{visitor.title}: the memory grows in every round")

    def _leave_half_a_request(self, visitor):
        visitor.send([visitor.new_request("put", b"never", b"x" * HELD_BYTES)], 0.99)
        visitor.link.half_close(False)
        self.crowd.wait(lambda: visitor.link.ended, FREED, lambda: f"{visitor.title} stays open", [visitor.link])
        visitor.link.close()

    def _leave_answers(self, visitor):
        visitor.send([visitor.new_request("get", b"known-200000", b"") for _ in range(25)])
        self.crowd.wait(visitor.link.has_input, SERVES, lambda: f"{visitor.title} gets no answer")
        visitor.link.reset()
