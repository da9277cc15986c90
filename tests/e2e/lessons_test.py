"""What each lesson claims, and whether logs/examples/ has what it prints. `make log_examples` writes those anew."""
import difflib
import re

import pytest

from harness.programs import ROOT, run
from harness.stalls import undisturbed

FILES = {file.stem: file for file in ROOT.glob("phase?_*/lessons/*.lesson")}

# The rows that a lesson's sentences rely on, in their order, with single blanks. Those after `!` must not be there.
CLAIMS = {
    "lost-reply": ["server store PUT colour blue", "VALUE blue", "server store PUT colour red",
                   "resend PUT colour blue", "server repetition PUT colour blue", "OK to PUT colour blue", "VALUE red"],
    "timed-out-call": ["client timeout PUT colour blue", "NOT_FOUND", "server store PUT colour blue", "too late",
                       "VALUE blue", "client timeout PUT colour red", "VALUE blue", "!store PUT colour red"],
    "two-threads": ["server lock PUT colour blue", "server worker PUT colour red", "server store PUT colour blue",
                    "server lock PUT colour red", "had to wait", "server store PUT colour red", "VALUE red"],
    "dead-node": ["1 2 3 5 → 4 vote yes", "4 decide commit", "OK to PUT colour blue", "3 down", "1 2 5 → 4 vote yes",
                  "3 no vote", "4 decide abort", "1 → client VALUE blue", "!OK to PUT colour red"],
    "coordinator-dies": ["1 2 3 5 → 4 vote yes", "4 decide commit", "4 down", "1 2 3 5 blocked",
                         "│ 1 2 3 5 colour nothing", "client → 1 request GET", "4 up again", "4 → 1 2 3 5 commit",
                         "1 → client VALUE blue", "│ 1 2 3 4 5 - colour = blue"],
    "adopted-value": ["3 down", "2 → 1 accepted", "OK to PUT colour blue", "1 down", "│ 2 colour = blue (3.1.1)",
                      "│ 3 (down) colour = red (2.3.1)", "2 → 3 promise", "3 adopts slot 2: colour = blue",
                      "OK to PUT size big", "VALUE blue"],
    "duel": [*["1 → 2 3 4 5 accept slot 2: colour = blue", "2 3 4 → 1 refused", "1 → 2 3 4 5 prepare",
               "5 → 1 2 3 4 accept slot 2: colour = red", "2 3 4 → 5 refused", "5 → 1 2 3 4 prepare"] * 3,
             "At last", "2 3 4 → 5 accepted", "5 chosen slot 2", "slot 3: colour = blue", "OK to PUT", "OK to PUT"],
    "no-disk": ["2 → 1 accepted", "OK to PUT colour blue", "2 acceptor down", "2 new acceptor",
                "│ 2 colour = blue (2.1.1) nothing", "promise it has accepted colour = blue", "3 adopts",
                "VALUE blue"],
    "split-vote": ["1 down", "2 3 resumed", "pre_vote", "pre_vote yes", "request_vote term 2", "request_vote term 2",
                   "vote no", "vote no", "2 3 split vote term 2", "pre_vote yes", "wins term 3", "!wins term 2"],
    "leader-cut-off": ["OK to PUT colour blue", "wins term 2", "OK to PUT colour green",
                       "│ 5 (leads) blue (1) * red (1) -", "client → 5 request GET", "heartbeat it has not arrived",
                       "5 steps down", "5 deletes index 3", "ABORTED to PUT colour red", "VALUE green", "!red (1) *"],
    "short-log": ["1 commit index 2", "OK to PUT colour blue", "1 down", "│ 3 - nothing", "3 → 2 pre_vote",
                  "2 → 3 pre_vote no its own log is newer", "2 wins term 2", "VALUE blue", "!3 wins"],
    "figure-8": ["2 → 1 appended index 2", "1 down", "5 wins term 2", "│ 5 (down) empty (2)", "1 wins term 3",
                 "1 → 3 append_entries index 2: blue (1)", "3 → 1 appended index 2",
                 "│ 1 (leads) blue (1) empty (3) nothing", "│ 2 blue (1) empty (3)",
                 "│ 3 blue (1) -", "5 wins term 4", "deletes index 2", "NOT_FOUND", "!blue (1) *", "!1 commit index"],
}

