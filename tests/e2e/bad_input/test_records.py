"""Invalid records through the embedded bridge: each affects only itself."""

import os
from collections.abc import Callable, Iterator
from datetime import timedelta
from pathlib import Path

import pytest

from esrbridge.folder import STATE
from shared.accounting import Fate
from tests.e2e import feed, story
from tests.e2e.bad_input.conftest import _assert_valid_file_is_still_applied, _find_file
from tests.e2e.trusts import (
    DAY,
    Trust,
    advance_clock,
    open_lms,
    open_trust,
    put,
)


def _last_changes_with(vpd: str, line: int, change: Callable[[bytes], bytes]) -> bytes:
    """Return the last changes as file 2, directly after the full file, with one line modified."""
    content = story.last_changes(vpd).replace(b"CSC_20260304_00000003", b"CSC_20260304_00000002")
    lines = content.replace(b"~20260303 000000~20260304 000000~", b"~20260302 000000~20260304 000000~").splitlines(True)
    lines[line - 1] = change(lines[line - 1])
    return b"".join(lines)


def _of_an_unknown_type(line: bytes) -> bytes:
    return line.replace(b"PRA~", b"PRX~")


def _without_its_person(line: bytes) -> bytes:
    return line.replace(b"~9000099~", b"~~", 1)


def _with_a_nul(line: bytes) -> bytes:
    return line.replace(b"Specimen", b"Speci\0men")


def _with_backslash_and_quote(line: bytes) -> bytes:
    return line.replace(b"Specimen", b"O'Spec\\u0000\"i\\men")


OTHER_RECORDS = {
    3: Fate.APPLIED,
    4: Fate.APPLIED,
    5: Fate.DEAD_LETTERED,
    6: Fate.IGNORED_LIST_OF_VALUES,
    7: Fate.APPLIED,
}
"""The outcomes of the other lines of the last changes."""


BAD_RECORDS = {
    "an escape character in a surname": (
        lambda line: line.replace(b"Specimen", b"Speci\x1b[2Jmen"),
        Fate.DEAD_LETTERED,
        ["last_name contains a character that is not allowed"],
    ),
    "an unknown record type": (_of_an_unknown_type, Fate.IGNORED_UNKNOWN_TYPE, []),
    "a mandatory column that is missing": (_without_its_person, Fate.DEAD_LETTERED, ["person_id is mandatory"]),
    "a NUL in a column": (
        _with_a_nul,
        Fate.DEAD_LETTERED,
        ["last_name contains a character that is not allowed"],
    ),
}


@pytest.mark.parametrize(("change", "fate", "reasons"), BAD_RECORDS.values(), ids=BAD_RECORDS)
async def test_invalid_record_does_not_affect_the_others(
    trust: Trust, change: Callable[[bytes], bytes], fate: Fate, reasons: list[str]
) -> None:
    name = "CS_{vpd}_CST_CSC_20260304_00000002.DAT"
    trust.put(name, _last_changes_with(trust.vpd, 2, change))

    report = await trust.run_night()

    outcomes = await trust.outcomes(name)
    assert outcomes == OTHER_RECORDS | {2: fate}
    assert [letter["reason"] for letter in report["dead_letter_list"] if letter["line"] == 2] == reasons
    assert _find_file(report, name.format(vpd=trust.vpd), "complete")["records"] == 6


async def test_corrected_record_closes_its_dead_letter(folder: Path, vpds: Iterator[str]) -> None:
    async with open_trust(folder, next(vpds)) as trust:
        content = feed.feed(trust.vpd, DAY, 1, feed.staff([1]), full=True)
        trust.put(feed.name(trust.vpd, DAY, 1, full=True), content.replace(b"Invented", b"In\0vented"))
        assert (await trust.run_night())["dead_letters"] == {"R106": 1}

        put(trust, DAY + timedelta(days=1), 2, [1])
        await trust.run_night()
        advance_clock(trust, hours=1)
        report = await trust.run_night()

    assert (report["people"], report["dead_letters"]) == ({"employee": 1}, {})


async def test_backslashes_and_quotes_reach_the_lms_unchanged(trust: Trust) -> None:
    name = "CS_{vpd}_CST_CSC_20260304_00000002.DAT"
    trust.put(name, _last_changes_with(trust.vpd, 2, _with_backslash_and_quote))

    await trust.run_night()

    assert await trust.outcomes(name) == OTHER_RECORDS | {2: Fate.APPLIED}
    lms = open_lms(trust.folder, trust.vpd)
    (orla,) = [account for account in lms.accounts() if account["idnumber"] == f"{trust.vpd}-9000099"]
    assert orla["lastname"] == "O'Spec\\u0000\"i\\men"


