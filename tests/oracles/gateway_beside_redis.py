#!/usr/bin/env python3
"""As beside_redis.py, for `quintet gateway` on a real etcd.

It leaves out what docs/ETCD.md lists: publish and subscribe, times in milliseconds, and a flush during a WATCH.
"""
import socket
import sys

sys.dont_write_bytecode = True

import beside_redis  # noqa: E402
import servers  # noqa: E402
from harness.server import start_listening  # noqa: E402
from redis_requests import YEAR_2096  # noqa: E402

STEPS = 200
ETCD_OPS_MAX = 2000  # some requests have hundreds of long members


def start_gateway(run, protocol):
    client, peer = run.free_address(), run.free_address()
    run.start("etcd", "--listen-client-urls", f"http://{client}", "--advertise-client-urls", f"http://{client}",
              "--listen-peer-urls", f"http://{peer}", "--max-txn-ops", ETCD_OPS_MAX, "--election-timeout", 500)
    flags = ["--etcd", client, "--tcp", "off", "--udp", "off", "--rpc", "off", f"--{protocol}", 0]
    port = start_listening(run, run.program("quintet"), "gateway", *flags).ports[protocol]
    return lambda: run.keep(socket.create_connection(("127.0.0.1", port), run.timeout_s))


def play(run):
    comparison = beside_redis.Comparison(run, start_gateway)
    requests = comparison.requests
    requests.date_ms = lambda: requests.time((YEAR_2096 + next(requests.lifetimes)) * 1000)
    for _ in range(STEPS):
        getattr(comparison, run.pick(commands=45, transaction=10, command_in_script=10, script=10, scan=3, draw=3,
                                     random_key=2, contents=2))()
    comparison.contents()


if __name__ == "__main__":
    servers.main(play, __doc__)
