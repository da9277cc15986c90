#!/usr/bin/env python3
"""Plays random lives of connections against a real server of phase 1, 2 or 5.

A seed has two acts. In the first, clients come, misbehave and leave; then the server must have freed all they held.
In the second, the server gets SIGTERM or SIGINT among its clients. Three witnesses say what was executed: the store
before the signal, the request log, and a replica's store after a restart.
"""
import re
import signal
import sys

sys.dont_write_bytecode = True

import seeds  # noqa: E402
from crowd import Crowd  # noqa: E402
from inspector import FREED, Inspector  # noqa: E402
from link import serve_ready  # noqa: E402
from real_server import Server  # noqa: E402

ENDS = "SIGTERM and SIGINT end a server within its stated time, with exit status 0"
ARRIVALS_MAX = 7  # in one act
SHORT_DRAIN_S = 0.05
LONG_DRAIN_S = 600  # never over: the server must end because its clients are served
LOG_CLOSE_S = 2


def first_act(run, crowd, inspector):
    crowd.mingle(run.random.randint(1, ARRIVALS_MAX), leave_share=0.25)
    for visitor in crowd.talkers():
        crowd.leave(visitor)
    for visitor in crowd.present():
        if visitor.keeps_reading:
            run.tell(f"{visitor.name} reads to the end")
            visitor.link.reads = True
            crowd.wait(lambda: visitor.link.ended, FREED, lambda: f"{visitor.title} is never closed")
            if not visitor.tls_version:
                visitor.require_answers(visitor.requests, "it had closed its sending side")
            visitor.link.close()
    for visitor in crowd.present():
        crowd.reset(visitor)
    inspector.check_freed()
    store = inspector.read_store()
    for visitor in crowd.visitors:
        visitor.check_store(store)
    if run.chance(0.3):
        inspector.check_places()
    if run.chance(0.08):
        inspector.check_memory()


def send_signal(run, crowd):
    """Afterwards another program may get the server's ports, so no client connects or sends a datagram."""
    if run.chance(0.4):
        crowd.pause(None)
    for visitor in crowd.talkers():
        if run.chance(0.4):
            crowd.talk(visitor)
    ending = run.random.choice([signal.SIGTERM, signal.SIGINT])
    run.tell(f"the server gets {ending.name}")
    crowd.signalled = True
    crowd.server.process.signal(ending)
    crowd.server.resume()


def live_on(run, crowd, idle):
    """Clients that don't know of the signal yet. `idle` is a connection that the server ends when it drains."""
    if run.chance(0.7):
        run.tell("the clients wait until the server has ended an idle connection")
        crowd.wait(lambda: idle.ended, ENDS, lambda: "an idle connection stays open", [idle])
    idle.close()
    for visitor in crowd.talkers():
        if not visitor.dialect.datagrams:
            if run.chance(0.7):
                crowd.talk(visitor)
            if run.chance(0.1):
                crowd.reset(visitor)


def await_end(run, crowd, hurried):
    """A hurried server leaves clients behind, also those that never read again."""
    server = crowd.server
    for visitor in crowd.present():
        if hurried:
            visitor.keeps_reading = False
        elif visitor.keeps_reading:
            visitor.link.reads = True
        else:
            crowd.reset(visitor)

    def is_over():
        for visitor in crowd.present():
            is_dismissed = getattr(visitor.dialect, "told_to_go", False) and not visitor.pending
            if not hurried and (visitor.link.ended or is_dismissed):
                visitor.link.close()
        return server.has_ended()

    run.tell("the clients stay as they are" if hurried else "the clients read to the end, and close")
    crowd.wait(is_over, ENDS, lambda: f"phase {server.phase} still runs; its log: {server.log_to}; open: "
                                      f"{[visitor.title for visitor in crowd.present()]}",
               longer_s=SHORT_DRAIN_S + LOG_CLOSE_S)
    seeds.require(server.process.status == 0, ENDS, f"phase {server.phase} ended with {server.process.status}")
    while serve_ready(crowd.present()):
        pass
    readers = [visitor for visitor in crowd.present() if visitor.keeps_reading and not visitor.dialect.datagrams]
    crowd.wait(lambda: all(visitor.is_served() for visitor in readers), ENDS, lambda: "a connection outlives it")


def second_act(run, crowd, inspector, hurried):
    crowd.mingle(run.random.randint(0, ARRIVALS_MAX), leave_share=0.1)
    for visitor in crowd.talkers():
        if run.chance(0.3):
            crowd.flood(visitor)
    store = inspector.read_store() if run.chance(0.7) else {}
    send_signal(run, crowd)
    live_on(run, crowd, inspector.link)
    await_end(run, crowd, hurried)
    logged = set(re.findall(rb" event=request .* verb=put key=(\S+)", crowd.server.read_log()))
    for visitor in crowd.visitors:
        visitor.check_executed(store, "the store before the signal")
        visitor.check_executed(logged, "the request log")
        visitor.link.close()
    if crowd.server.phase == 5:
        crowd.server.restart()
        crowd.signalled = False
        store = Inspector(crowd).read_store()
        for visitor in crowd.visitors:
            visitor.check_store(store)


def interrupt_start(run, crowd):
    ending = run.random.choice([signal.SIGTERM, signal.SIGINT])
    crowd.wait(lambda: crowd.server.awaits(ending), ENDS, lambda: f"it ignores {ending.name}")
    run.tell(f"the server gets {ending.name} while it starts")
    crowd.signalled = True
    crowd.server.process.signal(ending)
    await_end(run, crowd, hurried=False)


def play(run):
    hurried = run.chance(0.2)
    server = Server(run, connections_max=ARRIVALS_MAX + 2, drain_s=SHORT_DRAIN_S if hurried else LONG_DRAIN_S)
    crowd = Crowd(run, server)
    if run.chance(0.03):
        return interrupt_start(run, crowd)
    server.await_ready()
    inspector = Inspector(crowd)
    inspector.fill_store()
    if run.chance(0.8):
        first_act(run, crowd, inspector)
    second_act(run, crowd, inspector, hurried)


if __name__ == "__main__":
    seeds.main(play, __doc__)
