"""The group `rpc`: our RPC beside gRPC, Thrift and Cap'n Proto. Each has its own client.

The other clients take whole seconds, so their turns are rounded up.
"""
import math
from pathlib import Path

from .bench import Bench, Peer
from .comparison import Case, Load, compare
from .processes import Command
from .report import at_least, at_most
from .servers import Server, log_of, start_server

# Each peer's program, and the arguments of its server.
PEERS = {"grpc": ("grpc_peer", ["serve"]),
         "thrift": ("thrift_peer", ["serve"]),
         "thrift_pool": ("thrift_peer", ["serve", "pool"]),
         "capnp": ("capnp_peer", ["serve"])}


def rpc(bench: Bench) -> None:
    cases = [*_start_peers(bench), Case(_start_ours(bench, "ours")),
             Case(_start_ours(bench, "asleep", "--spin", "0s"), flags=("--spin", "0s"))]
    report = bench.report
    rounds = compare(bench, "RPC, 8 connections, 64 calls in flight", "ops_per_s", cases, Load(clients=8, depth=64))
    report.keep_all(rounds, "many.")
    for rates in zip(*(rounds.values(peer, "ops_per_s") for peer in PEERS if peer in rounds)):
        rounds.add("best", {"ops_per_s": max(rates)})
    report.judge("ours / the best of gRPC, Thrift, Cap'n Proto", rounds.ratio("ours", "best", "ops_per_s"), at_least(5))
    rounds = compare(bench, "RPC, one connection, one call in flight", "p50_us", cases, Load(clients=1, depth=1))
    report.keep_all(rounds, "single.")
    report.judge("ours / gRPC, median latency", rounds.ratio("ours", "grpc", "p50_us"), at_most(0.8))


def has_peers(bench: Bench) -> bool:
    """All or none, because the goal is the best of them."""
    programs = tuple(str(_path_of(bench, program)) for program, _ in PEERS.values())
    return bench.has(Peer("the RPC peers", programs), remedy="tools/setup.sh bench_rpc, then make peers")


def _path_of(bench: Bench, peer_program: str) -> Path:
    return bench.programs.parent / "peers" / peer_program


def _start_ours(bench: Bench, name: str, *flags: str) -> Server:
    command: Command = [bench.program("phase2_server"), "--tcp", "off", "--udp", "off", "--rpc", 0,
                        "--log", log_of(bench, name), *flags]
    return start_server(bench, name, command, "rpc")


def _start_peers(bench: Bench) -> list[Case]:
    if not has_peers(bench):
        return []
    return [_start_peer(bench, name, _path_of(bench, program), flags) for name, (program, flags) in PEERS.items()]


def _start_peer(bench: Bench, name: str, program: Path, arguments: list[str]) -> Case:
    def client(server: Server, load: Load, seconds: float) -> Command:
        return [program, "load", server.port("tcp"), load.clients, load.depth, math.ceil(seconds)]

    return Case(start_server(bench, name, [program, *arguments], name), own_client=client)
