"""Reproduces incidents that a comparable system suffered, to show that this bridge survives them.

The exchange between ESR and England's doctors-in-training system publishes its outages. The numbers are those of:

1, 2, 4, 14, 15. Dead letters piled up behind a slow or unavailable neighbour, and were moved by hand
   (``tests/service/console/dead_letters/test_incidents.py``).
3, 11. The broker ran short of memory, once through a queue that nobody emptied (the messaging tests).
5, 6. A backslash and an over-long field lost a batch, and the file was edited by hand.
7. More than 500 records in one call restarted a service (``test_incidents_of_load.py``).
8. Nine full files came where three a week were agreed.
9. The programs disagreed with the specification about the length of a number.
10. A night's records were not exported.
13. Three days of silence were followed by several days' files at once (also ``test_incidents_of_load.py``).
"""

import io
from collections.abc import AsyncIterator, Sequence
from contextlib import AbstractAsyncContextManager
from datetime import date, datetime, timedelta
from pathlib import Path
from typing import Any, BinaryIO

import pytest

from services.console import store as console
from services.console.dead_letters.actions import DeadLetterCommands
from services.console.dead_letters.history import list_actions
from services.ingest.splitting import splitter
from shared.accounting import Fate
from shared.errors import ConfigurationError, FileRefusedError
from shared.esr.writer import write_records
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from tests.e2e import feed, story
from tests.e2e.trusts import (
    DAY,
    STAFF,
    Trust,
    file_status,
    open_lms,
    open_trust,
    perform_file_action,
    put,
)

APOSTROPHES = {0x2018: "'", 0x2019: "'"}


async def test_incident_5_any_byte_in_a_field_fails_at_most_one_record(staffed: Trust) -> None:
    """A backslash and an over-long field lost a whole batch of 85."""
    file_day = DAY + timedelta(days=1)
    byte_values = [byte for byte in range(256) if byte != ord("~")]  # the delimiter would start another column
    marks = {byte: f"<{byte:03d}>" for byte in byte_values}
    records = [record for byte in byte_values for record in _employee(5000 + byte, f"A{marks[byte]}B")]
    records += _employee(6000, "y" * 150)
    content = feed.feed(staffed.vpd, file_day, 2, records).replace(b"y" * 150, b"y" * 151)
    for byte, mark in marks.items():
        content = content.replace(mark.encode(), bytes([byte]))
    name = feed.name(staffed.vpd, file_day, 2)
    staffed.put(name, content)
    report = await staffed.run_night()

    assert file_status(report, name) == ("complete", "")
    (file,) = [entry for entry in report["files"] if entry["name"] == name]
    assert (file["accounted"]["applied"], file["accounted"]["dead_lettered"]) == (len(records) - 39, 39)
    # too long; 33 control characters, and five bytes undefined in Windows-1252
    assert report["dead_letters"] == {"R102": 1, "R106": 38}
    lms = open_lms(staffed.folder, staffed.vpd)
    names = {account["idnumber"]: account["lastname"] for account in lms.accounts()}
    accepted = [byte for byte in byte_values if byte >= 0x20 and byte not in b"\x7f\x81\x8d\x8f\x90\x9d"]
    assert {byte: names[f"{staffed.vpd}-{5000 + byte}"] for byte in accepted} == {
        byte: f"A{bytes([byte]).decode('windows-1252').translate(APOSTROPHES)}B" for byte in accepted
    }


def _employee(person_id: int, last_name: str) -> list[tuple[str, dict[str, str]]]:
    return [feed.person(person_id, last_name=last_name), feed.assignment(person_id)]


async def test_incident_6_a_record_is_corrected_and_replayed_and_the_change_is_kept(staffed: Trust) -> None:
    """Another backslash, which had to be fixed by editing the file by hand and running it again."""
    file_day = DAY + timedelta(days=1)
    content = feed.feed(staffed.vpd, file_day, 2, [feed.person(1001, last_name="O!Sample"), feed.person(1002)])
    staffed.put(feed.name(staffed.vpd, file_day, 2), content.replace(b"O!Sample", b"O\0Sample"))
    report = await staffed.run_night()
    (letter,) = report["dead_letter_list"]
    assert (letter["code"], letter["line"]) == ("R106", 2)

    work = staffed.bridge.components["console"].work
    operator = DeadLetterCommands(work, "a.nother")
    await operator.edit(staffed.vpd, letter["id"], {"last_name": "O'Sample"}, "a control character in the name")
    await operator.replay(staffed.vpd, letter["id"], "mended")
    report = await staffed.run_night()

    assert report["dead_letters"] == {}
    assert (await staffed.outcomes(feed.name(staffed.vpd, file_day, 2)))[2] is Fate.APPLIED
    async with work.engine.connect() as connection:
        row = await console.find_letter(connection, staffed.vpd, letter["id"])
        actions = await list_actions(connection, staffed.vpd)
    assert row is not None
    assert b"\xef\xbf\xbd" in bytes(row.message)  # the original record, with its invalid character replaced
    assert b"O'Sample" in bytes(row.edited)
    assert [(action.action, action.who, action.columns) for action in actions] == [
        ("edit", "a.nother", ["last_name"]),
        ("replay", "a.nother", []),
    ]


