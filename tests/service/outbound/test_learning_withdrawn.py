"""Achievements deleted in ESR are reported, or withdrawn from the LMS if the trust is configured to do so."""

from shared import events
from tests.service.outbound.bench import OutboundBench, make_person
from tests.service.outbound.conftest import BenchFactory
from tests.support.outbound.withdrawals import NoWithdrawalDriver, achieved, evidence, states, withdrawal


async def deliver_training(outbound: OutboundBench) -> None:
    outbound.lms.add_certification("FIRE", "Fire", 12)
    await outbound.sync_people(make_person())
    await outbound.handle_events(evidence(), achieved("2025-02-01", "12000000"), achieved())
    await outbound.reconcile()


async def test_deleted_achievement_stays_in_the_lms_by_default(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await deliver_training(outbound)
        await outbound.handle_events(withdrawal("12000001", withdraw=False), withdrawal("12000002", withdraw=False))
        await outbound.reconcile()
        assert len(outbound.lms.evidence()) == 1
        assert [certification["completed_on"] for certification in outbound.lms.certifications()["current"]] == [
            "2026-02-01"
        ]
        current = {key: state for key, (state, _) in (await states(outbound)).items()}
        assert current == {"12000000": "delivered", "12000001": "withdrawn", "12000002": "withdrawn"}


async def test_withdrawal_restores_the_previous_completion(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await deliver_training(outbound)
        await outbound.handle_events(withdrawal("12000001", withdraw=True), withdrawal("12000002", withdraw=True))
        await outbound.reconcile()
        assert outbound.lms.evidence() == []
        assert [certification["completed_on"] for certification in outbound.lms.certifications()["current"]] == [
            "2025-02-01"
        ]
        assert (await states(outbound))["12000002"][0] == "withdrawn"
        assert len(outbound.events_of(events.CertificationDelivered)) == 3


async def test_achievement_withdrawn_before_delivery_is_not_sent(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.send_people(make_person())
        await outbound.handle_events(evidence(), withdrawal("12000001", withdraw=True))
        await outbound.reconcile()
        assert outbound.lms.evidence() == []
        assert (await states(outbound)) == {"12000001": ("withdrawn", "")}


async def test_withdrawal_received_before_the_achievement_sends_nothing(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(make_person())
        await outbound.handle_events(withdrawal("12000001", withdraw=True))
        await outbound.handle_events(evidence())
        await outbound.reconcile()
        assert outbound.lms.evidence() == []


async def test_lms_that_cannot_withdraw_is_reported(bench: BenchFactory) -> None:
    async with bench(learning=NoWithdrawalDriver) as outbound:
        await deliver_training(outbound)
        await outbound.handle_events(withdrawal("12000001", withdraw=True))
        assert await outbound.reconcile() == 1
        assert (await states(outbound))["12000001"] == ("delivered", "cannot-withdraw")
        (failed,) = outbound.events_of(events.DeliveryFailed)
        assert (failed.subject, failed.code) == ("12000001", "cannot-withdraw")
