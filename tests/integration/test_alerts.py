"""Uses Prometheus's promtool to test the alert rules and to validate the dashboards' queries."""

import json
import shutil
import subprocess
from pathlib import Path

import yaml

from tests.support.prerequisites import require_program

MONITORING = Path(__file__).parents[2] / "deploy" / "monitoring"
CASES = Path(__file__).with_name("alerts.test.yml")


def promtool(*arguments: str | Path) -> None:
    program = require_program("promtool", "prometheus")
    result = subprocess.run([program, *arguments], capture_output=True, text=True, timeout=300, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


def test_alerts_fire_for_lasting_issues_and_not_for_transient_ones(tmp_path: Path) -> None:
    for path in (*MONITORING.glob("*.rules.yml"), CASES):
        shutil.copy(path, tmp_path)
    assert set(yaml.safe_load(CASES.read_text("utf-8"))["rule_files"]) == {
        path.name for path in MONITORING.glob("*.rules.yml")
    }
    promtool("test", "rules", tmp_path / CASES.name)


def test_prometheus_understands_every_panel(tmp_path: Path) -> None:
    queries = [
        target["expr"].replace("$vpd", "991")
        for path in MONITORING.glob("*.dashboard.json")
        for panel in json.loads(path.read_text("utf-8"))["panels"]
        for target in panel["targets"]
    ]
    # promtool checks only rules, so each query becomes a recording rule.
    rules = [{"record": f"panel:{number}", "expr": expression} for number, expression in enumerate(queries)]
    rules_file = tmp_path / "panels.yml"
    rules_file.write_text(yaml.safe_dump({"groups": [{"name": "panels", "rules": rules}]}), "utf-8")
    promtool("check", "rules", rules_file)
