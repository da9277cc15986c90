"""Types "Run a cluster on five machines" for one phase, under load. five_machines_test.py starts it.

Arguments: the phase, `namespaces` or `loopback`, the root of the package, and an empty folder.
"""
import contextlib
import os
import re
import shutil
import signal
import ssl
import sys
import time
import traceback
from pathlib import Path

import redis

from load import Load, comes_true, now
from machines import NODES, Machines, NamespaceMachines, Shell, commands_in
from moment import Ballast, Judge, bounds_of_moment, contents_of, falsified, read_back

sys.path.append(str(Path(__file__).resolve().parents[1] / "pages"))
import pages  # noqa: E402


class Stop(Exception):
    """The rest of the page would fail too."""


class Rehearsal:
    """Types each section of the page, and checks what it promises."""

    def __init__(self, phase, machines, shell):
        self.phase = phase
        self.machines = machines
        self.shell = shell
        self.ballast = Ballast()
        self.judge = Judge(machines.package / "usr/bin/quintet", machines.folder / "history.jsonl", self.ballast)
        self.client_code = ""
        self.load = None
        self.history = []  # up to the loss of the majority
        self.backup_run = None  # its start and its end
        self.losing_command = ""

    def sentence(self, name, holds, details=""):
        return pages.sentence(f"phase {self.phase}: {name}", holds, details)

    def require(self, name, holds, details=""):
        if not self.sentence(name, holds, details):
            raise Stop

    def type_page(self):
        sections = {"Make the keys": self.type_block, "Start the cluster": self.type_block,
                    "Connect a client": self.connect_clients, "Kill a node": self.survive,
                    "Cut a node off": self.survive, "Replace a disk": self.survive,
                    "Renew the certificates": self.renew, "Restart all, one by one": self.restart,
                    "Back up": self.back_up, "Lose a majority": self.lose_majority, "Restore": self.restore}
        blocks = pages.blocks_of(pages.FIVE_MACHINES)
        found = [block.section for block in blocks]
        self.require("the page has one block for each step", found == list(sections), found)
        for block in blocks:
            began = time.monotonic()
            sections[block.section](block)
            print(f"# {block.section}: {time.monotonic() - began:.1f} s")
        self.check_endings()

    def type_command(self, line):
        command, must_fail, texts = pages.claims_of(line)
        command = self.machines.adapt(f"P={self.phase}" if command == "P=5" else command)
        has_failed, shown = self.shell.type(command)
        if must_fail and not has_failed:  # the page says "after a second or two"
            has_failed = comes_true(lambda: self.shell.type(command)[0])
        self.require(command.splitlines()[0], has_failed == must_fail and all(text in shown for text in texts), shown)

    def type_block(self, block):
        for command in commands_in(block.lines):
            self.type_command(command)

    def connect(self, first_node):
        """By the page's code."""
        names = {}
        exec(self.client_code, names)
        sentinels = names["sentinel"].sentinels
        sentinels[:] = sentinels[first_node - 1:] + sentinels[:first_node - 1]
        return names["store"]

    def connect_clients(self, block):
        self.client_code = self.machines.adapt("\n".join(block.lines))
        self.ballast.write(self.connect(1))
        self.load = Load(NODES, self.connect)
        self.spread_clients()
        stranger = redis.Redis(self.machines.address(1), ssl=True, ssl_ca_certs="pki/ca.pem")
        try:
            answer = stranger.get("ballast:1")
        except redis.RedisError as error:
            answer = error
        self.sentence("a client without the password reads nothing", isinstance(answer, redis.AuthenticationError),
                      repr(answer))

    def spread_clients(self):
        def is_spread():
            self.load.spread()
            return self.load.all_write_again() and all(
                client.store.connection_pool.master_address[0] == self.machines.address(client.number)
                for client in self.load.clients)

        self.require("each replica has a client that writes", comes_true(is_spread))

    def survive(self, block):
        self.spread_clients()
        for command in commands_in(block.lines):
            # Only a kill holds the restart back, because a later command may wait for that restart.
            with self.machines.restarts_held() if "systemctl kill" in command else contextlib.nullcontext():
                self.type_command(command)
                self.require("then every client writes again", self.load.all_write_again())

    def renew(self, block):
        def serves_its_file(node):
            served = ssl.get_server_certificate((self.machines.address(node), 6379), timeout=60)
            return served in Path(f"pki/node{node}.pem").read_text() and served not in old

        pids, old = self.machines.replica_pids(), "".join(Path(f"pki/node{node}.pem").read_text() for node in NODES)
        self.survive(block)
        self.sentence("each replica shows its new certificate", comes_true(lambda: all(map(serves_its_file, NODES))))
        self.sentence("none has restarted for that", self.machines.replica_pids() == pids)

    def restart(self, block):
        pids = self.machines.replica_pids()
        self.survive(block)
        self.sentence("five new processes run", len(set(self.machines.replica_pids()) - set(pids)) == len(NODES))

    def back_up(self, block):
        *_, command = commands_in(block.lines)
        self.type_block(block)
        self.type_command(f"(cd / && env -i PATH=$PATH sh {Path.cwd()}/back-up.sh)")  # as cron does
        self.spread_clients()
        with self.load.at_full_speed():
            self.load.all_write_again()
            began = now()
            self.type_command(command)
            self.backup_run = began, now()
        files = sorted(Path().glob("*.backup"))
        self.sentence("three backups have left three files", len(files) == 3, files)
        self.require("then every client writes again", self.load.all_write_again())
        self.require("a token and a pair of keys come after the backup", comes_true(lambda: (
            any(call > self.backup_run[1] for call, _, _ in self.load.all_of("tokens"))
            and any(line["call"] > self.backup_run[1] and line["key"].startswith("left:") and line["result"] == "ok"
                    for line in self.load.all_of("history")))))

    def lose_majority(self, block):
        reads = read_back(self.connect(3), self.load.all_of("history"))
        self.losing_command, *rest = commands_in(block.lines)
        self.type_command(self.losing_command)
        lost = now()
        for command in rest:
            self.type_command(command)
        comes_true(lambda: all(client.history[-1]["call"] > lost for client in self.load.clients))
        self.load.stop()
        self.history = self.load.all_of("history") + reads
        answered = [line for line in self.history if line["result"] not in ("unknown", "unavailable")]
        late = [line for line in answered if line["call"] > lost]
        self.sentence("without a majority, no request succeeds", not late, late[:3])
        wrong = self.judge.why_not_linearizable(self.history)
        self.sentence("the history is linearizable", not wrong, wrong)
        print(f"# {len(self.history)} operations, {len(answered)} of them answered")

    def restore(self, block):
        self.type_block(block)
        contents = contents_of(self.connect(1), self.ballast)
        wrong = self.judge.why_no_moment(self.history, contents, self.backup_run)
        self.require("the restored store equals one moment of the history, during the backup", not wrong, wrong)
        (first, _), (last, _) = bounds_of_moment(self.history, contents, self.backup_run)
        print(f"# the moment is known within {(last - first) / 1e6:.1f} ms; "
              f"the backup took {(self.backup_run[1] - self.backup_run[0]) / 1e6:.0f} ms")
        for what, false in falsified(self.history, contents, self.backup_run).items():
            self.sentence(f"that check notices {what}", self.judge.why_no_moment(self.history, false, self.backup_run))
        self.check_clients_return()
        for _ in range(2):  # a plain `mv` to one name fails only at the third time
            self.type_command(self.losing_command)
            self.type_block(block)
        kept = sorted(self.machines.folder_of(5).glob("var/lib/quintet/lost*/owner"))
        self.sentence("each of three restores has kept the survivor's data", len(kept) == 3, kept)

    def check_clients_return(self):
        old_tokens = len(self.load.all_of("tokens"))
        self.load.start()
        self.sentence("the same clients write in the new cluster", self.load.all_write_again())
        self.sentence("one takes the lock", comes_true(lambda: len(self.load.all_of("tokens")) > old_tokens))
        self.load.stop()
        tokens = self.load.all_of("tokens")
        fallen = [(earlier, later) for _, returned, earlier in tokens for call, _, later in tokens
                  if returned < call and earlier >= later]
        self.sentence("each fencing token is above all earlier ones, also after the restore", not fallen, fallen[:3])
        surprises = self.load.all_of("surprises")
        self.sentence("clients saw no error that the manual lacks", not surprises, "\n".join(set(surprises)))

    def check_endings(self):
        endings = [(node, status) for node in NODES
                   for status in re.findall(r"^systemctl: .* ended with (\S+)", self.machines.journal(node), re.M)]
        failures = [ending for ending in endings if ending[1] != "0"]
        self.sentence("only the replica that was killed has ended by a failure", failures == [(1, "-9")], failures)


