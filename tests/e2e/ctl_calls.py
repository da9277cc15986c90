"""Runs `quintet ctl --servers` against replicas that were started by hand."""
import json
import subprocess

from member_calls import comes_true
from replicas_by_hand import BIN, TIMEOUT_S


class Ctl:
    """`servers` is one address or several. `flags` go with every command."""

    def __init__(self, servers, *flags):
        self.line = [f"{BIN}/quintet", "ctl", "--servers", servers, *flags]

    def run(self, *words):
        return subprocess.run(self.line + [str(word) for word in words], capture_output=True, text=True,
                              stdin=subprocess.DEVNULL, timeout=5 * TIMEOUT_S)

    def does(self, *words):
        done = self.run(*words)
        assert done.returncode == 0 and done.stdout.endswith("\nok\n"), done
        return done.stdout

    def refuses(self, advice, *words, status=1):
        done = self.run(*words)
        assert done.returncode == status and advice in done.stderr and "ok" not in done.stdout.split("\n"), done

    def status(self):
        done = self.run("status", "--json")
        status = json.loads(done.stdout)
        assert done.returncode == (0 if status["writable"] else 1), done
        return {**status, "members": {member["node"]: member for member in status["members"]}}

    def comes_to_show(self, condition):
        """Returns the first status for which it holds."""
        seen = []

        def holds():
            seen[:] = [self.status()]
            return condition(seen[0])

        comes_true(holds, seen)
        return seen[0]

    def all_healthy(self, *nodes):
        return self.comes_to_show(lambda status: status["writable"] and set(status["members"]) == set(nodes) and
                                  all(member["healthy"] for member in status["members"].values()))