LOST_WRITE = "PUT colour blue got OK; GET colour got NOT_FOUND"
TWO_VALUES = ["has `colour = blue` as chosen", "has `size = big`", LOST_WRITE, "two values are chosen"]
DAMAGES = {
    "lost-reply": ["PUT colour red got OK; GET colour got blue", "a newer value is overwritten"],
    "coordinator-dies": ["node 1 stores nothing, but node 4 stores colour = blue", "the participants abort"],
    "adopted-value": TWO_VALUES,
    "no-disk": TWO_VALUES,
    "split-vote": ["the run ends without a leader", "stay in step", "!wins term"],
    "leader-cut-off": ["PUT colour green got OK; GET colour got blue", "a client reads an old value"],
    "short-log": [LOST_WRITE, "an acknowledged write is lost"],
    "figure-8": ["index 2, node 1 has `colour = blue (1)` as committed", "has `empty (2)`",
                 "a committed entry is replaced"],
}

UNTRUE = "not all true of this run"
# A student's edit of the function that a lesson names: the old code, the new code, and what the lesson then says.
EDITS = {
    "timed-out-call": ("Outcome::timed_out", "Outcome::not_sent", UNTRUE),
    "two-threads": ("const bool has_waited = lock_or_wait(shard.mutex);\n"
                    "  const MutexLock lock{shard.mutex, std::adopt_lock};",
                    "const bool has_waited = false;", "no thread has waited"),
    "dead-node": ("entry.votes.has_all(participants())", "true", "check failed"),
    "adopted-value": ("highest.ballot < proposal.ballot", "highest.slot.value == 0 || proposal.ballot < highest.ballot",
                      "has `colour = red` as chosen"),
    "duel": ("back_off_.on_lost_ballot(now + links_.phase1_syncs(), random_);", "", UNTRUE),
    "no-disk": ("entry(accept.slot) = {accept.ballot, value};", "", "Damage:"),
    "short-log": ("request.last_index >= log_.last()", "true", "Damage:"),
    "figure-8": ("log_.term_at(counted) != term_", "false", "`leader_completeness` has failed"),
}

# A text with such a word needs one of these facts below it.
FACTS_OF_WORDS = {"chosen": "chosen|holds|lost", "commit(s|ted)?": "committed|stores", "lost": "lost|answers",
                  "(locked|blocked|blocking)": "locked"}

# The files in which a student reads the papers' rules, and the headers that declare their functions.
RULES = {"phase3_2pc": "coordinator.h participant.h", "phase4_paxos": "acceptor.h proposer.h learner.h",
         "phase5_raft": "raft.h"}


def make(*words, **how):
    return run("make", "--no-print-directory", "-C", ROOT, "lesson", *words,
               env={"MAKEFLAGS": None, "MAKELEVEL": None, "NAME": "a machine's name"}, **how)


def rule_of(name):
    """The file that the lesson names, and the code of that function's last overload."""
    function, file = re.search(r"^answer (\S+) (\S+)", FILES[name].read_text(), re.M).groups()
    return file, re.findall(rf"^\w[^\n]* {function}\(.*?^}}", (ROOT / file).read_text(), re.M | re.S)[-1]


def assert_claims(text, claims):
    rest = words = " ".join(text.split())
    for claim in claims:
        if claim.startswith("!"):
            assert claim[1:] not in words, text
        else:
            assert claim in rest, f"{claim!r} is missing, or too early:\n{text}"
            rest = rest[rest.index(claim) + len(claim):]


def assert_is_example(text, name, suffix=""):
    def without_chance(lines):
        return re.sub(r"worker-\d", "worker", lines)

    assert len(text.splitlines()) <= 80 and max(map(len, text.splitlines())) <= 80, text
    example = ROOT / "logs/examples" / FILES[name].parts[-3] / f"lesson-{name}{suffix}.txt"
    assert without_chance(text) == without_chance(example.read_text())


@pytest.mark.real_time
@pytest.mark.parametrize("name", CLAIMS)
def test_a_lesson_shows_what_it_claims(box, name):
    played = box.quintet("lesson", name, status=None)
    text = played.out
    if name == "timed-out-call":
        undisturbed(len(re.findall(r"client +timeout", text)) <= 2, "a third call has timed out")
    if name == "two-threads":
        undisturbed("no thread has waited" not in played.err, "the second worker did not reach the lock in 300 ms")
    assert played.status == 0, played
    assert_claims(text, [*CLAIMS[name], "Answer:"])
    assert_is_example(text, name)


def test_each_text_that_says_what_became_of_a_write_has_a_fact():
    for name in CLAIMS:
        lesson = FILES[name].read_text().split("\nstory ")[0]
        for part in re.split(r"^(?=say |answer |damage$)", lesson, flags=re.M)[1:]:
            text = " ".join(re.findall(r"^  (.*)", part, re.M))
            for word, facts in FACTS_OF_WORDS.items():
                assert not re.search(rf"\b{word}\b", text) or re.search(rf"^fact\S* ({facts})", part, re.M), part


