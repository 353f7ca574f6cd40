"""The life cycle of files: confirmed, repeated, held, released, discarded, requested, monitored and purged."""

import os
from collections.abc import Iterator
from datetime import date, datetime, timedelta
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock

import pytest

from esrbridge.folder import archive_of
from services.ingest.arrival.archive import Archive
from services.ingest.checking import roster
from services.ingest.to_esr import confirmation_writer as answers_module
from services.ingest.to_esr import full_file_requests, store
from services.ingest.to_esr.full_file_requests import FileActionError, FullFileRequester
from shared.errors import TransientError
from shared.esr.profile import load_profile
from tests.e2e import feed, story
from tests.e2e.trusts import DAY, STAFF, Trust, advance_clock, file_status, open_trust, perform_file_action, put

# --- a confirmation for every file -------------------------------------------------------------------------------


async def test_confirmation_waits_for_a_queued_file_of_people(folder: Path, vpds: Iterator[str]) -> None:
    people = "{role: changes, counter: people, name: 'P{date}{seq}.DAT', header: none, trailer: none, records: [PRA]}"
    (folder / "split.yaml").write_text(f"extends: esr-cstf\nkinds: {{PPL: {people}}}")
    async with open_trust(folder, next(vpds), profile="split.yaml") as trust:
        for name in (story.FULL, story.FIRST_CHANGES):
            trust.put(name, story.sample(trust.vpd, name))
        orla = story.last_changes(trust.vpd).splitlines()[1]
        trust.put("P2026030300000009.DAT", orla)
        await trust.run_night()

    statuses = {summary[1]: summary[2] for _, summary, *_ in trust.sent("CTC")}
    assert statuses[story.FIRST_CHANGES.format(vpd=trust.vpd)] == "SUCCESS"


async def test_confirmation_of_the_sample_changes_file_matches_the_published_one(trust: Trust) -> None:
    trust.put(story.FIRST_CHANGES, story.sample(trust.vpd, story.FIRST_CHANGES))
    await trust.run_night()

    _, confirmation = trust.sent("CTC")
    name = f"CS_{trust.vpd}_CST_CTC_20260303_00000002.DAT"
    first = "20260303 183000"
    assert confirmation == [
        ["HDR", name, first, trust.vpd, first, first, "01"],
        ["CFH", story.FIRST_CHANGES.format(vpd=trust.vpd), "PARTIAL", "9", "8", "0", "1", "WARNING", "F000",
         "1 of 9 records was not loaded"],
        ["CFD", "8", "CMA", "12000032", "FAIL", "ERROR", "B201", "Person is not known to the receiver", "9000099",
         "", ""],
        ["TRL", "2"],
    ]  # fmt: skip


async def test_fully_loaded_file_is_confirmed_in_one_line(staffed: Trust) -> None:
    name = feed.name(staffed.vpd, DAY, 1, full=True)

    ((_, summary, trailer),) = staffed.sent("CTC")
    assert (summary, trailer) == (["CFH", name, "SUCCESS", "200", "200", "0", "0", "", "", ""], ["TRL", "1"])


async def test_invalid_and_dead_lettered_records_are_confirmed_as_failures(
    staffed: Trust,
) -> None:
    records = [
        feed.person(2001, last_name="x" * 150),
        feed.person(2002),
        feed.person(2003, system_person_type="NEW"),
    ]
    content = feed.feed(staffed.vpd, DAY + timedelta(days=1), 2, records)
    content = content.replace(b"x" * 150, b"x" * 151)  # over-long: ingest refuses it
    content = content.replace(b"~2002~20200106~", b"~2002~~")  # its key is missing, so it cannot be stored
    staffed.put(feed.name(staffed.vpd, DAY + timedelta(days=1), 2), content)
    await staffed.run_night()

    _, (_, summary, *details, _) = staffed.sent("CTC")
    assert summary[2:7] == ["PARTIAL", "3", "1", "1", "2"]
    assert [(line[1], line[3], line[4], line[6]) for line in details] == [
        ("1", "2001", "FAIL", "R102"),
        ("2", "2002", "FAIL", "R101"),
        ("3", "2003", "SUCCESS", "R109"),
    ]


