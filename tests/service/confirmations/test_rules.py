"""The rules that match ESR's confirmations to sent items: their events, line outcomes and anomalies."""

from collections.abc import AsyncIterator, Mapping
from typing import Any

import pytest
from msgspec import structs

from shared import events
from shared.accounting import Fate
from shared.esr.abilities import AnswerDetail
from tests.service.confirmations.rig import (
    FIRST,
    OTHER,
    SECOND,
    SENT,
    ConfirmationsRig,
    cmc,
    completion_sent,
    confirmation_line,
    file_completed,
    file_header,
    rejection_line,
    running_rigs,
)

FIRST_ITEM, SECOND_ITEM = (SENT, 1), (SENT, 2)


@pytest.fixture
async def rig(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConfirmationsRig]:
    async with running_rigs(module_database, passwords) as (new_rig,):
        yield new_rig


def result_events(rig: ConfirmationsRig) -> list[events.CompletionAnswer]:
    return [event for event in rig.published if isinstance(event, events.CompletionAnswer)]


def unmatched_events(rig: ConfirmationsRig) -> list[tuple[int, str]]:
    return [(event.line, event.reason) for event in rig.published if isinstance(event, events.ConfirmationUnmatched)]


async def test_matching_confirmation_confirms_its_item_and_keeps_esrs_id(rig: ConfirmationsRig) -> None:
    item = completion_sent(change="correction", replaces="R0", expires_on="2028-03-01")
    await rig.deliver(item, file_header(), confirmation_line(esr_record_id="12000001"))
    (result_event,) = result_events(rig)
    assert isinstance(result_event, events.CompletionConfirmed)
    assert (result_event.sent_file, result_event.position, result_event.reference) == (SENT, 1, "R1")
    assert (result_event.person_id, result_event.key, result_event.change, result_event.revision) == (
        "7",
        "K-R1",
        "correction",
        1,
    )
    assert (result_event.esr_record_id, result_event.cause) == ("12000001", events.Cause("cmc", cmc(FIRST), FIRST))
    assert (result_event.competence_id, result_event.achieved_on, result_event.expires_on) == (
        "100",
        "2026-03-01",
        "2028-03-01",
    )
    assert await rig.items() == {FIRST_ITEM: ("confirmed", "")}
    assert [await rig.line_outcome(line) for line in (2, 3)] == [Fate.APPLIED, Fate.APPLIED]
    assert rig.pop_event_names() == ["CompletionFileAnswered", "CompletionConfirmed"]
    await rig.assert_counts_add_up()


async def test_a_warning_on_success_is_kept_and_confirms(rig: ConfirmationsRig) -> None:
    await rig.deliver(
        completion_sent(),
        file_header(),
        confirmation_line(message_type="WARNING", message_code="B208", esr_record_id="1"),
    )
    (result_event,) = result_events(rig)
    assert isinstance(result_event, events.CompletionConfirmed)
    assert (result_event.code, result_event.warning, result_event.esr_record_id) == ("B208", True, "1")


async def test_a_refusal_carries_esrs_code(rig: ConfirmationsRig) -> None:
    await rig.deliver(
        completion_sent(),
        file_header(status="PARTIAL", records_success="0", records_failed="1"),
        rejection_line(code="B204"),
    )
    (result_event,) = result_events(rig)
    assert isinstance(result_event, events.CompletionRejected)
    assert (result_event.code, result_event.warning) == ("B204", False)
    assert await rig.items() == {FIRST_ITEM: ("rejected", "B204")}
    await rig.assert_counts_add_up()


async def test_confirmation_is_parked_until_its_file_header_arrives(rig: ConfirmationsRig) -> None:
    await rig.deliver(completion_sent(), confirmation_line())
    assert (await rig.line_outcome(3), await rig.items()) == (Fate.PARKED_NOTHING_SENT, {FIRST_ITEM: ("open", "")})
    await rig.deliver(file_header())
    assert (await rig.line_outcome(3), await rig.items()) == (Fate.APPLIED, {FIRST_ITEM: ("confirmed", "")})


async def test_confirmation_is_parked_until_its_sent_item_arrives(rig: ConfirmationsRig) -> None:
    await rig.deliver(file_header(), confirmation_line(), file_completed())
    assert [await rig.line_outcome(line) for line in (2, 3)] == [Fate.PARKED_NOTHING_SENT] * 2
    assert rig.pop_event_names() == []
    await rig.deliver(completion_sent())
    assert [await rig.line_outcome(line) for line in (2, 3)] == [Fate.APPLIED] * 2
    assert sorted(rig.pop_event_names()) == ["CompletionConfirmed", "CompletionFileAnswered"]
    await rig.run_monitor()
    assert unmatched_events(rig) == []


