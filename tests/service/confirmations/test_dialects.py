"""Answers match by reference, position or content, wherever ESR names the file, in any order of arrival."""

import random
from datetime import datetime
from functools import partial

import pytest

from services.confirmations import stats, store
from shared import events
from shared.accounting import Fate
from tests.service.confirmations.rig import VPD, answer_file, completion_sent, running_rigs

EARLY, LATE = "Z.DAT", "A.DAT"
LOADED, FAILED = {"load_status": "SUCCESS"}, {"load_status": "FAIL", "message_code": "X200"}
CONTENT = {"person_id": "1", "competence_id": "100"}
IDENTITIES = {
    "reference": {"echoed_reference": "R{}"},
    "position": {"record_position": "{}"},
    "ids": {"person_id": "{}", "competence_id": "100"},
    "names": {"employee_number": "E{}", "competence_name": "NHS CSTF FIRE"},
}
BY_NAME, BY_NUMBER = {"confirmed_file": EARLY}, {"confirmed_number": "1"}
FILES = {
    "summary by name": (BY_NAME, {}),
    "summary by number": (BY_NUMBER, {}),
    "trailer": (BY_NAME, {}),
    "line by name": ({}, BY_NAME),
    "line by number": ({}, BY_NUMBER),
    "both": (BY_NAME, BY_NUMBER),
    "nowhere": ({}, {}),
}


@pytest.fixture
def start(module_database, passwords):
    return partial(running_rigs, module_database, passwords)


def sent(number: int, **overrides):
    content = {"person_id": str(number), "employee_number": f"E{number}", "competence_name": "NHS|CSTF|Fire|"}
    return completion_sent(f"R{number}", number, **({"file": EARLY, "file_number": 1} | content | overrides))


async def read_outcomes(rig) -> list[str]:
    await rig.run_monitor()
    await rig.assert_counts_add_up()
    rows = await rig.rows("SELECT state, code, esr_record_id FROM confirmations.items ORDER BY file_number, position")
    return [" ".join(filter(None, row)) for row in rows] + [code for _, code in await rig.anomalies()]


@pytest.mark.sweep(3)  # each part has every identity and every place
@pytest.mark.parametrize(
    ("identity", "place"),
    [(key, place) for key in IDENTITIES for place in FILES if (key, place) != ("position", "nowhere")],
)
async def test_several_lines_make_one_answer_however_they_name_the_item(start, monkeypatch, identity, place) -> None:
    monkeypatch.setattr("services.confirmations.matching.search.BATCH_SIZE", 3)
    on_summary, on_line = FILES[place]
    one, two = ({name: value.format(n) for name, value in IDENTITIES[identity].items()} | on_line for n in (1, 2))
    lines = [
        one | LOADED | {"esr_record_id": "11"},
        one | {"load_status": "WARNING", "message_code": "X200"},
        two | LOADED,
        two | FAILED | {"message_code": "B204"},
        two | FAILED,
    ]
    if on_summary:
        summary = on_summary | {"file_status": "PARTIAL", "records_failed": "1"}
        lines.insert(len(lines) if place == "trailer" else 0, summary)
    *records, completed = answer_file(1, *lines, first_line=1)
    rng = random.Random(identity + place)
    messages = [*rng.sample(records, len(records)), completed, rng.choice(records)]
    for item in (sent(1), sent(2)):
        messages.insert(rng.choice([0, 3, len(messages)]), item)
    async with start(has_summary=bool(on_summary)) as (rig,):
        await rig.deliver(*messages)
        assert await read_outcomes(rig) == ["confirmed X200 11", "rejected B204"]
        assert {await rig.line_outcome(record.line) for record in records} == {Fate.APPLIED}


async def test_completion_correction_and_withdrawal_are_told_apart_even_if_the_clock_stands_still(start) -> None:
    now = "2026-03-03T18:01+00:00"
    async with start(has_summary=False) as (rig,):
        for number, change in enumerate(["new", "correction", "withdrawal"], start=1):
            file = {"file": f"{9 - number}.DAT", "file_number": number, "sent_at": now}
            await rig.deliver(sent(min(number, 2), person_id="1", key="K", change=change, **file))
            assert await read_outcomes(rig) == ["confirmed"] * (number - 1) + ["open"]
            await rig.deliver(*answer_file(number, CONTENT | LOADED))
        assert [(event.file_number, event.revision) for event in rig.published] == [(1, 1), (2, 1), (3, 1)]


async def test_stray_answer_does_not_confirm_what_is_sent_later(start) -> None:
    async with start(has_summary=False) as (rig,):
        await rig.deliver(*answer_file(1, CONTENT | LOADED), sent(1, sent_at="2026-03-04T18:00+00:00"))
        assert await read_outcomes(rig) == ["open", "C114"]


