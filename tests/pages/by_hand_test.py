"""The way by hand, in a fresh clone and on the usual ports: run a phase, use both clients, compare."""
import json
import re

from desk import CLONE, Desk
from pages import blocks_of, finish, sentence

FOLDERS = {1: "phase1_sockets", 2: "phase2_rpc", 3: "phase3_2pc", 4: "phase4_paxos", 5: "phase5_raft"}


def four_lines(phase):
    return [f"make run PHASE={phase}", "build/bin/tcp_client 127.0.0.1 1111", "build/bin/udp_client 127.0.0.1 5555",
            "make compare"]


def use_clients(desk, phase, operations):
    """Each phase gets another number of operations, so that the rows can't be mixed up."""
    for command in four_lines(phase)[1:3]:
        client = desk.type(command, f"PUT colour {phase}\n" + "GET colour\n" * phase)
        sentence(f"phase {phase}: {command} is served",
                 client.status == 0 and client.shown.count(f"colour -> VALUE {phase} ") == phase, client.shown)
        operations[phase] = operations.get(phase, 0) + client.shown.count(" -> ")


def check_rows(desk, when, operations):
    compare = desk.type("make compare")
    runs = json.loads(re.search(r'id="data">(.*?)</script>', desk.read("logs/report.html"), re.S)[1])["runs"]
    rows = [(run["name"], run["operations"], run["verdict"] == 0) for run in runs]
    wanted = [(FOLDERS[phase], operations[phase], True) for phase in sorted(operations)]
    sentence(f"{when}: each row has its own operations, and is linearizable", compare.status == 0 and rows == wanted,
             f"{compare.shown}\n{rows}\nis not\n{wanted}")


def one_after_the_other(desk):
    operations = {}
    for phase in FOLDERS:
        server = desk.type(four_lines(phase)[0])
        sentence(f"phase {phase}: make run says what to type next",
                 all(server.shows(line) for line in four_lines(phase)[1:]), server.shown)
        use_clients(desk, phase, operations)
        if phase == 4:
            sentence("phase 4: acceptors fail and restart in the terminal",
                     server.shows("its acceptor failed") and server.shows("its acceptor restarted"), server.shown)
        check_rows(desk, f"while phase {phase} runs", operations)
        server.press_ctrl_c()
    check_rows(desk, "after all five", operations)
    return operations


def again_in_another_order(desk, operations):
    for phase in 5, 1, 3:
        server = desk.type(four_lines(phase)[0])
        if phase == 1:
            del operations[1]  # its run ended with its data
        found = desk.type("build/bin/tcp_client 127.0.0.1 1111 --no-demo", "GET colour\n").shown
        operations[phase] = operations.get(phase, 0) + 1
        sentence(f"phase {phase} again: only replicas have the earlier data",
                 ("NOT_FOUND" if phase == 1 else f"VALUE {phase}") in found, found)
        use_clients(desk, phase, operations)
        second = desk.type("make run PHASE=2")
        sentence("a second phase is refused, and names the first",
                 second.status and f"logs/{FOLDERS[phase]} still runs" in second.shown, second.shown)
        if phase == 5:
            played = desk.type("make compare SCRIPT=docs/experiment.txt PHASES=5")
            status = desk.type("build/bin/quintet ctl status")
            sentence("a script leaves a running cluster alone", played.status == 0 and status.status == 0, played.shown)
        server.press_ctrl_c()
    check_rows(desk, "after some ran again", operations)


def built():
    return {program.name for program in (CLONE / "build/bin").iterdir() if program.read_bytes()[:2] != b"#!"}


def first_run(desk):
    """The shortest way to a first write, and what is built along it."""
    needed = {"phase1_server", "tcp_client", "udp_client", "quintet_run"}
    server = desk.type("make run PHASE=1")
    server.shows("Ctrl-C stops it")
    suggested = re.findall(r"^  (build/bin/.*?) +#", server.shown, re.M)
    sentence("make run suggests clients, a crash and a restart", len(suggested) == 4, server.shown)
    for command in [*suggested, "build/bin/quintet --help"]:
        typed = desk.type(command)
        sentence(f"then {command} works", typed.status == 0, typed.shown)
    misspelt = desk.type("build/bin/quintet clt")
    sentence("a misspelt subcommand is refused", misspelt.status == 2, misspelt.shown)
    sentence("all that needs four programs", built() == needed, built())
    for subcommand, program in ("compare logs", "quintet_logs"), ("backup --help", "quintet"):
        needed.add(program)
        typed = desk.type(f"build/bin/quintet {subcommand}")
        sentence(f"quintet {subcommand} builds {program}, and works",
                 typed.status == 0 and built() == needed, typed.shown)


def one_phase_alone(desk):
    desk.type("make phase1")
    sentence("make phase1 builds no program that has another phase",
             built() == {"phase1_server", "tcp_client", "udp_client", "quintet_run"}, built())
    server = desk.type("make -C phase1_sockets run")
    sentence("in a phase's folder, make run runs that phase", server.shows("Phase 1 runs"), server.shown)
    server.press_ctrl_c()


def started_directly(desk):
    operations = {}
    for phase in 4, 2, 5, 1, 3:
        desk.type(f"make {FOLDERS[phase]}")
        server = desk.type(f"build/bin/phase{phase}_server")
        use_clients(desk, phase, operations)
        server.press_ctrl_c()
    check_rows(desk, "after servers that were started directly", operations)


for number, folder in FOLDERS.items():
    top = [line.split(" #")[0].strip() for line in blocks_of(f"{folder}/README.md")[0].lines]
    sentence(f"{folder}/README.md begins with the four lines", top == four_lines(number), top)
with Desk() as new_desk:
    first_run(new_desk)
with Desk() as bare_desk:
    one_phase_alone(bare_desk)
with Desk() as first_desk:
    again_in_another_order(first_desk, one_after_the_other(first_desk))
with Desk() as second_desk:
    started_directly(second_desk)
finish()
