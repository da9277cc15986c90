"""Types the commands of each page in a fresh clone. `PAGE…` or `--except PAGE…` chooses pages.

A page has only the programs that its own commands built. A server runs until the end of its block.
COURSE is typed at a small terminal, which its screens must fit.
"""
import re
import sys
import time

from desk import Desk
from pages import FIVE_MACHINES, all_pages, blocks_of, claims_of, finish, first_terminal_claims_of, sentence

COURSE = "docs/COURSE.md"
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
        name = f"{COURSE}: {claims_of(terminal.command)[0]}"
        wide = [line for line in terminal.shown.splitlines() if len(line) > COLUMNS and PROMPT not in line]
        if not terminal.command.startswith("diff"):
            sentence(f"{name} fits {COLUMNS} columns", not wide, "\n".join(wide))
        if terminal.command.startswith("make run"):
            opening = re.search(r"^node 1 .*:1111 .*:5555.*?^Ctrl-C stops it.*?\n", terminal.shown, re.M | re.S)
            sentence(f"{name} begins with the course's ports, and its opening fits {ROWS} rows",
                     opening and opening[0].count("\n") < ROWS, terminal.shown)


def check_final_table(desk):
    [table] = [block.lines for block in blocks_of(COURSE) if block.lines[0].startswith("by hand")]
    [shown] = [terminal.shown for terminal in desk.terminals if claims_of(terminal.command)[0] == "make compare"]
    sentence(f"{COURSE}: make compare prints the page's table", "\n".join(table) in re.sub("\n +", "\n", shown), shown)


def type_page(page):
    blocks = [block for block in blocks_of(page) if block.is_run]
    if not blocks or page == FIVE_MACHINES:
        return
    with Desk((ROWS, COLUMNS) if page == COURSE else None) as desk:
        for block in blocks:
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
        if page == COURSE:
            check_screens(desk)
            check_final_table(desk)


def chosen_pages(words):
    return [page for page in all_pages() if page not in words] if words[:1] in ([], ["--except"]) else words


for name in chosen_pages(sys.argv[1:]):
    type_page(name)
finish()
