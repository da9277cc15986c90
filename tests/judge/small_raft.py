"""A small Raft for `quintet judge`, with classic bugs to plant: small_raft.py [BUG] [--slow | --medium] [--refuses]

Its messages have the paper's names, and its indexes count from 1. Reads go through the log.
With --slow it needs 2 to 4 s for an election, and sends a heartbeat each second.
With --medium it needs 0.9 to 1.2 s. With --refuses a follower answers error 11, and forwards nothing.
"""
import json
import os
import random
import select
import sys
import time

BUGS = {
    "local_reads": "the leader reads from its own store",
    "follower_reads": "a follower reads from its own store",
    "minority_commits": "two of five replicas are enough to commit",
    "early_answer": "the leader answers a write before it is committed",
    "shorter_log": "it votes for a candidate with a shorter log",
    "two_votes": "it votes twice in a term",
    "minority_elects": "two of five votes are enough to lead",
    "no_match_check": "a follower does not compare the term of the entry before",
    "no_truncation": "a follower keeps entries that conflict with the leader's",
    "old_leader": "a follower obeys the leader of an earlier term",
    "stale_votes": "a candidate counts the votes of an earlier term",
    "always_truncates": "a follower drops the rest of its log at each append",
    "figure_8": "a leader adds no entry of its own, and commits those of earlier terms by counting copies",
    "forgets": "it keeps nothing on its disk; needs --kills",
}
# These bugs stop the cluster's progress, but cause no wrong answer. So only `quintet judge --grade` finds them.
PROGRESS_BUGS = {
    "needs_all": "a commit needs all nodes",
    "fixed_leader": "only n2 campaigns",
    "never_catches_up": "a follower that has missed committed entries takes no more",
}
# This bug seldom causes a wrong answer, but its messages break a rule of the Raft paper.
RULE_BUGS = {"forgets_vote": "it stores neither its term nor its vote; needs --kills"}
BUG = next((word for word in sys.argv[1:] if word in BUGS | PROGRESS_BUGS | RULE_BUGS), None)
ELECTION_S, HEARTBEAT_S = ((2.0, 4.0), 1.0) if "--slow" in sys.argv else ((0.3, 0.6), 0.08)
ELECTION_S = (0.9, 1.2) if "--medium" in sys.argv else ELECTION_S
GATHER_S = 0.02
ENTRIES_MAX = 200


