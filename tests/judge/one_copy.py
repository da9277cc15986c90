"""A store without replication: one_copy.py NODE. All nodes forward requests to NODE, which has the only copy."""
import json
import sys

from small_paxos import execute

owner, store = sys.argv[1], {}
for message in map(json.loads, sys.stdin):
    body = message["body"]
    if body["type"] == "init":
        name, answer = body["node_id"], {"type": "init_ok"}
    elif name == owner:
        store[body["key"]], answer = execute(store.get(body["key"]), body)
    else:
        print(json.dumps({**message, "dest": owner}), flush=True)
        continue
    answer["in_reply_to"] = body["msg_id"]
    print(json.dumps({"src": name, "dest": message["src"], "body": answer}), flush=True)
