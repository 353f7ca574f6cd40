"""Invalid files through the embedded bridge: none of their content is applied, and later files are not lost."""

import hashlib
import os
from collections.abc import Callable, Iterator
from pathlib import Path
from pprint import pformat
from typing import Any

import pytest

from esrbridge.exit_codes import ATTENTION, SUCCESS
from tests.e2e import story
from tests.e2e.bad_input.conftest import _assert_valid_file_is_still_applied, _find_file
from tests.e2e.trusts import (
    Trust,
    open_lms,
    open_trust,
)


def _changes(vpd: str) -> list[bytes]:
    return story.sample(vpd, story.FIRST_CHANGES).splitlines(keepends=True)


def _without_trailer(vpd: str) -> bytes:
    return b"".join(_changes(vpd)[:-1])


def _cut_short(vpd: str) -> bytes:
    return story.sample(vpd, story.FIRST_CHANGES)[:-400]


def _with_a_wrong_count(vpd: str) -> bytes:
    return b"".join([*_changes(vpd)[:-1], b"TRL~999\r\n"])


def _with_a_column_too_many(vpd: str) -> bytes:
    lines = _changes(vpd)
    return b"".join([lines[0], b"Loosestrife~", *lines[1:]])


def _with_a_broken_line(vpd: str) -> bytes:
    lines = _changes(vpd)
    return b"".join([*lines[:2], lines[2].replace(b"~", b"~Loosestrife~", 1), *lines[3:]])


def _of_another_trust(vpd: str) -> bytes:
    return story.sample("998", story.FIRST_CHANGES)


def _header_of_another_trust(vpd: str) -> bytes:
    lines = _changes(vpd)
    return b"".join([lines[0].replace(f"~{vpd}~".encode(), b"~998~"), *lines[1:]])


def _header_with_another_name(vpd: str) -> bytes:
    return story.sample(vpd, story.FIRST_CHANGES).replace(b"_00000002.DAT", b"_00000009.DAT")


def _without_header(vpd: str) -> bytes:
    return b"".join(_changes(vpd)[1:])


def _of_a_new_version(vpd: str) -> bytes:
    lines = _changes(vpd)
    return b"".join([lines[0].replace(b"~01\r\n", b"~02\r\n"), *lines[1:]])


def _with_an_endless_line(vpd: str) -> bytes:
    lines = _changes(vpd)
    return b"".join([*lines[:-1], b"PRA~" + b"Loosestrife" * 50_000 + b"\r\n", lines[-1]])


def _binary(vpd: str) -> bytes:
    return bytes(range(256)) * 20


def _empty(vpd: str) -> bytes:
    return b""


def _good_changes(vpd: str) -> bytes:
    return story.sample(vpd, story.FIRST_CHANGES)


def _completions_to_esr(vpd: str) -> bytes:
    return story.sample(vpd, SAMPLE_COMPLETIONS)


SAMPLE_COMPLETIONS = "CS_{vpd}_CST_CMP_20260303_00000015.DAT"


BAD_ESR_FILES = {
    "a name that is not ESR's": ("F001", "CS_{vpd}_CST_CSC_2026-03-03_2.DAT", _good_changes),
    "no header": ("F002", story.FIRST_CHANGES, _without_header),
    "not text": ("F002", story.FIRST_CHANGES, _binary),
    "another name in its header": ("F003", story.FIRST_CHANGES, _header_with_another_name),
    "another trust in its header": ("F004", story.FIRST_CHANGES, _header_of_another_trust),
    "another trust in its name": ("F004", "CS_998_CST_CSC_20260303_00000002.DAT", _of_another_trust),
    "no trailer": ("F025", story.FIRST_CHANGES, _without_trailer),
    "its end cut off": ("F025", story.FIRST_CHANGES, _cut_short),
    "a wrong count in its trailer": ("F005", story.FIRST_CHANGES, _with_a_wrong_count),
    "a version nobody knows": ("F009", story.FIRST_CHANGES, _of_a_new_version),
    "a column too many": ("F010", story.FIRST_CHANGES, _with_a_broken_line),
    "a line without record type": ("F010", story.FIRST_CHANGES, _with_a_column_too_many),
    "a kind that travels the other way": ("F011", SAMPLE_COMPLETIONS, _completions_to_esr),
    "a line without end": ("F012", story.FIRST_CHANGES, _with_an_endless_line),
    "nothing in it": ("F013", story.FIRST_CHANGES, _empty),
}


