"""A subscriber at each of two servers. They must get the same messages and keyspace notifications."""
from servers import require

SAME = "Quintet's subscribers get what Redis's get"
CHANNELS = [b"news", b"news.sport", b"", b"\0\xff", b"__keyspace@0__:a", b"__keyspace@0__:z", b"__keyevent@0__:del"]
PATTERNS = [b"*", b"news*", b"n?ws", b"[^n]*", b"__key*__:*", b"__keyspace@0__:*", b"__keyspace@1__:h*",
            b"__keyevent@*", b"__keyspace@0__:s"]
SETTINGS = ["KEA", "KEA", "KEA", "KA", "Eg$", "Khsz", "A", ""]
END = b"the end"


class Subscribers:
    def __init__(self, run, pair, publishers):
        self.run, self.random, self.pair, self.publishers = run, run.random, pair, publishers
        self.clients = pair.redis, pair.quintet
        pair.pipeline([["hello", self.random.choice([2, 3])], ["subscribe", END], ["psubscribe", b"__key*__:*"]])
        publishers.pipeline([["config", "set", "notify-keyspace-events", "KEA"]])

    def channel(self):
        return [self.random.choice(CHANNELS)]

    def change(self):
        setting = ["config", "set", "notify-keyspace-events", self.random.choice(SETTINGS)]
        self.pair.pipeline([self.random.choice([
            ["subscribe", *self.channel()], ["unsubscribe", *self.channel()], ["subscribe"], ["ping"], ["ping", "x"],
            ["psubscribe", self.random.choice(PATTERNS)], ["punsubscribe", self.random.choice(PATTERNS)],
            ["get", "none"], ["client", "getname"], ["nonsense"]])])
        self.publishers.pipeline([self.random.choice([
            setting, ["config", "get", "notify-*"], ["pubsub", "numpat"], ["pubsub", "numsub", *self.channel(), END],
            ["pubsub", "channels", "the*"], ["pubsub", "channels", "a", "b"]])])

    def received(self):
        """What each has got since the last call. The patterns that a message fits come in any order."""
        self.publishers.redis.ask("publish", END, "")
        self.publishers.quintet.ask("publish", END, "")
        return [messages_until_end(client) for client in self.clients]

    def compare(self):
        theirs, ours = self.received()
        require(theirs == ours, SAME, f"\n    Redis: {theirs}\n  Quintet: {ours}")


def messages_until_end(client):
    """The answer to a PING follows the other copies of the last message."""
    by_subscription = {}
    while END not in by_subscription:
        note(client.read(), by_subscription)
    message = client.ask("ping")
    while message.kind in "*>" and len(message.content) > 2:
        note(message, by_subscription)
        message = client.read()
    return by_subscription


def note(message, by_subscription):
    kind, name, *rest = (part.content for part in message.content)
    if rest[-1] != b"expired" and not rest[0].endswith(b"__:expired"):  # Redis sends those at a time of its own
        by_subscription.setdefault(name if name == END else (kind, name), []).append((message.kind, *rest))
