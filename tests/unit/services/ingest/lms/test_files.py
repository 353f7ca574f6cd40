"""Completion files from the LMS: which are valid, which are quarantined, and which rows have errors."""

from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from services.ingest.lms.files import LmsFileSource
from services.ingest.source import FileCheckResult, FileOffset, ReportRowKey, SnapshotReport, SourceLine
from shared.accounting import Fate
from shared.errors import ConfigurationError
from shared.lms.files import FIELDS, NATIVE_PROFILE_NAME, load_lms_profile
from shared.lms.files.profile import completions_profile
from shared.messaging.topology import LMS

HEADER = ",".join(FIELDS)
ROW = "r1,999-9000001,FIRE,2026-03-03T10:00:00,2027-03-03,C1,E-LEARNING"
SOURCE = LmsFileSource(load_lms_profile(NATIVE_PROFILE_NAME), "999")


def write_file(folder: Path, *rows: str, encoding: str = "utf-8", end: str = "\r\n") -> Path:
    path = folder / "done.csv"
    path.write_bytes("".join(row + end for row in rows).encode(encoding))
    return path


def check(folder: Path, *rows: str, encoding: str = "utf-8", end: str = "\r\n") -> FileCheckResult:
    return SOURCE.check(write_file(folder, *rows, encoding=encoding, end=end), "done.csv", "999")


def codes(checked: FileCheckResult) -> list[tuple[str, int | None]]:
    return [(error.code, error.line) for error in checked.faults]


def read(folder: Path, *rows: str, start: FileOffset | None = None) -> list[SourceLine]:
    return list(SOURCE.read_records(write_file(folder, *rows), "done.csv", start or FileOffset()))


def line_errors(line: SourceLine) -> list[tuple[str, str | None]]:
    return [(error.code, error.column) for error in line.faults]


def test_records_of_a_valid_file_are_counted(tmp_path: Path) -> None:
    result = check(tmp_path, HEADER, ROW, ROW)
    assert (result.faults, result.records, result.kind) == ((), 2, "completions")
    assert (result.stream, result.mode, SOURCE.exchange) == ("lms", "changes", LMS)


