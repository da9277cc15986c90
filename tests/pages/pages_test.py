"""Types the commands of each page in a fresh clone. `PAGE…` or `--except PAGE…` chooses pages.

A page has only the programs that its own commands built. A server runs until the end of its block.
"""
import re
import sys

from desk import Desk
from pages import FIVE_MACHINES, all_pages, blocks_of, claims_of, finish, first_terminal_claims_of, sentence


def type_line(desk, page, line):
    command, must_fail, texts = claims_of(line)
    if variable := re.fullmatch(r"([A-Z]+)=(\S*|\$\(.*\))", command):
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


def type_page(page):
    blocks = [block for block in blocks_of(page) if block.is_run]
    if not blocks or page == FIVE_MACHINES:
        return
    with Desk() as desk:
        for block in blocks:
            for line in block.lines:
                type_line(desk, page, line)
                watch_first_terminal(desk, page, line)
            desk.stop_servers()


def chosen_pages(words):
    return [page for page in all_pages() if page not in words] if words[:1] in ([], ["--except"]) else words


for name in chosen_pages(sys.argv[1:]):
    type_page(name)
finish()
