"""Every alert has advice, and links to its own entry in the runbook."""

import json
import re
from pathlib import Path

import pytest
import yaml

from shared.contracts.issues import URGENT_KINDS, IssueKind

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
BY_OTHER_METRICS = {
    IssueKind.STEP_LATE: "NightlyStepLate",
    IssueKind.ANSWERS_OVERDUE: "CompletionsOverdue",
    IssueKind.ANSWERS_ODD: "ConfirmationsUnmatched",
    IssueKind.DEAD_LETTERS: "DeadLettersWaitTooLong",
    IssueKind.SETTINGS: "SettingsFaulty",
}
"""Issue kinds that had their own metric before the common one was added."""


@pytest.mark.parametrize("name", RULES)
def test_alert_has_a_summary_a_description_and_a_link_to_its_entry(name: str) -> None:
    annotations = RULES[name]["annotations"]
    assert set(annotations) == {"summary", "description", "runbook_url"}
    assert annotations["runbook_url"] == f"docs/runbook.md#{name.lower()}"
    assert RULES[name]["labels"]["severity"] in ("critical", "warning", "info")


def test_the_runbook_has_an_entry_for_every_alert_and_no_other() -> None:
    assert RUNBOOK.keys() == RULES.keys()


@pytest.mark.parametrize("what", IssueKind)
def test_every_issue_kind_has_an_alert_with_the_same_advice(what: IssueKind) -> None:
    (name,) = [name for name in RULES if what.page == f"runbook.md#{name.lower()}"]
    assert f"(`{what}`{', urgent' if what in URGENT_KINDS else ''})" in " ".join(RUNBOOK[name].split())
    matching = {other for other, rule in RULES.items() if f'what="{what}"' in rule["expr"].partition("unless")[0]}
    if what in BY_OTHER_METRICS:
        assert (name, matching) == (BY_OTHER_METRICS[what], set())
        assert f'esrbridge_attention_acknowledged{{what="{what}"}}' in RULES[name]["expr"]
    else:
        assert name in matching
        assert {RULES[other]["annotations"]["description"] for other in matching} == {what.advice}


def test_dashboard_and_panel_ids_are_unique() -> None:
    boards = [json.loads(path.read_text("utf-8")) for path in MONITORING_DIR.glob("*.dashboard.json")]
    assert len({board["uid"] for board in boards}) == len(boards)
    for board in boards:
        assert len({panel["id"] for panel in board["panels"]}) == len(board["panels"])
