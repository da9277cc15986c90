"""Every metric that the manual or the alert rules name exists in every phase."""
import itertools
import re

import pytest

from harness.clients import is_refusal
from harness.health import becomes_healthy, becomes_unhealthy
from harness.programs import ROOT
from harness.server import start_server
from harness.waiting import eventually


@pytest.fixture(scope="module")
def documented():
    """The first column of the table of metrics, and every name with the prefix."""
    table = (ROOT / "docs/operations/monitoring.md").read_text().split("## Metrics")[1].split("\n## ")[0]
    names = {name for cell in re.findall(r"(?m)^\| (.*?) \|", table) for name in re.findall(r"`(\w+)`", cell)}
    for path in [*(ROOT / "docs").rglob("*.md"), ROOT / "deploy/alerts.yml"]:
        if path.name not in ("BUILDING.md", "LIBRARY.md", "CHANGES.md"):  # these name CMake's targets
            names.update(re.findall(r"\bquintet_([a-z_]+)\b(?!:)", path.read_text()))
    assert {"store_bytes", "sync_seconds", "evicted_total", "sync_seconds_bucket"} <= names
    return names


@pytest.mark.parametrize("phase", [1, 2, 3, 4, 5])
def test_every_documented_metric_exists_and_the_store_is_measured(box, phase, documented):
    server = start_server(box, phase, http=0)
    becomes_healthy(server)
    assert server.page("/livez") == (200, "ok\n")
    text = server.page("/metrics").body
    families = re.findall(r"(?m)^# TYPE quintet_(\w+)", text)
    assert len(families) == len(set(families))
    assert documented <= {*families, *re.findall(r"(?m)^quintet_(\w+)", text)}
    assert server.ask("PUT k " + "v" * 500_000) == "OK"
    metrics = eventually(server.metrics, lambda now: now["store_items"] == 1)
    assert metrics["store_bytes"] > 500_000 and metrics["healthy"] == 1 and metrics["lag_entries"] == 0
    for name in "applied_entries", "disk_bytes", "disk_free_bytes", "sync_seconds_count":
        assert (metrics[name] > 0) == (phase >= 3), name


@pytest.mark.parametrize("phase", [1, 5])
def test_a_full_store_is_unhealthy_but_is_still_found_for_deletes(box, phase):
    server = start_server(box, phase, http=0, resp=0, memory_max="1MiB")
    keys = itertools.count()
    assert "the store is full" in eventually(lambda: server.ask(f"PUT {next(keys)} " + "v" * 400_000),
                                             lambda seen: "is full" in seen or not (seen == "OK" or is_refusal(seen)))
    becomes_unhealthy(server, "the store is full")
    assert server.ask("SENTINEL get-master-addr-by-name quintet", "resp") == "*2"
