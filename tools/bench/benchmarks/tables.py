"""The tables of docs/BENCHMARKS.md: which figures of a Report they show, and in which words."""
from collections.abc import Sequence
from dataclasses import dataclass

from .pipelines import REDIS_CASES
from .sentinel import CASES, OTHER_LIBRARIES

# The page's name for each system of the groups. A reference is no store, so it never counts as the best.
OURS = {"ours": "Quintet", "phase 3": "2PC", "phase 4": "Paxos", "phase 5": "Raft", "gateway": "Quintet's gateway",
        "ours+ids": "Quintet with request IDs", "quiet": "Quintet with `--log-level warn`",
        "ours*8": "Quintet with `--threads 8`",
        "asleep": "Quintet with `--spin 0s`", "pool": "Quintet with `--handlers pool`",
        "phase 2": "One server, no disk", "phase 4+": "Paxos, a thread for each role",
        "phase 3*": "2PC", "phase 4*": "Paxos", "phase 5*": "Raft"}
PEERS = {"redis": "Redis", "memcached": "memcached", "etcd": "etcd", "zookeeper": "ZooKeeper", "grpc": "gRPC",
         "thrift": "Thrift", "thrift_pool": "Thrift with a thread pool", "capnp": "Cap'n Proto",
         "etcd_quick": "etcd with Raft's timeouts"}
REFERENCES = {"echo": "Echo", "asio": "Asio echo", "bare": "Minimal replication", "bare*": "Minimal replication"}
NAMES = OURS | PEERS | REFERENCES


@dataclass(frozen=True)
class Row:
    words: str
    figure: str  # of Report.figures. With `{}` for a size, here and in the words, there is a row for each size
    digits: int = 0
    factor: float = 1  # from the measured unit to the page's
    per: str = ""  # a system. The row then shows each round's ratio to that system

    def is_rate(self, title: str) -> bool:
        """Whether more is better. All other figures that stand beside a peer are times and sizes."""
        return "a second" in title + self.words


@dataclass(frozen=True)
class Table:
    title: str  # stands in the corner
    systems: Sequence[str]
    rows: Sequence[Row]


def _by_clients(figure: str, counts: Sequence[int] = (1, 64, 256), digits: int = 0) -> list[Row]:
    return [Row("1 client" if count == 1 else f"{count} clients", figure.format(count), digits) for count in counts]


def _latencies(words: str, load: str) -> list[Row]:
    return [Row(f"{words}, {name}", f"{load}.{figure}", 2, factor=0.001)
            for name, figure in (("median", "p50_us"), ("99th percentile", "p99_us"))]


SERVERS, BESIDE_REDIS = ("ours", "redis", "memcached", "echo"), ("ours", "redis")
TCP_SERVERS = ("ours", "quiet", *SERVERS[1:])
CONSENSUS = ("phase 4", "phase 5")
PROTOCOLS = (*CONSENSUS, "phase 3")
CLUSTERS = (*PROTOCOLS, "etcd", "zookeeper")
WRITES = "replicas.w{}.ops_per_s"

# The README's claims. Each has a chart of its first row, and its rows of ratios are the README's.
CLAIMS = {
    "pipelined": Table("Pipelined GETs and PUTs", TCP_SERVERS, [
        Row("Requests a second", "tcp.16.ops_per_s"), Row("Ratio to Redis", "tcp.16.ops_per_s", 2, per="redis")]),
    "memory": Table("Memory for an item", ("ours", "ours*8", "redis", "memcached"), [
        Row("Bytes, with {} items stored", "memory.{}.bytes", 1),
        Row("Ratio to Redis", "memory.{}.bytes", 2, per="redis"),
        Row("Bytes, with {} items that expire", "memory.{}.expiring", 1),
        Row("Ratio to Redis", "memory.{}.expiring", 2, per="redis")]),
    "writes": Table("Durable writes a second", (*PROTOCOLS, "etcd"), [
        Row("Values of 64 bytes", "writes.small"), Row("Ratio to etcd", "writes.small", 2, per="etcd"),
        Row("Values of 100 KiB", "writes.large"), Row("Ratio to etcd", "writes.large", 2, per="etcd")]),
    "failover": Table("Until the next write", (*CONSENSUS, "etcd", "etcd_quick"), [
        Row("A silent leader, ms", "failover.freeze"), Row("Ratio to etcd", "failover.freeze", 2, per="etcd"),
        Row("A killed leader, ms", "failover.kill"), Row("Ratio to etcd", "failover.kill", 3, per="etcd")]),
}

