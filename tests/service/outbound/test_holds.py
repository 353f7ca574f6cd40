"""What the stored hold adds to the pure admission rules."""

from services.outbound.model.holds import HeldChange, HoldKind
from tests.service.outbound.bench import make_person


async def test_retry_does_not_count_admitted_changes_again(bench):
    due = [HeldChange(person, person, "leaver", "leaver", "stored", "erased") for person in "123"]
    async with bench() as outbound:
        for proposed, expected in ((due[:2], "approved"), (due[:2], "approved"), (due, "held")):
            changes = await outbound.holds.apply_limits(HoldKind.ERASURES, proposed, 2)
            assert changes[-1].state == expected


async def test_limit_of_all_accounts_holds_nothing_however_often_one_is_suspended(bench):
    async with bench(accounts={"max_suspensions_percent": 100, "max_suspensions_always": 0}) as outbound:
        for revision, state in enumerate(("employee", "leaver") * 2, 1):
            await outbound.sync_people(make_person(state=state, revision=revision))
        assert outbound.account()["suspended"]
