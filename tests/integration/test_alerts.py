"""Uses Prometheus's promtool to test the alert rules and to validate the dashboards' queries."""

import json
import subprocess
from pathlib import Path

import pytest
import yaml

from tests.support.prerequisites import require_program

MONITORING = Path(__file__).parents[2] / "deploy" / "monitoring"
CASES = yaml.safe_load(Path(__file__).with_name("alerts.test.yml").read_text("utf-8"))


def promtool(*arguments: str | Path) -> None:
    program = require_program("promtool", "prometheus")
    result = subprocess.run([program, *arguments], capture_output=True, text=True, timeout=300, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


def select_rules(rules, case):
    """Drop the alerts that a case cannot see. promtool would evaluate each of them for every minute of the case."""
    if "promql_expr_test" in case:  # a query may count all alerts
        return rules
    names = {check["alertname"] for check in case["alert_rule_test"]}
    return [rule for rule in rules if "record" in rule or rule["alert"] in names]


def test_the_cases_use_every_rule_file() -> None:
    assert set(CASES["rule_files"]) == {path.name for path in MONITORING.glob("*.rules.yml")}


def test_prometheus_understands_every_rule_file() -> None:
    promtool("check", "rules", *MONITORING.glob("*.rules.yml"))


@pytest.mark.sweep(3)
@pytest.mark.parametrize("case", CASES["tests"], ids=lambda case: case["name"])
def test_alerts_fire_for_lasting_issues_and_not_for_transient_ones(tmp_path: Path, case) -> None:
    for name in CASES["rule_files"]:
        content = yaml.safe_load((MONITORING / name).read_text("utf-8"))
        for group in content["groups"]:
            group["rules"] = select_rules(group["rules"], case)
        (tmp_path / name).write_text(yaml.safe_dump(content), "utf-8")
    case_file = tmp_path / "case.yml"
    case_file.write_text(yaml.safe_dump(CASES | {"tests": [case], "evaluation_interval": case["interval"]}), "utf-8")
    promtool("test", "rules", case_file)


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
