"""Every alert has advice and a runbook link, and is listed on the monitoring page."""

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
PAGE = (ROOT / "docs" / "monitoring.md").read_text("utf-8")
TITLES = {"critical": "### Pages", "warning": "### Tickets", "info": "### For information"}
BY_OTHER_METRICS = {
    IssueKind.STEP_LATE: "NightlyStepLate",
    IssueKind.ANSWERS_OVERDUE: "CompletionsOverdue",
    IssueKind.ANSWERS_ODD: "ConfirmationsUnmatched",
    IssueKind.DEAD_LETTERS: "DeadLettersWaitTooLong",
    IssueKind.SETTINGS: "SettingsFaulty",
}
"""Issue kinds that had their own metric before the common one was added."""


def anchors(page: str) -> set[str]:
    """Return a page's heading anchors, as GitHub generates them."""
    headings = re.findall(r"^#+ (.+)$", (ROOT / page).read_text("utf-8"), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


@pytest.mark.parametrize("rule", RULES.values(), ids=RULES)
def test_alert_has_a_summary_description_and_valid_runbook_link(rule: dict[str, dict[str, str]]) -> None:
    annotations = rule["annotations"]
    assert set(annotations) == {"summary", "description", "runbook_url"}
    page, _, anchor = annotations["runbook_url"].partition("#")
    assert anchor in anchors(page)
    assert rule["labels"]["severity"] in TITLES


@pytest.mark.parametrize("what", IssueKind)
def test_every_issue_kind_has_an_alert_with_the_same_advice(what: IssueKind) -> None:
    page, _, anchor = what.page.partition("#")
    assert anchor in anchors(f"docs/{page}")
    row = f"| `{what}` | {what.meaning} | [{what.advice}]({what.page}) | {'yes ' if what in URGENT_KINDS else ''}|"
    assert row in (ROOT / "docs" / "attention.md").read_text("utf-8")
    matching = [
        rule["annotations"] for rule in RULES.values() if f'what="{what}"' in rule["expr"].partition("unless")[0]
    ]
    if what in BY_OTHER_METRICS:
        assert matching == []
        assert f'esrbridge_attention_acknowledged{{what="{what}"}}' in RULES[BY_OTHER_METRICS[what]]["expr"]
    else:
        assert {(annotation["description"], annotation["runbook_url"]) for annotation in matching} == {
            (what.advice, f"docs/{what.page}")
        }


def test_docs_list_every_alert_with_its_severity_and_link() -> None:
    listed = {}
    for severity, title in TITLES.items():
        part = re.split(r"^##", PAGE.partition(f"{title}\n")[2], flags=re.MULTILINE)[0]
        for name, link in re.findall(r"^\| `(\w+)` \|.*\]\((.+)\) \|$", part, re.MULTILINE):
            listed[name] = (severity, f"docs/{'monitoring.md' if link.startswith('#') else ''}{link}")
    assert listed == {
        name: (rule["labels"]["severity"], rule["annotations"]["runbook_url"]) for name, rule in RULES.items()
    }


def test_dashboard_and_panel_ids_are_unique() -> None:
    boards = [json.loads(path.read_text("utf-8")) for path in MONITORING_DIR.glob("*.dashboard.json")]
    assert len({board["uid"] for board in boards}) == len(boards)
    for board in boards:
        assert len({panel["id"] for panel in board["panels"]}) == len(board["panels"])