async def test_quarantined_file_is_confirmed_with_fail_and_its_code_each_time(trust: Trust) -> None:
    cut_short = trust.put(story.FIRST_CHANGES, story.sample(trust.vpd, story.FIRST_CHANGES).rpartition(b"TRL")[0])
    stray = trust.put("notes of the meeting.txt", b"nothing ESR wrote")
    report = await trust.run_night()
    for path in (cut_short, stray):
        os.utime(path, (path.stat().st_atime, path.stat().st_mtime + 60))
    await trust.run_night()

    assert file_status(report, cut_short.name) == ("quarantined", "F025")
    assert file_status(report, stray.name) == ("quarantined", "F001")
    _, *confirmations = trust.sent("CTC")
    failure = (["CFH", cut_short.name, "FAIL", "0", "0", "0", "0", "ERROR", "F005"], ["TRL", "1"])
    assert [(summary[:9], trailer) for _, summary, trailer in confirmations] == [failure, failure]


async def test_discarding_another_trusts_file_changes_nothing(staffed: Trust) -> None:
    day = DAY + timedelta(days=1)
    stray = staffed.put(feed.name("998", day, 2), feed.feed("998", day, 2, feed.staff([2002]))).name
    await staffed.run_night()
    await perform_file_action(staffed, "discard", stray)
    report = await staffed.run_night()
    assert (report["exit"], len(staffed.sent("CTC"))) == (0, 1)

    third = put(staffed, day + timedelta(days=1), 3, [2003])
    assert file_status(await staffed.run_night(), third) == ("held", "F006")  # its own second file is still missing


async def test_repeated_file_is_ignored_reported_and_confirmed_as_duplicate(trust: Trust) -> None:
    path = trust.folder / trust.vpd / "from-esr" / story.FULL.format(vpd=trust.vpd)
    os.utime(path, (path.stat().st_atime, path.stat().st_mtime + 60))
    report = await trust.run_night()

    assert (report["files"][0]["repeats"], report["events"]["ingest.FileRepeated"]) == (1, 1)
    _, (_, summary, _) = trust.sent("CTC")
    assert summary[1:3] + summary[7:9] == [path.name, "DUPLICATE", "WARNING", "F007"]


async def test_outgoing_file_in_the_inbox_is_quarantined_and_not_confirmed(trust: Trust) -> None:
    sent = trust.folder / trust.vpd / "to-esr" / f"CS_{trust.vpd}_CST_CTC_20260303_00000001.DAT"
    trust.put(sent.name, sent.read_bytes())
    report = await trust.run_night()

    assert file_status(report, sent.name) == ("quarantined", "F011")
    assert len(trust.sent("CTC")) == 1


async def test_confirmations_have_gapless_numbers_and_contiguous_windows(
    trust: Trust,
) -> None:
    for seq in range(2, 5):
        advance_clock(trust, minutes=7)
        put(trust, date(2026, 3, seq + 1), seq, [1000 + seq])
        await trust.run_night()

    headers = [confirmation[0] for confirmation in trust.sent("CTC")]
    assert [int(header[1][-12:-4]) for header in headers] == [1, 2, 3, 4]
    assert [header[4] for header in headers] == ["00000000 000000", *(header[5] for header in headers[:-1])]


async def test_undelivered_confirmation_is_retried_with_identical_bytes(
    trust: Trust, monkeypatch: pytest.MonkeyPatch
) -> None:
    def full_disk(source: Path, path: Path) -> None:
        raise OSError(28, "No space left on device")

    with monkeypatch.context() as patch:
        patch.setattr(answers_module, "copy_atomically", full_disk)
        trust.put(story.FIRST_CHANGES, story.sample(trust.vpd, story.FIRST_CHANGES))
        with pytest.raises(OSError, match="No space"):
            await trust.run_night()
    assert len(trust.sent("CTC")) == 1
    (staged,) = (archive_of(trust.folder) / trust.vpd / "answers").glob("*_00000002.DAT")
    frozen = staged.read_bytes()

    advance_clock(trust, hours=3)
    await trust.run_night()

    assert len(trust.sent("CTC")) == 2
    assert (trust.folder / trust.vpd / "to-esr" / staged.name).read_bytes() == frozen