def test_an_edit_or_the_patch_changes_the_function_that_each_lesson_names():
    """The two deep tests below show that the lesson then fails."""
    for name in CLAIMS:
        if name in EDITS:
            code = EDITS[name][0]
        else:
            patch = FILES[name].with_suffix(".patch").read_text()
            code = re.search(r"^ (.+)\n[-+]", patch, re.M)[1]  # the line above the first change
        assert code in rule_of(name)[1], name


@pytest.mark.busy
@pytest.mark.deep
@pytest.mark.timeout(1200)
@pytest.mark.parametrize("name", DAMAGES)
def test_without_its_rule_a_lesson_ends_in_its_damage(name):
    text = make(f"NAME={name}", "BREAK=1", timeout_s=1200).out
    assert_claims(text, ["Here the two runs differ", "Without the rule:", "Damage:", *DAMAGES[name], "!Answer:"])
    assert_is_example(text, name, "-broken")


@pytest.mark.deep
@pytest.mark.timeout(1200)
@pytest.mark.parametrize("name", EDITS)
def test_a_lesson_fails_after_an_edit_of_the_function_that_it_names(box, name):
    old, new, shown = EDITS[name]
    file, function = rule_of(name)
    code = (ROOT / file).read_text()
    lines = [text.splitlines(keepends=True) for text in (code, code.replace(function, function.replace(old, new)))]
    box.write("edit.patch", "".join(difflib.unified_diff(*lines, f"a/{file}", f"b/{file}")))
    program = "quintet_lesson" + FILES[name].parts[-3][len("phase")]
    run(ROOT / "tools/lessons/patched_copy.py", f"build/bin/{program}", box / "edit.patch", box / "copy", cwd=ROOT,
        timeout_s=1200)
    assert_claims(box.run(box / "copy" / program, "lesson", name, status=1).text, [shown, "!Answer:"])


def test_make_and_the_program_list_the_same_lessons(box):
    listed = box.quintet("lesson").out
    assert [line.split()[1] for line in listed.splitlines()[:-2]] == list(CLAIMS)
    assert make().out.startswith(listed)
    assert {name for name, file in FILES.items() if "\ndamage\n" in file.read_text()} == set(DAMAGES)
    assert [name for name in CLAIMS if f"`{name}`" not in (ROOT / "docs/COURSE.md").read_text()] == []


@pytest.mark.parametrize("words, why", [(["NAME=figure-9"], "is no lesson"), (["NAME=election"], "is no lesson"),
                                        (["BREAK=1"], "which lesson"), (["NAME=duel", "BREAK=1"], "no rule to remove"),
                                        (["NAME=duel", "BREAK=yes"], "1 or 0")])
def test_make_refuses_before_it_builds(words, why):
    assert why in make(*words, status=2).err


def test_the_program_refuses_what_it_cannot_play(box):
    assert "is no lesson" in box.quintet("lesson", "figure-9", status=2).complaint()
    assert "one lesson" in box.quintet("lesson", "duel", "no-disk", status=2).complaint()
    box.write("with.txt", box.quintet("lesson", "figure-8").out)
    intact = box.quintet("lesson", "figure-8", "--without-rule", "with.txt", status=1)
    assert "may still have the rule" in intact.complaint()
    assert "not the output" in box.quintet("lesson", "no-disk", "--without-rule", "with.txt", status=1).complaint()


def test_the_playground_has_the_stories_of_the_lessons_files():
    assert run("tools/playground/stories.sh", cwd=ROOT).out == (ROOT / "tools/playground/page/stories.js").read_text()


@pytest.mark.parametrize("phase", RULES)
def test_each_private_function_of_the_rules_has_a_caller_among_them(phase):
    """So a reader follows the control flow without leaving these files."""
    sources = [file for file in (ROOT / phase).glob("*.cc") if file.name != "server_main.cc"]
    code = re.sub(r"//.*", "", "".join(file.read_text() for file in sources))
    private = "".join((ROOT / phase / header).read_text().split("\n private:")[-1] for header in RULES[phase].split())
    defined = set(re.findall(r"^\S.* (?:Coordinator|Participant|Acceptor|Proposer|Learner|Raft)::(\w+)\(", code, re.M))
    assert len(defined) > 20
    assert [name for name in defined if f" {name}(" in private and not re.search(rf"(?<![:\w]){name}\(", code)] == []
