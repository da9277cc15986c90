"""What is typed at a client's terminal is stored byte for byte, and is what the screen shows."""
import random
import re
import signal
import subprocess

import pytest

from harness.terminal import client_words, start_at_terminal

UP, DOWN, RIGHT, LEFT, ALT = b"\x1b[A", b"\x1b[B", b"\x1b[C", b"\x1b[D", b"\x1b"
LONG = b"".join(b"%d-" % number for number in range(700))
ODD = b"\xc3\xa9\xe9\t\xc2\x85\xe2\x80\xa8\xf0\x9f\x98\x80\xed\xb2\x80\xff"


def ctrl(letters):
    return bytes(ord(letter) & 0x1f for letter in letters)


# The keys after "PUT k ", and the value. Before each, "PUT k old LONG " was entered.
OLD = b"old " + LONG + b" "
EDITS = [
    (LONG + UP + DOWN, LONG),
    (UP, OLD),
    (LONG + ctrl("R") + b"old" + ctrl("G"), LONG),
    (ctrl("R") + b"old 0-", OLD),
    (ctrl("R") + b"old" + ALT + b"x", b"x" + OLD),
    (ctrl("R") + b"old" + RIGHT + b"x", b"ox" + OLD[1:]),
    (b"ol" + ALT + b"p", OLD),
    (LONG + ctrl("WYYY"), LONG * 3),
    (LONG + ctrl("AKY") + b"x" + ctrl("UY"), LONG + b"x"),
    (b"a " + LONG + ALT + b"b" + ALT + b"d" + b"b" + ctrl("Y"), b"a b" + LONG),
    (b"gone" + ctrl("@") + b"\x7f" * 3 + ctrl("XX") + b"o", b"go"),
    ("aé€".encode() + ctrl("T"), "a€é".encode()),
    (b"a\xa9\x7f\xc3\xa9\x7f\xe9" + LEFT + b"b", b"ab\xe9"),
    (ODD + UP + DOWN + ctrl("WY"), ODD),
    (b"a" + ctrl("V@VAV[") + UP + DOWN, b"a\0\1\x1b"),
    (b"a\x1b[5~\x1b[2~\x1b[15~\x1bOP\x1b[[A" + ctrl("_") + b"b", b"ab"),
    (b"a bc\x1b[1;5D\x1b[3~\x1b[Fd", b"a cd"),
    (b"ab cd" + ALT + b"2" + ALT + b"b" + ALT + b"u" + ALT + b"c" + ALT + b"3x", b"AB Cdxxx"),
]


@pytest.fixture
def phase():
    return 2


def stored(server, key="k"):
    with server.talk() as talk:
        talk.send(f"GET {key}")
        return talk.input.readline()[len("VALUE "):-1]


def enter(client, keys, result=" -> OK"):
    client.type(keys + b"\r")
    client.screen.take(result)


@pytest.mark.parametrize("env", [{}, {"LANG": "C", "TERM": "dumb"}], ids=["xterm", "dumb"])
def test_every_editing_key_keeps_the_bytes_of_a_long_line(box, server, env):
    client = start_at_terminal(box, server, env)
    for keys, value in EDITS:
        enter(client, b"PUT k " + OLD)
        enter(client, b"PUT k " + keys)
        assert stored(server) == value, keys[-40:]


def test_a_paste_of_several_long_lines_is_stored_and_a_line_end_in_a_value_is_refused(box, server):
    client = start_at_terminal(box, server)
    enter(client, b"PUT a " + LONG * 20 + b"\nPUT b " + ODD + b"\r\nPUT k last", "k last -> OK")
    enter(client, b"PUT k other" + ctrl("VM"), "not sent: ")
    assert [stored(server, key) for key in "abk"] == [LONG * 20, ODD, b"last"]


def test_without_the_editor_backspace_takes_one_invalid_byte(box, server):
    start_at_terminal(box, server, stdout=subprocess.DEVNULL).type(b"PUT k ab\xa9\x7f\r")
    server.comes_to_answer("GET k", "VALUE", meanwhile="NOT_FOUND$")
    assert stored(server) == b"ab"


def test_a_cr_in_the_long_first_line_of_a_file_is_not_its_end(box, server):
    with box.write("lines", b"PUT k a\r" + LONG * 20 + b"\n").open() as lines:
        printed = box.run(*client_words(box, "tcp", server.addresses["tcp"]), stdin=lines, status=1).out
    assert printed.count("not sent: ") == 1 and "line 1 not sent: " in printed
    assert server.ask("GET k") == "NOT_FOUND"


def screen_after(output, columns):
    """The text of a terminal that wraps. 字 takes two columns."""
    cells, row, column = {}, 0, 0
    for rows, command, character in re.findall(r"\x1b\[(\d*)([AJ])|([^\a])", output):
        if command == "A":
            row -= int(rows)
        elif command == "J":
            cells = {at: cell for at, cell in cells.items() if at < (row, column)}
        elif character in "\r\n\b":
            row += character == "\n"
            column = max(min(column, columns - 1) - 1, 0) if character == "\b" else 0
        else:
            parts = [character, ""] if character == "字" else [character]
            if column + len(parts) > columns:
                row, column = row + 1, 0
            for part in parts:
                cells[row, column] = part
                column += 1
    return "".join(cell for _, cell in sorted(cells.items()))


def test_the_screen_shows_the_line_that_is_stored(box, server):
    client = start_at_terminal(box, server)
    chance = random.Random(1)
    texts = [b"a", b"0123456789" * 3, "é".encode(), "字字".encode()]
    edits = [LEFT * 35, RIGHT * 9, b"\x7f" * 4, ctrl("K"), ctrl("T")]
    for _ in range(5):
        client.type(b"PUT k " + b"." * 290)
        shown = client.screen.take(r"PUT k (\.\s*){290}")
        for letter in "αβγδεζηθ":  # a new letter on the screen tells that the edit before it is drawn
            client.type(chance.choice(texts) + chance.choice(edits) + letter.encode())
            shown += client.screen.take(letter)
        client.type(b"\r")
        shown += client.screen.take(" -> OK.*\n")
        line = screen_after(shown, 80).replace(" ", "").split("):PUTk")[1].split("PUTk")[0]
        assert line == stored(server).decode()


def test_a_long_line_outlives_a_new_window_size_and_a_stop(box, server):
    client = start_at_terminal(box, server)
    client.type(b"PUT k " + LONG)
    for rows, columns in (1, 2), (5, 20), (200, 300):
        client.resize(rows, columns)
        client.signal(signal.SIGWINCH)
        client.pause()
        client.resume()
        client.type(UP + DOWN + b"x")
    enter(client, b"")
    assert stored(server) == LONG + b"xxx"
