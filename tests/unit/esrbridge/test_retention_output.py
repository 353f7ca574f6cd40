"""What ``people erase`` and ``people retention`` print about erasures that have not finished."""

import pytest

from esrbridge.targets.target import Target
from shared.contracts.staff.erasure import RetentionReport
from shared.network.service_client import ServiceClient, ServiceError
from tests.support.cli import run_cli

REPORT = RetentionReport(
    days=dict.fromkeys(("leavers_days", "withdrawn_applicants_days", "dead_letters_days", "audit_days")),
    counts={"postponed": 0},
    person_ids=[],
    postponed={},
    unfinished={"7000001": ["ingest", "outbound"], "7000002": ["people"]},
    unfinished_count=2,
)


@pytest.mark.parametrize(
    ("target", "advice"),
    [
        ("my trust", "To finish them, run: esrbridge once 'my trust'"),
        ("https://console.example", "Check that these services are running and can reach the broker."),
    ],
)
def test_unfinished_erasures_are_listed_with_advice_for_the_target(monkeypatch, target, advice):
    async def read_report(*_):
        return REPORT

    monkeypatch.setattr(Target, "run_reads", read_report)

    lines = run_cli("people", "retention", target, "--trust", "991", "--limit", "1", code=1).stdout.splitlines()

    assert lines[4:] == [
        "Unfinished erasures: 2, in ingest, outbound, people",
        "  7000001: ingest, outbound",
        advice,
        "Nothing was changed.",
    ]


@pytest.mark.parametrize(
    ("error", "code", "advice"),
    [
        (ServiceError("failed", "console", 503, "people did not respond"), 1, "people did not respond"),
        (KeyboardInterrupt(), 130, "Run the same command again"),
    ],
)
def test_erase_says_how_to_go_on(monkeypatch, error, code, advice):
    async def fail(*_, **__):
        raise error

    monkeypatch.setattr(ServiceClient, "call", fail)
    command = ("people", "erase", "https://console.example", "7", "--trust", "991", "--yes", "--why", "a test")

    assert advice in run_cli(*command, code=code, env={"ESRBRIDGE_API_TOKEN": "a token"}).stderr