def _rows(vpd: str) -> list[bytes]:
    return story.completions(vpd).splitlines(keepends=True)


def _with_a_wrong_header(vpd: str) -> bytes:
    rows = _rows(vpd)
    return b"".join([rows[0].replace(b"completed_at", b"completed"), *rows[1:]])


def _with_a_short_row(vpd: str) -> bytes:
    rows = _rows(vpd)
    return b"".join([*rows[:2], rows[2].rsplit(b",", 2)[0] + b"\r\n", *rows[3:]])


def _with_invalid_encoding(vpd: str) -> bytes:
    return story.completions(vpd).replace(b"Course Attendance", b"Loosestrife caf\x81")


def _with_an_open_quote(vpd: str) -> bytes:
    return story.completions(vpd).replace(b"Course Attendance", b'"Course Attendance', 1)


BAD_LMS_FILES = {
    "bytes that are no text": ("L001", story.COMPLETED, _with_invalid_encoding),
    "a wrong header": ("L002", story.COMPLETED, _with_a_wrong_header),
    "nothing in it, not even a header": ("L006", story.COMPLETED, _empty),
    "a short row": ("L003", story.COMPLETED, _with_a_short_row),
    "a quotation that does not end": ("L004", story.COMPLETED, _with_an_open_quote),
}


BAD_FILES = BAD_ESR_FILES | BAD_LMS_FILES


@pytest.mark.sweep(2)
@pytest.mark.asyncio(loop_scope="module")
@pytest.mark.parametrize(("code", "name", "content"), BAD_FILES.values(), ids=BAD_FILES)
async def test_invalid_file_is_quarantined_and_none_of_it_is_applied(
    standing: Trust, code: str, name: str, content: Callable[[str], bytes]
) -> None:
    before = await standing.snapshot()
    path = standing.put(name, content(standing.vpd))

    report = await standing.run_night()

    _assert_quarantined(report, path, code)
    assert await standing.snapshot() == before


async def test_valid_esr_file_after_invalid_ones_is_applied(trust: Trust) -> None:
    for _, name, content in BAD_ESR_FILES.values():
        trust.put(name, content(trust.vpd))
        await trust.run_night()

    report = await _assert_valid_file_is_still_applied(trust)

    assert sum(file["status"] == "quarantined" for file in report["files"]) == len(BAD_ESR_FILES)


def _assert_quarantined(report: dict[str, Any], path: Path, code: str) -> None:
    sha256 = hashlib.sha256(path.read_bytes()).hexdigest()
    (file,) = [entry for entry in report["files"] if (entry["name"], entry["sha256"]) == (path.name, sha256)]
    assert (file["status"], file["code"]) == ("quarantined", code)
    assert code in {error["code"] for error in file["faults"]}
    assert len(file["reason"].split()) > 3
    assert (file["accounted"], file["adds_up"]) == ({}, False)
    assert report["exit"] == ATTENTION


async def test_corrected_completion_file_with_a_quarantined_name_is_applied(trust: Trust) -> None:
    for _, _, content in BAD_LMS_FILES.values():
        trust.put(story.COMPLETED, content(trust.vpd))
        await trust.run_night()

    trust.put(story.COMPLETED, story.completions(trust.vpd))
    good = _find_file(await trust.run_night(), story.COMPLETED.format(vpd=trust.vpd), "complete")

    assert sum(good["accounted"].values()) == good["records"] == 5


def _with_repeat_events(events: dict[str, int]) -> dict[str, int]:
    """Return the event counts plus one repeat and one more confirmation."""
    confirmed = events["ingest.FileConfirmed"] + 1
    return events | {"ingest.FileRepeated": 1, "ingest.FileConfirmed": confirmed}


def _backdate(path: Path) -> None:
    """Make a file a minute old, so that any change to it has a later timestamp."""
    stat = path.stat()
    os.utime(path, ns=(stat.st_atime_ns, stat.st_mtime_ns - 60_000_000_000))


def _list_issue_codes(report: dict) -> list[str]:
    return [issue["code"] for issue in report["needs_somebody"]]


async def test_repeated_file_is_counted_and_not_applied_twice(trust: Trust) -> None:
    path = trust.put(story.FIRST_CHANGES, story.sample(trust.vpd, story.FIRST_CHANGES))
    _backdate(path)
    first = await trust.run_night()
    before = await trust.snapshot()

    path.touch()
    second = await trust.run_night()

    assert await trust.snapshot() == before
    assert [file["repeats"] for file in second["files"]] == [0, 1]
    assert second | {"files": []} == first | {"files": [], "events": _with_repeat_events(first["events"])}
    assert _list_issue_codes(second) == []


