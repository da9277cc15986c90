"""Random scripts. Each function gives a script's text and its ARGV."""

PATTERN_PARTS = ["a", "b", "ab", ".", "%a", "%d", "%s", "%W", "%z", "%.", "%%", "[ab]", "[^a]", "[a-c%d]", "[]]",
                 "[a-]", "[^]", "[%]]", "*", "+", "-", "?", "(", ")", "()", "(.)", "(%a+)", "(.-)", "%1", "%2", "%0",
                 "^", "$", "%b()", "%baa", "%b", "%f[%w]", "%f[%z]", "%f", "%", "[", "]", " ", "\0"]
TEXT_PARTS = ["a", "b", "ab", "aab", "c", "1", "23", " ", "(", ")", "]", "-", ".", "%", "\0", "^", "$", "A", "\xe9"]
REPLACEMENTS = ["'x'", "''", "'%0%0'", "'<%1>'", "'%2'", "'%%'", "'%x'", "'%'", "7", "{a='A', b=false, ab=1}", "{a={}}",
                "string.upper", "function(...) return select('#', ...) end", "function() end", "nil", "true"]
# In these uses Redis rounds these numbers to 14 digits, and Quintet does not.
LONG_INTEGERS = ["1700000000123456", "1e15"]
ROUNDING_USES = ["cjson.encode(%s)", "cjson.decode(cjson.encode(%s))", "redis.sha1hex(%s)"]
NUMBERS = ["0", "1", "-1", "3.99", "-3.99", "127", "128", "255", "256", "-32", "-33", "-128", "-129", "65535", "65536",
           "-32769", "2^31", "2^32", "-2^31-1", "2^53", *LONG_INTEGERS, "0.1", "0.5", "1e17", "-1e18", "1e300"]
STRINGS = ["''", "'a'", "'a\\0b'", "'two\\r\\nlines'", "'\"/\\\\'", "string.rep('x', 32)", "string.rep('x', 256)",
           "'MY error'", "'-word'", "'\\200'"]
STATEMENTS = [
    "x = 1", "return y", "redis = nil", "redis.call = 1", "string.len = nil", "cjson.encode = nil", "_G = {}",
    "setmetatable(_G, {})", "rawset(_G, 'x', 1)", "table.insert(math, 1)", "getmetatable(_G).__index = {}",
    "return rawget(_G, 'x')", "return type(rawget(_G, 'redis'))", "return type(next(bit))", "return _G",
    "return dofile", "return loadfile", "return print", "return io", "return require", "return debug",
    "error('oh')", "error('oh', 0)", "error({err='MY error'})", "error(7)", "\n\nlocal t = nil return t.x",
    "local function f() return f() + 1 end return f()", "not lua", "return 1 --", "\x1bLua",
    "return {pcall(error, 'x')}", "return {pcall(redis.call, 'incr')}", "return {pcall(math.abs, -1)}",
    "return {xpcall(function() error('x') end, function(why) return why .. '!' end)}",
    "return coroutine.wrap(function() coroutine.yield(redis.call('exists', 'a')) end)()",
    "return redis.call()", "return redis.pcall('get', {})", "return redis.call('nonsense')",
    "return redis.call('multi')",
    "return redis.pcall('client', 'id')", "return redis.call('eval', 'return 1', 0)", "return redis.sha1hex()",
    "redis.setresp(4)", "redis.setresp()", "redis.log(redis.LOG_DEBUG, 'x')", "redis.log(9, 'x')", "redis.log(0)",
    "redis.set_repl(redis.REPL_ALL)", "return redis.replicate_commands()", "return redis.REDIS_VERSION_NUM > 0",
    "math.randomseed(7) return {math.random(1000), math.random(-5, 5), tostring(math.random())}", "math.random(0)",
    "local t = {3, 1, 2} table.sort(t) table.insert(t, 2, 9) return {table.remove(t, 1), t}", "table.sort({1, 'a'})",
    "return {unpack({1, 2, 3}, 2)}", "return unpack({}, 1, 1e6)", "return string.rep('ab', 2) .. ('x'):rep(-1)",
    "return {('aa'):gsub('a', 'b', math.huge)}", "return {('aa'):gsub('a', 'b', 2^32 + 1)}",
    "return loadstring('return 1 + 1')()", "return {bit.band(12, 10), bit.tohex(255, -4), bit.lshift(1, 31)}",
    "return cjson.decode('{')", "return cjson.decode('[1, null, \"\\\\u00e9\"]')[3]", "return cjson.encode({[99]=1})",
    "local t = {} t[1] = t return cjson.encode(t)", "local t = {} t[1] = t return cmsgpack.pack(t)",
    "return cmsgpack.pack()", "return {cmsgpack.unpack_one('\\1\\2')}",
    "return {cmsgpack.unpack_limit('\\1\\2\\3', 2, 1)}",
    "redis.call('set', 'a', 'kept') error('later')", "redis.call('set', 'b', 1) return redis.call('keys', 'b')",
    "#!lua\nreturn 1", "#!lua flags=no-writes\nreturn redis.call('del', 'a')", "#!lua flags=\nerror('x')", "#!js\n",
    "#!lua flags=no-cluster,allow-stale\nreturn 2", "#!lua flags=x\n", "#!lua name=x\n", "#!lua",
]