@pytest.mark.parametrize("end", ["\n", "\r\n"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
def test_line_ends_and_a_byte_order_mark_make_no_difference(tmp_path: Path, encoding: str, end: str) -> None:
    assert codes(check(tmp_path, HEADER, ROW, encoding=encoding, end=end)) == []


def test_header_only_file_is_valid_and_empty(tmp_path: Path) -> None:
    result = check(tmp_path, HEADER)
    assert (result.faults, result.records) == ((), 0)


@pytest.mark.parametrize("rows", [[], [""], ["", ""]])
def test_empty_file_is_l006(tmp_path: Path, rows: list[str]) -> None:
    assert codes(check(tmp_path, *rows)) == [("L006", 1)]


@pytest.mark.parametrize(
    "header",
    [ROW, HEADER.replace(",completed_at", ""), f"{HEADER},Withdrawn on", HEADER.replace("method", "reference")],
)
def test_another_header_is_l002(tmp_path: Path, header: str) -> None:
    assert codes(check(tmp_path, header, ROW)) == [("L002", 1)]


def test_a_row_that_is_cut_short_is_l003_with_its_line(tmp_path: Path) -> None:
    assert codes(check(tmp_path, HEADER, ROW, "r2,999-9000001,FI")) == [("L003", 3)]
    assert codes(check(tmp_path, HEADER, f"{ROW},more", ROW)) == [("L003", 2)]


def test_undecodable_bytes_are_l001(tmp_path: Path) -> None:
    assert codes(check(tmp_path, HEADER, ROW.replace("C1", "Zo\x81"), encoding="iso-8859-1")) == [("L001", 2)]


def test_a_quoted_value_that_is_never_closed_is_l004(tmp_path: Path) -> None:
    assert codes(check(tmp_path, HEADER, ROW, 'r2,999-9000001,FIRE,2026-03-03T10:00:00,,"C1')) == [("L004", 3)]


def test_oversized_value_is_l004(tmp_path: Path) -> None:
    assert codes(check(tmp_path, HEADER, ROW.replace("C1", "x" * 70_000))) == [("L004", 2)]


def test_blank_lines_do_not_count(tmp_path: Path) -> None:
    assert check(tmp_path, HEADER, "", ROW, "", ROW).records == 2


def test_a_row_is_read_by_the_names_in_the_header(tmp_path: Path) -> None:
    names, values = HEADER.split(","), ROW.split(",")
    line = read(tmp_path, ",".join(reversed(names)), ",".join(reversed(values)))[0]
    assert line.fields == dict(zip(names, values, strict=True))
    assert (line.type, line.line, line.faults, line.ignored) == ("completion.upsert", 2, (), None)


def test_blank_values_are_left_out_and_others_trimmed(tmp_path: Path) -> None:
    fields = read(tmp_path, HEADER, "r1 ,999-9000001, FIRE,2026-03-03T10:00:00, ,,")[0].fields
    assert fields == {
        "reference": "r1",
        "user_idnumber": "999-9000001",
        "certification_idnumber": "FIRE",
        "completed_at": "2026-03-03T10:00:00",
    }


@pytest.mark.parametrize("column", ["reference", "certification_idnumber", "completed_at"])
def test_an_empty_mandatory_column_is_l101_by_its_name(tmp_path: Path, column: str) -> None:
    values = ["" if name == column else value for name, value in zip(FIELDS, ROW.split(","), strict=True)]
    assert line_errors(read(tmp_path, HEADER, ",".join(values))[0]) == [("L101", column)]


@pytest.mark.parametrize("value", ["31/02/2026", "2026-02-30T10:00:00", "2026-03-03T25:00:00", "yesterday"])
def test_invalid_timestamp_is_l103(tmp_path: Path, value: str) -> None:
    assert line_errors(read(tmp_path, HEADER, ROW.replace("2026-03-03T10:00:00", value))[0]) == [
        ("L103", "completed_at")
    ]


def test_invalid_expiry_date_is_l103(tmp_path: Path) -> None:
    assert line_errors(read(tmp_path, HEADER, ROW.replace("2027-03-03", "soon"))[0]) == [("L103", "expires_on")]


def test_one_faulty_row_leaves_the_others_alone_and_repeats_no_value(tmp_path: Path) -> None:
    lines = read(tmp_path, HEADER, ROW, ROW.replace("2026-03-03T10:00:00", "Canary"), ROW)
    assert [bool(line.faults) for line in lines] == [False, True, False]
    assert "Canary" not in str(lines[1].faults)


def test_reading_resumes_from_an_offset(tmp_path: Path) -> None:
    multiline = ROW.replace("C1", '"C\r\n1"')
    rows = [HEADER, ROW, multiline, "", *(ROW.replace("r1", f"r{number}") for number in range(5)), multiline]
    lines = read(tmp_path, *rows)
    assert [read(tmp_path, *rows, start=line.after) for line in lines] == [lines[n:] for n in range(1, 9)]


def test_resuming_does_not_reread_earlier_rows(tmp_path: Path) -> None:
    earlier = [HEADER, *[ROW] * 200, ROW.replace("r1", "r0")]
    offset = read(tmp_path, *earlier)[-1].after
    path = write_file(tmp_path, *earlier, ROW.replace("r1", "r2"))
    path.write_bytes(path.read_bytes().replace(b"r0,999", b'r0,"99'))  # re-reading that row would fail here
    assert [line.fields["reference"] for line in SOURCE.read_records(path, "done.csv", offset)] == ["r2"]


def test_a_quoted_value_may_span_lines(tmp_path: Path) -> None:
    rows = (HEADER, ROW.replace("C1", '"C\r\n1, ""x"""'), ROW)
    assert check(tmp_path, *rows).records == 2
    first, second = read(tmp_path, *rows)
    assert first.fields["course_idnumber"] == 'C\r\n1, "x"'
    assert (first.line, second.line) == (2, 4)  # line numbers as an editor shows them


def test_blank_lines_count_as_lines_although_they_are_no_records(tmp_path: Path) -> None:
    assert [line.line for line in read(tmp_path, HEADER, "", ROW, "", "", ROW)] == [3, 6]


@pytest.mark.parametrize("value", ["998-9000001", "9000001", "999-", "-9000001"])
def test_a_person_who_is_not_of_this_trust_is_l102(tmp_path: Path, value: str) -> None:
    assert line_errors(read(tmp_path, HEADER, ROW.replace("999-9000001", value))[0]) == [("L102", "user_idnumber")]


def test_nul_and_overlong_values_are_row_errors_unless_dispensable(tmp_path: Path) -> None:
    rows = (HEADER, ROW.replace("FIRE", "FI\x00RE"), ROW.replace("FIRE", "F" * 256), ROW.replace("C1", "C\x001"))
    assert [line_errors(line) for line in read(tmp_path, *rows)] == [
        [("R106", "certification_idnumber")],
        [("L104", "certification_idnumber")],
        [],
    ]


def test_report_yields_certifications_with_row_keys(tmp_path: Path) -> None:
    source = LmsFileSource(load_lms_profile("totara-certification-report"), "999")
    path = write_file(
        tmp_path,
        "Full Name,User ID Number,Certification ID Number,Status,Completion Date,Expiry Date",
        "Fern Sampleton,999-9000001,FIRE,Certified,3 Mar 2026 at 14:05,3 Mar 2028",
        "Rowan Mockford,999-9000002,FIRE,Expired,,",
        "Ash Placeholder,999-9000003,,Expired,,",
    )
    checked = source.check(path, "done.csv", "999")
    assert (checked.faults, checked.records, checked.kind) == ((), 3, "certifications")
    assert source.report_for("done.csv") == SnapshotReport("totara-certification-report", current=True)
    done, not_done, invalid = source.read_records(path, "done.csv", FileOffset())
    assert done.fields == {
        "user_idnumber": "999-9000001",
        "certification_idnumber": "FIRE",
        "status": "certified",
        "completed_at": "2026-03-03T14:05:00",
        "expires_on": "2028-03-03",
        "method": "e-Learning",
    }
    assert (done.type, done.key) == ("certification.upsert", ReportRowKey("999-9000001", "FIRE"))
    assert (not_done.fields["status"], not_done.faults, not_done.ignored) == ("expired", (), None)
    assert (line_errors(invalid), invalid.key) == ([("L101", "certification_idnumber")], None)


def test_report_without_a_status_skips_incomplete_rows(tmp_path: Path) -> None:
    source = LmsFileSource(load_lms_profile("totara-certification-report"), "999")
    heading = "User ID Number,Certification ID Number,Completion Date,Expiry Date"
    path = write_file(tmp_path, heading, "999-9000001,FIRE,3 Mar 2026,", "999-9000002,FIRE,,")
    done, not_done = source.read_records(path, "done.csv", FileOffset())
    assert (done.fields["status"], done.ignored) == ("certified", None)
    assert (not_done.ignored, not_done.key) == (Fate.IGNORED_NOT_USED, ReportRowKey("999-9000002", "FIRE"))


def test_a_file_is_read_by_the_first_profile_whose_pattern_its_name_fits(tmp_path: Path) -> None:
    others = {
        "History*.csv": load_lms_profile("totara-certification-history"),
        "H*": load_lms_profile("totara-certification-report"),
    }
    source = LmsFileSource(load_lms_profile(NATIVE_PROFILE_NAME), "999", others)
    assert source.report_for("History of Fire_2026-03-03_7.csv") == SnapshotReport(
        "totara-certification-history", current=False
    )
    assert source.report_for("Here.csv") == SnapshotReport("totara-certification-report", current=True)
    assert source.report_for("history.csv") is None
    named = LmsFileSource(
        load_lms_profile(NATIVE_PROFILE_NAME), "999", {"done.csv": load_lms_profile("totara-certification-report")}
    )
    assert [bool(named.report_for(name)) for name in ("done.csv", "done (12).csv", "done 2.csv")] == [True, True, False]
    assert source.report_for(f"api-{'0a' * 16}.csv") is None
    heading = "User ID Number,Certification ID Number,Completion Date,Expiry Date"
    path = write_file(tmp_path, heading, "999-9000001,FIRE,3 Mar 2026,3 Mar 2028")
    (line,) = source.read_records(path, "History.csv", FileOffset())
    assert line.fields["status"] == "history"
    assert line.key == ReportRowKey("999-9000001", "FIRE", "2026-03-03T00:00:00/2028-03-03")


def test_a_profile_of_other_files_is_refused() -> None:
    assert completions_profile(NATIVE_PROFILE_NAME).name == NATIVE_PROFILE_NAME
    assert completions_profile("totara-certification-history").subject.record == "certification"
    with pytest.raises(ConfigurationError, match="not a profile for completion files"):
        completions_profile("esrbridge-non-staff")


def test_http_batch_uses_the_native_format_under_any_profile(tmp_path: Path) -> None:
    source = LmsFileSource(load_lms_profile("totara-certification-report"), "999")
    path = write_file(tmp_path, HEADER, ROW)
    assert [error.code for error in source.check(path, "done.csv", "999").faults] == ["L002"]
    name = f"api-{'0a' * 16}.csv"
    assert source.check(path, name, "999").faults == ()
    assert [line.fields["reference"] for line in source.read_records(path, name, FileOffset())] == ["r1"]


def test_completion_file_lists_no_people(tmp_path: Path) -> None:
    assert list(SOURCE.read_people(write_file(tmp_path, HEADER, ROW), "done.csv")) == []


def test_any_file_name_is_accepted() -> None:
    assert SOURCE.canonical_name("Completions March.csv") == "Completions March.csv"


@given(content=st.binary(max_size=300))
def test_check_never_raises_on_arbitrary_content(content: bytes, tmp_path_factory: pytest.TempPathFactory) -> None:
    path = tmp_path_factory.mktemp("any") / "any.csv"
    for bytes_ in (content, HEADER.encode() + b"\n" + content):
        path.write_bytes(bytes_)
        result = SOURCE.check(path, "any.csv", "999")
        if not result.faults:
            assert len(list(SOURCE.read_records(path, "any.csv", FileOffset()))) == result.records