async def test_invalid_completions_do_not_affect_the_others(trust: Trust) -> None:
    header, *good = story.completions(trust.vpd).splitlines(keepends=True)
    person = f",{trust.vpd}-9000002,".encode()
    invalid = [
        ("R106", b"\0" + good[1]),
        ("L102", good[1].replace(person, b",998-9000002,")),
        ("L113", good[1].replace(person, b",,")),
        ("L103", good[1].replace(b"2027-03-03", b"2027-W09-3")),
        ("L103", good[1].replace(b"2026-03-03T15:15:02+00:00", b"32 March 2026")),
    ]
    trust.put(story.COMPLETED, b"".join([header, *(row for _, row in invalid), *good]))

    report = await trust.run_night()

    letters = {letter["line"]: letter["code"] for letter in report["dead_letter_list"]}
    assert letters == dict(enumerate((code for code, _ in invalid), start=2))
    reasons = {letter["line"]: letter["reason"] for letter in report["dead_letter_list"]}
    assert reasons[6].startswith("completed_at")
    assert "dead-letters" in [issue["what"] for issue in report["needs_somebody"]]
    assert await trust.outcomes(story.COMPLETED) == dict.fromkeys(range(2, 7), Fate.DEAD_LETTERED) | {
        7: Fate.APPLIED,
        8: Fate.APPLIED,
        9: Fate.APPLIED,
        10: Fate.IGNORED_UNMAPPED_CERTIFICATION,
        11: Fate.PARKED_PERSON_UNKNOWN,
    }


async def test_a_stray_file_with_a_name_that_is_not_utf_8_does_not_stop_the_others(trust: Trust) -> None:
    stray = os.fsencode(trust.put("stray", b"?").parent) + b"/caf\xe9.dat"
    Path(os.fsdecode(stray)).write_bytes(b"?")  # noqa: ASYNC240 - one byte

    report = await _assert_valid_file_is_still_applied(trust)

    assert [file["code"] for file in report["files"] if file["status"] == "quarantined"] == ["F001", "F001"]


async def test_a_stray_file_with_the_longest_name_does_not_stop_the_others(trust: Trust) -> None:
    trust.put("x" * 240, b"?").rename(trust.folder / trust.vpd / "from-esr" / ("y" * 255))

    report = await _assert_valid_file_is_still_applied(trust)

    assert [file["code"] for file in report["files"] if file["status"] == "quarantined"] == ["F001"]


async def test_a_file_that_cannot_be_read_does_not_stop_the_others(trust: Trust) -> None:
    # A process's own memory: a regular file that may be opened, and whose first byte cannot be read.
    (trust.folder / trust.vpd / "from-esr" / "A.DAT").symlink_to("/proc/self/mem")

    await _assert_valid_file_is_still_applied(trust)

    assert '"event": "failed to read file"' in (trust.folder / STATE / "bridge.log").read_text("utf-8")
    assert trust.bridge.waiting_for == "STORAGE_UNAVAILABLE"
    (trust.folder / trust.vpd / "from-esr" / "A.DAT").unlink()
    await trust.run_night()
    assert trust.bridge.waiting_for == ""


async def test_file_with_a_future_modification_time_is_accepted(trust: Trust) -> None:
    path = trust.put(story.FIRST_CHANGES, story.sample(trust.vpd, story.FIRST_CHANGES))
    os.utime(path, ns=(path.stat().st_atime_ns, path.stat().st_mtime_ns + 3600_000_000_000))

    report = await trust.run_night()

    assert _find_file(report, path.name, "complete")["records"] == 9


async def test_files_of_a_removed_trust_do_not_stop_the_others(folder: Path, vpds: Iterator[str]) -> None:
    async with open_trust(folder, next(vpds)) as leaving:
        leaving.put(story.FULL, story.sample(leaving.vpd, story.FULL))
        jobs = {job.name: job for job in leaving.bridge.components["ingest"].jobs}
        # Killed after its file was admitted but before it was split, and removed from bridge.yaml before the next run.
        await jobs["door"].run()
        await jobs["judge"].run()

    async with open_trust(folder, next(vpds)) as trust:
        trust.put(story.FULL, story.sample(trust.vpd, story.FULL))
        await trust.run_night()
        await _assert_valid_file_is_still_applied(trust)
