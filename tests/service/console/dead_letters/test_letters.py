"""Operator actions on single dead letters, including defects that users of other consoles have reported."""

import asyncio
from collections.abc import AsyncIterator, Mapping
from datetime import timedelta

import msgspec
import pytest
from sqlalchemy import text
from sqlalchemy.exc import DBAPIError

from services.console import store
from services.console.dead_letters import history
from services.console.dead_letters.grouping import list_groups_by_cause
from services.console.dead_letters.history import DeadLetterAction, list_actions
from services.console.dead_letters.intake import store_letters
from services.console.dead_letters.search import Search, Selection, hash_for_search, list_page
from services.console.dead_letters.views import to_edit_history, to_summary
from services.console.domain import DeadLetterError
from shared.accounting import Fate, LineFate
from shared.contracts.staff.lookup import PersonNumbers
from shared.db.engine import TrustReader
from shared.esr.faults import RecordCode
from shared.messaging.message import Message, derived_id
from tests.service.console.dead_letters.rig import (
    FILE,
    NOON,
    QUEUE,
    VPD,
    DeadLetterRig,
    KilledError,
    outcome_message,
    record,
    running_rig,
)
from tests.support.migrations import run_migration


@pytest.fixture
async def rig(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[DeadLetterRig]:
    async with running_rig(module_database, passwords) as new_rig:
        yield new_rig


async def state_and_outcome(rig: DeadLetterRig, letter: str) -> tuple[str, str]:
    row = await rig.row(letter)
    return row.state, row.outcome


def fields(message: Message) -> dict[str, str]:
    return msgspec.json.decode(message.body, type=dict[str, str])


# --- storage ---


async def test_letter_summary_has_its_details_but_no_plain_staff_number(rig: DeadLetterRig) -> None:
    [letter] = await rig.create_letters("Samp!e", person_id="9000123")
    row = await rig.row(letter)
    shown = to_summary(row).to_json()
    assert (shown["file"], shown["line"], shown["type"], shown["queue"]) == (FILE, 2, "person.upsert", QUEUE)
    assert shown["meaning"] == RecordCode.R103.meaning
    assert shown["advice"] == RecordCode.R103.advice
    assert (shown["failures"], shown["first_at"]) == (1, NOON.astimezone(row.first_at.tzinfo).isoformat())
    plain = str([value for name, value in row._mapping.items() if name != "message"])
    assert "9000123" not in plain
    assert len(row.staff) == 2  # person ID and employee number


async def test_batch_with_duplicates_is_stored_as_if_received_one_by_one(
    rig: DeadLetterRig,
) -> None:
    batch = [msgspec.structs.replace(record(line, "A!"), code="R103", queue=QUEUE) for line in range(2, 40)]
    async with rig.engine.begin() as connection:
        assert await store_letters(connection, batch, NOON) == []
        await connection.execute(text("UPDATE console.dead_letters SET state = 'replayed', replay = 1 WHERE line < 5"))
        late, failed = batch[0], msgspec.structs.replace(batch[1], replay=1, code="R101")
        # Redeliveries: a late copy of an old failure, and failures from before and after the replay in one batch.
        once_more = msgspec.structs.replace(batch[1], reason="the first failure")
        assert await store_letters(connection, [once_more, late, failed], NOON) == [(VPD, batch[1].message_id)]
        twice = [msgspec.structs.replace(batch[2], replay=1, code=code) for code in ("R902", "R101")]
        assert await store_letters(connection, twice, NOON) == [(VPD, batch[2].message_id)]
    rows = {row.line: row for row in [await rig.row(message.message_id) for message in batch]}
    assert (rows[2].state, rows[2].failures) == ("replayed", 1)
    assert (rows[3].state, rows[3].failures, rows[3].code) == ("open", 2, "R101")
    assert (rows[4].failures, rows[4].code) == (2, "R902"), "what was said first, as if they had come one by one"
    assert {row.state for line, row in rows.items() if line > 4} == {"open"}
    assert len({tuple(row.staff) for row in rows.values()}) == len(batch)


async def test_event_dead_lettered_by_two_services_is_tracked_per_service(rig: DeadLetterRig) -> None:
    event = Message(exchange="", type="people.EmployeeHired", message_id="e1", vpd=VPD, body=b"{}", code="UNEXPECTED")
    first, other = (msgspec.structs.replace(event, queue=queue) for queue in ("outbound.events", "competency.events"))
    async with rig.engine.begin() as connection:
        await store_letters(connection, [first, other, msgspec.structs.replace(other)], NOON)
    second = derived_id("e1", other.queue)
    assert await rig.states() == {"e1": "open", second: "open"}
    for letter in await rig.states():
        await rig.first_replica.operator().replay(VPD, letter, "mended")
    assert [len(rig.broker.take(queue)) for queue in (first.queue, other.queue)] == [1, 1]
    async with rig.engine.begin() as connection:
        await store_letters(connection, [msgspec.structs.replace(other, replay=1)], NOON)
    assert await rig.states() == {"e1": "replayed", second: "open"}


async def test_letter_is_found_only_by_a_number_of_the_same_kind(rig: DeadLetterRig) -> None:
    letters = await rig.create_letters("A!", "B!", "C!")

    async def find(person_id: str, *employee_numbers: str, vpd: str = VPD) -> list[str]:
        person = PersonNumbers(person_ids=[person_id], employee_numbers=employee_numbers)
        staff_hash = await hash_for_search(TrustReader(rig.engine, "console"), vpd, person)
        async with rig.engine.connect() as connection:
            return [entry.id for entry in await list_page(connection, vpd, Search(staff_hash=staff_hash), NOON)]

    for numbers in (["9000003"], [" 9000003 "], ["991-9000003"], ["1", "E3"], ["1", "e3"]):
        assert await find(*numbers) == [letters[1]]
    for numbers in (["900000"], ["E3"], ["1", "9000003"]):
        assert await find(*numbers) == []
    assert await find("9000003", vpd="992") == []


async def test_the_same_number_has_another_hash_in_another_trust(rig: DeadLetterRig) -> None:
    own, other = record(2, "A"), msgspec.structs.replace(record(2, "A"), vpd="992")
    async with rig.engine.begin() as connection:
        for message in (own, other):
            await store_letters(connection, [msgspec.structs.replace(message, code="R103", queue=QUEUE)], NOON)
        rows = (await connection.execute(text("SELECT staff FROM console.dead_letters"))).scalars().all()
    assert not set(rows[0]) & set(rows[1])


async def test_letters_are_grouped_by_cause_and_not_by_the_text_of_their_reason(rig: DeadLetterRig) -> None:
    await rig.create_letters("A!", "B!")
    reworded = msgspec.structs.replace(
        record(9, "C"), code="R103", queue=QUEUE, reason="another text", message_id="odd"
    )
    other = msgspec.structs.replace(record(10, "D"), code="R101", queue=QUEUE, message_id="other")
    async with rig.engine.begin() as connection:
        await store_letters(connection, [reworded], NOON)
        await store_letters(connection, [other], NOON)
        matches = await list_groups_by_cause(connection, VPD)
    assert [(entry.cause, entry.letters) for entry in matches] == [
        (f"R103:{QUEUE}:person.upsert", 3),
        (f"R101:{QUEUE}:person.upsert", 1),
    ]
    assert all(entry.meaning and entry.advice for entry in matches)


async def test_keyset_pagination_returns_each_letter_once(rig: DeadLetterRig) -> None:
    letters = await rig.create_letters(*["A!"] * 7)
    async with rig.engine.connect() as connection:
        seen: list[str] = []
        while rows := await list_page(connection, VPD, Search(), NOON, after=seen[-1] if seen else "", limit=3):
            seen += [row.id for row in rows]
        assert seen == letters
        with pytest.raises(DeadLetterError, match="dead letter nowhere not found in trust"):
            await list_page(connection, VPD, Search(), NOON, after="nowhere")


async def test_migration_describes_a_letter_as_it_is_stored_today(rig: DeadLetterRig, database) -> None:
    [letter] = await rig.create_letters("A!")
    hashes = (await rig.row(letter)).staff
    undescribed = ("UPDATE console.dead_letters SET cause = '', staff = '{}'", "DELETE FROM console.letter_staff")
    await run_migration(database, "console", "0019_describe_letters", *undescribed)
    row = await rig.row(letter)
    assert (row.cause, row.staff, len(hashes)) == (f"R103:{QUEUE}:person.upsert", hashes, 2)
    async with rig.engine.begin() as connection:
        assert sorted(await connection.scalars(text("SELECT hash FROM console.letter_staff"))) == hashes


# --- defects reported in other products ---


async def test_replayed_letter_is_resolved_only_by_its_line_outcome(rig: DeadLetterRig) -> None:
    """Another product reported an edited retry as processed when it had only been sent."""
    [letter] = await rig.create_letters("A!")
    await rig.first_replica.operator().edit(VPD, letter, {"last_name": "A"}, "typing error")
    await rig.first_replica.operator().replay(VPD, letter, "mended")
    assert await state_and_outcome(rig, letter) == ("replayed", "")
    await rig.deliver()
    assert await state_and_outcome(rig, letter) == ("resolved", "applied")
    row = await rig.row(letter)
    assert row.closed_at == NOON


async def test_a_second_edit_counts_and_both_are_kept_with_the_original(rig: DeadLetterRig) -> None:
    """Another product silently ignored a second edit and kept no edit history."""
    [letter] = await rig.create_letters("A!")
    await rig.first_replica.operator("ann").edit(VPD, letter, {"last_name": "B!"}, "first try")
    await rig.first_replica.operator("bob").edit(VPD, letter, {"last_name": "C", "title": "Dr"}, "second try")
    await rig.first_replica.operator("bob").replay(VPD, letter, "mended")
    await rig.deliver()
    assert fields(rig.broker.sent_records()[-1])["last_name"] == "C"
    row = await rig.row(letter)
    async with rig.engine.connect() as connection:
        edits = await store.list_edits(connection, VPD, letter)
    shown = [edit.to_json() for edit in to_edit_history(row, edits, reveal=True)]
    assert [(entry["who"], entry["why"], entry["changes"]) for entry in shown] == [
        ("ann", "first try", [{"column": "last_name", "before": "A!", "after": "B!"}]),
        (
            "bob",
            "second try",
            [
                {"column": "last_name", "before": "B!", "after": "C"},
                {"column": "title", "before": None, "after": "Dr"},
            ],
        ),
    ]
    assert fields(store.decode_original(row))["last_name"] == "A!"
    masked = to_edit_history(row, edits, reveal=False)
    assert "A!" not in str(masked)


async def test_only_the_edited_version_is_sent_and_only_once(rig: DeadLetterRig) -> None:
    """Another product sent both."""
    [letter] = await rig.create_letters("A!")
    await rig.first_replica.operator().edit_and_replay(VPD, letter, {"last_name": "B"}, "mended")
    await rig.deliver()
    sent = rig.broker.sent_records()
    assert [(fields(message)["last_name"], message.message_id, message.replay, message.line) for message in sent] == [
        ("B", letter, 1, 2)
    ]
    assert rig.owner.applied == [(FILE, 2)]


async def test_an_edited_letter_that_succeeds_is_closed_by_itself_with_its_outcome(rig: DeadLetterRig) -> None:
    """Another product gave no feedback after an edited retry."""
    [letter] = await rig.create_letters("A!", person_id="1")
    rig.owner.stored["1"] = ((3, 5), {})  # a newer record was applied meanwhile
    await rig.first_replica.operator().edit_and_replay(VPD, letter, {"last_name": "B"}, "mended")
    await rig.deliver()
    assert await state_and_outcome(rig, letter) == ("resolved", "superseded")
    assert rig.owner.stored["1"] == ((3, 5), {})


async def test_second_of_two_concurrent_replays_is_refused(rig: DeadLetterRig) -> None:
    [letter] = await rig.create_letters("A!")
    both = [rig.first_replica.operator(who).replay(VPD, letter, "mended") for who in ("ann", "bob")]
    results = await asyncio.gather(*both, return_exceptions=True)
    assert sorted(type(result).__name__ for result in results) == ["DeadLetterError", "NoneType"]
    assert len(rig.broker.sent_records()) == 1
    assert len(await rig.audit(letter=letter)) == 1


async def test_stale_edit_is_refused(rig: DeadLetterRig) -> None:
    [letter] = await rig.create_letters("A!")
    await rig.first_replica.operator("ann").edit(VPD, letter, {"last_name": "B"}, "first", expected=0)
    with pytest.raises(DeadLetterError, match="has been edited since you viewed it"):
        await rig.first_replica.operator("bob").edit(VPD, letter, {"last_name": "C"}, "second", expected=0)


async def test_a_record_that_fails_again_comes_back_open_with_its_new_code_and_is_counted(rig: DeadLetterRig) -> None:
    [letter] = await rig.create_letters("A!")
    rig.owner.error_code_for = lambda fields: "R902"
    await rig.first_replica.operator().replay(VPD, letter, "try again")
    await rig.deliver()
    row = await rig.row(letter)
    assert (row.state, row.code, row.failures, row.replay) == ("open", "R902", 2, 1)
    assert row.sent_edits == row.edits == 0
    assert row.cause == f"R902:{QUEUE}:person.upsert"


# --- validation before sending ---


async def test_invalid_edit_is_refused_without_quoting_the_value(rig: DeadLetterRig) -> None:
    [letter] = await rig.create_letters("A!")
    for changes, code in (({"hire_date": "3 March"}, "R103"), ({"no_such": "x"}, "R108"), ({"last_name": ""}, "R101")):
        with pytest.raises(DeadLetterError) as refused:
            await rig.first_replica.operator().edit(VPD, letter, changes, "a slip")
        assert code in str(refused.value)
        assert "3 March" not in str(refused.value)
    assert (await rig.row(letter)).edits == 0


async def test_edit_and_replay_does_nothing_while_an_error_remains(rig: DeadLetterRig) -> None:
    [letter] = await rig.create_letters("A!", hire_date="31 February")
    with pytest.raises(
        DeadLetterError, match=r"was not sent: R103: hire_date .* date. Correct the date, .* 31/03/2026"
    ):
        await rig.first_replica.operator().edit_and_replay(VPD, letter, {"last_name": "A"}, "half mended")
    assert rig.broker.sent_records() == []
    row = await rig.row(letter)
    assert (row.state, row.edits) == ("open", 0)
    assert await rig.audit() == []
    await rig.first_replica.operator().edit_and_replay(
        VPD, letter, {"last_name": "A", "hire_date": "28/02/2026"}, "corrected"
    )
    await rig.deliver()
    assert (await rig.row(letter)).state == "resolved"


# --- closing, holding, assigning --------------------------------------------------------------------------------


async def test_a_discard_is_undone_with_a_reason_and_the_letter_can_be_replayed(rig: DeadLetterRig) -> None:
    [letter] = await rig.create_letters("A!")
    operator = rig.first_replica.operator()
    with pytest.raises(DeadLetterError, match="a reason is required"):
        await operator.discard(VPD, letter, "  ")
    await operator.discard(VPD, letter, "not ours")
    with pytest.raises(DeadLetterError, match=r"is discarded\. Only open dead letters can be replayed"):
        await operator.replay(VPD, letter, "why")
    await operator.undo(VPD, letter, "it is ours")
    with pytest.raises(DeadLetterError, match=r"is open\. Only discarded dead letters can be reopened"):
        await operator.undo(VPD, letter, "again")
    await operator.edit_and_replay(VPD, letter, {"last_name": "A"}, "mended")
    assert [(entry["action"], entry["before"], entry["after"]) for entry in await rig.audit()] == [
        ("discard", {"state": "open"}, {"state": "discarded"}),
        ("undo", {"state": "discarded"}, {"state": "open"}),
        ("edit", {"edits": 0}, {"edits": 1}),
        ("replay", {"state": "open", "replay": 0}, {"state": "replayed", "replay": 1}),
    ]


async def test_held_letter_is_not_replayed_until_the_hold_ends(rig: DeadLetterRig) -> None:
    [letter] = await rig.create_letters("A!")
    await rig.first_replica.operator().hold(
        VPD, Selection(ids=(letter,)), NOON + timedelta(days=1), "the ward will ring"
    )
    with pytest.raises(DeadLetterError, match="is on hold until"):
        await rig.first_replica.operator().replay(VPD, letter, "mended")
    rig.clock.set(NOON + timedelta(days=2))
    await rig.first_replica.operator().replay(VPD, letter, "mended")


async def test_bulk_assign_link_and_note_are_audited_for_each_letter(rig: DeadLetterRig) -> None:
    letters = await rig.create_letters(*["A!"] * 1_203)
    operator, selection = rig.first_replica.operator(), Selection(search=Search(code="R103"))
    assert await operator.assign(VPD, selection, "bob", "his ward") == 1_203
    assert await operator.link(VPD, Selection(ids=tuple(letters[:2])), "INC-77", "same cause") == 2
    assert await operator.note(VPD, Selection(ids=(letters[0],)), "asked the ward") == 1
    row = await rig.row(letters[0])
    assert (row.assignee, row.ticket) == ("bob", "INC-77")
    assert [(entry["action"], entry["why"], entry["after"]) for entry in await rig.audit(letter=letters[0])] == [
        ("assign", "his ward", {"assignee": "bob"}),
        ("link", "same cause", {"ticket": "INC-77"}),
        ("note", "asked the ward", {}),
    ]
    async with rig.engine.connect() as connection:
        assigned = await list_page(connection, VPD, Search(assignee="bob", ticket="INC-77"), NOON)
    assert [entry.id for entry in assigned] == letters[:2]
    with pytest.raises(DeadLetterError, match="dead letter not found in trust"):
        await operator.assign(VPD, Selection(search=Search(code="R999")), "bob", "none")


async def test_audit_rows_can_be_neither_changed_nor_deleted(rig: DeadLetterRig) -> None:
    [letter] = await rig.create_letters("A!")
    await rig.first_replica.operator().edit(VPD, letter, {"last_name": "B"}, "typing error")
    for table, refusal in (
        ("settings.audit", "append-only"),
        ("console.edits", "what was written down is not changed"),
    ):
        for statement in (f"UPDATE {table} SET who = 'nobody'", f"DELETE FROM {table}"):
            with pytest.raises(DBAPIError, match=refusal):
                await _execute(rig, statement)
        with pytest.raises(DBAPIError, match="permission denied"):
            await _execute(rig, f"TRUNCATE {table}")


async def _execute(rig: DeadLetterRig, statement: str) -> None:
    async with rig.engine.begin() as connection:
        await connection.execute(text(statement))


# --- late, duplicate and out-of-order messages ---


async def test_open_letter_is_resolved_when_its_line_is_applied(rig: DeadLetterRig) -> None:
    [letter] = await rig.create_letters("A!")
    await rig.broker.publish([outcome_message(FILE, [LineFate(2, Fate.APPLIED, 2)])])
    await rig.deliver()
    assert await state_and_outcome(rig, letter) == ("resolved", "applied")


async def test_stale_parked_outcome_does_not_resolve_a_replayed_letter(rig: DeadLetterRig) -> None:
    [letter] = await rig.create_letters("A!")
    await rig.broker.publish([outcome_message(FILE, [LineFate(2, Fate.DEAD_LETTERED, 2)])])
    await rig.deliver()
    await rig.first_replica.operator().replay(VPD, letter, "try")
    rig.broker.take(QUEUE)
    await rig.broker.publish([outcome_message(FILE, [LineFate(2, Fate.PARKED_PERSON_UNKNOWN, 1)])])
    await rig.deliver()
    assert await state_and_outcome(rig, letter) == ("replayed", "")
    await rig.broker.publish([outcome_message(FILE, [LineFate(2, Fate.PARKED_PERSON_UNKNOWN, 3)])])
    await rig.deliver()
    assert await state_and_outcome(rig, letter) == ("resolved", "parked")


async def test_letter_parked_after_a_replay_reopens_if_it_then_fails(rig: DeadLetterRig) -> None:
    [letter] = await rig.create_letters("A!")
    await rig.first_replica.operator().replay(VPD, letter, "try")
    [sent] = rig.broker.take(QUEUE)
    await rig.broker.publish([outcome_message(FILE, [LineFate(2, Fate.PARKED_PERSON_UNKNOWN, 3)])])
    await rig.deliver()
    await rig.owner.handle([sent])
    await rig.deliver()
    assert await state_and_outcome(rig, letter) == ("open", "")


async def test_redelivered_letter_counts_as_one_failure(rig: DeadLetterRig) -> None:
    [letter] = await rig.create_letters("A!")
    first = [message for message in rig.broker.published if message.routing_key == f"{QUEUE}.dead"]
    await rig.first_replica.operator().replay(VPD, letter, "try")
    await rig.broker.publish(first * 3)
    rig.broker.take(QUEUE)
    await rig.deliver()
    row = await rig.row(letter)
    assert (row.state, row.failures) == ("replayed", 1)


@pytest.mark.parametrize("moment", ["before", "after"])
async def test_replay_is_atomic_when_the_process_crashes(rig: DeadLetterRig, moment: str) -> None:
    [letter] = await rig.create_letters("A!")
    rig.first_replica.set_crash_point(moment)
    with pytest.raises(KilledError):
        await rig.first_replica.operator().replay(VPD, letter, "mended")
    assert rig.broker.sent_records() == []
    swept = await rig.first_replica.work.outbox.sweep(age=0)
    assert (swept, (await rig.row(letter)).state, len(rig.broker.sent_records())) == (
        (0, "open", 0) if moment == "before" else (1, "replayed", 1)
    )


async def test_actions_recorded_together_keep_their_order_in_the_audit(rig: DeadLetterRig) -> None:
    notes = [(f"L{number}", DeadLetterAction("sam", "note", "seen")) for number in (3, 1, 2)]
    async with rig.first_replica.work.engine.begin() as connection:
        await history.record_actions(connection, VPD, NOON, notes)
        entries = await list_actions(connection, VPD)
    assert [entry.letter for entry in entries] == ["L3", "L1", "L2"]
