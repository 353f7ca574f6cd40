"""What the stored hold adds to the pure admission rules."""

from services.outbound.model.holds import HeldChange, HoldKind


async def test_retry_does_not_count_admitted_changes_again(bench):
    due = [HeldChange(person, person, "leaver", "leaver", "stored", "erased") for person in "123"]
    async with bench() as outbound:
        for proposed, expected in ((due[:2], "approved"), (due[:2], "approved"), (due, "held")):
            changes = await outbound.holds.admit(HoldKind.ERASURES, proposed, 2)
            assert changes[-1].state == expected
