"""Divides a profile's instructions among the stages of an operation, by the names of the functions.

A function that matches no stage, such as `memcpy`, counts for its callers' stages, in proportion to what each caller
spends in it. What remains is `other`.
"""
import re
from collections import defaultdict

from .callgrind import Profile

OTHER = "other"
# A pattern matches the beginning of a name. If two match, the later one wins.
STAGES = {
    # Each request's event, recv, parsing, place in the order of answers, and send.
    "front door": r"kv::(server|sockets|dialects|commands|Deduplicator|host::EventLoop)::|kv::wire::\w*[Ll]ine"
                  r"|event_base_loop",
    # Limits, timeouts and batching; in each pass of the main loop also the locks, timers and gauges.
    "host's inbox": r"kv::host::(?!\w+$|EventLoop)",  # its classes only: its free functions serve all stages
    # The rules, once for each message. In 2PC also each write's locks, vote and outcome, at all replicas.
    "protocol": r"kv::(raft|paxos|two_phase)::",
    # Packing a command once, and reading it at each replica; the messages.
    "encoding": r"kv::wire::Field|kv::(\w+::)+fields$|kv::\w+::(encode|decode|take_entry|read_log_command)",
    # The checksum, the copy and the socket calls of each message.
    "RPC, frames": r"kv::rpc::|kv::server::\w*Peer|boost::asio::detail::(scheduler|epoll_reactor)::run$",
    # The checksums and padding of its blocks, and the hand-over to its thread.
    "journal": r"kv::storage::|kv::host::(Journal|Disk|SystemFile|SyncTimes)",
    # The store's table, the revision and the digest, at each replica.
    "apply": r"kv::(\w*Store|StateMachine|Sessions|EntryTable|Subtable|execute|two_phase::CommittedState|\S*[Dd]igest)"
             r"|kv::commands::(Workspace|PageTree|SortedSet|Hash)",
    # A copy of each change at each replica, so that a watch can begin in the past.
    "history of changes": r"kv::(Change(Recorder|Feed)|append_change|change_of)",
}


def by_stage(profile: Profile) -> dict[str, float]:
    """Instructions. They add up to those of the profile."""
    known: dict[str, dict[str, float]] = {}

    def shares_of(function: str) -> dict[str, float]:
        if function not in known:
            known[function] = {}  # ends a recursion
            stage = _stage_of(function)
            known[function] = {stage: 1} if stage else shares_of_callers(function)
        return known[function]

    def shares_of_callers(function: str) -> dict[str, float]:
        weights: dict[str, float] = defaultdict(float)
        for caller, spent in profile.callers.get(function, {}).items():
            for stage, share in shares_of(caller).items():
                weights[stage] += share * spent
        total = sum(weights.values())
        return {stage: weight / total for stage, weight in weights.items()} if total else {OTHER: 1}

    stages = dict.fromkeys([*STAGES, OTHER], 0.0)
    for function, instructions in profile.own.items():
        for stage, share in shares_of(function).items():
            stages[stage] += share * instructions
    return stages


def _stage_of(function: str) -> str | None:
    name = _qualified_name(function)
    if name.startswith("kv::") and "DigestWriter" in function:  # as the argument of a template
        return "apply"
    return next((stage for stage, pattern in reversed(STAGES.items()) if re.match(pattern, name)), None)


def _qualified_name(function: str) -> str:
    """Without its return type, template arguments and parameters."""
    name, count = function.replace("(anonymous namespace)::", ""), 1
    while count:
        name, count = re.subn(r"<[^<>]*>|\[abi:\w+\]", "", name)
    return name.partition("(")[0].rpartition(" ")[2]