async def test_incident_8_surplus_full_files_are_held_and_reported(staffed: Trust) -> None:
    """Nine full files came where three a week were agreed, and the database fell over three times."""
    names = [put(staffed, DAY, seq, STAFF, full=True) for seq in range(2, 10)]
    report = await staffed.run_night()

    assert [file_status(report, name) for name in names] == [("complete", "")] * 2 + [("held", "F017")] * 6
    assert report["events"]["ingest.FullFilesSurplus"] == 6
    changes = put(staffed, DAY + timedelta(days=1), 10, [2001])
    report = await staffed.run_night()
    assert file_status(report, changes) == ("complete", "")  # the day's changes do not wait for the surplus


async def test_incident_8_releasing_the_newest_surplus_file_obsoletes_the_rest(staffed: Trust) -> None:
    names = [put(staffed, DAY, seq, STAFF, full=True) for seq in range(2, 10)]
    await staffed.run_night()
    await perform_file_action(staffed, "release", names[-1], "ESR made it after a mend")
    report = await staffed.run_night()

    assert [file_status(report, name) for name in names[2:]] == [("refused", "F015")] * 5 + [("complete", "")]


async def test_incident_9_vpd_not_matching_the_profile_is_refused_at_start_up(
    folder: Path,
) -> None:
    """The specification said three digits, the programs disagreed, and the trust noticed first."""
    with pytest.raises(ConfigurationError, match=r"trust 1234: VPD '1234' does not match profile esr-cstf"):
        async with open_trust(folder, "1234"):
            pass


async def test_incident_9_invalid_outgoing_file_is_not_sent(staffed: Trust, monkeypatch: pytest.MonkeyPatch) -> None:
    before = len(staffed.sent("CTC"))

    def miscounting_writer(target: BinaryIO, *parts: Any, **more: Any) -> int:
        """A writer with a mistake in it: its trailer counts one record too few."""
        whole = io.BytesIO()
        written = write_records(whole, *parts, **more)
        target.write(whole.getvalue().replace(b"TRL~1", b"TRL~0"))
        return written

    with monkeypatch.context() as patch:
        patch.setattr("services.ingest.to_esr.confirmation_writer.write_records", miscounting_writer)
        put(staffed, DAY + timedelta(days=1), 2, [2001])
        with pytest.raises(FileRefusedError, match="F005"):
            await staffed.run_night()
    assert len(staffed.sent("CTC")) == before

    await staffed.run_night()  # once the bug is fixed the file is sent, and no number is skipped
    assert [sent[0][1][-12:-4] for sent in staffed.sent("CTC")] == ["00000001", "00000002"]


@pytest.fixture
async def learning(copy_loaded_trust, tmp_path: Path) -> AsyncIterator[Trust]:
    """A trust with an 18:00 cut-off and two of today's LMS completions waiting for it."""
    copy_loaded_trust(_load_completions, tmp_path)
    async with _open_before_cut_off(tmp_path) as trust:
        yield trust


async def _load_completions(folder: Path) -> None:
    async with _open_before_cut_off(folder) as trust:
        for name, content in story.files(trust.vpd)[:3]:
            trust.put(name, content)
        await trust.bridge.until_idle(at_once=False)
        assert trust.sent("CMP") == []


def _open_before_cut_off(folder: Path) -> AbstractAsyncContextManager[Trust]:
    cut_off = {"cut_off": "18:00", "resend_after_days": 0}
    return open_trust(folder, "100", now="2026-03-03T16:00", completions=cut_off)


def _set_clock(trust: Trust, timestamp: str) -> None:
    trust.clock.set(datetime.fromisoformat(timestamp))


