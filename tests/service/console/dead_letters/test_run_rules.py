"""Edge cases of plans and runs: skipped letters, waiting, rate limits and retention."""

from collections import Counter
from collections.abc import AsyncIterator, Mapping
from datetime import timedelta
from typing import Any

import msgspec
import pytest
from sqlalchemy import text

from services.console.dead_letters.intake import store_letters
from services.console.dead_letters.search import Search, Selection, list_page
from services.console.domain import DeadLetterError
from services.console.limits import DeadLetterLimits
from services.console.runs.planning import RunOptions
from tests.service.console.dead_letters.rig import ALL_OPEN, NOON, QUEUE, VPD, DeadLetterRig, record, running_rig


@pytest.fixture
async def rig(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[DeadLetterRig]:
    async with running_rig(module_database, passwords) as new_rig:
        yield new_rig


async def create_fixed_letters(rig: DeadLetterRig, *names: str) -> list[str]:
    letters = await rig.create_letters(*names)
    rig.owner.error_code_for = lambda fields: "R103" if "?" in fields["last_name"] else ""
    return letters


async def start_run(
    rig: DeadLetterRig, kind: Any = "replay", selection: Selection = ALL_OPEN, who: str = "ann", **options: Any
) -> int:
    plan = await rig.planner.plan(VPD, kind, selection, "ann", "the owner was mended", RunOptions(**options))
    await rig.planner.start(VPD, plan.operation, who, "go")
    return int(plan.operation)


async def item_results(rig: DeadLetterRig, number: int) -> list[tuple[str, str]]:
    return [(entry.state, entry.code) for entry in await rig.items(number)]


# --- skipped letters ---


async def test_letter_without_a_queue_is_skipped_and_the_run_continues(rig: DeadLetterRig) -> None:
    [first] = await create_fixed_letters(rig, "A!")
    without_queue = msgspec.structs.replace(record(9, "B"), code="R103")
    async with rig.engine.begin() as connection:
        await store_letters(connection, [without_queue], NOON)
    number = await start_run(rig)
    await rig.run_until_idle()
    assert await item_results(rig, number) == [("applied", ""), ("skipped", "NO_QUEUE")]
    assert await rig.states() == {first: "resolved", without_queue.message_id: "open"}
    with pytest.raises(DeadLetterError, match="has no source queue, so it cannot be replayed"):
        await rig.first_replica.operator().replay(VPD, without_queue.message_id, "why not")


async def test_discard_skips_letters_changed_after_planning(rig: DeadLetterRig) -> None:
    edited, replayed, same = await rig.create_letters("A!", "B!", "C!")
    plan = await rig.planner.plan(VPD, "discard", ALL_OPEN, "ann", "an old test file")
    await rig.first_replica.operator("bob").edit(VPD, edited, {"last_name": "A"}, "typing error")
    await rig.first_replica.operator("bob").replay(VPD, replayed, "mine")
    rig.broker.take(QUEUE)
    await rig.planner.start(VPD, plan.operation, "ann", "go")
    await rig.run_until_idle()
    assert await item_results(rig, plan.operation) == [
        ("skipped", "CHANGED"),
        ("skipped", "CHANGED"),
        ("discarded", ""),
    ]
    assert await rig.states() == {edited: "open", replayed: "replayed", same: "discarded"}
    assert (await rig.planner.show(VPD, plan.operation)).reason == "1 discarded"


async def test_undo_reopens_only_discarded_letters_unchanged_since(rig: DeadLetterRig) -> None:
    kept, opened, sent = await rig.create_letters("A!", "B!", "C!")
    number = await start_run(rig, "discard")
    await rig.run_until_idle()
    await rig.first_replica.operator("bob").undo(VPD, sent, "it is ours")
    await rig.first_replica.operator("bob").replay(VPD, sent, "try")
    rig.broker.take(QUEUE)
    await rig.planner.undo(VPD, number, "ann", "it was no test")
    assert await rig.states() == {kept: "open", opened: "open", sent: "replayed"}
    undone = [entry["letter"] for entry in await rig.audit(operation=number) if entry["action"] == "undo"]
    assert sorted(undone) == sorted([kept, opened])


# --- limits of one step ---


async def test_no_step_sends_more_than_the_per_second_rate(rig: DeadLetterRig) -> None:
    await create_fixed_letters(rig, *["A!"] * 45)
    await start_run(rig, canary=1, per_second=20)
    sizes = []
    for _ in range(12):
        await rig.first_replica.runner.run()
        sizes.append(len(rig.broker.queues[QUEUE]))
        await rig.deliver()
    assert max(sizes) == 20


async def test_failure_rate_counts_sent_letters_but_not_skipped_ones(rig: DeadLetterRig) -> None:
    letters = await create_fixed_letters(rig, *["A!"] * 20)
    plan = await rig.planner.plan(VPD, "replay", ALL_OPEN, "ann", "mended", RunOptions(canary=10, allowed_percent=20))
    await rig.first_replica.operator("bob").hold(
        VPD, Selection(ids=tuple(letters[:8])), NOON + timedelta(days=1), "wait"
    )
    rig.owner.error_code_for = lambda fields: "R103" if fields["employee_number"] == "E10" else ""
    await rig.planner.start(VPD, plan.operation, "ann", "go")
    await rig.run_until_idle()
    shown = await rig.planner.show(VPD, plan.operation)
    assert (shown.state, shown.sent, shown.reason) == ("halted", 2, "1 of 2 failed again (stage: canary)")


async def test_record_without_an_outcome_is_awaited_and_never_marked_quiet(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(
        module_database, passwords, limits=DeadLetterLimits(per_second=1000, quiet_seconds=60)
    ) as rig:
        await create_fixed_letters(rig, *["A!"] * 8)
        number = await start_run(rig, canary=3)
        await rig.first_replica.runner.run()
        late = rig.broker.take(QUEUE)
        async with rig.engine.begin() as connection:
            await connection.execute(text("UPDATE console.operation_letters SET at = at - interval '1 hour'"))
        for _ in range(5):
            await rig.first_replica.runner.run()
        assert Counter(await item_results(rig, number)) == {("sent", ""): 3, ("waiting", ""): 5}
        await rig.owner.handle(late)
        await rig.run_until_idle()
        assert Counter(await item_results(rig, number)) == {("applied", ""): 8}


# --- failure thresholds and attribution ---


async def test_allowed_failure_rate_can_be_zero(rig: DeadLetterRig) -> None:
    await create_fixed_letters(rig, *["A!"] * 30, "B!?", *["C!"] * 30)
    number = await start_run(rig, canary=5, allowed_percent=0)
    await rig.run_until_idle()
    plan = await rig.planner.show(VPD, number)
    assert (plan.allowed_percent, plan.state, plan.letters["failed"]) == (0, "halted", 1)


async def test_failures_before_a_pause_still_count_after_resuming(rig: DeadLetterRig) -> None:
    await create_fixed_letters(rig, *["A!"] * 8, *["B!?"] * 2, *["C!?"] * 30)
    number = await start_run(rig, canary=10, allowed_percent=25)
    while (await rig.planner.show(VPD, number)).letters.get("failed", 0) < 2:
        await rig.first_replica.runner.run()
        await rig.deliver()
    await rig.planner.pause(VPD, number, "bob", "look first")
    await rig.planner.resume(VPD, number, "bob", "fine")
    await rig.run_until_idle()
    plan = await rig.planner.show(VPD, number)
    assert plan.state == "halted"
    assert plan.reason.startswith(f"{plan.letters['failed']} of ")  # the two before the pause among them


async def test_planner_approver_and_starter_are_recorded(module_database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(
        module_database, passwords, limits=DeadLetterLimits(per_second=1000, replays_alone=1)
    ) as rig:
        letters = await create_fixed_letters(rig, "A!", "B!")
        plan = await rig.planner.plan(VPD, "replay", ALL_OPEN, "ann", "mended")
        await rig.approve(plan.operation, "bob", "seen")
        await rig.planner.start(VPD, plan.operation, "cyd", "go")
        await rig.run_until_idle()
        shown = await rig.planner.show(VPD, plan.operation)
        assert (shown.who, shown.approver, shown.starter) == ("ann", "bob", "cyd")
        audit_events = await rig.audit(letter=letters[0])
        assert [(entry["who"], entry["action"], entry["why"]) for entry in audit_events] == [
            ("cyd", "replay", "mended")
        ]


# --- retention ---


async def test_replayed_letter_without_an_outcome_stays_listed_for_years(rig: DeadLetterRig) -> None:
    """Another product purged messages that were replayed and never got a response."""
    [letter] = await rig.create_letters("A!")
    await rig.first_replica.operator().replay(VPD, letter, "try")
    rig.broker.take(QUEUE)  # lost, so no outcome ever arrives
    rig.clock.set(NOON + timedelta(days=3_650))
    await rig.run_until_idle()
    async with rig.engine.connect() as connection:
        listed = await list_page(connection, VPD, Search(state="replayed"), rig.clock.now())
    assert [(entry.id, entry.sent_at) for entry in listed] == [(letter, NOON)]


async def test_letter_id_is_stable_across_edits_replays_and_failures(rig: DeadLetterRig) -> None:
    """In another product a retry created a new message, which broke links to the old one."""
    [letter] = await rig.create_letters("A!")
    for number, name in enumerate(("B!", "C!", "D"), 1):
        await rig.first_replica.operator().edit(VPD, letter, {"last_name": name}, "try")
        await rig.first_replica.operator().replay(VPD, letter, "try")
        await rig.deliver()
        row = await rig.row(letter)
        assert (row.id, row.replay, row.edits) == (letter, number, number)
    assert await rig.states() == {letter: "resolved"}