async def test_each_line_is_about_the_file_that_the_summary_above_it_names(rig: ConfirmationsRig) -> None:
    await rig.deliver(completion_sent("R1"), completion_sent("R1", 5, file=OTHER, change="resend"))
    messages = [
        file_header(2),
        confirmation_line(line=3, message_code="X"),
        file_header(4, file=OTHER),
        confirmation_line(line=5, position=5),
    ]
    await rig.deliver(messages[0], messages[3], messages[2], messages[1])
    assert await rig.items() == {FIRST_ITEM: ("confirmed", "X"), (OTHER, 5): ("confirmed", "")}
    assert [(event.sent_file, event.change) for event in result_events(rig)] == [(SENT, "new"), (OTHER, "resend")]
    await rig.run_monitor()
    assert unmatched_events(rig) == []


async def test_resend_and_original_are_confirmed_separately(rig: ConfirmationsRig) -> None:
    await rig.deliver(
        completion_sent(), completion_sent(file=OTHER, change="resend"), file_header(file=OTHER), confirmation_line()
    )
    assert await rig.items() == {FIRST_ITEM: ("open", ""), (OTHER, 1): ("confirmed", "")}


async def test_reference_from_another_file_is_reported_and_matches_nothing(rig: ConfirmationsRig) -> None:
    await rig.deliver(
        completion_sent("R1"),
        completion_sent("R2", file=OTHER),
        file_header(),
        confirmation_line("R2"),
        file_completed(),
    )
    await rig.run_monitor()
    assert (unmatched_events(rig), await rig.line_outcome(3)) == ([(3, "C103")], Fate.PARKED_NOTHING_SENT)
    assert await rig.items() == {FIRST_ITEM: ("open", ""), (OTHER, 1): ("open", "")}


async def test_unknown_reference_is_reported_once(rig: ConfirmationsRig) -> None:
    await rig.deliver(completion_sent(), file_header(), confirmation_line("R9"), file_completed())
    await rig.run_monitor()
    await rig.deliver(confirmation_line("R9"), file_header(), file_completed())
    await rig.run_monitor()
    (result_event,) = [event for event in rig.published if isinstance(event, events.ConfirmationUnmatched)]
    assert (
        result_event.line,
        result_event.reason,
        result_event.reference,
        result_event.sent_file,
        result_event.position,
    ) == (3, "C102", "R9", SENT, 1)
    assert (await rig.line_outcome(3), await rig.anomalies()) == (Fate.PARKED_NOTHING_SENT, [(3, "C102")])


async def test_unknown_file_is_reported_once_for_all_its_lines(rig: ConfirmationsRig) -> None:
    await rig.deliver(
        completion_sent(),
        file_header(file=OTHER),
        confirmation_line("R1"),
        confirmation_line("R2", 4),
        file_completed(),
    )
    await rig.run_monitor()
    assert (unmatched_events(rig), await rig.items()) == ([(2, "C101")], {FIRST_ITEM: ("open", "")})
    assert {await rig.line_outcome(line) for line in (2, 3, 4)} == {Fate.PARKED_NOTHING_SENT}


async def test_anomaly_is_resolved_once_it_matches(rig: ConfirmationsRig) -> None:
    await rig.deliver(completion_sent("R2", 2), file_header(), confirmation_line("R1"), file_completed())
    await rig.run_monitor()
    assert await rig.anomalies() == [(3, "C102")]
    await rig.deliver(completion_sent("R1"))
    assert (await rig.anomalies(), (await rig.items())[FIRST_ITEM]) == ([], ("confirmed", ""))


async def test_no_anomaly_is_reported_before_the_file_is_complete(rig: ConfirmationsRig) -> None:
    await rig.deliver(completion_sent(), file_header(), confirmation_line("R9"), file_header(number=SECOND, file=OTHER))
    await rig.run_monitor()
    assert (unmatched_events(rig), await rig.anomalies()) == ([], [])


async def test_confirmation_above_several_summaries_is_reported(rig: ConfirmationsRig) -> None:
    await rig.deliver(
        completion_sent(),
        confirmation_line(line=2),
        file_header(3),
        confirmation_line(line=4),
        file_header(5),
        file_completed(),
    )
    await rig.run_monitor()
    assert (2, "C108") in unmatched_events(rig)
    assert await rig.items() == {FIRST_ITEM: ("confirmed", "")}


