"""--help of every program and subcommand: its width, its topics, and that it lists each flag once."""
import re

import pytest

from harness.programs import ROOT, program, programs_with_flags, run

COLUMNS_MAX = 100
SUBCOMMANDS = ["run", "lesson", "ctl", "compare", "trace", "check", "judge", "cluster", "bench", "replay", "gateway",
               "watch", "lock", "backup", "restore", "copy"]
# `make test` builds neither the benchmarks nor the gateway, so only longer runs have them. bench_store has no flags.
BENCHMARKS = re.findall(r"quintet_program\((bench_(?!store)\w+)", (ROOT / "cmake/libraries.cmake").read_text())
COMMANDS = [*programs_with_flags(), *(f"quintet {name}" for name in SUBCOMMANDS),
            *(pytest.param(name, marks=pytest.mark.ci) for name in BENCHMARKS),
            pytest.param("etcd_gateway", marks=pytest.mark.deep)]
FLAGS_WITHOUT_TOPICS_MAX = 12  # with --help and --version
# For each file or folder that declares flags: the commands that list them, together.
DECLARED_FOR = {
    "common/os/process/server_flags.cc": ["phase2_server", "phase3_server"],
    "common/os/sockets/tls.cc": ["phase3_server"],
    "common/sim": ["phase5_sim"],
    "phase1_sockets/server_main.cc": ["phase1_server"],
    "common/client/program": ["tcp_client"],
    "phase2_rpc": ["phase2_server", "rpc_client"],
    "server/replica": ["phase5_server"],
    "phase3_2pc": ["phase3_server", "phase3_sim"],
    "phase4_paxos/server": ["phase4_server"],
    "phase4_paxos/sim/sim_main.cc": ["phase4_sim"],
    "phase5_raft": ["phase5_server"],
    "tools/backup": ["quintet backup", "quintet restore"],
    "tools/cluster": ["quintet run", "quintet cluster", "quintet ctl", "quintet replay"],
    "tools/copy": ["quintet copy"],
    "tools/gateway": ["quintet gateway"],
    "tools/judge": ["quintet judge"],
    "tools/lessons": ["quintet lesson"],
    "tools/load": ["quintet bench"],
    "tools/logs": ["quintet compare", "quintet trace", "quintet check"],
    "tools/remote": ["quintet ctl"],
    "tools/watch": ["quintet watch", "quintet lock"],
}


def help_of(command):
    name, *subcommand = command.split()
    return run(program(name), *subcommand, "--help").out


def flags_in(text):
    return re.findall(r"^  (?:-h,)?(--[a-z][a-z0-9-]*)", text, re.M)


def sections_of(text):
    """The flags under each heading."""
    parts = re.split(r"^\n(\S.*):\n", text, flags=re.M)
    return {heading: flags_in(body) for heading, body in zip(parts[1::2], parts[2::2]) if heading != "Arguments"}


@pytest.mark.parametrize("command", COMMANDS)
def test_help_fits_100_columns_and_a_long_one_has_topics_with_the_common_flags_first(command):
    text = help_of(command)
    assert [line for line in text.splitlines() if len(line) > COLUMNS_MAX] == []
    flags, sections = flags_in(text), sections_of(text)
    assert len(flags) == len(set(flags))
    if len(flags) > FLAGS_WITHOUT_TOPICS_MAX:
        assert len(sections) >= 3 and next(iter(sections)) == "Common flags"
        assert all(1 <= len(listed) <= FLAGS_WITHOUT_TOPICS_MAX for listed in sections.values()), sections


@pytest.mark.parametrize("place", DECLARED_FOR)
def test_help_lists_every_flag_that_the_source_declares(place):
    path = ROOT / place
    sources = [path] if path.is_file() else [*path.rglob("*.cc"), *path.rglob("*.h")]
    declared = {flag for source in sources for flag in re.findall(r'\.add\w*\(\s*"(--[a-z0-9-]+)"', source.read_text())}
    declared.discard("--requirepass-file")  # it is declared only for its error
    assert declared
    assert declared <= {flag for command in DECLARED_FOR[place] for flag in flags_in(help_of(command))}


def test_quintet_groups_its_subcommands_and_begins_with_those_of_the_course():
    text = help_of("quintet")
    listed = re.findall(r"^  ([a-z]+) ", text, re.M)
    assert listed[:5] == ["run", "lesson", "ctl", "compare", "trace"] and sorted(listed) == sorted(SUBCOMMANDS)
    assert len(sections_of(text)) >= 3


@pytest.mark.parametrize("name, purpose", [
    ("quintet", "Runs clusters and load, and reads their logs"),
    ("phase1_server", "A key-value store over TCP and UDP")])
def test_a_man_page_has_the_purpose_and_every_flag(name, purpose):
    page = run(ROOT / "cmake/packaging/man.sh", program(name)).out.replace("\\-", "-")
    assert f"\n{name} - {purpose}\n" in page
    for command in [name, *(f"quintet {each}" for each in SUBCOMMANDS if name == "quintet")]:
        assert set(flags_in(help_of(command))) <= set(flags_in(page))


def test_bash_completes_the_verbs_of_ctl_and_no_other_word_of_its_help():
    completion = (ROOT / "cmake/packaging/quintet.completion").read_text()
    verbs = set(run("bash", "-c", completion + '_quintet_verbs "$0"', program("quintet")).out.split())
    assert verbs == set("add remove replace transfer upgrade raise kill crash pause resume restart partition cut slow "
                        "storm heal status play stop".split())


def test_make_test_has_the_same_tests_whatever_is_built(box):
    def tests_with(folder):
        files = [ROOT / "tests/e2e" / name for name in ("help_test.py", "flags_test.py")]
        listed = run(ROOT / "tests/pytest", "--collect-only", "-q", *files, env={"QUINTET_BIN": str(folder)})
        return [line for line in listed.lines if "::" in line]
    empty = tests_with(box.folder)
    box.write("bench_other", "")
    box.write("left_over", "")
    assert empty and tests_with(box.folder) == empty


def test_make_help_begins_with_a_students_targets_and_fits_24_rows():
    lines = run("make", "--no-print-directory", "-C", ROOT, "help").out.splitlines()
    assert "make run" in lines[1] and len(lines) < 24 and max(map(len, lines)) <= 80


def test_the_list_of_all_targets_fits_80_columns():
    lines = run("make", "--no-print-directory", "-C", ROOT, "help", "ALL=1").out.splitlines()
    assert any(line.startswith("demo ") for line in lines)
    assert [line for line in lines if len(line) > 80] == []