async def test_lower_case_file_is_applied_under_its_canonical_name_and_repeated_by_that(trust: Trust) -> None:
    path = trust.put(story.FIRST_CHANGES.lower(), story.sample(trust.vpd, story.FIRST_CHANGES))
    _backdate(path)
    first = await trust.run_night()
    assert _find_file(first, story.FIRST_CHANGES.format(vpd=trust.vpd), "complete")["accounted"]["applied"] == 8
    before = await trust.snapshot()

    trust.put(story.FIRST_CHANGES, path.read_bytes())
    second = await trust.run_night()

    assert await trust.snapshot() == before
    assert [(file["name"], file["repeats"]) for file in second["files"]] == [
        (story.FULL.format(vpd=trust.vpd), 0),
        (story.FIRST_CHANGES.format(vpd=trust.vpd), 1),
    ]
    assert second | {"files": []} == first | {"files": [], "events": _with_repeat_events(first["events"])}


async def test_two_copies_count_as_one_repeat_across_restarts(folder: Path, vpds: Iterator[str]) -> None:
    vpd, files = next(vpds), []
    _backdate(story.put(folder, vpd, story.FULL, story.sample(vpd, story.FULL)))
    story.put(folder, vpd, story.FULL.lower(), story.sample(vpd, story.FULL))

    for _ in range(2):
        async with open_trust(folder, vpd) as trust:
            files.append((await trust.run_night())["files"])

    assert files[1] == files[0]
    assert [file["repeats"] for file in files[1]] == [1]


async def test_reused_name_with_different_content_is_refused_with_f014(trust: Trust) -> None:
    name = story.FIRST_CHANGES.format(vpd=trust.vpd)
    trust.put(name, story.sample(trust.vpd, story.FIRST_CHANGES))
    await trust.run_night()
    before = await trust.snapshot()

    trust.put(name, story.sample(trust.vpd, story.FIRST_CHANGES).replace(b"Mockford", b"Loosestrife"))
    report = await trust.run_night()

    assert await trust.snapshot() == before
    assert _find_file(report, name, "refused")["code"] == "F014"
    assert "different content" in _find_file(report, name, "refused")["reason"]
    assert report["exit"] == ATTENTION
    await _assert_last_changes_are_applied(trust)


async def test_partial_export_replaced_by_the_full_one_is_fully_applied(trust: Trust) -> None:
    name, rows = story.COMPLETED.format(vpd=trust.vpd), _rows(trust.vpd)
    trust.put(name, b"".join(rows[:3]))
    await trust.run_night()

    trust.put(name, b"".join(rows))
    report = await trust.run_night()

    whole = _find_file(report, name.replace(".csv", " (2).csv"), "complete")
    assert (whole["records"], whole["accounted"]["unchanged"]) == (5, 2)
    assert (report["exit"], report["needs_somebody"]) == (SUCCESS, [])


async def test_out_of_order_file_is_held_with_f006_until_the_gap_fills(folder: Path, vpds: Iterator[str]) -> None:
    async with open_trust(folder, next(vpds)) as trust:
        trust.put(story.FULL, story.sample(trust.vpd, story.FULL))
        await trust.run_night()
        before = await trust.snapshot()
        trust.put(story.LAST_CHANGES, story.last_changes(trust.vpd))

        report = await trust.run_night()

        held = _find_file(report, story.LAST_CHANGES.format(vpd=trust.vpd), "held")
        assert (held["code"], report["exit"]) == ("F006", ATTENTION)
        assert "expected number 00000002, received 00000003" in held["reason"]
        assert await trust.snapshot() == before
        trust.put(story.FIRST_CHANGES, story.sample(trust.vpd, story.FIRST_CHANGES))
        report = await trust.run_night()
        assert [(file["status"], file["reason"]) for file in report["files"]] == [("complete", "")] * 3
        state = await _observe(trust)
    async with open_trust(folder, next(vpds)) as in_order:
        for name, content in (
            (story.FULL, story.sample(in_order.vpd, story.FULL)),
            (story.FIRST_CHANGES, story.sample(in_order.vpd, story.FIRST_CHANGES)),
            (story.LAST_CHANGES, story.last_changes(in_order.vpd)),
        ):
            in_order.put(name, content)
            await in_order.run_night()
        assert state == await _observe(in_order)