async def test_wrong_position_matches_but_is_reported(rig: ConfirmationsRig) -> None:
    await rig.deliver(completion_sent(), file_header(), confirmation_line(position=7), file_completed())
    await rig.run_monitor()
    assert (unmatched_events(rig), await rig.items(), await rig.line_outcome(3)) == (
        [(3, "C104")],
        {FIRST_ITEM: ("confirmed", "")},
        Fate.APPLIED,
    )


@pytest.mark.parametrize(("change", "kind"), [("new", "TCD"), ("withdrawal", "TCA")])
async def test_wrong_record_type_does_not_match_and_is_reported(rig: ConfirmationsRig, change: str, kind: str) -> None:
    await rig.deliver(
        completion_sent(change=change), file_header(), confirmation_line(confirmed_record_type=kind), file_completed()
    )
    await rig.run_monitor()
    assert (unmatched_events(rig), await rig.items()) == ([(3, "C105")], {FIRST_ITEM: ("open", "")})
    assert await rig.line_outcome(3) is Fate.PARKED_NOTHING_SENT


@pytest.mark.parametrize("detail", ["every_record", "exceptions_only"])
async def test_wrong_person_does_not_match_and_is_reported(
    module_database: str, passwords: Mapping[str, str], detail: AnswerDetail
) -> None:
    async with running_rigs(module_database, passwords, detail=detail) as (rig,):
        await rig.deliver(
            completion_sent(),
            file_header(),
            confirmation_line(person_id="8", message_type="WARNING", message_code="B208"),
            file_completed(),
        )
        await rig.run_monitor()
        assert (result_events(rig), await rig.items()) == ([], {FIRST_ITEM: ("open", "")})
        assert (3, "C111") in unmatched_events(rig)
        assert await rig.line_outcome(3) is Fate.PARKED_NOTHING_SENT
        await rig.deliver(file_header(number=SECOND), confirmation_line(number=SECOND, person_id="7"))
        assert await rig.items() == {FIRST_ITEM: ("confirmed", "")}


@pytest.mark.parametrize("step", [1, -1])
@pytest.mark.parametrize(("status", "state"), [("SUCCESS", "confirmed"), ("FAIL", "rejected")])
async def test_wrong_person_does_not_affect_other_confirmations_in_any_order(
    module_database: str, passwords: Mapping[str, str], status: str, state: str, step: int
) -> None:
    files = [
        (file_header(status=status), file_completed()),
        (file_header(number=SECOND), confirmation_line(number=SECOND, person_id="8"), file_completed(SECOND)),
    ]
    async with running_rigs(module_database, passwords, detail="exceptions_only") as (rig,):
        await rig.deliver(completion_sent(), *(message for file in files[::step] for message in file))
        assert await rig.items() == {FIRST_ITEM: (state, "")}


@pytest.mark.parametrize("step", [1, -1])
async def test_wrong_person_line_between_two_rejections_changes_nothing(module_database, passwords, step):
    files = [
        (file_header(number=1, status="FAIL"), file_completed(1)),
        (file_header(number=2), confirmation_line(number=2, person_id="8"), file_completed(2)),
        (file_header(number=3, status="FAIL"), file_completed(3)),
    ]
    async with running_rigs(module_database, passwords, detail="exceptions_only") as (rig,):
        await rig.deliver(completion_sent(), *(message for file in files[::step] for message in file))
        result = await rig.rows("SELECT state, answer_file FROM confirmations.items")
        assert result == [("rejected", file_header(number=1).file)]


async def test_a_withdrawal_is_confirmed_as_one(rig: ConfirmationsRig) -> None:
    await rig.deliver(
        completion_sent(change="withdrawal"), file_header(), confirmation_line(confirmed_record_type="TCD")
    )
    assert [(type(event).__name__, event.change) for event in result_events(rig)] == [
        ("CompletionConfirmed", "withdrawal")
    ]


async def test_the_same_answer_again_changes_nothing(rig: ConfirmationsRig) -> None:
    await rig.deliver(
        completion_sent(),
        file_header(),
        confirmation_line(),
        file_header(number=SECOND),
        confirmation_line(number=SECOND),
    )
    assert len(result_events(rig)) == 1
    assert (await rig.line_outcome(3), await rig.line_outcome(3, SECOND)) == (Fate.APPLIED, Fate.UNCHANGED)


async def test_same_result_in_a_late_older_file_is_not_published_again(rig: ConfirmationsRig) -> None:
    await rig.deliver(
        completion_sent(),
        file_header(number=SECOND),
        confirmation_line(number=SECOND),
        file_header(),
        confirmation_line(),
    )
    assert [event.revision for event in result_events(rig)] == [1]
    assert await rig.rows("SELECT answer_file, revision FROM confirmations.items") == [(cmc(FIRST), 1)]
    await rig.assert_counts_add_up()


