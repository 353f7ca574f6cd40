"""Issues with accounts, training and completions that need attention."""

from typing import Any

import pytest
from sqlalchemy import text

from sandbox.lms.validation import SandboxResult
from shared.contracts.attention.issues import IssueKind
from tests.service.outbound.accounts.conftest import make_people
from tests.service.outbound.bench import make_person
from tests.service.outbound.conftest import BenchFactory
from tests.support.outbound.issues import current_issues


async def test_outage_is_an_issue_and_so_are_accounts_missing_for_a_day(
    bench: BenchFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("services.outbound.modes.all_trusts.monotonic", lambda: 0.0)  # prevents retries during the test
    async with bench() as outbound:
        today = 20260303 * 10**8 + 7
        outbound.lms.set_outage(True)
        await outbound.send_people(*make_people(3), file_no=today)
        await outbound.reconcile()
        outage = (IssueKind.LMS_WAITS, 1, "LMS_UNAVAILABLE")
        assert await current_issues(outbound) == {outage}
        outbound.advance_clock(hours=20)
        assert await current_issues(outbound) == {outage}
        outbound.advance_clock(hours=4)
        assert await current_issues(outbound) == {outage, (IssueKind.ACCOUNTS_MISSING, 3, "")}


async def test_people_with_accounts_raise_no_issue(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(*make_people(3))
        outbound.advance_clock(days=2)
        assert await current_issues(outbound) == set()


async def test_refusals_need_attention_grouped_by_code(bench: BenchFactory, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(operations: Any) -> list[SandboxResult]:
        return [SandboxResult(status="rejected", code="refused", reason="no") for _ in operations]

    async with bench() as outbound:
        monkeypatch.setattr(outbound.lms, "apply", refuse)
        await outbound.sync_people(make_person())
        async with outbound.work.engine.begin() as connection:
            for number, code in enumerate(("no-such-course", "no-such-course", "account-suspended")):
                params = {"key": str(number), "code": code}
                await connection.execute(text(DELIVERY), params)
            await connection.execute(text(COMPLETION))
        assert await current_issues(outbound) == {
            (IssueKind.ACCOUNTS_REFUSED, 1, "refused"),
            (IssueKind.LEARNING_REFUSED, 2, "no-such-course"),
            (IssueKind.COMPLETIONS, 1, "O201"),
        }


DELIVERY = """
INSERT INTO outbound.deliveries (vpd, person_id, key, revision, file_no, kind, content, state, code)
VALUES ('999', '9000001', :key, 1, 7, 'evidence', '{}', 'refused', :code)
"""
COMPLETION = """
INSERT INTO outbound.completions (vpd, person_id, key, revision, file_no, content, state, code, waits_for)
VALUES ('999', '9000001', 'K', 1, 7, '{}', 'overdue', 'O201', 'operator')
"""