async def test_replica_with_an_outdated_list_repeats_no_file_that_esr_collected(staffed, monkeypatch) -> None:
    work, profiles = staffed.bridge.components["ingest"].work, {staffed.vpd: load_profile("esr-cstf")}
    requester = FullFileRequester(work, profiles, staffed.folder)
    writer = answers_module.ConfirmationWriter(work, profiles, staffed.folder, Archive(archive_of(staffed.folder)).path)
    await requester.request(staffed.vpd, "a.nother", "a day is missing")
    async with work.reading() as connection:
        requests = await full_file_requests._undelivered(connection, [staffed.vpd])
        confirmation = await store.last_confirmation(connection, staffed.vpd)
    await staffed.run_night()
    outbox = staffed.folder / staffed.vpd / "to-esr"
    for row in (*requests, confirmation):
        (outbox / row.name).unlink()
    others = set(outbox.iterdir())

    monkeypatch.setattr(full_file_requests, "_undelivered", AsyncMock(return_value=requests))
    monkeypatch.setattr(store, "list_undelivered", AsyncMock(return_value=[confirmation]))
    assert await requester.deliver() == 1
    await writer.run()

    assert set(outbox.iterdir()) == others


async def test_a_profile_without_confirmations_gets_none(folder: Path, vpds: Iterator[str]) -> None:
    async with open_trust(folder, next(vpds), profile="esr-go-gdw") as trust:
        profile = load_profile("esr-go-gdw")
        name = profile.file_name(trust.vpd, "GOF", DAY, 1)
        header = f"HDR~{name}~20260302 031500~{trust.vpd}~00000000 000000~20260302 000000~01"
        trust.put(name, f"{header}\r\nTRL~0\r\n".encode())
        report = await trust.run_night()

        assert [(file["status"], file["answered"]) for file in report["files"]] == [("complete", True)]
        assert not (folder / trust.vpd / "to-esr").exists()


# --- people absent from a full file ---


async def test_people_absent_from_a_full_file_are_leavers_until_they_return(staffed: Trust) -> None:
    name = put(staffed, DAY + timedelta(days=1), 2, STAFF[:-3], full=True)
    report = await staffed.run_night()

    assert file_status(report, name) == ("complete", "")
    assert [absentee["person_id"] for absentee in report["absent"]] == ["1098", "1099", "1100"]
    assert {absentee["absent_from"] for absentee in report["absent"]} == {name}
    assert report["people"] == {"employee": 97, "leaver": 3}
    assert report["events"]["ingest.PeopleAbsent"] == 1

    put(staffed, DAY + timedelta(days=2), 3, [1099])
    report = await staffed.run_night()

    assert [absentee["person_id"] for absentee in report["absent"]] == ["1098", "1100"]
    assert report["people"] == {"employee": 98, "leaver": 2}


async def test_person_deleted_by_esr_is_not_reported_absent(staffed: Trust) -> None:
    day = DAY + timedelta(days=1)
    content = feed.feed(staffed.vpd, day, 2, [("PRD", {"person_id": "1100"})])
    staffed.put(feed.name(staffed.vpd, day, 2), content)
    put(staffed, day + timedelta(days=1), 3, STAFF[:-1], full=True)
    report = await staffed.run_night()

    assert report["absent"] == []


async def test_full_file_missing_too_many_people_is_held_for_an_operator(staffed: Trust) -> None:
    name = put(staffed, DAY + timedelta(days=1), 2, STAFF[:-6], full=True)
    report = await staffed.run_night()

    assert file_status(report, name) == ("held", "F018")
    assert (report["exit"], report["absent"]) == (1, [])
    async with staffed.bridge.components["ingest"].work.reading() as connection:
        held = await roster.find_held_file(connection, staffed.vpd, name, "")
        missing = await roster.list_missing(connection, staffed.vpd, held.sha256, ())
    assert [person["person_id"] for person in missing] == [str(number) for number in STAFF[-6:]]

    await perform_file_action(staffed, "release", name, "a ward moved to the neighbouring trust")
    report = await staffed.run_night()

    assert file_status(report, name) == ("complete", "")
    assert len(report["absent"]) == 6
    assert report["people"] == {"employee": 94, "leaver": 6}


# --- operator actions ---


