"""The clients of one server, and the random steps of their lives."""
import ssl

import dialects
from link import serve_ready, wait_until
from seeds import require
from visitor import ANSWERED, Visitor

SIZES = (1, 40, 2500, 20000, 200000)
# The store has these from the start.
KNOWN = {b"known-%d" % size: (b"%d-" % size * size)[:size] for size in SIZES}
SERVES = "a server serves while other clients are rude"


class Crowd:
    def __init__(self, run, server):
        self.run = run
        self.server = server
        self.visitors = []
        self.signalled = False

    def present(self):
        return [visitor for visitor in self.visitors if visitor.link.is_open()]

    def wait(self, condition, rule, detail, more=(), longer_s=0):
        """Meanwhile every client sends and reads, unless it has stopped. `detail` is a function."""
        self.server.resume()
        holds = wait_until(lambda: condition() or self._has_crashed(), self.run.timeout_s + longer_s,
                           lambda: [*self.present(), *more])
        require(not self._has_crashed(), SERVES, f"it ended with {self.server.process.status}")
        require(holds, rule, holds or detail())

    def _has_crashed(self):
        return not self.signalled and self.server.has_ended()

    def dialects(self):
        kinds = [dialects.Line, dialects.LineWithIds, dialects.Legacy, dialects.Resp, dialects.Resp, dialects.Memcache,
                 dialects.Memcache, dialects.Http, dialects.Http10]
        if not self.server.tls_ports:  # a certificate closes UDP
            kinds += [dialects.LineOverUdp] + [dialects.LegacyOverUdp] * self.server.legacy
        return kinds + [dialects.Rpc] * 5 * (self.server.phase > 1) + [dialects.Peer] * 2 * (self.server.phase == 5)

    def arrive(self):
        choice = self.run.random.choice
        visitor = Visitor(f"c{len(self.visitors) + 1}", self.server, choice(self.dialects())(),
                          receive_bytes=choice([None, None, 16384]),
                          tls_version=choice([ssl.TLSVersion.TLSv1_3] * 3 + [ssl.TLSVersion.TLSv1_2]))
        self.visitors.append(visitor)
        self.run.tell(f"{visitor.title} connects")
        if visitor.tls_version and self.run.chance(0.85):
            self._shake_hands(visitor)

    def _shake_hands(self, visitor):
        link = visitor.link
        if not link.established:
            link.reads = True
            self.wait(lambda: link.established or link.ended, SERVES, lambda: f"{visitor.title} gets no handshake")

    # --- steps -------------------------------------------------------------------------------------------------------

    def step(self, visitor):
        getattr(self, self.run.pick(talk=8, flood=2, stop_reading=2, await_answers=3, await_a_byte=2, pause=2))(visitor)
        if self.run.chance(0.5):
            serve_ready(self.present())

    def talk(self, visitor, counts=(1, 1, 1, 2, 5, 20, 80), sizes=SIZES, silent_shares=(0, 0.3, 1)):
        run, dialect = self.run, visitor.dialect
        count = min(run.random.choice(counts), dialect.requests_max - len(visitor.requests))
        if count == 0 and not visitor.rest:
            return
        size = min(run.random.choice(sizes), max(size for size in SIZES if size <= dialect.value_bytes_max))
        silent_share = run.random.choice(silent_shares) if dialect.has_silent else 0
        requests = [self._draw_request(visitor, size, silent_share) for _ in range(count)]
        share = run.random.random() if requests and not dialect.datagrams and run.chance(0.25) else 1
        run.tell(f"{visitor.name} sends {count} requests, {sum(request.silent for request in requests)} without an "
                 f"answer; values of {size} bytes" + ("; the last one in part" if share < 1 else ""))
        visitor.send(requests, share)

    def _draw_request(self, visitor, size, silent_share):
        silent = self.run.chance(silent_share)
        if not silent and self.run.chance(0.5):
            return visitor.new_request("get", b"known-%d" % size, KNOWN[b"known-%d" % size])
        key = b"%s-%d" % (visitor.name.encode(), len(visitor.requests) + 1)
        length = size if self.run.chance(0.1) else self.run.random.randint(1, 30)
        return visitor.new_request("put", key, (key * (length // len(key) + 1))[:length], silent)

    def flood(self, visitor):
        """Asks for more than its kernel takes, and sometimes for more than the server's kernel takes."""
        self._shake_hands(visitor)
        self.stop_reading(visitor)
        self.talk(visitor, counts=(30, 80), sizes=(20000, 20000, 200000), silent_shares=(0,))

    def stop_reading(self, visitor):
        self.run.tell(f"{visitor.name} stops reading")
        visitor.link.reads = False

    def await_answers(self, visitor):
        self.run.tell(f"{visitor.name} reads all its answers")
        visitor.link.reads = True
        self.wait(visitor.is_served, ANSWERED, lambda: f"{visitor.title} waits in vain for {visitor.pending[0]}")
        visitor.require_answers(visitor.requests, "the server was not stopped")

    def await_a_byte(self, visitor):
        """The answer stays in the kernel, so a close becomes a reset."""
        self._shake_hands(visitor)
        self.run.tell(f"{visitor.name} stops reading, and waits until an answer begins")
        visitor.link.reads = False
        self.wait(lambda: visitor.is_served() or visitor.link.has_input(), ANSWERED,
                  lambda: f"{visitor.title} waits in vain for {visitor.pending[0]}")

    def pause(self, _):
        if not self.server.paused:
            self.run.tell("the server is paused")
            self.server.pause()

    # --- ends --------------------------------------------------------------------------------------------------------

    def leave(self, visitor):
        fate = self.run.pick(finish=2, half_close=4, close=3, reset=4, vanish=1)
        if visitor.dialect.datagrams and fate in ("half_close", "vanish"):
            fate = "finish"
        if fate == "half_close":
            self._shake_hands(visitor)
        if self.run.chance(0.4):
            self.pause(visitor)
        if self.run.chance(0.8):
            self.talk(visitor, silent_shares=(0, 0.3) if fate in ("finish", "half_close") else (0, 1, 1))
        visitor.sends = False
        getattr(self, fate)(visitor)

    def finish(self, visitor):
        self.await_answers(visitor)
        self.run.tell(f"{visitor.name} closes")
        visitor.link.close()

    def half_close(self, visitor):
        """Only TLS 1.3 has a half close of its own."""
        notifies = visitor.tls_version == ssl.TLSVersion.TLSv1_3 and self.run.chance(0.6)
        self.run.tell(f"{visitor.name} closes its sending side" + (", with close_notify" if notifies else ""))
        visitor.sends = False
        visitor.link.half_close(notifies)

    def close(self, visitor):
        self.run.tell(f"{visitor.name} closes without reading")
        visitor.keeps_reading = False
        visitor.link.close()

    def reset(self, visitor):
        self.run.tell(f"{visitor.name} resets")
        visitor.keeps_reading = False
        visitor.link.reset()

    def vanish(self, visitor):
        self.run.tell(f"{visitor.name} vanishes")
        visitor.keeps_reading = False
        visitor.link.vanish()

    def talkers(self):
        return [visitor for visitor in self.present() if visitor.sends]

    def mingle(self, arrivals, leave_share):
        """So many clients arrive and live, in a random order. Some are still there at the end."""
        for _ in range(arrivals):
            self.arrive()
            if self.server.peer and self.run.chance(0.1):
                self.run.tell("the peer is killed, and starts again")
                self.server.restart_peer()
            for _ in range(self.run.random.randint(0, 6)):
                if talkers := self.talkers():
                    visitor = self.run.random.choice(talkers)
                    (self.leave if self.run.chance(leave_share) else self.step)(visitor)
