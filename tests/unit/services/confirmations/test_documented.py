"""The operator documentation, alert rules and dashboard match the code."""

import json
import re
from pathlib import Path
from typing import Any, get_args

import yaml

from shared.codes import ConfirmationCode
from shared.common.metrics.registry import Metrics
from shared.contracts.confirmation_codes.descriptions import NEXT_STEPS, OUTBOUND_ADVICE, describe_code
from shared.contracts.confirmation_codes.remedies import Remedy
from shared.esr.faults import FileCode, RecordCode

ROOT = Path(__file__).parents[4]
PAGE = (ROOT / "docs" / "confirmations.md").read_text("utf-8")
MONITORING = ROOT / "deploy" / "monitoring"
REFUSALS = [
    *(code for code in RecordCode if code.startswith("B")),
    *(code for code in RecordCode if "R" < code <= "R111"),
    *(code for code in FileCode if code <= "F010"),
]
"""Codes with which ESR may reject our files; higher codes are the bridge's own."""


def rows(first: str) -> list[list[str]]:
    """Return the page's table rows whose first cell starts with this pattern and a digit."""
    return [
        [cell.strip() for cell in line.strip("|").split(" | ")]
        for line in PAGE.splitlines()
        if re.match(rf"\| {first}\d", line)
    ]


def test_the_page_tells_of_every_refusal_what_it_means_what_to_do_and_what_follows() -> None:
    told = [describe_code(code) for code in REFUSALS]
    assert rows("[BRF]") == [[one["code"], one["meaning"], one["advice"], one["next"]] for one in told]


def test_the_page_tells_of_everything_odd_what_it_means_and_what_to_do() -> None:
    assert rows("C") == [[one.value, one.meaning, one.advice] for one in ConfirmationCode]


def test_each_remedy_has_plain_words_on_the_page() -> None:
    assert set(NEXT_STEPS) == set(get_args(Remedy))
    assert [remedy for remedy, words in NEXT_STEPS.items() if f"| `{remedy}` | {words} |" not in PAGE] == []
    assert {describe_code(code)["remedy"] for code in REFUSALS} <= set(NEXT_STEPS)


def test_advice_of_our_own_files_is_for_codes_there_are_and_a_strange_code_is_for_an_operator() -> None:
    assert [code for code in OUTBOUND_ADVICE if code not in [*RecordCode, *FileCode]] == []
    assert describe_code("Z999")["remedy"] == "operator"
    assert describe_code("C101") == {
        "code": "C101", "meaning": ConfirmationCode.C101.meaning, "advice": ConfirmationCode.C101.advice
    }  # fmt: skip


def _metrics(text: str) -> set[str]:
    return set(re.findall(r"esrbridge_[a-z_]+", text))


def test_alerts_and_panels_look_at_metrics_there_are_and_name_a_part_of_the_page() -> None:
    there = {
        f"{family.name}{'_total' if family.type == 'counter' else ''}"
        for family in Metrics().registry.collect()
        if family.name.startswith(("esrbridge_completions_", "esrbridge_confirmations_"))
    }
    written = (MONITORING / "confirmations.rules.yml").read_text("utf-8")
    rules: list[dict[str, Any]] = yaml.safe_load(written)["groups"][0]["rules"]
    assert {name for rule in rules for name in _metrics(rule["expr"].partition("unless")[0])} == there
    panels = json.loads((MONITORING / "confirmations.dashboard.json").read_text("utf-8"))["panels"]
    assert {name for panel in panels for target in panel["targets"] for name in _metrics(target["expr"])} == there
    assert _metrics(PAGE.partition("## Alerts")[2]) == there
    headings = {one.lower().replace(" ", "-") for one in re.findall(r"^## (.+)$", PAGE, re.MULTILINE)}
    links = [rule["annotations"]["runbook_url"].partition("#") for rule in rules]
    assert [link for link in links if link[0] != "docs/confirmations.md" or link[2] not in headings] == []
