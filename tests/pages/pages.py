"""The pages of the manual, and the commands in them.

A block that begins with ```sh has commands, one a line. pages_test.py types them in order, unless the line
`<!-- not run: why -->` stands before the block. A comment that begins with `prints` says what the output has, up to a
semicolon; one that begins with `fails` says that the exit status is not 0. `the first terminal shows`, at the
beginning of a comment or after a semicolon, says what the block's server prints because of the command.

A line `<!-- command 2: COMMENT -->` after a block takes the place of that command's own comment. Readers don't see it.

A block that begins with ```console shows a session. `$ ` stands before a command, and `> ` before a line for the prompt
of the latest client. Any other line is text that the line above it prints; `<!-- command 2: … -->` adds to that.
"""
import dataclasses
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
FIVE_MACHINES = "docs/operations/five_machines.md"  # tests/five_machines/ types it
failed = False


@dataclasses.dataclass
class Block:
    line: int
    language: str
    is_run: bool
    lines: list
    section: str
    is_closed: bool = False


def tree_files():
    listed = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=ROOT)
    return [name for name in listed.decode().split("\0") if (ROOT / name).is_file()]


def all_pages():
    return [name for name in tree_files() if name.endswith(".md")]


def add_to_session(block, line):
    """Adds a line of a console block, in the form of an sh block."""
    if line.startswith(("$ ", "> ")):
        block.lines.append(line.removeprefix("$ "))
    else:
        block.lines[-1] = f"{claims_of(block.lines[-1])[0]} # prints {claims_of(line)[0]}"


def blocks_of(page):
    blocks, before, section = [], "", ""
    for number, line in enumerate((ROOT / page).read_text().splitlines(), 1):
        is_inside = blocks and not blocks[-1].is_closed
        fence = re.fullmatch(r"\s*```(\w*)", line)
        if is_inside and fence:
            blocks[-1].is_closed = True
        elif is_inside and blocks[-1].language == "console":
            add_to_session(blocks[-1], line.strip())
        elif is_inside:
            blocks[-1].lines.append(line.strip())
        elif fence:
            is_excused = re.fullmatch(r"\s*<!-- not run: .+ -->", before)
            blocks.append(Block(number, fence[1], fence[1] in ("sh", "console") and not is_excused, [], section))
        elif hidden := re.fullmatch(r"<!-- command (\d+): (.+) -->", line):
            commands, index = blocks[-1].lines, int(hidden[1]) - 1
            command, _, texts = claims_of(commands[index])
            kept = f"prints {texts[0]}; " if texts and blocks[-1].language == "console" else ""
            commands[index] = f"{command} # {kept}{hidden[2]}"
        elif line.startswith("#"):
            section = line.lstrip("# ")
        before = line
    return blocks


def claims_of(line):
    """The command without its comment, whether it must fail, and the texts that it must print."""
    command, comment = re.fullmatch(r"(.*?)(?:\s+# (.*))?", line, re.S).groups("")
    printed = re.match(r"(?:fails and )?prints ([^;]*)", comment)
    return command, comment.startswith("fails"), printed[1].split(", then ") if printed else []


def first_terminal_claims_of(line):
    """The texts that the block's server must print."""
    shown = re.search(r"\s# (?:.*; )?the first terminal shows ([^;]*)", line)
    return shown[1].split(", then ") if shown else []


def sentence(name, holds, details=""):
    """One test, as tests/run counts it."""
    global failed
    print(("ok " if holds else "not ok ") + name, flush=True)
    if not holds:
        failed = True
        print("".join(f"# {line}\n" for line in str(details).splitlines()[-40:]), end="", flush=True)
    return holds


def finish():
    sys.exit(1 if failed else 0)
