"""Issues with accounts, training and completions that need attention."""

from typing import Any

import pytest
from sqlalchemy import text

from sandbox.lms.validation import SandboxResult
from services.outbound.attention import find_issues
from shared.config import TrustConfig
from shared.contracts.issues import IssueKind
from tests.service.outbound.accounts.conftest import many
from tests.service.outbound.bench import VPD, OutboundBench, somebody
from tests.service.outbound.conftest import Open


async def told(outbound: OutboundBench) -> set[tuple[IssueKind, int, str]]:
    async with outbound.work.engine.connect() as connection:
        found = await find_issues(connection, [TrustConfig(vpd=VPD)], outbound.clock.now())
    assert {one.vpd for one in found} <= {VPD}
    return {(one.what, one.number, one.code) for one in found if one.number}


async def test_an_lms_that_is_away_needs_somebody_and_so_do_people_who_have_no_account_a_day_later(
    bench: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("services.outbound.reconcile.monotonic", lambda: 0.0)  # prevents retries during the test
    async with bench() as outbound:
        today = 20260303 * 10**8 + 7
        outbound.lms.set_outage(True)
        await outbound.tell(*many(3), file_no=today)
        await outbound.settle()
        away = (IssueKind.LMS_WAITS, 1, "LMS_UNAVAILABLE")
        assert await told(outbound) == {away}
        outbound.later(hours=20)
        assert await told(outbound) == {away}
        outbound.later(hours=4)
        assert await told(outbound) == {away, (IssueKind.ACCOUNTS_MISSING, 3, "")}


async def test_nobody_has_to_see_to_people_whose_file_is_not_complete_or_who_have_their_account(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(*many(3))
        outbound.later(days=2)
        assert await told(outbound) == set()


async def test_suspensions_that_a_guard_holds_need_somebody(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(*many(400))
        await outbound.night(*many(20, "leaver", 2, termination_date="2026-03-02"))
        assert await told(outbound) == {(IssueKind.SUSPENSIONS, 20, "")}


async def test_what_the_lms_refused_needs_somebody_by_its_code(bench: Open, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(operations: Any) -> list[SandboxResult]:
        return [SandboxResult(status="rejected", code="refused", reason="no") for _ in operations]

    async with bench() as outbound:
        monkeypatch.setattr(outbound.lms, "apply", refuse)
        await outbound.night(somebody())
        async with outbound.work.engine.begin() as connection:
            for number, code in enumerate(("no-such-course", "no-such-course", "account-suspended")):
                said = {"key": str(number), "code": code}
                await connection.execute(text(DELIVERY), said)
            await connection.execute(text(COMPLETION))
        assert await told(outbound) == {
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