async def test_a_gap_is_released_by_an_operator_and_the_files_behind_it_follow(staffed: Trust) -> None:
    third = put(staffed, DAY + timedelta(days=2), 3, [2003])
    fourth = put(staffed, DAY + timedelta(days=3), 4, [2004])
    report = await staffed.run_night()
    assert file_status(report, third) == file_status(report, fourth) == ("held", "F006")

    await perform_file_action(staffed, "release", third)
    report = await staffed.run_night()

    assert file_status(report, third) == file_status(report, fourth) == ("complete", "")
    assert report["people"] == {"employee": 102}


async def test_discarded_file_is_never_applied_and_is_confirmed_as_failed(staffed: Trust) -> None:
    third = put(staffed, DAY + timedelta(days=2), 3, [2003])
    await staffed.run_night()
    assert len(staffed.sent("CTC")) == 1  # a held file is not confirmed yet
    await perform_file_action(staffed, "discard", third)
    report = await staffed.run_night()

    assert file_status(report, third) == ("discarded", "F006")
    assert [issue["what"] for issue in report["needs_somebody"]] == ["full-file-needed"]
    assert report["people"] == {"employee": 100}
    _, (_, summary, _) = staffed.sent("CTC")
    assert summary[1:3] + summary[7:9] == [third, "FAIL", "ERROR", "F006"]


async def test_quarantined_file_is_accepted_once_the_profile_is_fixed(folder: Path, vpds: Iterator[str]) -> None:
    vpd = next(vpds)
    content = feed.feed(vpd, DAY, 1, feed.staff([1]), full=True).replace(b"~01\r\n", b"~02\r\n", 1)
    name = feed.name(vpd, DAY, 1, full=True)
    async with open_trust(folder, vpd) as trust:
        trust.put(name, content)
        assert file_status(await trust.run_night(), name) == ("quarantined", "F009")
    source = Path(answers_module.__file__).parents[3] / "shared" / "esr" / "profiles" / "esr-cstf.yaml"
    fixed_profile = folder / "mended.yaml"
    fixed_profile.write_text(
        source.read_text("utf-8").replace('interface_versions: ["01"]', 'interface_versions: ["01", "02"]')
    )

    async with open_trust(folder, vpd, profile=str(fixed_profile)) as trust:
        await perform_file_action(trust, "recheck", name, "version 02 was agreed")
        report = await trust.run_night()

        assert file_status(report, name) == ("complete", "")
        assert [confirmation[1][2] for confirmation in trust.sent("CTC")] == ["FAIL", "SUCCESS"]


async def test_impossible_file_action_is_refused_with_a_message(staffed: Trust) -> None:
    name = feed.name(staffed.vpd, DAY, 1, full=True)
    with pytest.raises(FileActionError, match=r"cannot release file \S+ because it is complete"):
        await perform_file_action(staffed, "release", name)
    with pytest.raises(FileActionError, match="0 files"):
        await perform_file_action(staffed, "discard", "CS_999_CST_CSC_20260303_00000009.DAT")
    with pytest.raises(FileActionError, match="reason"):
        await perform_file_action(staffed, "discard", name, " ")


# --- the request for a full file ---------------------------------------------------------------------------------


async def test_a_requested_full_file_leaves_neither_gap_nor_overlap(staffed: Trust) -> None:
    lost = put(staffed, DAY + timedelta(days=2), 2, [2002])  # the window before it never came
    await staffed.run_night()
    profiles = {staffed.vpd: load_profile("esr-cstf")}
    requester = FullFileRequester(staffed.bridge.components["ingest"].work, profiles, staffed.folder)

    first_request = await requester.request(staffed.vpd, "a.nother", "a day is missing")
    second_request = await requester.request(staffed.vpd, "a.nother", "asked twice")
    report = await staffed.run_night()

    assert first_request == second_request
    _, snapshot_time = first_request
    as_at = snapshot_time.date()
    assert snapshot_time.isoformat() == f"{as_at}T00:00:00"
    assert as_at == DAY + timedelta(days=3)  # after the newest window that is known, and not before tonight
    (request,) = (staffed.folder / staffed.vpd / "to-esr").glob("*_CSR_*")
    assert request.name == f"CS_{staffed.vpd}_CST_CSR_{as_at:%Y%m%d}_00000001.DAT"
    assert request.read_bytes() == f"HDR~{request.name}~{as_at:%Y%m%d} 000000\r\n".encode()
    assert report["events"]["ingest.SnapshotRequested"] == 1

    advance_clock(staffed, days=2)
    put(staffed, as_at, 3, [*STAFF, 2002], full=True)
    following = put(staffed, as_at + timedelta(days=1), 4, [2004])
    report = await staffed.run_night()

    assert file_status(report, following) == ("complete", "")
    assert file_status(report, lost) == ("refused", "F015")
    assert report["people"] == {"employee": 102}


