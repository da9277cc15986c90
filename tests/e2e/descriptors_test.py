"""Three replicas with few descriptors, and clients that take all they can get, over HTTP, TCP and RPC."""
from harness.cluster import Cluster
from harness.programs import with_ulimit
from harness.waiting import becomes


def test_replicas_without_free_descriptors_write_take_snapshots_and_let_each_other_in(box):
    cluster = Cluster(box, 5, replicas=3, links="direct", snapshot_every="1MiB", wrapper=with_ulimit("-n 80"))
    first_client = box.keep(cluster[1].talk())

    def write(count):
        for _ in range(count):
            assert first_client.ask(f"PUT large {7:0100000}") == "OK"

    write(1)
    for node in cluster.values():
        for port in ["http"] * 40 + ["tcp"] * 40 + ["rpc"] * 40:
            box.keep(node.connect(port))
    write(30)
    cluster[1].log.shows("event=snapshot ")
    becomes(lambda: [node.page("/healthz").status for node in cluster.values()], [200] * 3)

    cluster.ctl("kill", 3)
    cluster.ctl("restart", 3)
    becomes(lambda: cluster[3].page("/healthz").status, 200, despite=OSError)
    write(5)
    assert [row.state for row in cluster.status().values()] == ["running"] * 3
