"""A small Paxos without a leader (CASPaxos), for `quintet judge`. Each request gets one ballot for its key.

This Paxos has no timers, never repeats a message, and keeps nothing on its disk.
"""
import json
import sys


def execute(value, body):
    """Returns the new value and the answer."""
    if body["type"] == "write":
        return body["value"], {"type": "write_ok"}
    if value is None:
        return value, {"type": "error", "code": 20}
    if body["type"] == "read":
        return value, {"type": "read_ok", "value": value}
    return (body["to"], {"type": "cas_ok"}) if value == body["from"] else (value, {"type": "error", "code": 22})


class Paxos:
    def __init__(self, init):
        self.name, self.nodes = init["body"]["node_id"], init["body"]["node_ids"]
        self.round, self.promised, self.accepted, self.proposals = 0, {}, {}, {}
        self.answer(init, {"type": "init_ok"})

    def send(self, dest, body):
        print(json.dumps({"src": self.name, "dest": dest, "body": body}), flush=True)

    def answer(self, request, body):
        self.send(request["src"], {**body, "in_reply_to": request["body"]["msg_id"]})

    def begin_phase(self, number, request, answer=None, **body):
        self.proposals[number, body["type"]] = request, answer, []
        for node in self.nodes:
            self.send(node, {**body, "key": request["body"]["key"], "ballot": [number, self.name]})

    def vote(self, proposer, body):
        key, ballot = body["key"], body["ballot"]
        self.promised[key] = max(self.promised.get(key, ballot), ballot)
        if self.promised[key] == ballot and body["type"] == "accept":
            self.accepted[key] = [ballot, body["value"]]
        self.send(proposer, {"type": "vote", "phase": body["type"], "ballot": ballot, "promised": self.promised[key],
                             "accepted": self.accepted.get(key, [[0, ""], None])})

    def count(self, vote):
        phase = vote["ballot"][0], vote["phase"]
        if phase not in self.proposals:
            return
        request, answer, votes = self.proposals.pop(phase)
        votes.append(vote["accepted"])
        if vote["promised"] != vote["ballot"]:
            self.answer(request, {"type": "error", "code": 13 if answer else 11})
        elif len(votes) <= len(self.nodes) // 2:
            self.proposals[phase] = request, answer, votes
        elif answer:
            self.answer(request, answer)
        else:
            value, answer = execute(max(votes)[1], request["body"])
            self.begin_phase(phase[0], request, answer, type="accept", value=value)

    def receive(self, message):
        body = message["body"]
        if body["type"] == "vote":
            self.round = max(self.round, body["promised"][0])
            self.count(body)
        elif "ballot" in body:
            self.round = max(self.round, body["ballot"][0])
            self.vote(message["src"], body)
        else:
            self.round += 1
            self.begin_phase(self.round, message, type="prepare")


if __name__ == "__main__":
    messages = map(json.loads, sys.stdin)
    paxos = Paxos(next(messages))
    for each in messages:
        paxos.receive(each)
