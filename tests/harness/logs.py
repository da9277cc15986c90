"""Files that grow while a program runs: its log, and what it prints."""
import pathlib
import re

from harness.programs import as_text
from harness.waiting import TIMEOUT_S, eventually

FIELD = re.compile(r'(\w+)=(?:"((?:[^"\\]|\\.)*)"|(\S*))')


def fields_of(line):
    """The `name=value` words of a line. A quoted value loses its quotes, and keeps its escapes."""
    return {name: quoted or plain for name, quoted, plain in FIELD.findall(line)}


class Log:
    """A line reaches a log a moment after its event: wait with shows(). In patterns, ^ and $ match at each line."""

    def __init__(self, path, is_complete=lambda: False):
        self.path = pathlib.Path(path)
        self.is_complete = is_complete
        self.taken = 0  # characters that take() has returned

    @property
    def text(self):
        """All of it so far. A file that does not exist yet is empty."""
        try:
            return as_text(self.path.read_bytes())
        except FileNotFoundError:
            return ""

    @property
    def lines(self):
        return self.text.splitlines()

    def count(self, pattern):
        """How many lines have the pattern now."""
        search = re.compile(pattern).search
        return sum(1 for line in self.lines if search(line))

    def events(self, name):
        """The fields of each line with this event so far."""
        return [fields_of(line) for line in self.lines if f" event={name} " in line + " "]

    def shows(self, pattern, *, start=0, timeout_s=TIMEOUT_S):
        """Waits until the text from `start` on has the pattern, and returns the match."""
        __tracebackhide__ = True
        lacks = f"{self.path.name} lacks {pattern!r}"

        def look():
            is_last_look = self.is_complete()
            text = self.text
            found = re.search(pattern, text[start:], re.MULTILINE)
            assert found or not is_last_look, f"{lacks}, and its program has ended:\n{text[-2000:]}"
            return found

        return eventually(look, what=lacks, timeout_s=timeout_s)

    def take(self, pattern="\n", *, timeout_s=TIMEOUT_S):
        """Waits for the pattern, and returns the text from the last take() up to its end: by default one line."""
        __tracebackhide__ = True
        found = self.shows(pattern, start=self.taken, timeout_s=timeout_s)
        self.taken += found.end()
        return found.string[:found.end()]
