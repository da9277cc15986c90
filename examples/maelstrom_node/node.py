#!/usr/bin/env python3
"""A store for `quintet judge`, to start from. It is wrong under a partition: see docs/JUDGE.md.

One node is the primary. It executes each request, sends its store's changes to the others, and answers.
The others forward requests to it. A node that hears nothing from the primary trusts the next node.
"""
import json
import queue
import sys
import threading
import time
from typing import Any

HEARTBEAT_S = 0.1
SILENCE_S = 0.5  # then a node counts as dead

Body = dict[str, Any]


class Node:
    def __init__(self, init: Body) -> None:
        self.name: str = init["node_id"]
        self.peers: list[str] = [name for name in init["node_ids"] if name != self.name]
        self.heard = {name: time.monotonic() for name in self.peers}
        self.store: dict[str, Any] = {}

    def send(self, dest: str, body: Body, src: str | None = None) -> None:
        print(json.dumps({"src": src or self.name, "dest": dest, "body": body}), flush=True)

    def tell_peers(self, body: Body) -> None:
        for peer in self.peers:
            self.send(peer, body)

    def primary(self) -> str:
        """The first node that seems alive. But a silent node may be cut off, and not dead."""
        return min([self.name] + [peer for peer in self.peers if time.monotonic() - self.heard[peer] < SILENCE_S])

    def execute(self, request: Body) -> Body:
        key = json.dumps(request["key"])
        if request["type"] != "write" and key not in self.store:
            return {"type": "error", "code": 20, "text": "no such key"}
        if request["type"] == "read":
            return {"type": "read_ok", "value": self.store[key]}
        if request["type"] == "cas" and self.store[key] != request["from"]:
            return {"type": "error", "code": 22, "text": "another value"}
        self.store[key] = request["to" if request["type"] == "cas" else "value"]
        self.tell_peers({"type": "copy", "key": key, "value": self.store[key]})  # it waits for nobody
        return {"type": request["type"] + "_ok"}

    def receive(self, src: str, body: Body) -> None:
        if body["type"] == "heartbeat":
            self.heard[src] = time.monotonic()
        elif body["type"] == "copy":
            self.store[body["key"]] = body["value"]
        elif self.primary() == self.name:
            self.send(src, {**self.execute(body), "in_reply_to": body["msg_id"]})
        else:
            self.send(self.primary(), body, src=src)  # the primary answers the client itself


def main() -> None:
    init = json.loads(sys.stdin.readline())
    node = Node(init["body"])
    node.send(init["src"], {"type": "init_ok", "in_reply_to": init["body"]["msg_id"]})
    lines: queue.Queue[str] = queue.Queue()
    reader = threading.Thread(target=lambda: list(map(lines.put, sys.stdin)), daemon=True)
    reader.start()
    next_heartbeat = 0.0
    while reader.is_alive():
        if time.monotonic() >= next_heartbeat:
            next_heartbeat = time.monotonic() + HEARTBEAT_S
            node.tell_peers({"type": "heartbeat"})
        try:
            message = json.loads(lines.get(timeout=HEARTBEAT_S / 4))
            node.receive(message["src"], message["body"])
        except queue.Empty:
            pass


if __name__ == "__main__":
    main()
