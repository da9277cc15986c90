#!/usr/bin/env python3
"""As beside_redis.py, for `quintet gateway` on a real etcd.

It leaves out what docs/ETCD.md lists: publish and subscribe, times in milliseconds, and a flush during a WATCH.
"""
import re
import socket
import subprocess
import sys

sys.dont_write_bytecode = True

import beside_redis  # noqa: E402
import servers  # noqa: E402
from redis_requests import YEAR_2096  # noqa: E402

STEPS = 200
ETCD_OPS_MAX = 2000  # some requests have hundreds of long members


def start_gateway(run, protocol):
    holders = [run.keep(socket.socket()) for _ in range(2)]
    for holder in holders:  # no other program gets these ports, but etcd can listen on them
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
    client, peer = (f"127.0.0.1:{holder.getsockname()[1]}" for holder in holders)
    run.processes.append(subprocess.Popen(
        ["etcd", "--listen-client-urls", f"http://{client}", "--advertise-client-urls", f"http://{client}",
         "--listen-peer-urls", f"http://{peer}", "--max-txn-ops", str(ETCD_OPS_MAX), "--election-timeout", "500"],
        cwd=run.folder, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
    flags = ["gateway", "--etcd", client, "--tcp", "off", "--udp", "off", "--rpc", "off", f"--{protocol}", 0]
    ready = run.start("quintet", flags, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL).stdout.readline().decode()
    port = re.search(rf"{protocol}=127.0.0.1:(\d+)", ready)
    servers.require(port, "a gateway starts", f"it printed {ready!r}")
    return lambda: run.keep(socket.create_connection(("127.0.0.1", int(port[1])), run.timeout_s))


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
