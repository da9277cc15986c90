#!/usr/bin/env python3
"""Sends the same random requests to redis-server and to Quintet, and compares answers and contents.

What may differ is in DIFFERENCES, which is also the table in docs/REDIS.md.
"""
import hashlib
import sys

sys.dont_write_bytecode = True

import late_reader  # noqa: E402
import lua_scripts  # noqa: E402
import servers  # noqa: E402
from subscribers import Subscribers  # noqa: E402
from redis_requests import COMMANDS, KEYS, NAMES, SETS, SORTED_SETS, Requests  # noqa: E402
from harness.resp import Client, Value, encode, words_of  # noqa: E402
from harness.waiting import becomes  # noqa: E402
from servers import require  # noqa: E402

SAME = "Quintet answers as Redis does"
STEPS = 300
CLOCK_SLACK_S = 400  # the ends of items are 1,000 s apart
TIMES = {b"ttl": 1, b"expiretime": 1, b"pttl": 1000, b"pexpiretime": 1000}  # the unit of their answers

# Each row of the manual, with requests whose last answer shows it. None: it needs several clients at once.
DIFFERENCES = {
    "other commands": [["lpush", "list", 1]],
    "`REVISION`": [["revision", "a"]],
    "`CHANGES`": [["changes", "a"]],
    "channels": [["publish", "c" * 4097, 1]],
    "keyspace notifications": [["config", "set", "notify-keyspace-events", "Kn"]],
    "keys": [["set", "k" * 4097, 1]],
    "values, hashes and sets": [["setrange", "long", 2**20, "x"]],
    "sorted sets": [["zadd", "mixed", 1, "b", 2, "a"], ["zlexcount", "mixed", "-", "+"]],
    "size of one request": [["multi"], *(["set", key, "v" * 2**20] for key in range(5))],
    "`WATCH`": None,
    "`DBSIZE`": None,
    "order": [["hset", "ordered", "b", 1, "a", 1], ["hkeys", "ordered"]],
    "two faults": [["set", "text", 1], ["hincrby", "text", "f", "x"]],
    "words of errors": [["script", "flush", "x"]],
    "`CLIENT` `CONFIG` `COMMAND` `INFO`": [["config", "get", "port"]],
    "`OBJECT` `MEMORY`": [["set", "number", 1], ["object", "encoding", "number"]],
    "`CLUSTER` `ACL` `MODULE` `LASTSAVE`": [["acl", "users"]],
    "long numbers in Lua": [["eval", "return tostring(1700000000123456)", 0]],
    "scripts": [["eval", "return type(struct)", 0]],
}

ASKED_BY_TOOLS = [line.split() for line in """
    config get databases | config get SAVE | config get maxmemory-policy | config get replica-read-only
    | config get timeout | cluster nodes | module list | acl whoami | client getredir | client trackinginfo
    | client list type x | client list type replica | client list id x | client list id 0 | client list id
    | object encoding absent | object freq absent | memory usage absent samples 0 | memory usage a samples x
    | memory usage a samples -1 | memory usage a samples | command getkeys eval x 2 a b c | command getkeys eval x 2 a
    | command getkeys memory usage a | command getkeys publish a b | command getkeys nonsense a
    | command list filterby pattern HGETA* | command list filterby module x | command list filterby x y
    | command docs nonsense""".split("|")]

# Errors for the same fault that begin with these words, in Redis and in Quintet.
OTHER_WORDS = [
    (b"ERR string exceeds maximum allowed size", b"ERR string exceeds maximum allowed size"),
    (b"ERR SCRIPT FLUSH only support", b"ERR syntax error"),
    (b"ERR syntax error", b"ERR only CLIENT TRACKING OFF"),
    (b"ERR Unknown Redis command called from script", b"ERR Unknown Redis command called from script: '"),
    (b"ERR Error compiling script", b"ERR Error compiling script (new function): it is no text"),
]
# Quintet checks a request's options and the type of its key first.
FOUND_FIRST = (b"ERR syntax error", b"WRONGTYPE")
FOUND_LATER = (b"ERR value is", b"ERR invalid", b"ERR offset", b"ERR decrement", b"WRONGTYPE", b"ERR wrong number",
               b"ERR syntax error", b"ERR min or max", b"ERR XX and NX", b"ERR GT, LT", b"ERR INCR option")
CONTENT_SCANS = (b"hscan", b"sscan", b"zscan")
UNORDERED = (b"keys", b"hkeys", b"hvals", b"smembers", b"sinter", b"sdiff", b"sunion")