def joined(random, parts, most):
    return "".join(random.choices(parts, k=random.randint(0, most))).encode("latin1")


def literal(random, depth=0):
    kind = random.random() * (0.6 if depth > 1 else 1)
    if kind < 0.6:
        return random.choice(random.choice([NUMBERS, NUMBERS, STRINGS, ["true", "false"]]))
    if kind < 0.8:
        return "{" + ", ".join(literal(random, depth + 1) for _ in range(random.choice([0, 1, 2, 3, 17]))) + "}"
    name = random.choice(["ok", "err", "double", "big_number", "map", "set", "other"])
    if random.random() < 0.1:
        return f"{{verbatim_string={{format='txt', string={literal(random, depth + 1)}}}}}"
    return f"{{{name}={literal(random, depth + 1)}}}"


def pattern_script(random):
    start = random.choice(["", "", ", 2", ", -2", ", 0", ", 99", ", -99"])
    script = random.choice([
        f"return {{string.find(ARGV[1], ARGV[2]{start})}}",
        "return {string.find(ARGV[1], ARGV[2], 1, true)}",
        f"return {{ARGV[1]:match(ARGV[2]{start})}}",
        "local all = {} for a, b in ARGV[1]:gmatch(ARGV[2]) do all[#all + 1] = {a, b} end return all",
        f"return {{string.gsub(ARGV[1], ARGV[2], {random.choice(REPLACEMENTS)}{start})}}",
    ])
    return script, [joined(random, TEXT_PARTS, 8), joined(random, PATTERN_PARTS, 4)]


def value_script(random):
    use = random.choice(["%s", "%s", "cmsgpack.pack(%s)", "cmsgpack.unpack(cmsgpack.pack(%s))",
                         "redis.pcall('echo', %s)", "redis.error_reply(%s)", "redis.status_reply(%s)", *ROUNDING_USES])
    value = literal(random)
    if use in ROUNDING_USES:
        for number in LONG_INTEGERS:
            value = value.replace(number, "99999999999999")
    return f"redis.setresp({random.choice([2, 3])}) return " + use % value, []


def unpacking_script(random):
    tags = [0, 1, 2, 0x7f, 0x81, 0x91, 0x92, 0xa1, 0xe0, 0xff, *range(0xc0, 0xe0)]
    return "return cmsgpack.pack(0, cmsgpack.unpack(ARGV[1]))", [bytes(random.choices(tags, k=random.randint(0, 6)))]


def statement_script(random):
    return random.choice(STATEMENTS), []


def any_script(random):
    return random.choice([pattern_script, pattern_script, value_script, unpacking_script, statement_script])(random)
