#!/usr/bin/env python3
"""Sends the same random requests to memcached and to Quintet, and compares answers and contents.

What may differ is in DIFFERENCES, which is also the table in docs/REDIS.md.
"""
import base64
import getpass
import re
import sys

sys.dont_write_bytecode = True

import late_reader  # noqa: E402
import servers  # noqa: E402
from servers import require  # noqa: E402

SAME = "Quintet answers as memcached does"
STEPS = 500
CLOCK_SLACK_S = 400  # the ends of items are 1,000 s apart
KEYS = ["a", "b", "c", "k" * 250]
VALUES = ["", "v", "two words", "v\r\nv", "0", "7", "10", "007", "-1", "+1", " 5", "5 ", "5 x", "18446744073709551615",
          "18446744073709551616", "\xff\0"]
SILENCES = ["", " noreply"]
NO_NUMBERS = ["x", "-1", "1.5", "18446744073709551616"]
TOO_LARGE = "x" * 1_100_000
UNIQUE = "<unique>"  # stands for the number that each server has given last

# Each row of the manual, with requests whose answers show it. None: it needs a server with other flags.
DIFFERENCES = {
    "other meta flags": "mg a h R30\r\nme u\r\n",
    "`mg` with `k`": "ms eA== 1 b\r\nv\r\nmg x k\r\n",
    "`incr` `decr` `ma`": "set n 0 0 2\r\n10\r\ndecr n 1\r\nget n\r\n",
    "`flush_all`": "flush_all 100\r\n",
    "`stats` `verbosity`": "stats settings\r\n",
    "a long `get`": "get " + f"{'k' * 250} " * 16_000 + "\r\n",
    "a full store": None,
    "errors": "set e x 0 1\r\nv\r\n",
}


class Client:
    def __init__(self, link):
        self.link, self.input = link, link.makefile("rb")
        self.unique, self.is_get = "1", False

    def ask(self, request):
        """The lines of the answer, with the data after its line. Unique numbers become UNIQUE."""
        lines, self.is_get = [], request.startswith("mg")
        for part in re.split(f"(?<=\r\n)(?=cas .*{UNIQUE})", request):
            self.link.sendall(part.replace(UNIQUE, self.unique).encode("latin1") + b"mn\r\n")
            while (line := self.input.readline().decode("latin1")) != "MN\r\n":
                require(line, SAME, "a server has closed")
                lines += self.read_rest(line)
        return lines

    def read_rest(self, line):
        unique = re.match(r"VALUE \S+ \d+ \d+ (\d+)", line) or re.match(r"(?:HD|VA|NS|EX|NF)\b.* c(\d+)", line)
        if unique:
            self.unique = unique[1]
            line = line[:unique.start(1)] + UNIQUE + line[unique.end(1):]
        if self.is_get:  # memcached gives the key as it was stored
            line = re.sub(r" k(\S+) b\b", lambda key: " k" + base64.b64decode(key[1]).decode(), line)
        length = re.match(r"(?:VALUE \S+ \d+|VA) (\d+)", line)
        return [line, self.input.read(int(length[1]) + 2).decode("latin1")] if length else [line]


def agree(theirs, ours):
    """Both refuse, in any words; or the lines are the same, but for some seconds of a time to live."""
    if theirs and ours and "ERROR" in theirs[0] and "ERROR" in ours[0]:
        return len(ours) == 1
    times = [[int(time) for time in re.findall(r" t(\d+)", "".join(lines))] for lines in (theirs, ours)]
    texts = [re.sub(r" t\d+", " t", "".join(lines)) for lines in (theirs, ours)]
    return texts[0] == texts[1] and all(abs(one - other) <= CLOCK_SLACK_S for one, other in zip(*times))


