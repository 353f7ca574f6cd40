"""The advice on rejections, the alert rules and dashboard match the code."""

import json
import re
from pathlib import Path
from typing import Any, get_args

import yaml

from shared.codes import ConfirmationCode
from shared.common.metrics.registry import Metrics
from shared.contracts.completions.confirmation_codes.descriptions import NEXT_STEPS, OUTBOUND_ADVICE, describe_code
from shared.contracts.completions.confirmation_codes.remedies import Remedy
from shared.esr.faults import FileCode, RecordCode

ROOT = Path(__file__).parents[4]
MONITORING = ROOT / "deploy" / "monitoring"
REFUSALS = [
    *(code for code in RecordCode if code.startswith("B")),
    *(code for code in RecordCode if "R" < code <= "R111"),
    *(code for code in FileCode if code <= "F010"),
]
"""Codes with which ESR may reject our files; higher codes are the bridge's own."""


def test_each_remedy_has_a_next_step() -> None:
    assert set(NEXT_STEPS) == set(get_args(Remedy))
    assert {describe_code(code)["remedy"] for code in REFUSALS} <= set(NEXT_STEPS)


def test_advice_is_for_existing_codes_and_unknown_codes_need_an_operator() -> None:
    assert [code for code in OUTBOUND_ADVICE if code not in [*RecordCode, *FileCode]] == []
    assert describe_code("Z999")["remedy"] == "operator"
    assert describe_code("C101") == {
        "code": "C101", "meaning": ConfirmationCode.C101.meaning, "advice": ConfirmationCode.C101.advice
    }  # fmt: skip


def _metrics(text: str) -> set[str]:
    return set(re.findall(r"esrbridge_[a-z_]+", text))


def test_alerts_and_panels_use_existing_metrics() -> None:
    exposed = {
        f"{family.name}{'_total' if family.type == 'counter' else ''}"
        for family in Metrics().registry.collect()
        if family.name.startswith(("esrbridge_completions_", "esrbridge_confirmations_"))
    }
    files: list[dict[str, Any]] = [yaml.safe_load(path.read_text("utf-8")) for path in MONITORING.glob("*.rules.yml")]
    used = {name for file in files for rule in file["groups"][0]["rules"] for name in _metrics(rule["expr"])}
    assert {name for name in used if name.startswith(("esrbridge_completions_", "esrbridge_confirmations_"))} == exposed
    panels = json.loads((MONITORING / "confirmations.dashboard.json").read_text("utf-8"))["panels"]
    assert {name for panel in panels for target in panel["targets"] for name in _metrics(target["expr"])} == exposed