async def test_newest_confirmation_file_wins_in_any_order(rig: ConfirmationsRig) -> None:
    await rig.deliver(
        completion_sent(), file_header(number=SECOND), confirmation_line(number=SECOND), file_header(), rejection_line()
    )
    assert (await rig.items(), len(result_events(rig))) == ({FIRST_ITEM: ("confirmed", "")}, 1)
    assert (await rig.line_outcome(3), await rig.line_outcome(3, SECOND)) == (Fate.SUPERSEDED, Fate.APPLIED)


async def test_rejection_followed_by_success_is_published_without_anomaly(rig: ConfirmationsRig) -> None:
    await rig.deliver(
        completion_sent(),
        file_header(),
        rejection_line(),
        file_header(number=SECOND),
        confirmation_line(number=SECOND),
        file_completed(SECOND),
    )
    await rig.run_monitor()
    assert [(type(event).__name__, event.revision) for event in result_events(rig)] == [
        ("CompletionRejected", 1),
        ("CompletionConfirmed", 2),
    ]
    assert unmatched_events(rig) == []


async def test_failure_after_success_wins_and_is_reported_as_a_contradiction(rig: ConfirmationsRig) -> None:
    partial = file_header(number=SECOND, status="PARTIAL", records_success="0", records_failed="1")
    await rig.deliver(
        completion_sent(),
        file_header(),
        confirmation_line(),
        file_completed(),
        partial,
        rejection_line(number=SECOND),
        file_completed(SECOND),
    )
    await rig.run_monitor()
    assert (await rig.items(), unmatched_events(rig)) == ({FIRST_ITEM: ("rejected", "B201")}, [(3, "C106")])
    await rig.assert_counts_add_up()


@pytest.mark.parametrize("first", [True, False])
async def test_failed_file_rejects_items_without_their_own_confirmation(rig: ConfirmationsRig, first: bool) -> None:
    messages = [completion_sent("R1"), completion_sent("R2", 2)]
    failed = [file_header(number=SECOND, status="FAIL", message_code="F005", records_success="0")]
    await rig.deliver(
        *(messages if first else []), file_header(), confirmation_line("R1"), *failed, *(messages if not first else [])
    )
    assert await rig.items() == {FIRST_ITEM: ("confirmed", ""), SECOND_ITEM: ("rejected", "F005")}
    file_events = [event for event in rig.published if isinstance(event, events.CompletionFileAnswered)]
    assert {(event.sent_file, event.status, event.code) for event in file_events} == {
        (SENT, "SUCCESS", ""),
        (SENT, "FAIL", "F005"),
    }
    await rig.deliver(file_completed(SECOND, 1))
    await rig.run_monitor()
    assert unmatched_events(rig) == [(2, "C110")]
    await rig.assert_counts_add_up()


async def test_large_failed_file_is_fully_rejected_in_batches(rig: ConfirmationsRig, monkeypatch: Any) -> None:
    monkeypatch.setattr("services.confirmations.matching.matcher.IMPLIED_BATCH_SIZE", 3)
    await rig.deliver_batch([completion_sent(f"R{number}", number) for number in range(1, 11)])
    await rig.deliver(file_header(status="FAIL", message_code="F010"))
    assert set((await rig.items()).values()) == {("rejected", "F010")}
    assert len(result_events(rig)) == 10
    await rig.assert_counts_add_up()


async def test_confirmations_behind_a_missing_line_are_all_matched_in_batches(
    rig: ConfirmationsRig, monkeypatch: Any
) -> None:
    monkeypatch.setattr("services.confirmations.matching.attribution.MAX_LINES_PER_TRANSACTION", 3)
    await rig.deliver_batch([completion_sent(f"R{number}", number) for number in range(1, 11)])
    await rig.deliver(file_header(records_success="10"))
    await rig.deliver_batch([confirmation_line(f"R{number}", 3 + number, position=number) for number in range(1, 11)])
    assert set((await rig.items()).values()) == {("open", "")}
    await rig.deliver(file_completed())
    assert set((await rig.items()).values()) == {("confirmed", "")}
    assert {await rig.line_outcome(line) for line in range(4, 14)} == {Fate.APPLIED}
    await rig.run_monitor()
    assert unmatched_events(rig) == []


