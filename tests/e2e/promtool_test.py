"""Prometheus's own tool checks the alert rules and /metrics."""
import pytest

from harness.needs import needs
from harness.programs import ROOT, run

pytestmark = pytest.mark.deep
needs("promtool")


def test_the_alert_rules_are_valid():
    run("promtool", "check", "rules", "--lint-fatal", ROOT / "deploy/alerts.yml")


def test_each_alert_fires_for_its_trouble_only():
    run("promtool", "test", "rules", ROOT / "tests/e2e/alerts_test.yml")


@pytest.mark.parametrize("phase", [1, 2, 3, 4, 5])
def test_promtool_accepts_the_metrics(server):
    page = server.page("/metrics")
    assert page.status == 200
    run("promtool", "check", "metrics", input=page.body)
