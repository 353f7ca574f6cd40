"""Bulk plans for dead letters: a run sends exactly what was planned, in stages, rate-limited and only once."""

from collections import Counter
from collections.abc import AsyncIterator, Mapping
from datetime import timedelta
from itertools import pairwise

import msgspec
import pytest
from sqlalchemy import text

from services.console.dead_letters.intake import store_letters
from services.console.dead_letters.search import Search, Selection
from services.console.domain import DeadLetterError
from services.console.limits import DeadLetterLimits
from services.console.runs import views
from shared import events
from shared.messaging.message import Message
from tests.service.console.dead_letters.rig import (
    ALL_OPEN,
    FILE,
    NOON,
    QUEUE,
    VPD,
    DeadLetterRig,
    KilledError,
    record,
    running_rig,
)
from tests.support.console.replay_runs import create_fixed_letters, create_plan, start_run


@pytest.fixture
async def rig(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[DeadLetterRig]:
    async with running_rig(module_database, passwords, replicas=2) as new_rig:
        yield new_rig


# --- the plan ---------------------------------------------------------------------------------------------------


async def test_plan_predicts_each_letters_replay_with_a_reason(rig: DeadLetterRig) -> None:
    valid, faulty, edited, held, discarded, older = await rig.create_letters(
        "A!", "B!", "C!", "D!", "E!", "F!", effective_start="2026-03-01"
    )
    operator = rig.first_replica.operator()
    async with rig.engine.begin() as connection:
        bad = record(20, "G", hire_date="31 February")
        service_error = msgspec.structs.replace(record(21, "H"), code="R902")
        unexpected = msgspec.structs.replace(record(22, "I"), code="UNEXPECTED")
        without_queue = msgspec.structs.replace(record(23, "J"), code="R103")
        for message in (bad, service_error, unexpected):
            dead_letter = msgspec.structs.replace(message, queue=QUEUE, code=message.code or "R103")
            await store_letters(connection, [dead_letter], NOON, rig.first_replica.schemas)
        await store_letters(connection, [without_queue], NOON, rig.first_replica.schemas)
        # a newer line about the same person failed, too, and was applied after all
        newer = record(40, "F", person_id="9000007")
        dead_letter = msgspec.structs.replace(newer, queue=QUEUE, code="R103")
        await store_letters(connection, [dead_letter], NOON, rig.first_replica.schemas)
        await connection.execute(
            text("UPDATE console.dead_letters SET state = 'resolved', outcome = 'applied' WHERE line = 40")
        )
    await operator.edit(VPD, edited, {"last_name": "C"}, "typing error")
    await operator.hold(VPD, Selection(ids=(held,)), NOON + timedelta(days=1), "wait")
    await operator.discard(VPD, discarded, "not ours")

    all_ids = tuple(sorted(await rig.states()))
    plan = await rig.planner.plan(VPD, "replay", Selection(ids=all_ids), "ann", "look")
    async with rig.engine.connect() as connection:
        items = {entry.letter: entry for entry in await views.list_items(connection, VPD, plan.operation)}
    expected = {letter: entry.expected for letter, entry in items.items()}
    assert expected == {
        valid: "apply", faulty: "apply", edited: "apply", held: "left_out", discarded: "left_out", older: "superseded",
        bad.message_id: "fail_again", service_error.message_id: "fail_again", unexpected.message_id: "unknown",
        without_queue.message_id: "left_out", newer.message_id: "left_out",
    }  # fmt: skip
    assert items[bad.message_id].because == "R103: hire_date is not a valid date"
    assert "31 February" not in str(items)
    assert plan.expected == dict(Counter(expected.values()))
    assert rig.broker.sent_records() == []  # a plan sends nothing


async def test_a_run_deals_with_the_letters_of_its_plan_and_no_other(rig: DeadLetterRig) -> None:
    letters = await create_fixed_letters(rig, *["A!"] * 8)
    number = await create_plan(rig)
    rig.owner.error_code_for = lambda fields: "R103" if "!" in fields["last_name"] else ""
    late = await rig.create_letters("late!", first=90)
    rig.owner.error_code_for = lambda fields: ""
    await rig.planner.start(VPD, number, "ann", "go")
    await rig.run_until_idle()
    assert await rig.states() == dict.fromkeys(letters, "resolved") | dict.fromkeys(late, "open")


async def test_letter_changed_after_planning_is_skipped(rig: DeadLetterRig) -> None:
    edited, discarded, replayed, held, same = await create_fixed_letters(rig, *["A!"] * 5)
    number = await create_plan(rig)
    operator = rig.first_replica.operator("bob")
    await operator.edit(VPD, edited, {"last_name": "B"}, "typing error")
    await operator.discard(VPD, discarded, "not ours")
    await operator.replay(VPD, replayed, "mine")
    await operator.hold(VPD, Selection(ids=(held,)), NOON + timedelta(days=1), "wait")
    await rig.deliver()
    await rig.planner.start(VPD, number, "ann", "go")
    await rig.run_until_idle()
    assert [(entry.letter, entry.state, entry.code) for entry in await rig.items(number)] == [
        (edited, "skipped", "CHANGED"),
        (discarded, "skipped", "CHANGED"),
        (replayed, "skipped", "CHANGED"),
        (held, "skipped", "HELD"),
        (same, "applied", ""),
    ]
    assert Counter(entry.message_id for entry in rig.broker.sent_records()) == {replayed: 1, same: 1}


async def test_letter_predicted_to_fail_is_sent_only_with_insist(rig: DeadLetterRig) -> None:
    [letter] = await rig.create_letters("A!", hire_date="31 February")
    first = await start_run(rig)
    await rig.run_until_idle()
    assert [(entry.state, entry.code) for entry in await rig.items(first)] == [("skipped", "EXPECTED_TO_FAIL")]
    await start_run(rig, insist=True)
    await rig.run_until_idle()
    assert [entry.message_id for entry in rig.broker.sent_records()] == [letter]


async def test_letters_go_in_the_order_of_their_lines_with_their_own_ids_and_versions(rig: DeadLetterRig) -> None:
    letters = await create_fixed_letters(rig, *["A!"] * 30)
    await start_run(rig)
    await rig.run_until_idle()
    assert [entry.message_id for entry in rig.broker.sent_records()] == letters
    assert [(entry.file_no, entry.line, entry.replay) for entry in rig.broker.sent_records()] == [
        (2, line, 1) for line in range(2, 32)
    ]


# --- stages -----------------------------------------------------------------------------------------------------


async def test_a_run_sends_a_canary_waits_for_its_end_then_ramps_then_sends_the_rest(rig: DeadLetterRig) -> None:
    await create_fixed_letters(rig, *["A!"] * 100)
    number = await start_run(rig, canary=5)
    sizes = []
    for _ in range(20):
        while await rig.first_replica.runner.run():  # until it waits for their outcomes
            pass
        if not (sent := rig.broker.take(QUEUE)):
            break
        sizes.append(len(sent))
        await rig.owner.handle(sent)
        await rig.deliver()
    assert sizes == [5, 10, 85]
    plan = await rig.planner.show(VPD, number)
    assert (plan.state, plan.reason, plan.letters) == ("done", "100 sent, 0 failed again", {"applied": 100})


async def test_run_halts_in_the_canary_when_the_cause_is_not_fixed(rig: DeadLetterRig) -> None:
    letters = await rig.create_letters(*["A!"] * 40)  # the record service still rejects them
    number = await start_run(rig, canary=5)
    await rig.run_until_idle()
    plan = await rig.planner.show(VPD, number)
    assert (plan.state, plan.reason) == ("halted", "5 of 5 failed again (stage: canary)")
    assert len(rig.broker.sent_records()) == 5
    assert await rig.states() == dict.fromkeys(letters, "open")
    assert [(entry["who"], entry["action"]) for entry in await rig.audit(operation=number) if not entry["letter"]] == [
        ("ann", "plan replay"),
        ("ann", "start"),
        ("console", "halt"),
    ]


async def test_run_halts_above_the_failure_threshold_and_can_be_resumed(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(module_database, passwords, limits=DeadLetterLimits(per_second=1000, in_flight=10)) as rig:
        await create_fixed_letters(rig, *["A!"] * 40, *["B!?"] * 30, *["C!"] * 10)
        number = await start_run(rig, canary=10, allowed_percent=15)
        await rig.run_until_idle()
        halted = await rig.planner.show(VPD, number)
        assert halted.state == "halted"
        assert halted.letters == {"applied": 40, "failed": 10, "waiting": 30}
        with pytest.raises(DeadLetterError, match=r"is halted\. It can only be started when it is planned"):
            await rig.planner.start(VPD, number, "ann", "go on")
        rig.owner.error_code_for = lambda fields: ""
        await rig.planner.resume(VPD, number, "ann", "the owner was mended again")
        await rig.run_until_idle()
        plan = await rig.planner.show(VPD, number)
        assert (plan.state, plan.letters) == ("done", {"applied": 70, "failed": 10})


async def test_a_paused_run_sends_nothing_and_a_stopped_one_never_again(rig: DeadLetterRig) -> None:
    await create_fixed_letters(rig, *["A!"] * 20)
    number = await start_run(rig, canary=5)
    await rig.first_replica.runner.run()
    await rig.planner.pause(VPD, number, "bob", "look first")
    await rig.run_until_idle()
    assert len(rig.broker.sent_records()) == 5
    with pytest.raises(DeadLetterError, match=r"is paused\. It can only be paused when it is running"):
        await rig.planner.pause(VPD, number, "bob", "again")
    await rig.planner.resume(VPD, number, "bob", "fine")
    await rig.first_replica.runner.run()
    await rig.planner.stop(VPD, number, "bob", "enough")
    await rig.run_until_idle()
    for decide in (rig.planner.resume, rig.planner.stop, rig.planner.start):
        with pytest.raises(DeadLetterError, match="is stopped"):
            await decide(VPD, number, "bob", "again")
    assert len(rig.broker.sent_records()) < 20


async def test_a_run_keeps_to_its_rate(rig: DeadLetterRig, monkeypatch: pytest.MonkeyPatch) -> None:
    send, batches = rig.first_replica.runner._send, []

    async def record_batch(uow, row, room, now):
        size = await send(uow, row, room, now)
        batches.append((now, size))  # the time that the runner decided by, so the machine's speed plays no part
        return size

    monkeypatch.setattr(rig.first_replica.runner, "_send", record_batch)
    await create_fixed_letters(rig, *["A!"] * 40)
    number = await start_run(rig, canary=10, per_second=20)
    await rig.run_until_idle()
    assert sum(size for _, size in batches) == 40
    assert max(size for _, size in batches) <= 20
    for (start, size), (next_start, _) in pairwise(batches):
        assert next_start >= start + timedelta(seconds=size / 20)
    assert (await rig.planner.show(VPD, number)).state == "done"


async def test_unresponsive_service_is_not_flooded_and_nothing_is_marked_failed(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(module_database, passwords, limits=DeadLetterLimits(per_second=1000, in_flight=20)) as rig:
        await create_fixed_letters(rig, *["A!"] * 100)
        number = await start_run(rig, canary=1)
        for _ in range(50):
            await rig.first_replica.runner.run()
            if len(rig.broker.queues[QUEUE]) <= 10:  # the record service handles the first few, then hangs
                await rig.deliver()
        assert len(rig.broker.queues[QUEUE]) == 20
        plan = await rig.planner.show(VPD, number)
        assert (plan.state, plan.letters.get("failed", 0)) == ("running", 0)
        await rig.run_until_idle()
        assert (await rig.planner.show(VPD, number)).letters == {"applied": 100}


async def test_replayed_event_without_a_line_is_marked_quiet(rig: DeadLetterRig) -> None:
    silent = events.FeedSilent(vpd=VPD, cause=events.Cause("feed", FILE, 2), status="silent", days=3)
    event = Message(
        exchange="bridge.dead", type="ingest.FeedSilent", message_id="e1", vpd=VPD, body=events.encode(silent),
        queue="outbound.events", code="UNEXPECTED",
    )  # fmt: skip
    async with rig.engine.begin() as connection:
        await store_letters(connection, [event], NOON)
    number = await start_run(rig)
    await rig.first_replica.runner.run()
    assert (await rig.items(number))[0].state == "sent"
    async with rig.engine.begin() as connection:
        await connection.execute(text("UPDATE console.operation_letters SET at = at - interval '1 hour'"))
    await rig.run_until_idle()
    assert (await rig.items(number))[0].state == "quiet"
    assert (await rig.planner.show(VPD, number)).state == "done"
    assert (await rig.row("e1")).state == "replayed"  # it was sent, but nothing reports that it was applied


# --- two people -------------------------------------------------------------------------------------------------


async def test_a_large_replay_needs_a_second_person_and_never_the_same(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(
        module_database, passwords, limits=DeadLetterLimits(per_second=1000, replays_alone=5)
    ) as rig:
        await create_fixed_letters(rig, *["A!"] * 6)
        number = await create_plan(rig)
        with pytest.raises(DeadLetterError, match=r"affects 6 dead letters\. A second person must approve it first"):
            await rig.planner.start(VPD, number, "bob", "go")
        for same in ("ann", "Ann", " ANN "):
            with pytest.raises(DeadLetterError, match=r"was proposed by ann\. Someone else must approve it"):
                await rig.approve(number, same, "fine")
        await rig.approve(number, "bob", "fine")
        await rig.planner.start(VPD, number, "ann", "go")
        await rig.run_until_idle()
        assert set((await rig.states()).values()) == {"resolved"}
        plan_actions = [
            (entry["who"], entry["action"]) for entry in await rig.audit(operation=number) if not entry["letter"]
        ]
        assert plan_actions == [("ann", "plan replay"), ("bob", "approve"), ("ann", "start"), ("console", "end")]


async def test_bulk_discard_needs_approval_and_its_undo_is_audited_per_letter(rig: DeadLetterRig) -> None:
    letters = await rig.create_letters(*["A!"] * 11)
    plan = await rig.planner.plan(VPD, "discard", ALL_OPEN, "ann", "an old test file")
    assert (plan.state, plan.expected) == ("proposed", {"close": 11})
    number = plan.operation
    await rig.approve(number, "bob", "seen")
    await rig.planner.start(VPD, number, "ann", "go")
    await rig.run_until_idle()
    assert await rig.states() == dict.fromkeys(letters, "discarded")
    await rig.planner.undo(VPD, number, "bob", "it was no test")
    assert await rig.states() == dict.fromkeys(letters, "open")
    assert [(entry["who"], entry["action"], entry["operation"]) for entry in await rig.audit(letter=letters[4])] == [
        ("ann", "discard", number),
        ("bob", "undo", number),
    ]


async def test_a_small_plan_starts_without_a_second_person_and_a_replay_is_not_undone(rig: DeadLetterRig) -> None:
    await create_fixed_letters(rig, "A!")
    number = await start_run(rig)
    await rig.run_until_idle()
    with pytest.raises(DeadLetterError, match="is a replay, which cannot be undone"):
        await rig.planner.undo(VPD, number, "ann", "oh")


async def test_a_plan_without_letters_or_reason_is_refused_and_leaves_nothing_behind(rig: DeadLetterRig) -> None:
    for selection in (ALL_OPEN, Selection(), Selection(ids=("none",)), Selection(search=Search(code="R1"))):
        with pytest.raises(DeadLetterError, match="no dead letters match in trust"):
            await rig.planner.plan(VPD, "replay", selection, "ann", "why")
    with pytest.raises(DeadLetterError, match="a reason is required"):
        await rig.planner.plan(VPD, "replay", ALL_OPEN, "ann", " ")
    async with rig.engine.connect() as connection:
        assert await views.list_operations(connection, VPD) == []


# --- crashes and replicas ---------------------------------------------------------------------------------------


async def test_collecting_a_plan_resumes_after_a_crash(rig: DeadLetterRig) -> None:
    """In another product, a bulk retry that was still being collected was lost in a crash."""
    await create_fixed_letters(rig, *["A!"] * 2_500)
    collected = 0

    async def crash(vpd: str, number: int) -> bool:
        nonlocal collected
        collected += 1
        raise KilledError

    rig.planner.collect, original_collect = crash, rig.planner.collect  # type: ignore[method-assign]
    with pytest.raises(KilledError):
        await create_plan(rig)
    rig.planner.collect = original_collect  # type: ignore[method-assign]
    async with rig.engine.connect() as connection:
        [before] = await views.list_operations(connection, VPD)
    assert (before.state, before.total) == ("collecting", 1_000)
    while await rig.replicas[1].runner.run():
        pass
    after = await rig.planner.show(VPD, before.operation)
    assert (after.state, after.total, after.letters) == ("proposed", 2_500, {"waiting": 2_500})


@pytest.mark.parametrize("moment", ["before", "after"])
@pytest.mark.system
async def test_run_survives_a_crash_at_any_step_and_applies_nothing_twice(rig: DeadLetterRig, moment: str) -> None:
    letters = await create_fixed_letters(rig, *["A!"] * 60)
    number = await start_run(rig, canary=5, per_second=7)
    for step in range(200):
        replica = rig.replicas[step % 2]
        replica.set_crash_point(moment if step % 3 == 0 else "")
        try:
            await replica.runner.run()
        except KilledError:
            await replica.work.outbox.sweep(age=0)
        await rig.deliver(step % 2)
        if (await rig.planner.show(VPD, number)).state == "done":
            break
        async with rig.engine.begin() as connection:  # as if the rate limit's pause had passed
            await connection.execute(text("UPDATE console.operations SET next_at = NULL"))
    assert await rig.states() == dict.fromkeys(letters, "resolved")
    assert Counter(rig.owner.applied) == dict.fromkeys(((FILE, line) for line in range(2, 62)), 1)
    assert Counter(entry["letter"] for entry in await rig.audit() if entry["action"] == "replay") == dict.fromkeys(
        letters, 1
    )
    assert {entry.replay for entry in rig.broker.sent_records()} == {1}


async def test_two_runs_about_the_same_letters_send_each_once(rig: DeadLetterRig) -> None:
    letters = await create_fixed_letters(rig, *["A!"] * 20)
    first, second = await create_plan(rig), await create_plan(rig)
    for number in (first, second):
        await rig.planner.start(VPD, number, "ann", "go")
    await rig.run_until_idle()
    assert Counter(entry.message_id for entry in rig.broker.sent_records()) == dict.fromkeys(letters, 1)
    item_states = [entry.state for entry in [*await rig.items(first), *await rig.items(second)]]
    assert Counter(item_states) == {"applied": 20, "skipped": 20}
