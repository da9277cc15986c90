"""What /healthz and /metrics say about servers."""
from harness.waiting import becomes, eventually


def becomes_healthy(*servers):
    __tracebackhide__ = True
    for server in servers:
        becomes(lambda: server.page("/healthz"), (200, "ok\n"))


def becomes_unhealthy(server, reason=""):
    """Waits for a 503 with one line that has the reason."""
    __tracebackhide__ = True
    eventually(lambda: server.page("/healthz"),
               lambda page: page.status == 503 and reason in page.body and page.body.count("\n") == 1,
               what=f"/healthz is no 503 with {reason!r}")


def start_healthy(replicas, links=None, /, **flags):
    """Starts all Replicas with their pages and their Redis port, on these Links. Waits until they are healthy.

    The ports stay reserved after a kill, so clients that still try them reach no other program.
    """
    for node in replicas.rpc:
        ports = {name: replicas.box.free_port() for name in ("http", "resp")}
        replicas.start(node, **{**ports, "routes": links and links.routes(node), **flags})
    becomes_healthy(*replicas.values())


def leader_first(replicas):
    """The numbers of the nodes. Phase 3 has no leader."""
    def leaders():
        return [node for node, replica in replicas.items() if replica.metrics()["plays_leader"]]
    first = 1 if replicas.phase == 3 else eventually(leaders, what="nobody leads")[0]
    return [first] + [node for node in replicas if node != first]