def _references(trust: Trust) -> list[list[str]]:
    """Return the references in each completion file."""
    return [[line[1] for line in file if line[0] == "TCA"] for file in trust.sent("CMP")]


def _both_references(trust: Trust) -> list[str]:
    return [f"L{trust.vpd}-000000000{number}" for number in (1, 2)]


async def test_incident_10_missed_export_runs_once_when_the_service_is_back(
    learning: Trust,
) -> None:
    """Records were not exported one night, and commands were put on a queue by hand."""
    _set_clock(learning, "2026-03-04T07:00")  # nothing ran over the cut-off
    await learning.bridge.until_idle(at_once=False)
    assert _references(learning) == [_both_references(learning)]

    for time in ("08:00", "12:00", "18:00", "19:00"):
        _set_clock(learning, f"2026-03-04T{time}")
        await learning.bridge.until_idle(at_once=False)
    assert _references(learning) == [_both_references(learning)]
    scheduler = learning.bridge.components["outbound"].nights
    assert scheduler is not None
    async with learning.bridge.readers["outbound"].trust(learning.vpd) as connection:
        overview = await scheduler.history.get_overview(connection, learning.vpd, date(2026, 3, 3))
    (missed,) = [step for step in overview.steps if step.step == "completion-file"]
    assert (missed.state, missed.late, missed.result["completions"]) == ("done", True, 2)


async def test_incident_10_any_step_can_be_rerun_without_exporting_twice(
    learning: Trust,
) -> None:
    _set_clock(learning, "2026-03-04T07:00")
    scheduler = learning.bridge.components["outbound"].nights
    assert scheduler is not None
    night = date(2026, 3, 3)
    runs = [
        await scheduler.run_manually(learning.vpd, "completion-file", night, "a.nother", "missed") for _ in range(3)
    ]
    await learning.bridge.until_idle(at_once=False)

    assert [run.result["completions"] for run in runs] == [2, 0, 0]
    assert _references(learning) == [_both_references(learning)]
    (export,) = [step for step in runs[-1].steps if step.step == "completion-file"]
    assert [request.who for request in export.asked] == ["a.nother"] * 3
    for name, component in learning.bridge.components.items():
        for step in component.nights.steps(learning.vpd) if component.nights else ():
            rerun = await component.nights.run_manually(learning.vpd, step, night, "a.nother", "an exercise")  # type: ignore[union-attr]
            assert (name, step, rerun.code) == (name, step, "")
    await learning.bridge.until_idle(at_once=False)
    assert _references(learning) == [_both_references(learning)]


async def test_incident_13_completion_file_is_sent_on_time_during_a_backlog(
    learning: Trust, monkeypatch: pytest.MonkeyPatch
) -> None:
    """No notifications were produced on the night of the backlog."""
    for day in (3, 4, 5, 6):
        _set_clock(learning, f"2026-03-0{day}T18:00")
        await learning.bridge.until_idle(at_once=False)
    assert len(learning.sent("CMP")) == 1
    monkeypatch.setattr(splitter, "MAX_IN_FLIGHT", 100)
    _set_clock(learning, "2026-03-07T17:30")
    rows = ["reference,user_idnumber,certification_idnumber,completed_at,expires_on,course_idnumber,method"]
    rows.append(f"C0000000006,{learning.vpd}-9000001,BLS,2026-03-07T12:00:00+00:00,2027-03-07,BLS-F2F,Course")
    learning.put(f"completions_{learning.vpd}_20260307_00000002.csv", "\r\n".join([*rows, ""]).encode())
    await learning.bridge.until_idle(at_once=False)

    names = [put(learning, date(2026, 3, day), day - 1, range(2001, 2301)) for day in (4, 5, 6, 7)]
    broker: MemoryBroker = learning.bridge.broker
    publish = broker.publish
    published: list[str] = []

    async def publish_and_let_time_pass(messages: Sequence[Message]) -> None:
        await publish(messages)
        for message in messages:
            if message.type == "ingest.FileCompleted":
                published.append(message.file)
                if len(published) == 1:  # the cut-off arrives in the middle of the backlog
                    _set_clock(learning, "2026-03-07T18:00")
            elif message.type == "outbound.CompletionSent":
                published.append(message.type)

    broker.publish = publish_and_let_time_pass  # type: ignore[method-assign]
    await learning.bridge.until_idle(at_once=False)

    assert [entry for entry in published if entry in names] == names
    assert published.index("outbound.CompletionSent") < published.index(names[-1])
    assert _references(learning)[1:] == [[f"L{learning.vpd}-0000000003"]]