def keep_logs(phase, machines):
    kept = pages.ROOT / f"build/test-logs/five-machines-{phase}"
    shutil.rmtree(kept, ignore_errors=True)
    for pattern in "*/journal", "*/var/log/quintet/*", "history.jsonl":
        for path in machines.folder.glob(pattern):
            (kept / path.relative_to(machines.folder)).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(path, kept / path.relative_to(machines.folder))
    for node in NODES:
        print("".join(f"# node {node}: {line}\n" for line in machines.journal(node).splitlines()[-5:]), end="")
    print(f"# kept: {kept}")


def main(phase, kind, package, folder):
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    machines = {"namespaces": NamespaceMachines, "loopback": Machines}[kind](Path(package), Path(folder))
    print(f"# phase {phase}: the machines are {machines.network}1 to 5, by {kind}")
    desk = Path(folder, "desk")
    desk.mkdir()
    os.chdir(desk)
    os.environ["SSL_CERT_FILE"] = os.devnull  # or python3-redis parses all public authorities for each connection
    with Shell(desk, machines.environment) as shell:
        try:
            Rehearsal(phase, machines, shell).type_page()
        except Stop:
            pass
        except Exception:
            pages.sentence(f"phase {phase}: the page is typed to its end", False, traceback.format_exc())
        if pages.failed:
            keep_logs(phase, machines)
    pages.finish()


main(*sys.argv[1:])
