"""Replicas that are started one by one, as in docs/operations/cluster.md."""
from harness.server import start_server


class Replicas(dict):
    """The latest Server of each node. `rpc` has the members' addresses; a test may change it, `phase` and `flags`."""

    def __init__(self, box, phase, size=3, **flags):
        super().__init__()
        self.box = box
        self.phase = phase
        self.flags = flags  # for every start
        self.rpc = {node: box.free_address() for node in range(1, size + 1)}

    def peers(self, changed=None):
        """The value of --peers. In `changed`, None leaves a node out."""
        return ",".join(f"{node}={at}" for node, at in {**self.rpc, **(changed or {})}.items() if at)

    @property
    def servers(self):
        """The value of --servers."""
        return ",".join(self.rpc.values())

    def start(self, number, phase=None, **changed):
        """Kills the node's earlier process, and starts one with the right flags. `changed` is for start_server()."""
        __tracebackhide__ = True
        if number in self:
            self[number].kill()
        flags = {"node": number, "peers": self.peers(), "rpc": self.rpc.get(number), "data": f"data{number}",
                 "log": f"{number}.log"}
        self[number] = start_server(self.box, phase or self.phase, **{**flags, **self.flags, **changed})
        return self[number]

    def start_all(self, but=None, **changed):
        return [self.start(node, **changed) for node in self.rpc if node != but]

    def works(self):
        """Waits until each member has answered a write."""
        for node in self.rpc:
            self[node].comes_to_answer(f"PUT from {node}", "OK$")
