"""Judges a history, and whether a copy of the store equals one moment of it."""
import json
import subprocess

from load import LOCK, REGISTERS, insist, now, read_of

BALLAST_KEYS = 10_000  # so that a backup takes a while, and has many chunks
BATCH_KEYS = 250
FAR_MS = 4_000_000_000_000


class Ballast:
    """Keys that never change: strings, strings that expire, and hashes."""

    def __init__(self):
        self.strings = {f"ballast:{number}": f"{number:0200}" for number in range(BALLAST_KEYS)}
        self.ends = {f"ballast:{number}": FAR_MS + number for number in range(20)}
        self.hashes = {f"hash:{number}": {f"field{field}": str(number) for field in range(50)} for number in range(20)}
        self.contents = {**self.strings, **self.hashes, **{"end of " + key: end for key, end in self.ends.items()}}

    def write(self, store):
        for keys in batches(self.strings):
            insist(lambda: store.mset({key: self.strings[key] for key in keys}))
        for key, end in self.ends.items():
            insist(lambda: store.pexpireat(key, end))
        for key, fields in self.hashes.items():
            insist(lambda: store.hset(key, mapping=fields))


def batches(keys):
    keys = list(keys)
    return [keys[first:first + BATCH_KEYS] for first in range(0, len(keys), BATCH_KEYS)]


def read_strings(store, keys):
    values = [value for batch in batches(keys) for value in insist(lambda: store.mget(batch))]
    return {key: value and value.decode() for key, value in zip(keys, values)}


def read_back(store, history):
    """Reads of every key, as lines of the history: they show a write that was lost."""
    call = now()
    found = read_strings(store, sorted({line["key"] for line in history}))
    return [read_of(key, value, call, now()) for key, value in found.items()]


def contents_of(store, ballast):
    """The whole store, except the lock, which expires. Nobody may write meanwhile."""
    keys = {key.decode() for key in insist(lambda: list(store.scan_iter(count=BATCH_KEYS)))} - {LOCK}
    contents = read_strings(store, sorted(keys - set(ballast.hashes)))
    for key in keys & set(ballast.hashes):
        contents[key] = {name.decode(): value.decode() for name, value in insist(lambda: store.hgetall(key)).items()}
    for key in ballast.ends:
        contents["end of " + key] = insist(lambda: store.execute_command("PEXPIRETIME", key))
    return contents


class Judge:
    """Each method returns what is wrong, or an empty text."""

    def __init__(self, quintet, path, ballast):
        self.quintet = quintet
        self.path = path
        self.ballast = ballast

    def why_not_linearizable(self, history):
        self.path.write_text("".join(json.dumps(line) + "\n" for line in history))
        check = subprocess.run([self.quintet, "check", self.path], capture_output=True, text=True)
        return f"{check.stdout}{check.stderr}exit status {check.returncode}" if check.returncode else ""

    def why_no_moment(self, history, contents, during):
        """The pairs tell the moment within a few operations. The registers are then judged as reads at that time."""
        pairs = pairs_in(history)
        if changed := [key for key, value in self.ballast.contents.items() if contents.get(key) != value]:
            return f"{len(changed)} keys that nobody wrote have changed, such as {changed[0]}"
        for key in contents.keys() - self.ballast.contents.keys() - set(REGISTERS):
            if key not in pairs or pairs[key]["result"] == "unavailable" or contents[key] != pairs[key]["value"]:
                return f"nobody wrote {key} = {contents[key]}"
            if any(side + contents[key] not in contents for side in ("left:", "right:")):
                return f"it has {key}, which is half of a write"
        (first, after), (last, before) = bounds_of_moment(history, contents, during)
        if first > last:
            return f"its moment lies after {after}, but before {before}, which was {(first - last) / 1e6} ms earlier"
        registers = [line for line in history if line["key"] in REGISTERS]
        reads = [read_of(key, contents.get(key), first, last) for key in REGISTERS]
        return self.why_not_linearizable(registers + reads)


def pairs_in(history):
    return {line["key"]: line for line in history if line["op"] == "put" and line["key"] not in REGISTERS}


def bounds_of_moment(history, contents, during):
    """The earliest and the latest time at which the store can have had these pairs, each with its reason."""
    after, before = [(during[0], "the start of the backup")], [(during[1], "the end of the backup")]
    for key, write in pairs_in(history).items():
        if key in contents:
            after.append((write["call"], f"the request for {key}"))
        elif write["result"] == "ok":
            before.append((write["return"], f"the answer for {key}"))
    return max(after), min(before)


def falsified(history, contents, during):
    """Stores that differ a little from a right one, by what was done to them."""
    def without(*keys):
        return {key: value for key, value in contents.items() if key not in keys}

    def pair(write):
        return {side + write["value"]: write["value"] for side in ("left:", "right:")}

    writes = sorted((line for line in history if line["op"] == "put" and line["result"] == "ok"),
                    key=lambda line: line["call"])
    pairs = [write for write in writes if write["key"] not in REGISTERS]
    earlier = [write for write in pairs if write["return"] < during[0]][-1]
    later = next(write for write in pairs if write["call"] > during[1])
    stale = next(write for write in writes if write["key"] in REGISTERS)
    return {"a changed key": {**contents, "ballast:77": "changed"},
            "a lost expiry time": {**contents, "end of ballast:7": -1},
            "half of a write": without(earlier["key"]),
            "the loss of the last write before the backup": without(*pair(earlier)),
            "the first write after the backup": {**contents, **pair(later)},
            "an old value of a register": {**contents, stale["key"]: stale["value"]}}
