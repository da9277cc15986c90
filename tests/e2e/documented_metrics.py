"""Every metric that the manual or the alert rules name exists in every phase."""
import pathlib
import re
import shutil
import subprocess

from replicas_by_hand import Replica, run_tests, test
from watched_replicas import becomes_healthy, becomes_unhealthy, metrics, page, until


def documented_names():
    """The first column of the table of metrics, and every name with the prefix."""
    table = pathlib.Path("docs/operations/monitoring.md").read_text().split("## Metrics")[1].split("\n## ")[0]
    names = {name for cell in re.findall(r"(?m)^\| (.*?) \|", table) for name in re.findall(r"`(\w+)`", cell)}
    for path in [*pathlib.Path("docs").rglob("*.md"), pathlib.Path("deploy/alerts.yml")]:
        if path.name not in ("LIBRARY.md", "CHANGES.md"):  # these name CMake's targets
            names.update(re.findall(r"\bquintet_([a-z_]+)\b(?!:)", path.read_text()))
    assert {"store_bytes", "sync_seconds", "evicted_total", "sync_seconds_bucket"} <= names, names
    return names


def start_one(cluster, **flags):
    if cluster.phase >= 3:
        return cluster.start(1, http=0, **flags)
    rpc = 0 if cluster.phase == 2 else None
    server = Replica(cluster.phase, {"tcp": 0, "udp": 0, "http": 0, "rpc": rpc, "log": "log", **flags}, cluster.folder)
    cluster.started.append(server)
    return server


@test(1, 2, 3, 4, 5, size=1)
def every_documented_metric_exists_and_the_store_is_measured(cluster):
    server = start_one(cluster)
    becomes_healthy(server)
    assert page(server, "/livez") == (200, "ok\n")
    text = page(server, "/metrics")[1]
    families = re.findall(r"(?m)^# TYPE quintet_(\w+)", text)
    assert len(families) == len(set(families)), families
    missing = documented_names() - set(families) - set(re.findall(r"(?m)^quintet_(\w+)", text))
    assert not missing, missing
    assert server.ask("PUT k " + "v" * 500_000) == "OK"
    found = until(lambda: (now := metrics(server))["store_items"] == 1 and now, "store_items")
    assert found["store_bytes"] > 500_000 and found["healthy"] == 1 and found["lag_entries"] == 0, found
    for name in "applied_entries", "disk_bytes", "disk_free_bytes", "sync_seconds_count":
        assert (found[name] > 0) == (cluster.phase >= 3), name


@test(1, 5, size=1)
def a_full_store_is_unhealthy_but_is_still_found_for_deletes(cluster):
    server = start_one(cluster, memory_max="1MiB", resp=0)
    until(lambda: "the store is full" in server.ask(f"PUT {metrics(server)['connections_total']} " + "v" * 400_000),
          "a full store")
    becomes_unhealthy(server, "the store is full")
    assert server.ask("SENTINEL get-master-addr-by-name quintet", "resp") == "*2"


@test(1, 2, 3, 4, 5, size=1)
def promtool_objects_only_to_released_names(cluster):
    server = start_one(cluster)
    said = subprocess.run([shutil.which("promtool"), "check", "metrics"], input=page(server, "/metrics")[1],
                          text=True, capture_output=True)
    assert said.returncode == 0, said.stdout + said.stderr


run_tests()
