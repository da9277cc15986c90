"""Random requests in Redis's language: every offered command and option, valid and invalid."""
import itertools

SETS, SORTED_SETS = [b"s", b"t", b"u"], [b"z", b"ranks"]
KEYS = [b"a", b"b", b"c", b"key:1", b"key:2", b"h", b"hash", b"\0\xff\r\n", SETS[0], SORTED_SETS[0]]
NAMES = b"names"  # a sorted set whose scores are all 0
FIELDS = [b"f", b"g", b"field", b"", b"\0"]
INTEGERS = [0, 1, -1, 2, 7, -3, 100, 2**31, 2**63 - 1, -2**63, 2**63 - 2]
NO_INTEGERS = [b"", b"x", b"1.5", b" 1", b"1 ", b"+1", b"01", b"-0", b"1e3", 2**63, b"0x10", b"1\0"]
DECIMALS = [b"0.1", b"-2.5", b"3e3", b"1e-5", b".5", b"5.", b"+1", b"1e30", b"inf", b"-inf", b"nan", b"1e5000",
            b"1e-5000", b"0x1p4", b"1e4932"]
TEXTS = [b"", b"v", b"hello world", b"\r\n", b"\0\xff", b"\n\xeb\x75\xa5\x91\x63\x09\xee\1\1x", b"y" * 300]
TEXT_PATTERNS = [b"*", b"?", b"key:*", b"[a-c]", b"[^a]", b"h*h", b"\\a", b"*:[12]", b"[", b"", b"f*", b"[c-a]", b"*\\"]
YEAR_2096 = 4_000_000_000

# The words after a command's name. Each is a method of Requests; * repeats the rest.
FORMS = {
    "key": "get getdel strlen incr decr type ttl pttl expiretime pexpiretime persist hgetall hkeys hvals hlen",
    "key value": "setnx getset append",
    "key value set_options": "set set set set",
    "key getex_options": "getex",
    "key seconds value": "setex",
    "key milliseconds value": "psetex",
    "key integer": "incrby decrby",
    "key decimal": "incrbyfloat",
    "key offset value": "setrange",
    "key integer integer": "getrange substr",
    "key key": "rename renamenx",
    "* key": "mget exists touch del unlink",
    "* key value": "mset msetnx",
    "key seconds expire_options": "expire",
    "key milliseconds expire_options": "pexpire",
    "key date expire_options": "expireat",
    "key date_ms expire_options": "pexpireat",
    "key * field value": "hset hset hset hmset",
    "key field value": "hsetnx",
    "key field": "hget hexists hstrlen",
    "key * field": "hmget hdel",
    "key field integer": "hincrby",
    "key field decimal": "hincrbyfloat",
    "key cursor hscan_options": "hscan",
    "set": "scard smembers",
    "set member": "sismember",
    "set * member": "sadd sadd sadd srem smismember",
    "set many_members": "sadd srem",
    "set set member": "smove",
    "* set": "sinter sdiff sunion",
    "set * set": "sinterstore sdiffstore sunionstore",
    "set cursor hscan_options": "sscan",
    "zset": "zcard",
    "zset zadd_options * score member": "zadd zadd zadd zadd",
    "zset many_scores": "zadd",
    "zset score member": "zincrby",
    "zset member": "zscore zrank zrevrank",
    "zset * member": "zrem zmscore",
    "zset rank rank range_options": "zrange zrevrange",
    "zset rank rank": "zremrangebyrank",
    "zset bound bound range_options": "zrangebyscore zrevrangebyscore",
    "zset bound bound byscore range_options": "zrange",
    "zset bound bound": "zcount zremrangebyscore",
    "zset pop_count": "zpopmin zpopmax",
    "zset cursor hscan_options": "zscan",
    "names * zero member": "zadd zadd",
    "names name_bound name_bound range_options": "zrangebylex zrevrangebylex",
    "names name_bound name_bound bylex range_options": "zrange",
    "names name_bound name_bound": "zlexcount zremrangebylex",
    "pattern": "keys",
    "value": "echo ping",
    "": "ping role",
}
COMMANDS = [(name, form.split()) for form, names in FORMS.items() for name in names.split()]