TABLES = CLAIMS | {
    "five_writes": Table("Durable writes a second", CLUSTERS, [
        *_by_clients(WRITES, (1, 16, 64, 256)), Row("64 clients, ratio to etcd", WRITES.format(64), 2, per="etcd")]),
    "reads": Table("Reads a second", CLUSTERS, _by_clients("replicas.r{}.ops_per_s", [64])),
    "latency": Table("Latency, ms", CLUSTERS, [
        *_latencies("Write, 1 client", "replicas.w1"), *_latencies("Write, 64 clients", "replicas.w64"),
        *_latencies("Read, 64 clients", "replicas.r64")]),
    "resources": Table("All five replicas", CLUSTERS, [
        Row("Processor time for a write, 64 clients, µs", "replicas.w64.cpu_us"),
        Row("Memory after the writes, MiB", "replicas.resident_mib")]),
    "messages": Table("For one write", PROTOCOLS, [
        Row(f"{figure.capitalize()}, {row.words}", row.figure, 2)
        for figure in ("messages", "syncs") for row in _by_clients("replicas.w{}." + figure, (1, 64))]),
    "variants": Table("Writes a second", ("phase 4+", "bare", "phase 2"), _by_clients(WRITES)),
    "unsynced": Table("Writes a second, no syncs", ("phase 4*", "phase 5*", "phase 3*", "bare*"), _by_clients(WRITES)),
    "syncs": Table("Median latency, in syncs", CONSENSUS, [
        Row(f"A {kind}, at {rate} writes a second", f"syncs.{rate}.{kind}.median", 2)
        for kind in ("read", "write") for rate in (25, 100)]),
    "wait": Table("Writes a second", (*CONSENSUS, "redis"), _by_clients("wait.{}.ops_per_s")),
    "durable_pipelines": Table("Writes a second", (*CONSENSUS, "redis"), [
        Row(f"Pipelines of {depth}", f"durable.pipelined.{depth}") for depth in (16, 64)]),
    "sentinel": Table("Longest wait, ms", CONSENSUS, [
        *(Row(f"python3-redis, {case}", f"sentinel.{case}") for case in CASES),
        *(Row(f"{library.name}, its worst failure", f"sentinel.{library.name}") for library in OTHER_LIBRARIES)]),
    "backup": Table("Seconds", PROTOCOLS, [
        Row(words + ", {} keys", "backup.{}." + figure, 2) for words, figure in (
            ("Backup", "backup_s"), ("Longest pause of writes in the backup", "backup_pause_s"),
            ("Restore and start", "restore_s"), ("Catch-up", "catch_up_s"),
            ("Longest pause of writes in the catch-up", "catch_up_pause_s"))]),
    "watch": Table("", (*CONSENSUS, "etcd"), [
        Row("From a write to its event at the leader, µs", "watch.leader_us"),
        Row("The same at a follower, µs", "watch.follower_us"),
        Row("Hand-overs of a lock a second", "watch.hand_overs")]),
    "watchers": Table("", CONSENSUS, [
        Row("Bytes for an idle watcher and its connection", "watch.all_bytes"),
        Row("Rate of writes with the idle watchers, ratio to none", "watch.idle_rate", 2),
        Row("The same with one subscriber that never reads", "watch.deaf_rate", 2)]),
    "gateway": Table("", ("gateway", "etcd"), [
        Row("Writes a second, 64 clients", "gateway.ops_per_s"),
        Row("Median latency, 1 client, µs", "gateway.p50_us")]),
    "tcp": Table("Requests a second", TCP_SERVERS, [Row("TCP", "tcp.1.ops_per_s")]),
    "udp": Table("Requests a second", ("ours", "ours+ids", "memcached", "echo"), [Row("UDP", "udp.ops_per_s")]),
    "round_trip": Table("Median latency, µs", ("ours", "echo"), [Row("1 client", "latency.p50_us", 1)]),
    "connections": Table("Memory, bytes", SERVERS, [Row("An idle connection", "connections.bytes")]),
    "log": Table("Log lines dropped, %", ("ours",), [
        Row(f"{depth} in flight", f"log.{depth}.dropped", 1, factor=100) for depth in (1, 16)]),
    "resp": Table("Requests a second", BESIDE_REDIS, [
        *(Row(f"{words}, {depth} in flight", f"clients.{load}.{depth}.ops_per_s") for depth in (1, 16)
          for load, words in (("resp", "GET and SET by `quintet bench`"), ("get", "GET"), ("set", "SET"))),
        Row("HSET, 1 in flight", "commands.hset"), Row("A one-line script, 1 in flight", "commands.script")]),
    "commands": Table("Processor time for a command, µs", ("ours", "ours*8", "redis"), [
        Row(case.words, f"pipelines.{name}", 2) for name, case in REDIS_CASES.items()]),
    "memcache": Table("Requests a second", ("ours", "memcached"), [
        Row("memcached's protocol", "clients.memcache.ops_per_s")]),
    "rpc": Table("", ("ours", "asleep", "pool", "grpc", "thrift", "thrift_pool", "capnp", "asio"), [
        Row("Calls a second, 1 connection", "rpc.1.ops_per_s"), Row("Calls a second, 8 connections", "rpc.8.ops_per_s"),
        Row("Median latency of a single call, µs", "rpc.single.p50_us")]),
}

PUBLISHED_GROUPS = {row.figure.partition(".")[0] for table in TABLES.values() for row in table.rows}