async def test_duplicate_status_is_ignored_and_the_first_result_stays(rig: ConfirmationsRig) -> None:
    await rig.deliver(completion_sent("R1"), completion_sent("R2", 2), file_header(), confirmation_line("R1"))
    await rig.deliver(
        file_header(number=SECOND, status="DUPLICATE", message_code="F007"), rejection_line("R1", number=SECOND)
    )
    assert await rig.items() == {FIRST_ITEM: ("confirmed", ""), SECOND_ITEM: ("open", "")}
    assert [await rig.line_outcome(line, SECOND) for line in (2, 3)] == [Fate.UNCHANGED, Fate.UNCHANGED]
    await rig.deliver(file_completed(SECOND))
    await rig.run_monitor()
    assert unmatched_events(rig) == []


async def test_items_that_a_partial_answer_leaves_out_stay_open(rig: ConfirmationsRig) -> None:
    partial = file_header(status="PARTIAL", records_success="0", records_failed="1")
    await rig.deliver(completion_sent("R1"), completion_sent("R2", 2), partial, rejection_line("R1"), file_completed())
    await rig.run_monitor()
    assert (await rig.items(), unmatched_events(rig)) == (
        {FIRST_ITEM: ("rejected", "B201"), SECOND_ITEM: ("open", "")},
        [],
    )


@pytest.mark.parametrize(
    "counts",
    [{"records_success": "2"}, {"records_failed": "1"}, {"records_warning": "1"}],
    ids=["loaded", "refused", "warned of"],
)
async def test_header_counts_that_differ_from_the_records_are_reported(
    rig: ConfirmationsRig, counts: dict[str, str]
) -> None:
    await rig.deliver(completion_sent(), file_header(**counts), confirmation_line(), file_completed())  # type: ignore[arg-type]
    await rig.run_monitor()
    assert (unmatched_events(rig), await rig.items()) == ([(2, "C107")], {FIRST_ITEM: ("confirmed", "")})


async def test_unreadable_record_is_dead_lettered_alone(rig: ConfirmationsRig) -> None:
    bad = structs.replace(confirmation_line("R1", 3), body=b"[]")
    await rig.deliver_batch([completion_sent(), file_header(), confirmation_line("R1", 4), bad])
    assert (await rig.line_outcome(3), await rig.line_outcome(4)) == (Fate.DEAD_LETTERED, Fate.PARKED_NOTHING_SENT)
    assert [letter.code for letter in rig.dead_letters] == ["R901"]
    await rig.deliver(file_completed())
    assert (await rig.items(), await rig.line_outcome(4)) == ({FIRST_ITEM: ("confirmed", "")}, Fate.APPLIED)


# --- profiles with less confirmation detail ---


async def run_with_detail(
    detail: AnswerDetail, database: str, passwords: Mapping[str, str], *messages: Any
) -> tuple[Any, Any]:
    async with running_rigs(database, passwords, detail=detail) as (rig,):
        await rig.deliver(completion_sent("R1"), completion_sent("R2", 2), *messages)
        await rig.run_monitor()
        await rig.assert_counts_add_up()
        return await rig.items(), unmatched_events(rig)


async def test_exceptions_only_confirms_unlisted_items_when_the_file_completes(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    partial = file_header(status="PARTIAL", records_success="1", records_failed="1")
    messages: list[Any] = [partial, rejection_line("R2", position=2)]
    open_still = {FIRST_ITEM: ("open", ""), SECOND_ITEM: ("rejected", "B201")}
    assert await run_with_detail("exceptions_only", module_database, passwords, *messages) == (open_still, [])
    settled = {FIRST_ITEM: ("confirmed", ""), SECOND_ITEM: ("rejected", "B201")}
    for order in (
        [*messages, file_completed()],
        [file_completed(), *messages],
        [messages[1], messages[0], file_completed()],
    ):
        assert await run_with_detail("exceptions_only", module_database, passwords, *order) == (settled, [])


async def test_with_exceptions_only_a_refusal_that_is_missing_leaves_the_rest_open(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    partial = file_header(status="PARTIAL", records_success="0", records_failed="2")
    result = await run_with_detail(
        "exceptions_only", module_database, passwords, partial, rejection_line("R2", position=2), file_completed()
    )
    assert result == ({FIRST_ITEM: ("open", ""), SECOND_ITEM: ("rejected", "B201")}, [(2, "C107")])


async def test_with_file_only_success_confirms_the_file_by_itself(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    result = await run_with_detail("file_only", module_database, passwords, file_header(records_success="2"))
    assert result == ({FIRST_ITEM: ("confirmed", ""), SECOND_ITEM: ("confirmed", "")}, [])


async def test_file_only_partial_leaves_the_items_open_and_is_reported(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    partial = file_header(status="PARTIAL", records_success="1", records_failed="1")
    result = await run_with_detail("file_only", module_database, passwords, partial, file_completed())
    assert result == ({FIRST_ITEM: ("open", ""), SECOND_ITEM: ("open", "")}, [(2, "C109")])