class Requests:
    def __init__(self, random):
        self.random = random
        # No two ends are close to each other, or to now. So the servers' clocks don't matter.
        self.lifetimes = itertools.cycle(random.sample(range(1000, 10_000_000, 1000), 5000))

    def one_of(self, *groups):
        return [self.random.choice(self.random.choice(groups))]

    def mostly(self, usual, *others):
        return self.one_of(*others) if self.random.random() < 0.15 else [usual]

    def key(self):
        return self.one_of(KEYS)

    def set(self):
        return self.mostly(self.random.choice(SETS), KEYS)

    def zset(self):
        return self.mostly(self.random.choice(SORTED_SETS), KEYS)

    def names(self):
        return [NAMES]

    def member(self):
        return self.one_of(FIELDS, FIELDS, [1, 2, b"\xff"], self.many_members())

    def many_members(self):
        """Enough for several pages, and for three levels of a tree."""
        first = self.random.randrange(100)
        return [b"%d" % number + b"m" * 300 for number in range(first, first + self.random.randint(1, 60))]

    def many_scores(self):
        return [word for member in self.many_members() for word in (self.random.randint(-3, 7), member)]

    def score(self):
        [score] = self.mostly(self.random.randint(-3, 7), DECIMALS, DECIMALS, INTEGERS, NO_INTEGERS)
        return [0 if score == b"-0" else score]

    def zero(self):
        return [0]

    def rank(self):
        return self.mostly(self.random.choice([0, -1, self.random.randint(-9, 9)]), INTEGERS, NO_INTEGERS)

    def bound(self):
        [score] = self.one_of(self.score(), self.score(), [b"-inf", b"+inf"])
        return [self.random.choice([b"", b"", b"("]) + (score if isinstance(score, bytes) else b"%d" % score)]

    def name_bound(self):
        [name] = self.field()
        return self.mostly(self.random.choice([b"-", b"+", b"[" + name, b"(" + name]), [b"", b"f", b"+f"])

    def byscore(self):
        return ["byscore"]

    def bylex(self):
        return ["bylex"]

    def pop_count(self):
        return self.mostly(self.random.choice([0, 1, 2, 30]), [-1], NO_INTEGERS) * self.random.randint(0, 1)

    def zadd_options(self):
        return self.options(["nx", "xx", "gt", "lt", "ch", "incr"])

    def range_options(self):
        return self.options(["withscores", "rev"], limit=lambda: self.rank() + self.rank())

    def field(self):
        return self.one_of(FIELDS)

    def value(self):
        return self.one_of(TEXTS, TEXTS, INTEGERS, INTEGERS, NO_INTEGERS, DECIMALS)

    def integer(self):
        return self.one_of(INTEGERS, INTEGERS, INTEGERS, NO_INTEGERS)

    def decimal(self):
        return self.one_of(DECIMALS, DECIMALS, INTEGERS, NO_INTEGERS)

    def offset(self):
        return self.mostly(self.random.randrange(20), [-1, 2**29, 2**63 - 1], NO_INTEGERS)

    def pattern(self):
        return self.one_of(TEXT_PATTERNS)

    def cursor(self):
        return self.mostly(0, [b"x", b" 1", b"1.5", 2**64])

    def time(self, usual):
        return self.mostly(usual, [0, -1, -2**63, 2**63 - 1], NO_INTEGERS)

    def seconds(self):
        return self.time(next(self.lifetimes))

    def milliseconds(self):
        return self.time(next(self.lifetimes) * 1000)

    def date(self):
        return self.time(self.mostly(YEAR_2096 + next(self.lifetimes), [1, 1000])[0])

    def date_ms(self):
        return self.time(self.mostly((YEAR_2096 + next(self.lifetimes)) * 1000 + 499, [1, 1000])[0])

    def options(self, flags, **with_values):
        words = []
        names = [*flags, *with_values, self.random.choice(["nx", "persist", "help", "type"])]
        for name in self.random.sample(names, min(len(names), self.random.choice([0, 1, 1, 2, 2, 3]))):
            words += [self.in_any_case(name), *(with_values[name]() if name in with_values else [])]
        return words

    def end_options(self, *flags):
        return self.options(flags, ex=self.seconds, px=self.milliseconds, exat=self.date, pxat=self.date_ms)

    def set_options(self):
        return self.end_options("nx", "xx", "get", "keepttl")

    def getex_options(self):
        return self.end_options("persist")

    def expire_options(self):
        return self.options(["nx", "xx", "gt", "lt"])

    def count(self):
        return self.mostly(self.random.choice([1, 3, 1000]), [0, -1], NO_INTEGERS)

    def hscan_options(self):
        return self.options([], match=self.pattern, count=self.count)

    def scan_options(self):
        kinds = ["string", "HASH", "set", "zset", "list", "x"]
        return self.options([], match=self.pattern, count=self.count, type=lambda: self.one_of(kinds))

    def in_any_case(self, name):
        return self.random.choice([name, name.upper(), name.title()])

    def fill(self, form):
        if "*" in form:
            at = form.index("*")
            form = form[:at] + form[at + 1:] * self.random.randint(1, 3)
        return [word for part in form for word in getattr(self, part)()]

    def spoiled(self, request):
        """Sometimes with a word too few or too many."""
        how = self.random.random()
        return request[:-1] if how < 0.03 and len(request) > 1 else request + [b"more"] * (how > 0.97)

    def about_keys(self):
        name, form = self.random.choice(COMMANDS)
        return self.spoiled([self.in_any_case(name), *self.fill(form)])

    def about_the_server(self):
        name = self.one_of([b"me", b"", b"two words", b"\xff"])
        version = self.mostly(self.random.choice([2, 3]), [1, 4], NO_INTEGERS)
        return self.spoiled(self.random.choice([
            ["select", *self.mostly(self.random.choice([0, 0, 15]), [-1, 16], NO_INTEGERS)],
            ["client", "setname", *name],
            ["client", "getname"],
            ["client", "reply", "on"],
            ["client", "tracking", "off"],
            [*self.one_of(["client", "config", "script", "command"]), "nonsense"],
            ["client|getname"],
            ["config", "get", "no-such-setting"],
            ["auth", *self.one_of(["default"], ["other"]) * self.random.randint(0, 1), "secret"],
            ["hello", 2, "setname", *name],
            ["hello"],
            ["hello", *version, *self.options([], setname=lambda: ["me"], auth=lambda: ["default", "secret"])],
            ["nonsense", *self.fill(["*", "key"])[:2]],
            ["script", "kill"],
            ["exec"], ["discard"], ["unwatch"], ["reset"],
            [*self.one_of(["flushall", "flushdb"]), *self.options(["async", "sync"])],
        ]))
