"""The tables of docs/BENCHMARKS.md: which figures of a Report they show, and in which words."""
from collections.abc import Sequence
from dataclasses import dataclass

from .pipelines import MEMCACHED_CASES, REDIS_CASES

# The page's name for each system of the groups. A variant has other flags, so it never counts as the best.
OURS = {"ours": "Quintet", "phase 3": "2PC", "phase 4": "Paxos", "phase 5": "Raft", "gateway": "Quintet's gateway"}
VARIANTS = {"ours*8": "Quintet with `--threads 8`", "asleep": "Quintet with `--spin 0s`"}
PEERS = {"redis": "Redis", "memcached": "memcached", "etcd": "etcd", "grpc": "gRPC", "thrift": "Thrift",
         "thrift_pool": "Thrift with a thread pool", "capnp": "Cap'n Proto", "etcd_quick": "etcd with Raft's timeouts"}
NAMES = OURS | VARIANTS | PEERS


@dataclass(frozen=True)
class Row:
    words: str
    figure: str  # of Report.figures. With `{}` for a size, here and in the words, there is a row for each size
    digits: int = 0
    factor: float = 1  # from the measured unit to the page's
    per: str = ""  # a system. The row then shows each round's ratio to that system
    without: Sequence[str] = ()  # the systems that have no figure in this row
    is_ranked: bool = True

    def is_rate(self, title: str) -> bool:
        """Whether more is better. All other ranked figures are times, sizes and failures."""
        return "a second" in title + self.words


@dataclass(frozen=True)
class Table:
    title: str  # stands in the corner
    systems: Sequence[str]
    rows: Sequence[Row]

    def systems_of(self, row: Row) -> list[str]:
        return [system for system in self.systems if system not in row.without]


THREADED = ("ours", "ours*8", "redis", "memcached")
CONSENSUS = ("phase 4", "phase 5")
PROTOCOLS = (*CONSENSUS, "phase 3")
CLUSTERS = (*PROTOCOLS, "etcd")

# The README's claims. Each has a chart of its first row.
CLAIMS = {
    "pipelined": Table("GETs and PUTs", THREADED, [
        Row("Requests a second, 16 in flight", "tcp.pipelined.ops_per_s"),
        Row("Ratio to Redis", "tcp.pipelined.ops_per_s", 2, per="redis"),
        Row("Ratio for the same processor time", "tcp.pipelined.ops_per_server_s", 2, per="redis"),
        Row("Requests a second, 16 in flight, a million keys", "tcp.many_keys.ops_per_s", without=["memcached"]),
        Row("Ratio for the same processor time, a million keys", "tcp.many_keys.ops_per_server_s", 2, per="redis",
            without=["memcached"]),
        Row("Requests a second, 16 in flight in Redis's protocol", "tcp.resp.ops_per_s", without=["memcached"]),
        Row("Requests a second, 1 in flight", "tcp.single.ops_per_s", without=["ours*8"]),
        Row("Requests a second, 1 in flight over UDP", "udp.ops_per_s", without=["ours*8", "redis"])]),
    "memory": Table("Memory, bytes", THREADED, [
        Row("An item among {}", "memory.{}.bytes", 1),
        Row("An item with an expiry among {}", "memory.{}.expiring", 1),
        Row("An idle connection", "connections.bytes", without=["ours*8"])]),
    "writes": Table("Durable writes a second", CLUSTERS, [
        Row("Values of 64 bytes", "writes.small"), Row("Ratio to etcd", "writes.small", 2, per="etcd"),
        Row("Values of 100 KiB", "writes.large")]),
    "failover": Table("Until the next write, ms", (*CONSENSUS, "etcd", "etcd_quick"), [
        Row("A silent leader", "failover.freeze"), Row("A killed leader", "failover.kill")]),
}

TABLES = CLAIMS | {
    "commands": Table("Processor time for a command, µs", THREADED, [
        Row(case.words, f"pipelines.{name}", 2, without=[other])
        for cases, other in ((REDIS_CASES, "memcached"), (MEMCACHED_CASES, "redis")) for name, case in cases.items()]),
    "rpc": Table("", ("ours", "asleep", "grpc", "thrift", "thrift_pool", "capnp"), [
        Row("Calls a second", "rpc.many.ops_per_s"), Row("Median latency of a single call, µs", "rpc.single.p50_us")]),
    "five": Table("Five replicas", CLUSTERS, [
        Row("Writes a second, 64 clients", "replicas.w64.ops_per_s"),
        Row("Reads a second, 64 clients", "replicas.r64.ops_per_s"),
        Row("Median write, 1 client, ms", "replicas.w1.p50_us", 2, factor=0.001),
        Row("99th percentile of writes, 64 clients, ms", "replicas.w64.p99_us", 1, factor=0.001),
        Row("Processor time for a write, 64 clients, µs", "replicas.w64.cpu_us"),
        Row("Memory after 10,000 writes, MiB", "replicas.resident_mib")]),
    "messages": Table("For one write", PROTOCOLS, [
        Row(f"{figure.capitalize()}, {words}", f"replicas.{load}.{figure}", 2)
        for figure in ("messages", "syncs") for load, words in (("w1", "1 client"), ("w64", "64 clients"))]),
    "durable": Table("SETs a second", (*CONSENSUS, "redis"), [
        Row("1 client", "durable.one"), Row("64 clients", "durable.many"),
        Row("Pipelines of 16", "durable.pipelined")]),
    "watch": Table("", (*CONSENSUS, "etcd"), [
        Row("From a write to its event, µs", "watch.event_us"),
        Row("Hand-overs of a lock a second", "watch.hand_overs")]),
    "gateway": Table("", ("gateway", "etcd"), [
        Row("Writes a second, 64 clients", "gateway.ops_per_s"),
        Row("Median latency, 1 client, µs", "gateway.p50_us")]),
    "overload": Table("", CLUSTERS, [
        Row("Capacity, writes a second", "overload.capacity", 1),
        Row("Successful writes a second under overload", "overload.ok_per_s", 1),
        Row("Refused, %", "overload.refused_percent", is_ranked=False), Row("Unknown, %", "overload.unknown_percent"),
        Row("Recovery, s", "overload.recovery_s", 1)]),
    "backup": Table("Seconds", PROTOCOLS, [
        Row(words, "backup.{}." + figure, 2) for words, figure in (
            ("Backup of {} keys", "backup_s"), ("Longest pause of writes in the backup", "backup_pause_s"),
            ("Restore and start", "restore_s"), ("Catch-up", "catch_up_s"),
            ("Longest pause of writes in the catch-up", "catch_up_pause_s"))]),
    "lifetime": Table("One of three replicas", ("phase 5", "etcd"), [
        Row("Peak memory, MB", "lifetime.memory_mb"), Row("Peak disk space, MB", "lifetime.disk_mb"),
        Row("Restart, s", "lifetime.restart_s", 1)]),
}

PUBLISHED_GROUPS = {row.figure.partition(".")[0] for table in TABLES.values() for row in table.rows}
