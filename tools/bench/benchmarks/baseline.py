"""The group `baseline`: phases 1 and 2 beside those of the version that `--baseline` names."""
from .bench import Bench
from .comparison import Case, Load, compare
from .processes import Command
from .report import at_least
from .servers import Server, log_of, start_server

RATIO_MIN = 0.95  # the rest is left for noise
# For each phase: its listeners, and the loads by their scheme.
PHASES: dict[int, tuple[Command, list[tuple[str, Load]]]] = {
    1: (["--tcp", 0, "--udp", 0, "--resp", 0],
        [("line", Load(50, 1)), ("line", Load(50, 16)), ("udp", Load(50, 1)), ("resp", Load(50, 16))]),
    2: (["--tcp", "off", "--udp", "off", "--rpc", 0], [("rpc", Load(1, 1)), ("rpc", Load(8, 8))]),
}


def baseline(bench: Bench) -> None:
    if not bench.baseline:
        bench.report.heading("Phases 1 and 2 beside the baseline")
        bench.report.words("not measured", "this run has no --baseline")
        return
    for phase, (_, loads) in PHASES.items():
        with bench.scope():
            servers = [_start(bench, phase, is_baseline) for is_baseline in bench.versions()]
            for scheme, load in loads:
                rounds = compare(bench, f"Phase {phase}, {scheme}, connections: {load.clients}, {load.depth} deep",
                                 "ops_per_s", [Case(server, scheme) for server in servers], load)
                bench.report.judge("ours / baseline", rounds.ratio("ours", "baseline", "ops_per_s"),
                                   at_least(RATIO_MIN))
                bench.report.show("the same, for the same processor time",
                                  rounds.ratio("baseline", "ours", "server_us_per_op"))


def _start(bench: Bench, phase: int, is_baseline: bool) -> Server:
    name, (listeners, loads) = "baseline" if is_baseline else "ours", PHASES[phase]
    command: Command = [bench.program(f"phase{phase}_server", is_baseline), *listeners, "--log", log_of(bench, name)]
    return start_server(bench, name, command, loads[0][0])
