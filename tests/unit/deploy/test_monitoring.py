"""Every alert has advice, and links to its own entry in the runbook."""

import json
import re
from pathlib import Path

import pytest
import yaml

from shared.contracts.attention.issue_kinds import list_kinds
from shared.contracts.attention.issues import IssueKind

ROOT = Path(__file__).parents[3]
MONITORING_DIR = ROOT / "deploy" / "monitoring"
RULES = {
    rule["alert"]: rule
    for path in sorted(MONITORING_DIR.glob("*.rules.yml"))
    for group in yaml.safe_load(path.read_text("utf-8"))["groups"]
    for rule in group["rules"]
}
RUNBOOK = dict(
    re.findall(
        r"^### (\w+)\n(.*?)(?=^#|\Z)", (ROOT / "docs" / "runbook.md").read_text("utf-8"), re.DOTALL | re.MULTILINE
    )
)
"""The text of each entry, by the alert's name."""


@pytest.mark.parametrize("name", RULES)
def test_alert_has_a_summary_a_description_and_a_link_to_its_entry(name: str) -> None:
    annotations = RULES[name]["annotations"]
    assert set(annotations) == {"summary", "description", "runbook_url"}
    assert annotations["runbook_url"] == f"docs/runbook.md#{name.lower()}"
    assert RULES[name]["labels"]["severity"] in ("critical", "warning", "info")


def test_the_runbook_has_an_entry_for_every_alert_and_no_other() -> None:
    assert RUNBOOK.keys() == RULES.keys()


@pytest.mark.parametrize("what", list_kinds())
def test_a_kind_alerts_until_it_is_acknowledged_and_its_entry_names_it(what: IssueKind) -> None:
    for alert in filter(None, (what.declaration.alert, what.declaration.escalation)):
        query = RULES[alert.name]["expr"]
        assert set(re.findall(r'what="(.*?)"', query)) == {what}
        assert "esrbridge_attention_acknowledged" in query.partition("unless")[2]
        assert RUNBOOK[alert.name].strip().startswith(f"Kind: `{what}`")


def test_released_alerts_keep_their_names() -> None:
    released = Path(__file__).with_name("released_alerts.txt").read_text("utf-8").split()
    assert set(released) - RULES.keys() == set()


def test_no_two_alerts_have_the_same_name() -> None:
    texts = [path.read_text("utf-8") for path in MONITORING_DIR.glob("*.rules.yml")]
    assert sum(text.count("- alert: ") for text in texts) == len(RULES)


def test_dashboard_and_panel_ids_are_unique() -> None:
    boards = [json.loads(path.read_text("utf-8")) for path in MONITORING_DIR.glob("*.dashboard.json")]
    assert len({board["uid"] for board in boards}) == len(boards)
    for board in boards:
        assert len({panel["id"] for panel in board["panels"]}) == len(board["panels"])