def comparable(words, answer):
    """Without the order of fields and keys, and what names a connection."""
    name = words[0].lower()
    if answer.kind not in "*%~" or answer.content is None:
        return answer
    parts = answer.content
    if name in (b"hgetall", b"hello"):
        pairs = zip(parts[::2], parts[1::2])
        return Value(answer.kind, sorted(pair for pair in pairs if name != b"hello" or pair[0].content != b"id"))
    if name == b"hscan":
        return parts[0], comparable([b"hgetall"], parts[1])
    if name == b"sscan":
        return set(parts[1].content)
    if name == b"zscan":  # the digits depend on how Redis has stored the set
        return {(member, score.kind, float(score.content))
                for member, score in zip(parts[1].content[::2], parts[1].content[1::2])}
    return Value(answer.kind, sorted(parts)) if name in UNORDERED else answer


def as_on_x86(answer):
    """A script's number from 2^63 on gives the highest integer in Redis on Arm. No smaller double gives that one."""
    if answer == Value(":", 2**63 - 1):
        return Value(":", -2**63)
    return Value(answer.kind, tuple(map(as_on_x86, answer.content))) if isinstance(answer.content, tuple) else answer


def agree(words, theirs, ours):
    name = words[0].lower()
    if theirs.kind == ours.kind == ":" and name in TIMES and min(theirs.content, ours.content) > 0:
        is_date = theirs.content > 3_000_000_000 * TIMES[name] and b"time" in name
        return abs(theirs.content - ours.content) <= (0 if is_date else CLOCK_SLACK_S * TIMES[name])
    if theirs.kind == ours.kind == "-" and theirs != ours:
        return (any(theirs.content.startswith(a) and ours.content.startswith(b) for a, b in OTHER_WORDS)
                or ours.content.startswith(FOUND_FIRST) and theirs.content.startswith(FOUND_LATER))
    if ours.kind == "-" and theirs.kind != "-" and name in (*CONTENT_SCANS, b"getex") and len(words) > 3:
        # Redis reads the options only if the key exists.
        is_absent = theirs.content in (None, b"") or name != b"getex" and theirs.content[1].content == ()
        return is_absent and ours.content.startswith((b"ERR syntax", b"ERR value is not an int", b"ERR invalid expire"))
    if name in (b"sscan", b"zscan") and theirs.kind == ours.kind == "*":
        if theirs.content[0].content != b"0" or ours.content[0].content != b"0":
            return True  # the pages differ; Comparison.scan() compares all of them together
    return comparable(words, theirs) == comparable(words, ours)


class Pair:
    """One connection to each server."""

    def __init__(self, run, connects):
        self.run = run
        self.redis, self.quintet = (Client(connect()) for connect in connects)

    def answers(self, requests):
        self.run.story[1:] = self.run.story[1:][-8:]
        self.run.tell(" | ".join(str(words_of(request))[:400] for request in requests))
        theirs = [as_on_x86(answer) if words_of(request)[0].lower().startswith(b"eval") else answer
                  for request, answer in zip(requests, self.redis.pipeline(requests))]
        return list(zip(theirs, self.quintet.pipeline(requests)))

    def compare(self, request, theirs, ours):
        require(agree(words_of(request), theirs, ours), SAME, f"{request}\n    Redis: {theirs}\n  Quintet: {ours}")

    def pipeline(self, requests):
        for request, answers in zip(requests, self.answers(requests)):
            self.compare(request, *answers)