async def _observe(trust: Trust) -> str:
    """The final state without the trust's number, with sorted keys: the database returns counts in any order."""
    lms = open_lms(trust.folder, trust.vpd)
    return pformat(await story.observe(trust.bridge.readers, lms, trust.vpd)).replace(trust.vpd, "999")


async def _assert_last_changes_are_applied(trust: Trust) -> None:
    trust.put(story.LAST_CHANGES, story.last_changes(trust.vpd))
    good = _find_file(await trust.run_night(), story.LAST_CHANGES.format(vpd=trust.vpd), "complete")
    assert good["accounted"] == {
        "applied": 4, "unchanged": 0, "superseded": 0, "parked": 0, "ignored": 1, "dead_lettered": 1,
    }  # fmt: skip


async def test_a_file_older_than_the_last_is_refused_with_f015(trust: Trust) -> None:
    trust.put(story.FIRST_CHANGES, story.sample(trust.vpd, story.FIRST_CHANGES))
    await trust.run_night()
    before = await trust.snapshot()

    old = f"CS_{trust.vpd}_CST_CSC_20260301_00000001.DAT"
    content = story.sample(trust.vpd, story.FIRST_CHANGES)
    trust.put(old, content.replace(story.FIRST_CHANGES.format(vpd=trust.vpd).encode(), old.encode()))
    report = await trust.run_night()

    refused = _find_file(report, old, "refused")
    # A later file supersedes it, so it needs no attention.
    assert (refused["code"], _list_issue_codes(report)) == ("F015", [])
    assert "a later file, number" in refused["reason"]
    assert await trust.snapshot() == before
    await _assert_last_changes_are_applied(trust)


def _with_a_window_gap(vpd: str) -> bytes:
    return story.sample(vpd, story.FIRST_CHANGES).replace(b"~20260302 000000~20260303", b"~20260302 120000~20260303")


async def test_file_after_a_window_gap_is_held_with_f008_until_replaced(
    trust: Trust,
) -> None:
    name = story.FIRST_CHANGES.format(vpd=trust.vpd)
    before = await trust.snapshot()

    trust.put(name, _with_a_window_gap(trust.vpd))
    report = await trust.run_night()

    held = _find_file(report, name, "held")
    assert (held["code"], report["exit"]) == ("F008", ATTENTION)
    assert "does not start where the last file ended" in held["reason"]
    assert await trust.snapshot() == before
    trust.put(name, story.sample(trust.vpd, story.FIRST_CHANGES))
    report = await trust.run_night()
    assert _find_file(report, name, "complete")["accounted"]["applied"] == 8
    assert _find_file(report, name, "refused")["code"] == "F014"
    await _assert_last_changes_are_applied(trust)


@pytest.mark.parametrize("number", ["00000002", "00000003"], ids=["under the same number", "under the next number"])
async def test_full_file_resolves_a_window_gap(trust: Trust, number: str) -> None:
    trust.put(story.FIRST_CHANGES, _with_a_window_gap(trust.vpd))
    await trust.run_night()

    full = f"CS_{trust.vpd}_CST_CSF_20260303_{number}.DAT"
    content = story.sample(trust.vpd, story.FULL)
    content = content.replace(story.FULL.format(vpd=trust.vpd).encode(), full.encode())
    trust.put(full, content.replace(b"~20260302 000000~01", b"~20260303 000000~01"))
    report = await trust.run_night()

    assert _find_file(report, full, "complete")["records"] == 19


async def test_changes_before_any_full_file_are_held_with_f016_until_it_comes(new_trust: Trust) -> None:
    trust = new_trust
    await trust.run_night()
    before = await trust.snapshot()
    trust.put(story.FIRST_CHANGES, story.sample(trust.vpd, story.FIRST_CHANGES))

    report = await trust.run_night()

    held = _find_file(report, story.FIRST_CHANGES.format(vpd=trust.vpd), "held")
    assert (held["code"], report["exit"]) == ("F016", ATTENTION)
    assert "full file" in held["reason"]
    assert await trust.snapshot() == before
    trust.put(story.FULL, story.sample(trust.vpd, story.FULL))
    report = await trust.run_night()
    assert {file["status"] for file in report["files"]} == {"complete"}
    assert report["people"] == {"employee": 2, "leaver": 1}
