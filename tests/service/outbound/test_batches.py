"""Every kind of hold lets ordinary work pass a batch that waits, and catches an accident in daily parts."""

from services.outbound.model.holds import HeldChange, HoldKind

LIMITS_OF_8 = {
    "accounts": {"max_suspensions_always": 8},
    "surges": {"max_completions_always": 8, "max_updates_always": 8},
    "reconciliation": {"max_changes_always": 8},
}
GROUPS = {
    HoldKind.SUSPENSIONS: "",
    HoldKind.ACCOUNT_UPDATES: "email changed",
    HoldKind.JOB_UPDATES: "manager emptied",
    HoldKind.ESR_COMPLETIONS: "FIRE",
    HoldKind.ESR_WITHDRAWALS: "",
    HoldKind.LMS_WITHDRAWALS: "",
    HoldKind.REPAIRS: "",
    HoldKind.ERASURES: "",
}


async def list_held_days(outbound, kind, sizes):
    """Propose a number of changes on each of some days, and return the days of the batches that wait in the end."""
    start = outbound.clock.today()
    held = []
    for day, size in sizes.items():
        outbound.advance_clock(days=day - (outbound.clock.today() - start).days)
        keys = [change.key for change in held] + [f"1/{day}-{number}" for number in range(size)]
        proposed = [HeldChange(key, "1", "1", group=GROUPS[kind]) for key in keys]
        judged = await outbound.holds.apply_limits(kind, proposed, 8 if kind is HoldKind.ERASURES else None)
        held = [change for change in judged if change.state == "held"]
    return sorted({(change.held_on - start).days for change in held})


async def test_accidents_wait_and_ordinary_days_pass(bench):
    accident_and_tail = {0: 20, 1: 2, 2: 5, 3: 2, 10: 8}
    daily_parts = {100: 6, 101: 6, 102: 1, 103: 6, 107: 6, 365: 8}
    async with bench(**LIMITS_OF_8) as outbound:
        for kind in GROUPS:
            assert await list_held_days(outbound, kind, accident_and_tail | daily_parts) == [0, 2, 101, 103, 107], kind


async def test_suspensions_in_ordinary_parts_wait_from_twice_the_limit_until_they_stop(bench):
    small_parts = dict.fromkeys(range(11), 2)
    async with bench(**LIMITS_OF_8) as outbound:
        assert await list_held_days(outbound, HoldKind.SUSPENSIONS, small_parts | {17: 2}) == [8, 9, 10]


async def test_change_that_is_held_again_with_another_value_keeps_its_age(bench):
    async with bench() as outbound:
        start = outbound.clock.today()
        for value in "ab":
            proposed = [HeldChange("1/email", "1", value, group="email changed")]
            (change,) = await outbound.holds.apply_limits(HoldKind.ACCOUNT_UPDATES, proposed, 0)
            outbound.advance_clock(days=1)
        assert change.held_on == start