class Comparison:
    def __init__(self, run):
        flags = ["-s", str(run.folder / "socket"), "-u", getpass.getuser(), "-t", "1", "-m", "256"]
        self.connects = servers.start_original(run, "memcached", flags), servers.start_quintet(run, "memcache")
        self.memcached, self.quintet = (Client(connect()) for connect in self.connects)
        self.run, self.random = run, run.random
        self.changes = 0

    def compare(self, request):
        self.run.story[1:] = self.run.story[1:][-8:]
        self.run.tell(repr(request.replace("k" * 250, "k…"))[:400])
        theirs, ours = self.memcached.ask(request), self.quintet.ask(request)
        require(agree(theirs, ours), SAME, f"\n  memcached: {theirs}\n    Quintet: {ours}")

    def mostly(self, usual, others):
        return self.random.choice(others if self.run.chance(0.05) else usual)

    def key(self):
        return self.mostly(KEYS, ["k" * 251])

    def seconds(self):
        return self.mostly([0, 0, 1000, "02000", 30 * 86400, 2_100_000_000, -1, 30 * 86400 + 1], ["x", "1.5"])

    def number(self):
        return self.mostly([0, 1, 3, "05", 2**64 - 1], NO_NUMBERS)

    def client_flags(self):
        return self.mostly([0, 0, 5, "07", 2**32 - 1], ["x", "-1"])

    def line(self, *words, may_be_silent=True):
        """Sometimes with `noreply`, or a word too few."""
        words = words[:-1] if len(words) > 1 and self.run.chance(0.02) else words
        return " ".join(map(str, [*words, *["noreply"] * (may_be_silent and self.run.chance(0.1))])) + "\r\n"

    def store(self):
        verb = self.random.choice(["set", "set", "set", "add", "replace", "append", "prepend"])
        value = self.random.choice(VALUES)
        if self.run.chance(0.03):  # no data follows a length that is no number, or 2 GiB
            length = self.random.choice([*NO_NUMBERS, 2**31 - 2, 2**32 - 1])
            return self.compare(f"{verb} {self.key()} 0 0 {length}\r\n")
        silence = " noreply" * self.run.chance(0.1)
        words = (self.random.choice(KEYS), 0, 0) if silence else (self.key(), self.client_flags(), self.seconds())
        self.compare(f"{verb} {' '.join(map(str, words))} {len(value)}{silence}\r\n{value}\r\n")

    def read(self):
        verb = self.random.choice(["get", "gets", f"gat {self.seconds()}", f"gats {self.seconds()}"])
        keys = self.random.choices(KEYS, k=self.random.randint(1, 3)) if self.run.chance(0.9) else [self.key()]
        self.compare(self.line(verb, *keys, may_be_silent=False))

    def change(self):
        self.compare(self.random.choice([
            self.line("delete", self.key()), self.line("delete", self.key(), self.mostly([0], [5, "x"])),
            self.line("touch", self.key(), self.seconds()),
            self.line("incr", self.key(), self.number()), self.line("decr", self.key(), self.number()),
        ]))
        self.remove_padding()

    def remove_padding(self):
        """memcached pads a number that has become shorter. Both servers get it without blanks."""
        for key in KEYS:
            found = self.memcached.ask(f"mg {key} v\r\n")
            ours = self.quintet.ask(f"mg {key} v\r\n")
            if found != ours and re.fullmatch(r"\d+ +\r\n", found[-1]):
                number = found[-1].strip()
                require(ours[1:] == [number + "\r\n"], SAME, f"{key} is {ours}, not {number}")
                self.compare(f"set {key} 0 0 {len(number)}\r\n{number}\r\n")

    def conditional(self):
        key = self.random.choice(KEYS)
        self.memcached.unique = self.quintet.unique = str(2**62)
        self.compare(self.random.choice([f"gets {key}\r\n", f"mg {key} c\r\n"]))
        self.changes += 1
        self.compare(self.random.choice(["", "", f"set {key} 0 0 6\r\n{100000 + 1000 * self.changes}\r\n",
                                         f"delete {key}\r\n", f"touch {key} 1000\r\n"]))
        self.compare(self.random.choice([f"cas {key} 3 0 1 {UNIQUE}\r\n9\r\n", f"ms {key} 1 C{UNIQUE}\r\n9\r\n",
                                         f"ms {key} 1 MA C{UNIQUE}\r\n9\r\n", f"md {key} C{UNIQUE}\r\n",
                                         f"ma {key} C{UNIQUE} v\r\n"]))
        self.remove_padding()

    def meta(self):
        seconds = self.mostly([0, 1000, 2000], ["x"])
        verb, flags = self.random.choice([
            ("mg", ["c", "f", "s", "t", "v", f"T{seconds}"]),
            ("ms", ["c", f"F{self.client_flags()}", f"T{seconds}", "M" + self.mostly("EAPRS", "X")]),
            ("md", []),
            ("ma", ["c", "t", "v", f"D{self.number()}", f"J{self.number()}", f"N{seconds}", f"T{seconds}",
                    "M" + self.mostly("ID+-", "X")]),
        ])
        flags = [flag for flag in [*flags, "k", "q", "Otag", "b"] if self.run.chance(0.3)]
        self.random.shuffle(flags)
        flags.sort(key=lambda flag: flag == "t")  # memcached answers with the time to live at that point of the line
        flags += [self.random.choice(["!", *flags])] * self.run.chance(0.03)
        key = base64.b64encode(self.random.choice("abc").encode()).decode() if "b" in flags else self.key()
        value = self.random.choice(VALUES)
        line = " ".join([verb, key, *[str(len(value))] * (verb == "ms"), *flags])
        self.compare(f"{line}\r\n" + f"{value}\r\n" * (verb == "ms"))
        if verb == "ma" and f"T{seconds}" in flags:  # memcached forgets T if the number's length changes
            self.compare(f"mg {key} T{seconds}{' b' * ('b' in flags)}\r\n")
        self.remove_padding()

    def other(self):
        self.compare(self.random.choice(["version\r\n", "version x\r\n", "verbosity 0\r\n", "verbosity\r\n", "\r\n",
                                         "GET a\r\n", "nonsense\r\n", "get\r\n", "mg\r\n", "flush_all x\r\n",
                                         "stats nonsense\r\n"]))

    def large(self):
        """Some of these erase the old value."""
        key, length, half = self.random.choice(KEYS), len(TOO_LARGE), len(TOO_LARGE) // 2
        verb, silence = self.random.choice(["set", "add", "replace", "append", "prepend"]), self.random.choice(SILENCES)
        flags = self.random.sample(["q", "k", "T1000", "C1", "Fx", "!", "M" + self.random.choice("EAPRSX")], 2)
        line = self.random.choice([f"set {key} 0 0 {length}{silence}", f"{verb} {key} 0 0 {length}{silence}",
                                   f"cas {key} 0 0 {length} 1{silence}", f"ms {key} {length} {' '.join(flags)}"])
        self.compare(f"set {key} 0 0 {half}\r\n{TOO_LARGE[:half]}\r\n")
        self.compare(self.random.choice([f"append {key} 0 0 {half}", f"ms {key} {half} MP q k"])
                     + f"\r\n{TOO_LARGE[:half]}\r\n")
        self.compare(f"{line}\r\n{TOO_LARGE}\r\n")
        self.compare(f"mg {key} s\r\ndelete {key}\r\n")

    def many_keys(self):
        keys = [f"{number:039}" for number in range(6000)] + KEYS
        self.compare(self.line(self.random.choice(["get", "gets"]), *keys, may_be_silent=False))

    def read_late(self):
        def round_with(key, value):
            write = b"set %b 0 0 %d%b\r\n%b\r\n" % (key, len(value), self.random.choice(SILENCES).encode(), value)
            return write + self.random.choice([b"get %b\r\n", b"mg %b v\r\n"]) % key + b"ma late N0 v\r\n"
        late_reader.compare(self.run, self.connects, round_with, b"quit\r\n")

    def contents(self):
        self.compare("".join(f"mg {key} f t v\r\n" for key in KEYS))

    def differences(self):
        rule = "the manual lists the differences"
        listed = servers.differences_in_manual("What differs from memcached")
        require(listed == set(DIFFERENCES), rule, f"only one of the lists has {listed ^ set(DIFFERENCES)}")
        for row, request in DIFFERENCES.items():
            is_different = not request or self.memcached.ask(request) != self.quintet.ask(request)
            require(is_different, rule, f"'{row}' is no difference any more")


def play(run):
    comparison = Comparison(run)
    for _ in range(STEPS):
        getattr(comparison, run.pick(store=25, read=10, change=15, conditional=8, meta=35, other=2, contents=5))()
    for _ in range(3):
        comparison.large()
    comparison.many_keys()
    comparison.read_late()
    comparison.compare("flush_all\r\n" * run.chance(0.5))
    comparison.contents()
    comparison.differences()


if __name__ == "__main__":
    servers.main(play, __doc__)
