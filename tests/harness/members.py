"""Changes a cluster's members: by RPC, by `quintet ctl --servers`, and in a `quintet cluster`."""
import json

from harness import rpc
from harness.programs import program, run
from harness.waiting import TIMEOUT_S, eventually

CHANGE, LIST = 10, 11  # the methods members.change and members.list of docs/PROTOCOL.md
ADD, REMOVE, RAISE = 0, 1, 3  # verbs of members.change


def call(replica, method, body=b""):
    """Returns the answer's body, which is empty if the call failed."""
    answer = rpc.call(replica, method, body)
    return answer.body if answer.code == rpc.OK else b""


def change(replicas, verb, node, address="", level=0, refusal=None):
    """Asks until one replica says ok, or gives this refusal."""
    body = bytes([verb, node, len(address)]) + address.encode() + bytes([0, level])

    def is_wanted(reply):
        return refusal.encode() in reply if refusal else reply.startswith(b"\0")

    eventually(lambda: any(is_wanted(call(replica, CHANGE, body)) for replica in replicas),
               what=f"change {verb} of node {node} does not end with {refusal or 'ok'}")


def add(cluster, node):
    """Adds it to a `quintet cluster`, and returns the new member."""
    cluster.ctl("add", node)
    cluster.status()  # notes its addresses
    return cluster[node]


def remove(cluster, node):
    """Removes it from a `quintet cluster`. In phase 3, the asked replica may first have to learn from the others."""
    first = cluster.ctl("remove", node, status=None)
    if first.status != 0:
        assert "try again" in first.err, first
        cluster.ctl("remove", node)


class Ctl:
    """`quintet ctl` for replicas by hand. `servers` is one address or several. `flags` go with every command."""

    def __init__(self, servers, *flags):
        self.line = [program("quintet"), "ctl", "--servers", servers, *flags]

    def run(self, *words, status=None, **how):
        """As programs.run(), but any status is allowed by default."""
        return run(*self.line, *words, status=status, timeout_s=5 * TIMEOUT_S, **how)

    def does(self, *words, **how):
        done = self.run(*words, status=0, **how)
        assert done.out.endswith("\nok\n"), done
        return done.out

    def refuses(self, advice, *words, status=1):
        done = self.run(*words, status=status)
        assert advice in done.err and "ok" not in done.lines, done

    def status(self):
        """The JSON, with its members by node."""
        done = self.run("status", "--json")
        status = json.loads(done.out)
        assert done.status == (0 if status["writable"] else 1), done
        return {**status, "members": {member["node"]: member for member in status["members"]}}

    def comes_to_show(self, condition):
        """Returns the first status for which it holds."""
        return eventually(self.status, condition, what="the status is not as expected")

    def all_healthy(self, *nodes):
        return self.comes_to_show(lambda status: status["writable"] and set(status["members"]) == set(nodes) and
                                  all(member["healthy"] for member in status["members"].values()))
