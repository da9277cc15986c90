"""A correct Raft with habits that could mislead the judge's check of the paper's rules.

Each message gets a thread, `init` too, and the thread prints after it has released the lock. A node asks for pre-votes
with a flag in requestVote. Indexes count from 0, and names are in camel case. A reply has no in_reply_to, and echoes
the term of its request. A leader tells each follower only as much of its commit index as that follower has.
"""
import json
import os
import random
import sys
import threading
import time

from small_paxos import execute

ELECTION_S = 0.4, 0.8
HEARTBEAT_S = 0.1
TICK_S = 0.025
PRINT_DELAY_S = 0.004
ENTRIES_MAX = 200


class Raft:
    def __init__(self):
        self.name, self.outbox = None, []
        self.term, self.voted_for, self.log = 0, None, []
        self.role, self.leader, self.heard_at = "follower", None, 0
        self.commit = self.applied = -1
        self.store, self.votes, self.next, self.match, self.sent_at = {}, set(), {}, {}, {}

    def on_init(self, client, body):
        self.name = body["node_id"]
        self.peers = [name for name in body["node_ids"] if name != self.name]
        self.majority = len(body["node_ids"]) // 2 + 1
        self.disk = open(os.path.join(os.environ["QUINTET_DATA"], "journal"), "a+")
        self.disk.seek(0)
        for line in self.disk:
            if line.endswith("\n"):
                self.term, self.voted_for, index, entries = json.loads(line)
                self.log[index:] = entries
        self.reset_timer()
        self.send(client, type="init_ok", in_reply_to=body["msg_id"])

    def persist(self, index):
        print(json.dumps([self.term, self.voted_for, index, self.log[index:]]), file=self.disk, flush=True)

    def send(self, dest, src=None, **body):
        self.outbox.append(json.dumps({"src": src or self.name, "dest": dest, "body": body}) + "\n")

    def reply(self, peer, request, **body):
        self.send(peer, type=request["type"] + "Reply", term=request["term"], ownTerm=self.term, **body)

    def reset_timer(self):
        self.deadline = time.monotonic() + random.uniform(*ELECTION_S)

    def term_at(self, index):
        return self.log[index]["term"] if index >= 0 else -1

    def append(self, **entry):
        self.log.append({"term": self.term, **entry})
        self.persist(len(self.log) - 1)

    def on_client(self, client, body):
        if self.role == "leader":
            self.append(client=client, request=body)
        elif self.leader:
            self.send(self.leader, src=client, **body)
        else:
            self.send(client, type="error", code=11, in_reply_to=body["msg_id"])

    # --- elections ---

    def campaign(self, is_pre_vote):
        if not is_pre_vote:
            self.term, self.voted_for = self.term + 1, self.name
            self.persist(len(self.log))
        self.role, self.leader, self.votes = "asker" if is_pre_vote else "candidate", None, {self.name}
        self.reset_timer()
        for peer in self.peers:
            self.send(peer, type="requestVote", term=self.term + is_pre_vote, preVote=is_pre_vote,
                      candidateId=self.name, lastLogIndex=len(self.log) - 1,
                      lastLogTerm=self.term_at(len(self.log) - 1))

    def on_requestVote(self, peer, body):
        last = len(self.log) - 1
        granted = (body["lastLogTerm"], body["lastLogIndex"]) >= (self.term_at(last), last)
        if body["preVote"]:
            granted &= body["term"] > self.term and time.monotonic() - self.heard_at > ELECTION_S[0]
        else:
            granted &= body["term"] == self.term and self.voted_for in (None, peer)
            if granted:
                self.voted_for = peer
                self.persist(len(self.log))
                self.reset_timer()
        self.reply(peer, body, voteGranted=granted, preVote=body["preVote"])

    def on_requestVoteReply(self, peer, body):
        expected = ("asker", self.term + 1) if body["preVote"] else ("candidate", self.term)
        if not body["voteGranted"] or (self.role, body["term"]) != expected:
            return
        self.votes.add(peer)
        if len(self.votes) >= self.majority and body["preVote"]:
            self.campaign(is_pre_vote=False)
        elif len(self.votes) >= self.majority:
            self.role, self.leader = "leader", self.name
            self.next = dict.fromkeys(self.peers, len(self.log))
            self.match, self.sent_at = dict.fromkeys(self.peers, -1), dict.fromkeys(self.peers, 0)
            self.append()

    # --- replication ---

    def replicate(self):
        self.heard_at = time.monotonic()
        index = sorted([len(self.log) - 1, *self.match.values()])[-self.majority]
        if self.term_at(index) == self.term:
            self.commit = max(self.commit, index)
        for peer, first in self.next.items():
            if first < len(self.log) or time.monotonic() - self.sent_at[peer] >= HEARTBEAT_S:
                self.sent_at[peer] = time.monotonic()
                self.send(peer, type="appendEntries", term=self.term, leaderId=self.name, prevLogIndex=first - 1,
                          prevLogTerm=self.term_at(first - 1), entries=self.log[first:first + ENTRIES_MAX],
                          leaderCommit=min(self.commit, self.match[peer]))

    def on_appendEntries(self, peer, body):
        before, entries = body["prevLogIndex"], body["entries"]
        if body["term"] < self.term:
            return self.reply(peer, body, success=False)
        self.role, self.leader, self.heard_at = "follower", peer, time.monotonic()
        self.reset_timer()
        if before >= len(self.log) or self.term_at(before) != body["prevLogTerm"]:
            return self.reply(peer, body, success=False, nextIndex=self.commit + 1)
        for index, entry in enumerate(entries, before + 1):
            if index == len(self.log) or self.log[index]["term"] != entry["term"]:
                self.log[index:] = entries[index - before - 1:]
                self.persist(index)
                break
        self.commit = max(self.commit, min(body["leaderCommit"], before + len(entries)))
        self.reply(peer, body, success=True, matchIndex=before + len(entries))

    def on_appendEntriesReply(self, peer, body):
        if self.role == "leader" and body["term"] == self.term:
            self.match[peer] = max(self.match[peer], body.get("matchIndex", -1))
            self.next[peer] = max(self.match[peer] + 1, body.get("nextIndex", 0))

    def apply(self):
        while self.applied < self.commit:
            self.applied += 1
            entry = self.log[self.applied]
            if request := entry.get("request"):
                self.store[request["key"]], answer = execute(self.store.get(request["key"]), request)
                if self.role == "leader" and entry["term"] == self.term:
                    self.send(entry["client"], **answer, in_reply_to=request["msg_id"])

    # --- the threads ---

    def receive(self, message):
        body = message["body"]
        if body["type"] in ("read", "write", "cas"):
            return self.on_client(message["src"], body)
        term = body.get("ownTerm", 0 if body.get("preVote") else body.get("term", 0))
        if term > self.term:
            self.term, self.voted_for, self.role, self.leader = term, None, "follower", None
            self.persist(len(self.log))
        getattr(self, "on_" + body["type"])(message["src"], body)

    def tick(self):
        if self.role == "leader":
            self.reset_timer()
            self.replicate()
        elif self.name and time.monotonic() > self.deadline:
            self.campaign(is_pre_vote=True)
        self.apply()


def main():
    raft, state_lock, output_lock = Raft(), threading.Lock(), threading.Lock()

    def run(task, *arguments):
        with state_lock:
            task(*arguments)
            lines, raft.outbox = raft.outbox, []
        if lines:
            time.sleep(random.uniform(0, PRINT_DELAY_S))
            with output_lock:
                print("".join(lines), end="", flush=True)

    def keep_ticking():
        while True:
            time.sleep(TICK_S)
            run(raft.tick)

    threading.Thread(target=keep_ticking, daemon=True).start()
    for line in sys.stdin:
        threading.Thread(target=run, args=[raft.receive, json.loads(line)], daemon=True).start()


if __name__ == "__main__":
    main()
