"""An account's first training waits until ``competency`` knows the completions that the account already has."""

from collections.abc import AsyncIterator, Sequence

import pytest
from sqlalchemy import text

from services.outbound.store.go_live import stage_store
from shared.events import TrainingCopy
from shared.lms.products.sandbox.writer import SandboxDriver
from shared.lms.writer_port import Certification, ListingUnsupportedError, ObservedTraining
from tests.service.outbound.bench import VPD, OutboundBench, make_person
from tests.service.outbound.conftest import BenchFactory
from tests.support.outbound.corrections import (
    EARLY,
    LATE,
    PERSON,
    WRONG,
    achieved,
    history,
    list_copies,
    set_up,
    superseded,
    sync,
)


class ListingDriver:
    """The sandbox driver, on a site where one account has a completion of its own."""

    lists_lms_completions = True
    listed = (ObservedTraining(f"{VPD}-{PERSON}", "certification", "FIRE", EARLY, origin="lms"),)

    def __init__(self, driver: SandboxDriver) -> None:
        self.check, self.close = driver.check, driver.close
        self.record_completion, self.add_evidence = driver.record_completion, driver.add_evidence
        self.withdraw_completion, self.withdraw_evidence = driver.withdraw_completion, driver.withdraw_evidence
        self.requests: list[Sequence[str]] = []

    async def list_training(self, _: str, idnumbers: Sequence[str] = ()) -> AsyncIterator[Sequence[ObservedTraining]]:
        self.requests.append(idnumbers)
        if not self.listed:
            raise ListingUnsupportedError("The plugin is too old.")
        yield self.listed


def list_requests(outbound: OutboundBench) -> list[Sequence[str]]:
    assert isinstance(outbound.site.learning, ListingDriver)
    return outbound.site.learning.requests


async def test_only_the_person_with_unknown_completions_waits(bench: BenchFactory) -> None:
    async with bench(learning=ListingDriver, lms={"batch": 1}) as outbound:
        await set_up(outbound)
        await outbound.sync_people(make_person("9000002"))
        await outbound.handle_events(achieved(1, EARLY), achieved(1, LATE, key="2"))
        await sync(outbound, achieved(1, WRONG, person_id="9000002"), history(WRONG))
        assert list_copies(outbound) == [("FIRE", WRONG)]
        await outbound.handle_events(history(WRONG, EARLY, revision=2), superseded(2))
        await outbound.reconcile()
        assert list_copies(outbound) == [("FIRE", WRONG), ("FIRE", LATE)]
        assert list_requests(outbound) == [[f"{VPD}-{PERSON}", f"{VPD}-9000002"]]


async def test_waiting_ends_after_a_day(bench: BenchFactory) -> None:
    async with bench(learning=ListingDriver) as outbound:
        await set_up(outbound)
        await sync(outbound, achieved(1, LATE))
        for hours, expected in ((23, []), (1, [("FIRE", LATE)])):
            outbound.advance_clock(hours=hours)
            await outbound.reconcile()
            assert list_copies(outbound) == expected


async def test_correcting_an_unwritten_copy_spares_an_unread_completion_of_that_day(bench: BenchFactory) -> None:
    async with bench(learning=ListingDriver) as outbound:
        await set_up(outbound)
        await outbound.site.learning.record_completion([Certification(f"{VPD}-{PERSON}", "FIRE", EARLY, "")])
        await sync(outbound, achieved(1, EARLY))
        await sync(outbound, achieved(2, LATE, TrainingCopy("FIRE", EARLY)))
        outbound.advance_clock(days=1)
        await outbound.reconcile()
        assert list_copies(outbound) == [("FIRE", EARLY), ("FIRE", LATE)]


async def test_plan_still_counts_a_linked_account_when_waiting_has_ended(bench: BenchFactory) -> None:
    async with bench(learning=ListingDriver) as outbound:
        await set_up(outbound)
        await sync(outbound, achieved(1, LATE))
        async with outbound.work.engine.begin() as connection:
            await connection.execute(text("UPDATE outbound.accounts SET matched = 'linked', seen = NULL"))
        for hours, expected in ((23, (1, 0)), (1, (0, 1))):
            outbound.advance_clock(hours=hours)
            async with outbound.work.reading() as connection:
                gaps = await stage_store.find_gaps(
                    connection, VPD, outbound.clock.now(), can_link=True, can_withdraw=True
                )
            assert (gaps.awaiting_history, gaps.overdue_history) == expected


@pytest.mark.parametrize(
    "listed",
    [
        (),
        (ObservedTraining(f"{VPD}-{PERSON}", "certification", "FIRE", "2099-01-01", origin="lms"),),
        (ObservedTraining(f"{VPD}-{PERSON}", "certification", "FIRE", EARLY, origin="bridge"),),
        (ObservedTraining(f"{VPD}-{PERSON}", "certification", "FIRE", EARLY, origin="lms", is_removed=True),),
        (ObservedTraining(f"{VPD}-{PERSON}", "certification", "FIRE", LATE),),
    ],
    ids=["no listing", "future date", "a copy", "removed", "perhaps a copy"],
)
async def test_nothing_waits_for_what_the_feed_will_not_report(
    bench: BenchFactory, monkeypatch: pytest.MonkeyPatch, listed: tuple[ObservedTraining, ...]
) -> None:
    monkeypatch.setattr(ListingDriver, "listed", listed)
    async with bench(learning=ListingDriver) as outbound:
        await set_up(outbound)
        await sync(outbound, achieved(1, LATE))
        assert list_copies(outbound) == [("FIRE", LATE)]