# --- the file calendar -------------------------------------------------------------------------------------------


async def test_silent_late_and_early_events_are_each_published_once(staffed: Trust) -> None:
    advance_clock(staffed, days=3)  # 6 March, 18:30
    await staffed.run_night()
    report = await staffed.run_night()

    assert {kind: report["events"][f"ingest.{kind}"] for kind in ("FeedSilent", "FileLate")} == {
        "FeedSilent": 1,
        "FileLate": 3,
    }
    put(staffed, date(2026, 3, 7), 2, [2002], since=DAY)
    report = await staffed.run_night()
    assert report["events"]["ingest.FileEarly"] == 1
    assert sorted(alarm["kind"] for alarm in report["alarms"]) == ["early", "late", "late", "late", "silent"]


async def test_feed_on_schedule_raises_no_alarm(staffed: Trust) -> None:
    staffed.clock.set(datetime.fromisoformat("2026-03-03T06:00"))
    for days in range(1, 6):
        staffed.clock.set(datetime(2026, 3, 2 + days, 6))  # noqa: DTZ001 - read as UK local time
        put(staffed, DAY + timedelta(days=days), 1 + days, [2000 + days])
        report = await staffed.run_night()
    assert report["alarms"] == []


# --- the archive -------------------------------------------------------------------------------------------------


async def test_files_are_archived_by_checksum_and_purged_after_retention(folder: Path, vpds: Iterator[str]) -> None:
    async with open_trust(folder, next(vpds), archive_days=30, calendar={"silent_after_days": 365}) as trust:
        name = put(trust, DAY, 1, [1], full=True)
        held = put(trust, DAY + timedelta(days=5), 9, [2009])
        report = await trust.run_night()
        archive = archive_of(folder) / trust.vpd
        archived = {file["name"]: archive / f"{file['sha256']}.dat" for file in report["files"]}
        original = folder / trust.vpd / "from-esr" / name
        assert archived[name].read_bytes() == original.read_bytes()
        assert len(list(archive.glob("arrivals/*"))) == 2

        advance_clock(trust, days=29)
        await trust.run_night()
        assert archived[name].exists()

        advance_clock(trust, days=2)
        report = await trust.run_night()
        assert not archived[name].exists()
        assert archived[held].exists()  # a held file is retained until an operator decides
        assert len(list(archive.glob("arrivals/*"))) == 1  # the record of a file's name goes with the file
        assert report["events"]["ingest.ArchivePurged"] == 1

        report = await trust.run_night()
        assert not archived[name].exists()
        assert [file["repeats"] for file in report["files"]] == [0, 0]


async def test_file_left_in_the_inbox_is_never_read_again(folder: Path, vpds: Iterator[str]) -> None:
    vpd = next(vpds)
    async with open_trust(folder, vpd) as trust:
        put(trust, DAY, 1, [1], full=True)
        await trust.run_night()
        for archived_file in (archive_of(folder) / vpd).glob("*.dat"):
            archived_file.unlink()
    async with open_trust(folder, vpd) as trust:
        report = await trust.run_night()

        assert [(file["status"], file["repeats"]) for file in report["files"]] == [("complete", 0)]
        assert list((archive_of(folder) / vpd).glob("*.dat")) == []  # it was not even read again


async def test_unwritable_archive_stops_the_inbox_scanner_and_loses_nothing(
    new_trust: Trust, monkeypatch: pytest.MonkeyPatch
) -> None:
    def no_space(*_: Any, **__: Any) -> None:
        raise OSError(28, "No space left on device")

    name = put(new_trust, DAY, 1, [1], full=True)
    with monkeypatch.context() as patch:
        patch.setattr("services.ingest.arrival.archive.os.fsync", no_space)
        with pytest.raises(TransientError, match="STORAGE_UNAVAILABLE"):
            await new_trust.run_night()
    assert list((archive_of(new_trust.folder) / new_trust.vpd).glob(".*.part")) == []

    assert file_status(await new_trust.run_night(), name) == ("complete", "")