class Comparison:
    def __init__(self, run, start_gateway=None):
        flags = ["--port", "0", "--unixsocket", "socket", "--save", "", "--hash-max-listpack-value", "1000"]
        start_ours = start_gateway or servers.start_quintet
        connects = servers.start_original(run, "redis-server", flags), start_ours(run, "resp")
        self.run, self.random = run, run.random
        self.connects = connects
        self.is_gateway = start_gateway is not None
        self.requests = Requests(run.random)
        self.pair, self.other = Pair(run, connects), Pair(run, connects)
        await_master(self.other.quintet)
        self.subscribers = None if start_gateway else Subscribers(run, Pair(run, connects), self.other)

    def commands(self):
        self.pair.pipeline([self.requests.about_keys() for _ in range(self.random.randint(1, 4))])

    def server_command(self):
        request = self.requests.about_the_server()
        if request == ["command"]:
            return  # Redis has more of them; table() compares ours
        # Redis keeps the name of a HELLO that it refuses.
        self.pair.pipeline([request] + [["client", "setname", "new"]] * (request[0] == "hello" and len(request) > 4))

    def transaction(self):
        if self.run.chance(0.4):
            self.pair.pipeline([["watch", *self.requests.fill(["*", "key"])]])
            key = self.requests.key()
            meanwhile = [["set", *key, 1], ["del", *key], ["ping" if self.is_gateway else "flushdb"]]
            self.other.pipeline(self.random.sample(meanwhile, self.random.choice([0, 1, 1, 2])))
        queued = [self.requests.about_keys() for _ in range(self.random.randint(0, 5))]
        queued += [self.random.choice([["multi"], ["watch", "a"], ["nonsense"], ["unwatch"]])] * self.run.chance(0.1)
        ending = self.random.choice([["exec"]] * 8 + [["discard"], ["reset"], ["exec", "more"]])
        answers = self.pair.answers([["multi"], *queued, ending])
        for request, both in zip([["multi"], *queued], answers):
            self.pair.compare(request, *both)
        theirs, ours = answers[-1]
        if {theirs.kind, ours.kind} != {"*"} or not 0 < len(theirs.content or ()) == len(ours.content or ()):
            return self.pair.compare(ending, theirs, ours)
        done = [request for request, both in zip(queued, answers[1:]) if both[0].content == b"QUEUED"]
        for request, *both in zip(done, theirs.content, ours.content):
            self.pair.compare(request, *both)

    def command_in_script(self):
        request = self.requests.about_keys()
        version = 2 if request[0].lower() == "hgetall" else self.random.choice([2, 3])
        script = f"redis.setresp({version}) return redis.{self.random.choice(['call', 'pcall'])}(unpack(ARGV))"
        [both] = self.pair.answers([[self.random.choice(["eval", "eval", "eval_ro"]), script, 0, *request]])
        self.pair.compare(request, *both)

    def script(self):
        text, arguments = lua_scripts.any_script(self.random)
        name = hashlib.sha1(text.encode()).hexdigest()
        by_name = self.random.choice(["evalsha", "evalsha_ro"])
        keys = self.requests.mostly(0, [-1, 9, b"x"]) if self.run.chance(0.2) else [1, "a"]
        self.pair.pipeline(self.random.choice([
            [["eval", text, *keys, *arguments]],
            [["eval", text, *keys, *arguments], ["script", "exists", name, "x"]],
            [["eval_ro", text, *keys, *arguments]],
            [["script", "load", text], [by_name, name.upper(), *keys, *arguments]],
            [["script", "flush", *self.requests.options(["async", "sync"])], ["evalsha", name, 0]],
        ]))

    def scan(self):
        options = self.requests.scan_options()
        self.run.tell(f"a whole scan with {options}")
        clients = self.pair.redis, self.pair.quintet
        self.pair.compare(["scan"], *(whole_scan(client, ["scan"], options) for client in clients))
        for command in ["sscan", *self.requests.set()], ["zscan", *self.requests.zset()]:
            options = ["count", self.random.choice([1, 10, 1000])]
            self.pair.compare(["scan"], *(whole_scan(client, command, options) for client in clients))

    def draw(self):
        """Quintet draws members. Redis says how many there must be, and loses the same ones."""
        name, [key] = self.random.choice(["spop", "srandmember"]), self.requests.set()
        count = self.requests.pop_count() if name == "spop" or self.run.chance(0.5) else [-5]
        request = self.requests.spoiled([name, key, *count])
        if self.run.chance(0.3):
            request = ["eval", "return redis.pcall(unpack(ARGV))", 0, *request]
        members = self.pair.redis.ask("smembers", key).content
        [(theirs, ours)] = self.pair.answers([request])
        if theirs.kind not in "*~$" or theirs.content in (None, ()):
            return self.pair.compare(request, theirs, ours)
        drawn, drawn_there = (answer.content if answer.kind in "*~" else [answer] for answer in (ours, theirs))
        require(ours.kind == theirs.kind and set(drawn) <= set(members) and len(drawn) == len(drawn_there)
                and (count == [-5] or len(set(drawn)) == len(drawn)), SAME, f"{request} drew {ours} of {members}")
        if name == "spop":
            self.pair.redis.pipeline([["sadd", key, member.content] for member in set(drawn_there) - set(drawn)]
                                     + [["srem", key, member.content] for member in drawn])
            if self.subscribers:
                self.subscribers.received()  # these have made Redis say more
        self.pair.pipeline([["smembers", key]])

    def subscription(self):
        self.subscribers.change()

    def publish(self):
        request = ["publish", *self.subscribers.channel(), *self.requests.value()]
        self.pair.pipeline(self.random.choice([
            [request], [["multi"], ["set", "a", 1], request, ["del", "a"], ["exec"]],
            [[self.random.choice(["eval", "eval_ro"]), "return redis.pcall(unpack(ARGV))", 0, *request]]]))

    def random_key(self):
        key = self.pair.quintet.ask("randomkey")
        keys = self.pair.redis.ask("keys", "*").content
        require(key in keys or not keys and not key.content, SAME, f"RANDOMKEY gave {key} of {keys}")

    def contents(self):
        keys = sorted({*KEYS, *SETS, *SORTED_SETS, NAMES})
        reads = [[name, key] for key in keys for name in ("type", "get", "hgetall", "smembers", "pexpiretime")]
        reads += [["zrange", key, 0, -1, "withscores"] for key in keys]
        self.other.pipeline([["keys", "*"], *reads, ["dbsize"]])

    def read_late(self):
        def round_with(key, value):
            reads = [["get", key], ["mget", key, "absent"], ["eval", "return redis.call('get', KEYS[1])", 1, key]]
            read = self.random.choices(reads, [20, 4, 1])[0]
            return encode("set", key, value) + encode(*read) + encode("incr", "late")
        late_reader.compare(self.run, self.connects, round_with, encode("quit"))

    def table(self):
        """Quintet declares each command as Redis does, and this test knows all of them."""
        names = [name.content.decode() for name in self.other.quintet.ask("command", "list").content]
        names = [name for name in names if not name.startswith("sentinel")]  # only a Redis in that mode has them
        for name in set(names) - {"client|setinfo", "revision", "changes", "object|flags"}:  # of Redis 7.2, and our own
            theirs, ours = (declaration(client, name) for client in (self.other.redis, self.other.quintet))
            require(theirs == ours, SAME, f"{name} is {theirs} in Redis, {ours} here")
        unknown = {name.split("|")[0] for name in names} - {name for name, _ in COMMANDS} - set("""
            auth client command config dbsize discard eval eval_ro evalsha evalsha_ro exec flushall flushdb hello info
            multi quit randomkey reset revision scan script select spop srandmember time unwatch watch
            acl cluster lastsave memory module object
            changes psubscribe publish pubsub punsubscribe subscribe unsubscribe""".split())
        require(not unknown, "every command is compared", f"no request has {unknown}")
        [(theirs, ours)] = self.other.answers([["client", "info"]])
        fields = [[field.split(b"=")[0] for field in line.content.split()] for line in (theirs, ours)]
        require(fields[0] + [b"lib-name", b"lib-ver"] == fields[1], SAME, f"CLIENT INFO is {ours}")
        self.other.pipeline(ASKED_BY_TOOLS)
        self.other.pipeline([["command", "getkeys", *self.requests.about_keys()] for _ in range(30)])
        [(theirs, ours)] = self.other.answers([["time"]])
        apart_s = abs(int(theirs.content[0].content) - int(ours.content[0].content))
        require(apart_s < CLOCK_SLACK_S, SAME, f"TIME is {ours}")

    def differences(self):
        rule = "the manual lists the differences"
        listed = servers.differences_in_manual("What differs from Redis")
        require(listed == set(DIFFERENCES), rule, f"only one of the lists has {listed ^ set(DIFFERENCES)}")
        for row, requests in DIFFERENCES.items():
            if requests:
                theirs, ours = self.other.answers([["reset"], *requests])[-1]
                require(theirs != ours, rule, f"'{row}' is no difference any more")
        self.other.pipeline([["quit"]])


def whole_scan(client, command, options):
    cursor, found = 0, set()
    while cursor != b"0":
        page = client.ask(*command, cursor, *options)
        if page.kind == "-":
            return page
        cursor = page.content[0].content
        found.update(comparable([b"zscan" if command[0] == "zscan" else b"sscan"], page))
    return Value("*", sorted(found))


def declaration(client, name):
    _, words, flags, *key_places = client.ask("command", "info", name).content[0].content[:6]
    return words, key_places, {flag.content for flag in flags.content} & {b"write", b"noscript"}


def await_master(client):
    """Until a replica has won its first election, it takes no writes, and ROLE and HELLO say so."""
    becomes(lambda: client.ask("role").content[0].content, b"master", timeout_s=60)


def play(run):
    comparison = Comparison(run)
    for _ in range(STEPS):
        getattr(comparison, run.pick(commands=45, transaction=10, command_in_script=10, script=35, server_command=8,
                                     scan=3, draw=3, random_key=2, contents=2, subscription=8, publish=5))()
        comparison.subscribers.compare()
    comparison.contents()
    comparison.table()
    comparison.read_late()
    comparison.differences()


if __name__ == "__main__":
    servers.main(play, __doc__)
