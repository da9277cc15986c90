"""One end of a connection that never blocks, with or without TLS, and the rude ways to end it."""
import contextlib
import functools
import select
import socket
import ssl
import struct
import time

HOST = "127.0.0.1"
READ_BYTES_MAX = 256 * 1024
POLL_S_MAX = 0.02
IP_MINTTL = 21


@functools.cache
def tls_context(certificate, version=ssl.TLSVersion.TLSv1_3, protocol=ssl.PROTOCOL_TLS_CLIENT):
    context = ssl.SSLContext(protocol)
    context.load_verify_locations(certificate)
    context.load_cert_chain(certificate)
    context.maximum_version = version
    return context


def reserve_port(socket_type=socket.SOCK_STREAM):
    """A socket that keeps a free port from other programs. Only a server with SO_REUSEADDR can use it."""
    reservation = socket.socket(type=socket_type)
    reservation.bind((HOST, 0))
    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    if socket_type == socket.SOCK_DGRAM:
        reservation.connect(reservation.getsockname())  # so the kernel refuses the datagrams of others
    return reservation


def wait_until(condition, timeout_s, parties):
    """Serves `parties()` until `condition()` holds. False after the timeout.

    A party has fileno(), events() and serve(). A condition that no descriptor announces is polled.
    """
    deadline = time.monotonic() + timeout_s
    poll_s = 0.001
    while not condition():
        if time.monotonic() > deadline:
            return False
        if not serve_ready(parties(), poll_s):
            poll_s = min(1.5 * poll_s, POLL_S_MAX)
    return True


def serve_ready(parties, timeout_s=0):
    """Whether one of them was ready."""
    waiting = {party.fileno(): party for party in parties if party.events()}
    poll = select.poll()
    for number, party in waiting.items():
        poll.register(number, party.events())
    ready = poll.poll(1000 * timeout_s)
    for number, _ in ready:
        if waiting[number].events():
            waiting[number].serve()
    return bool(ready)


class Socket:
    """What TCP and UDP have in common. `reads` is false while the owner leaves its input in the kernel."""

    def __init__(self, connected):
        self.socket = connected
        self.socket.setblocking(False)
        self.reads = True
        self.ended = None
        self.established = True

    def fileno(self):
        return self.socket.fileno()

    def is_open(self):
        return self.fileno() >= 0

    def has_input(self):
        poll = select.poll()
        poll.register(self.socket, select.POLLIN)
        return bool(poll.poll(0))

    def close(self):
        self.socket.close()

    def reset(self):
        if self.is_open():
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.close()


class Link(Socket):
    """A TCP connection. `ended` says how its input ended: "end", "reset", or "truncated" for TLS without its end."""

    def __init__(self, connected, context=None):
        super().__init__(connected)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.received = bytearray()
        self.established = context is None
        self._unsent = bytearray()
        self._unsealed = bytearray()
        self._shuts_down = False
        self._tls = None
        if context:
            self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
            serves = context.protocol == ssl.PROTOCOL_TLS_SERVER
            self._tls = context.wrap_bio(self._incoming, self._outgoing, serves, None if serves else HOST)
            self._advance_tls()
            self._flush()

    def events(self):
        if not self.is_open():
            return 0
        return (select.POLLIN if self.reads and not self.ended else 0) | (select.POLLOUT if self._unsent else 0)

    def serve(self):
        if self.reads and not self.ended:
            self._read()
        self._flush()

    def send(self, data):
        if self._tls:
            self._unsealed += data
            self._advance_tls()
        else:
            self._unsent += data
        self._flush()

    def half_close(self, with_close_notify):
        """Ends the output after what was sent. The handshake must be over."""
        if self._tls and with_close_notify and not self.ended:
            with contextlib.suppress(ssl.SSLWantReadError):
                self._tls.unwrap()
            self._unsent += self._outgoing.read()
        self._shuts_down = True
        self._flush()

    def vanish(self):
        """As if the machine had lost its power: the kernel acknowledges nothing any more."""
        self.reads = False
        self._unsent.clear()
        self.socket.setsockopt(socket.IPPROTO_IP, IP_MINTTL, 255)  # see tests/vanish.h

    def _flush(self):
        try:
            if self._unsent:
                del self._unsent[:self.socket.send(self._unsent)]
            if self._shuts_down and not self._unsent:
                self._shuts_down = False
                self.socket.shutdown(socket.SHUT_WR)
        except BlockingIOError:
            pass
        except OSError:
            self._unsent.clear()  # what has arrived can still be read

    def _read(self):
        try:
            data = self.socket.recv(READ_BYTES_MAX)
        except BlockingIOError:
            return
        except OSError:
            self.ended = "reset"
            return
        if not data:
            self.ended = "truncated" if self._tls else "end"
        elif self._tls:
            self._incoming.write(data)
            self._advance_tls()
        else:
            self.received += data

    def _advance_tls(self):
        try:
            if not self.established:
                self._tls.do_handshake()
                self.established = True
            if self._unsealed:
                self._tls.write(self._unsealed)
                self._unsealed.clear()
            while data := self._tls.read(READ_BYTES_MAX):
                self.received += data
            self.ended = "end"
        except ssl.SSLWantReadError:
            pass
        except ssl.SSLZeroReturnError:
            self.ended = "end"
        except ssl.SSLError as error:
            self.ended = self.ended or f"TLS error {error.reason}"
        self._unsent += self._outgoing.read()


class DatagramLink(Socket):
    """A UDP socket that a client uses like a Link. `received` is a list of datagrams."""

    def __init__(self, port):
        super().__init__(socket.socket(type=socket.SOCK_DGRAM))
        self.socket.connect((HOST, port))
        self.received = []

    def events(self):
        return select.POLLIN if self.is_open() and self.reads else 0

    def serve(self):
        with contextlib.suppress(BlockingIOError, ConnectionRefusedError):
            self.received.append(self.socket.recv(READ_BYTES_MAX))

    def send(self, data):
        self.socket.send(data)