class Raft:
    def __init__(self, init):
        self.name = init["node_id"]
        self.peers = [name for name in init["node_ids"] if name != self.name]
        self.majority = len(init["node_ids"]) // 2 + 1
        self.term, self.voted_for, self.log = 0, None, [{"term": 0}]
        self.role, self.leader = "follower", None
        self.commit = self.applied = self.msg_id = 0
        self.store, self.votes, self.next, self.match, self.sent_at = {}, set(), {}, {}, {}
        self.waiting = set()  # the indexes of the entries whose clients wait for this leader
        self.disk = open(os.path.join(os.environ["QUINTET_DATA"], "journal"), "a+")
        self.disk.seek(0)
        for line in self.disk if BUG != "forgets" else []:
            if line.endswith("\n"):
                self.term, self.voted_for, index, entries = json.loads(line)
                self.log[index:] = entries
        if BUG == "forgets_vote":
            self.term, self.voted_for = 0, None
        self.reset_timer()

    def persist(self, index=None):
        index = len(self.log) if index is None else index
        print(json.dumps([self.term, self.voted_for, index, self.log[index:]]), file=self.disk, flush=True)

    def send(self, dest, body, src=None):
        print(json.dumps({"src": src or self.name, "dest": dest, "body": body}), flush=True)

    def ask(self, peer, **body):
        self.msg_id += 1
        self.send(peer, {**body, "term": self.term, "msg_id": self.msg_id})

    def reply(self, peer, request, **body):
        self.send(peer, {"type": request["type"] + "_res", "term": self.term, "in_reply_to": request["msg_id"], **body})

    def answer(self, request, body):
        self.send(request["src"], {**body, "in_reply_to": request["body"]["msg_id"]})

    def reset_timer(self):
        self.deadline = time.monotonic() + random.uniform(*ELECTION_S)

    # --- clients ---

    def execute(self, body, changes=True):
        if body["type"] != "write" and body["key"] not in self.store:
            return {"type": "error", "code": 20}
        if body["type"] == "read":
            return {"type": "read_ok", "value": self.store[body["key"]]}
        if body["type"] == "cas" and self.store[body["key"]] != body["from"]:
            return {"type": "error", "code": 22}
        if changes:
            self.store[body["key"]] = body.get("value", body.get("to"))
        return {"type": body["type"] + "_ok"}

    def on_request(self, request):
        body, leads = request["body"], self.role == "leader"
        if body["type"] == "read" and BUG == ("local_reads" if leads else "follower_reads"):
            self.answer(request, self.execute(body))
        elif leads:
            self.log.append({"term": self.term, "request": {"src": request["src"], "body": body}})
            self.persist(len(self.log) - 1)
            if BUG == "early_answer" and body["type"] == "write":
                self.answer(request, self.execute(body, changes=False))
            else:
                self.waiting.add(len(self.log) - 1)
        elif self.leader and "--refuses" not in sys.argv:
            self.send(self.leader, body, src=request["src"])
        else:
            self.answer(request, {"type": "error", "code": 11, "text": "I don't lead"})

    def apply(self):
        while self.applied < min(self.commit, len(self.log) - 1):
            self.applied += 1
            if request := self.log[self.applied].get("request"):
                result = self.execute(request["body"])
                if self.applied in self.waiting:
                    self.answer(request, result)

    # --- elections ---

    def campaign(self):
        self.term, self.voted_for, self.votes = self.term + 1, self.name, {self.name}
        self.role, self.leader = "candidate", None
        self.persist()
        self.reset_timer()
        for peer in self.peers:
            self.ask(peer, type="request_vote", candidate_id=self.name, last_log_index=len(self.log) - 1,
                     last_log_term=self.log[-1]["term"])
        self.count_votes()

    def on_request_vote(self, peer, body):
        is_free = self.voted_for in (None, peer) or BUG == "two_votes"
        last = body["last_log_term"], body["last_log_index"]
        is_current = last >= (self.log[-1]["term"], len(self.log) - 1) or BUG == "shorter_log"
        granted = body["term"] == self.term and is_free and is_current
        if granted:
            self.voted_for = peer
            self.persist()
            self.reset_timer()
        self.reply(peer, body, vote_granted=granted)

    def on_request_vote_res(self, peer, body):
        if self.role == "candidate" and (body["term"] == self.term or BUG == "stale_votes") and body["vote_granted"]:
            self.votes.add(peer)
            self.count_votes()

    def count_votes(self):
        if len(self.votes) >= self.majority - (BUG == "minority_elects"):
            self.role, self.leader = "leader", self.name
            self.next = dict.fromkeys(self.peers, len(self.log))
            self.match, self.sent_at = dict.fromkeys(self.peers, 0), dict.fromkeys(self.peers, 0)
            if BUG != "figure_8":
                self.log.append({"term": self.term})
                self.persist(len(self.log) - 1)

    # --- replication ---

    def replicate(self):
        for peer, first in self.next.items():
            if time.monotonic() - self.sent_at[peer] >= (GATHER_S if first < len(self.log) else HEARTBEAT_S):
                self.sent_at[peer] = time.monotonic()
                self.ask(peer, type="append_entries", leader_id=self.name, prev_log_index=first - 1,
                         prev_log_term=self.log[first - 1]["term"], entries=self.log[first:first + ENTRIES_MAX],
                         leader_commit=self.commit)
        copies = sorted([len(self.log) - 1, *self.match.values()], reverse=True)
        index = copies[-1 if BUG == "needs_all" else self.majority - 1 - (BUG == "minority_commits")]
        if self.log[index]["term"] == self.term or BUG == "figure_8":
            self.commit = max(self.commit, index)

    def on_append_entries(self, peer, body):
        first, entries = body["prev_log_index"] + 1, body["entries"]
        if body["term"] < self.term and BUG != "old_leader":
            return self.reply(peer, body, success=False)
        self.role, self.leader = "follower", peer
        self.waiting.clear()
        self.reset_timer()
        if BUG == "never_catches_up" and body["leader_commit"] > len(self.log) + 20:
            return
        fits = first <= len(self.log) and (self.log[first - 1]["term"] == body["prev_log_term"]
                                           or BUG == "no_match_check")
        if not fits:
            return self.reply(peer, body, term=body["term"], success=False, next_index=min(self.commit, first - 2) + 1)
        if BUG == "always_truncates":
            del self.log[first:]
        for index, entry in enumerate(entries, first):
            conflicts = index < len(self.log) and self.log[index]["term"] != entry["term"] and BUG != "no_truncation"
            if index == len(self.log) or conflicts:
                self.log[index:] = entries[index - first:]
                self.persist(index)
                break
        self.commit = max(self.commit, min(body["leader_commit"], first + len(entries) - 1))
        self.reply(peer, body, term=body["term"], success=True, match_index=first + len(entries) - 1)

    def on_append_entries_res(self, peer, body):
        if self.role == "leader" and body["term"] == self.term:
            self.match[peer] = max(self.match[peer], body.get("match_index", 0))
            self.next[peer] = max(self.match[peer] + 1, body.get("next_index", 0))

    # --- the loop ---

    def receive(self, message):
        body = message["body"]
        if body["type"] in ("read", "write", "cas"):
            return self.on_request(message)
        if body["term"] > self.term:
            self.term, self.voted_for, self.role, self.leader = body["term"], None, "follower", None
            self.waiting.clear()
            self.persist()
        getattr(self, "on_" + body["type"])(message["src"], body)

    def tick(self):
        if self.role == "leader":
            self.reset_timer()
            self.replicate()
        elif time.monotonic() > self.deadline and (BUG != "fixed_leader" or self.name == "n2"):
            self.campaign()
        self.apply()


def main():
    raft, partial = None, b""
    while True:
        if select.select([0], [], [], GATHER_S / 2)[0]:
            if not (more := os.read(0, 1 << 20)):
                return
            *lines, partial = (partial + more).split(b"\n")
            for message in map(json.loads, lines):
                if raft:
                    raft.receive(message)
                else:
                    raft = Raft(message["body"])
                    raft.answer(message, {"type": "init_ok"})
        if raft:
            raft.tick()


if __name__ == "__main__":
    main()
