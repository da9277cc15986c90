"""Replicas that are started one by one, as in docs/operations/cluster.md."""
from harness.programs import flag_words, program
from harness.server import start_server


def found(box, phase, node, peers, data, programs=None, **how):
    """Prepares a founder's directory with --found."""
    __tracebackhide__ = True
    return box.run(program(f"phase{phase}_server", programs or box.programs),
                   *flag_words(found=True, node=node, peers=peers, data=data), **how)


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

    def start(self, number, phase=None, founds=True, **changed):
        """Kills the node's earlier process, and starts one with the right flags. `changed` is for start_server().

        If `founds`, a replica with other peers and without --join first gets --found for a new directory.
        """
        __tracebackhide__ = True
        if number in self:
            self[number].kill()
        flags = {"node": number, "peers": self.peers(), "rpc": self.rpc.get(number), "data": f"data{number}",
                 "log": f"{number}.log"}
        flags = {**flags, **self.flags, **changed}
        if founds and self._needs_founding(flags):
            # If the flags are wrong, the start itself must say so.
            found(self.box, phase or self.phase, flags["node"], flags["peers"], flags["data"], flags.get("programs"),
                  status=None)
        self[number] = start_server(self.box, phase or self.phase, **flags)
        return self[number]

    def _needs_founding(self, flags):
        if flags.get("join") or flags.get("found") or not flags["peers"] or not flags["data"]:
            return False
        has_begun = any((self.box / flags["data"] / name).exists() for name in ("founded", "owner"))
        return not has_begun and str(flags["peers"]).count("=") > 1

    def start_all(self, but=None, **changed):
        return [self.start(node, **changed) for node in self.rpc if node != but]

    def works(self):
        """Waits until each member has answered a write."""
        for node in self.rpc:
            self[node].comes_to_answer(f"PUT from {node}", "OK$")