@pytest.mark.parametrize("is_late", [False, True])
@pytest.mark.parametrize(
    ("people", "expected"),
    [
        ("1134", ["rejected X200", "confirmed", "confirmed", "confirmed"]),
        ("1143", ["open", "open", "confirmed", "confirmed", "C113", "C113"]),
        ("134", ["open", "open", "confirmed", "confirmed", "C113"]),
    ],
)
async def test_like_items_need_an_answer_each_in_a_file_that_keeps_the_order(start, people, expected, is_late) -> None:
    lines = [CONTENT | BY_NAME | {"person_id": key} | (LOADED if n else FAILED) for n, key in enumerate(people)]
    messages = [sent(2, person_id="1"), sent(3), sent(4), *answer_file(1, *lines)]
    messages.insert(len(messages) if is_late else 0, sent(1))
    async with start(has_summary=False) as (rig,):
        await rig.deliver(*messages)
        assert await read_outcomes(rig) == expected


@pytest.mark.parametrize(
    ("line", "listed", "expected"),
    [
        ({}, "1", ["rejected X200", "confirmed"]),
        ({}, "2", ["rejected X200", "open", "C107"]),
        ({}, "", ["rejected X200", "open"]),
        ({"load_status": "F"}, "1", ["open", "open", "C107", "C109"]),
        ({"record_position": "3"}, "1", ["open", "open", "C114"]),
        ({"echoed_reference": "R9"}, "1", ["open", "open", "C102"]),
        ({"employee_number": "E2"}, "1", ["open", "open", "C111"]),
        ({"competence_id": "200"}, "1", ["open", "open", "C112"]),
        ({"date_from": "2026-03-02"}, "1", ["open", "open", "C112"]),
    ],
)
async def test_silence_confirms_only_if_every_listed_line_is_stored_and_matched(start, line, listed, expected) -> None:
    summary = BY_NAME | {"file_status": "PARTIAL", "records_listed": listed}
    async with start(detail="exceptions_only") as (rig,):
        await rig.deliver(sent(2), *answer_file(1, summary, FAILED | {"record_position": "1"} | line), sent(1))
        assert await read_outcomes(rig) == expected


@pytest.mark.parametrize("line", [{}, {"record_position": "1"}, {"echoed_reference": "R1"}, {"employee_number": "E1"}])
async def test_line_about_an_erased_person_holds_nothing_up_and_keeps_no_details(start, line) -> None:
    summary = BY_NAME | {"file_status": "PARTIAL", "records_failed": "1"}
    async with start(detail="exceptions_only") as (rig,):
        await rig.deliver(sent(1), sent(2))
        await rig.erase("1")
        await rig.deliver(*answer_file(1, summary, FAILED | {"competence_id": "100", "message_text": "Ada"} | line))
        await rig.run_monitor()
        assert (await rig.items(), await rig.anomalies()) == ({(EARLY, 2): ("confirmed", "")}, [])
        assert await rig.rows("SELECT employee_number, message_text FROM confirmations.answers") == [("", "")]


@pytest.mark.parametrize("has_summary", [False, True])
async def test_unknown_file_number_is_reported_once_until_the_file_is_known(start, has_summary) -> None:
    summaries = [BY_NUMBER | {"file_status": "SUCCESS"}] * has_summary
    async with start(has_summary=has_summary) as (rig,):
        await rig.deliver(*answer_file(1, *summaries, BY_NUMBER | LOADED | {"record_position": "1"}))
        assert await read_outcomes(rig) == ["C101"]
        await rig.deliver(sent(1))
        rig.clock.set(datetime.fromisoformat("2026-04-01T12:00"))
        assert await read_outcomes(rig) == ["confirmed"]
        assert not any(isinstance(event, events.ConfirmationOverdue) for event in rig.published)


async def test_unknown_status_words_are_dead_letters(start) -> None:
    async with start() as (rig,):
        await rig.deliver(sent(1), *answer_file(1, BY_NAME | {"file_status": "F"}, CONTENT | {"load_status": "S"}))
        assert ([letter.code for letter in rig.dead_letters], await read_outcomes(rig)) == (["R104"] * 2, ["open"])


async def test_files_are_ordered_by_number_and_not_by_name(start) -> None:
    async with start() as (rig,):
        await rig.deliver(sent(1), sent(1, file=LATE, file_number=2, change="resend"))
        async with rig.reader.trust(VPD) as connection:
            assert (await stats.summarise_open(connection, VPD))["open"] == 1
            first = await store.list_sent_files(connection, VPD, limit=1)
            rest = await store.list_sent_files(connection, VPD, first.next)
        assert [entry.file for entry in first.files + rest.files] == [LATE, EARLY]
