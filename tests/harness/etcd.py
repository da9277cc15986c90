"""Debian's etcd, and `quintet gateway` before it."""
import json
import os
import shutil

from harness.health import becomes_healthy
from harness.programs import flag_words
from harness.server import Server
from harness.stores import redis_of


class Etcd(dict):
    """The latest Process of each member. `flags` go to each."""

    def __init__(self, box, size=1, scheme="http", **flags):
        super().__init__()
        self.box = box.another()
        self.scheme = scheme
        self.flags = flags
        self.peers = {node: f"http://{box.free_address()}" for node in range(1, size + 1)}
        self.clients = {node: box.free_address() for node in self.peers}
        self.addresses = ",".join(self.clients.values())
        for node in self.peers:
            self.start(node)

    def start(self, node):
        client, peer = f"{self.scheme}://{self.clients[node]}", self.peers[node]
        self[node] = self.box.start("etcd", *self.identity_of(node), *flag_words(
            listen_client_urls=client, advertise_client_urls=client, listen_peer_urls=peer, heartbeat_interval=50,
            election_timeout=500, **self.flags))

    def identity_of(self, node):
        return flag_words(name=f"m{node}", data_dir=f"data{node}", initial_advertise_peer_urls=self.peers[node],
                          initial_cluster=",".join(f"m{each}={at}" for each, at in self.peers.items()))

    def restore(self, nodes, snapshot, token):
        """Kills these members, and starts them from a snapshot. The token decides the cluster's ID."""
        for node in nodes:
            self[node].kill()
        for node in nodes:
            shutil.rmtree(self.box / f"data{node}")
            self.ctl("snapshot", "restore", snapshot, *self.identity_of(node), "--initial-cluster-token", token)
            self.start(node)

    def ctl(self, *words, at=None, **how):
        """What etcdctl prints. It sees neither a proxy nor the user's settings."""
        only_path = dict.fromkeys(os.environ.keys() - {"PATH"})
        return self.box.run("etcdctl", "--endpoints", at or self.addresses, *words, env=only_path, **how).out

    def leader(self):
        """Its number, or None. Some members may be down."""
        members = self.ctl("endpoint", "status", "-w", "json", "--command-timeout", "1s", status=None)
        for each in json.loads(members or "null") or []:
            if each["Status"]["header"]["member_id"] == each["Status"].get("leader"):
                return next(node for node, at in self.clients.items() if at == each["Endpoint"])
        return None


def start_gateway(box, members, *, serves=True, **flags):
    """A Server with all ports, and python3-redis as its `redis`. If it `serves`, it is healthy on return."""
    usual = {**dict.fromkeys(["tcp", "udp", "rpc", "resp", "memcache", "http"], 0), "threads": 1, "log_level": "warn"}
    words = flag_words(etcd=members, **{**usual, **flags})
    gateway = box.start(box.program("quintet"), "gateway", *words, kind=Server).wait_until_ready()
    gateway.redis = box.keep(redis_of(gateway))
    if serves:
        becomes_healthy(gateway)
    return gateway
