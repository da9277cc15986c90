"""Types the commands of each page in a fresh clone. `PAGE…` or `--except PAGE…` chooses pages.

A page has only the programs that its own commands built. A server runs until the end of its block.
COURSE follows the README in the same clone, as for a student. Both are typed at a small terminal, which their
screens must fit.
"""
import re
import sys
import time

from desk import Desk
from pages import FIVE_MACHINES, all_pages, blocks_of, claims_of, finish, first_terminal_claims_of, sentence

README, COURSE = "README.md", "docs/COURSE.md"
ROWS, COLUMNS = 24, 80
PROMPT = "Enter command"


def type_at_prompt(desk, page, line):
    command, _, texts = claims_of(line)
    shown = " ".join(desk.prompt.enter(command.removeprefix("> ")).split())
    has_ended = desk.prompt.status is not None
    sentence(f"{page}: {command}", has_ended == (command == "> EXIT") and all(text in shown for text in texts), shown)


def type_line(desk, page, line, opens_prompt):
    command, must_fail, texts = claims_of(line)
    if opens_prompt:
        terminal = desk.open_prompt(command)
    elif variable := re.fullmatch(r"([A-Z]+)=(\S*|\$\(.*\))", command):
        terminal = desk.type(f'{command} && printf %s "${variable[1]}"')
        desk.environment[variable[1]] = terminal.shown
    else:
        terminal = desk.type(line)
    holds = bool(terminal.status) == must_fail and all(map(terminal.shows, texts))
    sentence(f"{page}: {command}", holds, f"{terminal.shown}exit status {terminal.status}")


def watch_first_terminal(desk, page, line):
    if not (texts := first_terminal_claims_of(line)):
        return
    name = f"{page}: the first terminal shows {', then '.join(texts)}"
    server = next((terminal for terminal in desk.terminals if terminal.status is None), None)
    if server is None:
        sentence(name, False, "no server runs")
        return
    since = len(server.shown)  # all of that was read before the command was typed
    sentence(name, all(server.shows(text, since) for text in texts), server.shown[since:])


def check_screens(desk):
    """A terminal breaks a wider line wherever it reaches the edge. `diff -y` is not ours. A prompt redraws itself."""
    for terminal in desk.terminals:
        name = claims_of(terminal.command)[0]
        wide = [line for line in terminal.shown.splitlines() if len(line) > COLUMNS and PROMPT not in line]
        if not terminal.command.startswith("diff"):
            sentence(f"{name} fits {COLUMNS} columns", not wide, "\n".join(wide))
        if terminal.command.startswith("make run"):
            opening = re.search(r"^node 1 .*:1111 .*:5555.*?^Ctrl-C stops it.*?\n", terminal.shown, re.M | re.S)
            sentence(f"{name} begins with the course's ports, and its opening fits {ROWS} rows",
                     opening and opening[0].count("\n") < ROWS, terminal.shown)


def latest_screen_of(desk, command):
    shown = [terminal.shown for terminal in desk.terminals if claims_of(terminal.command)[0] == command][-1]
    return re.sub("\n +", "\n", shown)


def check_table(desk, page, command, word):
    """The command has printed the page's block whose first line has the word."""
    [table] = [block.lines for block in blocks_of(page) if not block.is_run and word in block.lines[0]]
    shown = latest_screen_of(desk, command)
    sentence(f"{page}: {command} prints the page's table", "\n".join(table) in shown, shown)


def repeat_in_phase_3(desk, block):
    """The README asks for that. Its comments tell the answers of Raft."""
    for line in block.lines:
        desk.type(claims_of(line)[0].replace("PHASE=5", "PHASE=3"))
        if " ctl kill " in line:
            time.sleep(2)  # a reader is slower than the replicas, which miss the dead one within this time
    desk.stop_servers()


def type_page(desk, page):
    for block in (block for block in blocks_of(page) if block.is_run):
        for line, following in zip(block.lines, [*block.lines[1:], ""]):
            if line.startswith("> "):
                type_at_prompt(desk, page, line)
            else:
                type_line(desk, page, line, following.startswith("> ") and re.match(r"\S*_client ", line))
            watch_first_terminal(desk, page, line)
            if " ctl kill " in line and following.startswith("> "):
                # A reader needs a moment to reach the client's terminal. A client that has not yet seen its
                # connection end would send the request, and could not say that it was not done.
                time.sleep(1)
        desk.stop_servers()
        if page == README and block.lines[0].startswith("make run"):
            repeat_in_phase_3(desk, block)


def type_readme_and_course():
    with Desk((ROWS, COLUMNS)) as desk:
        type_page(desk, README)
        check_table(desk, README, "make demo", "5 Raft")
        check_table(desk, README, "make compare", "by hand")
        shown = latest_screen_of(desk, "make compare")
        sentence(f"{README}: its operations show the usual costs", "not the usual cost" not in shown, shown)
        type_page(desk, COURSE)
        check_table(desk, COURSE, "make compare", "by hand")
        check_screens(desk)


def chosen_pages(words):
    return [page for page in all_pages() if page not in words] if words[:1] in ([], ["--except"]) else words


chosen = chosen_pages(sys.argv[1:])
if README in chosen or COURSE in chosen:
    type_readme_and_course()
for name in chosen:
    if name not in (README, COURSE, FIVE_MACHINES) and any(block.is_run for block in blocks_of(name)):
        with Desk() as own_desk:
            type_page(own_desk, name)
finish()
