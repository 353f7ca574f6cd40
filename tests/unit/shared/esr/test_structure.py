"""Structural errors: each code has a file that triggers it, and no value from the file is echoed."""

import hashlib
import io
import tracemalloc
from pathlib import Path

import pytest

from shared.esr import Fault, Structure, check_structure, load_profile, read_records
from shared.esr.lines import MAX_LINE_BYTES, read_lines

PROFILE = load_profile("esr-cstf")
NAME = "CS_999_CST_CSC_20260303_00000002.DAT"
HEADER = f"HDR~{NAME}~20260303 031500~999~20260302 000000~20260303 000000~01"
RECORDS = ["PRD~9000001", "ASD~8100001", "CMD~12000001"]
TRAILER = "TRL~3"


def check(tmp_path: Path, *lines: str, name: str = NAME, end: str = "\r\n", vpd: str | None = None) -> Structure:
    path = tmp_path / name
    path.write_bytes("".join(line + end for line in lines).encode("iso-8859-1"))
    return check_structure(path, PROFILE, vpd=vpd)


def codes(structure: Structure) -> list[str]:
    return [error.code for error in structure.faults]


def only(structure: Structure) -> Fault:
    assert len(structure.faults) == 1, structure.faults
    return structure.faults[0]


def test_complete_file_has_no_errors_and_is_counted(tmp_path: Path) -> None:
    structure = check(tmp_path, HEADER, *RECORDS, TRAILER)
    content = (tmp_path / NAME).read_bytes()
    assert structure.faults == ()
    assert structure.records_by_type == {"PRD": 1, "ASD": 1, "CMD": 1}
    assert (structure.data_records, structure.size) == (3, len(content))
    assert structure.sha256 == hashlib.sha256(content).hexdigest()
    assert structure.name is not None
    assert structure.name.kind == "CSC"


@pytest.mark.parametrize("end", ["\n", "\r\n", "\n\n", "\r\n\r\n", "\n   \n"])
def test_any_line_ending_and_blank_lines_are_read(tmp_path: Path, end: str) -> None:
    assert check(tmp_path, HEADER, *RECORDS, TRAILER, end=end).faults == ()
    assert [r.code for r in read_records(tmp_path / NAME, PROFILE)] == ["PRD", "ASD", "CMD"]


@pytest.mark.parametrize("tail", [b"", b"\r", b"\n"])
def test_a_missing_last_line_ending_is_accepted(tmp_path: Path, tail: bytes) -> None:
    path = tmp_path / NAME
    path.write_bytes("\r\n".join([HEADER, *RECORDS, TRAILER]).encode() + tail)
    assert check_structure(path, PROFILE).faults == ()


def test_the_delivered_name_may_differ_from_the_name_on_disk(tmp_path: Path) -> None:
    path = tmp_path / "5f1c.part"
    path.write_text("\n".join([HEADER, *RECORDS, TRAILER]))
    assert check_structure(path, PROFILE, name=NAME.lower()).faults == ()
    assert len(list(read_records(path, PROFILE, name=NAME.lower()))) == 3


def test_a_foreign_name_is_f001_and_the_file_is_still_identified(tmp_path: Path) -> None:
    structure = check(tmp_path, HEADER, name="Sampleton.txt")
    error = only(structure)
    assert (error.code, error.line) == ("F001", 0)
    assert "Sampleton" not in error.text
    assert (structure.name, structure.header, structure.records_by_type) == (None, None, {})
    assert structure.sha256 == hashlib.sha256((tmp_path / "Sampleton.txt").read_bytes()).hexdigest()


def test_a_missing_header_is_f002(tmp_path: Path) -> None:
    structure = check(tmp_path, *RECORDS, TRAILER)
    assert (only(structure).code, only(structure).line) == ("F002", 1)
    assert structure.data_records == 3


def test_a_header_with_the_wrong_number_of_columns_is_f002(tmp_path: Path) -> None:
    assert only(check(tmp_path, HEADER + "~", *RECORDS, TRAILER)).text == "Header has 8 columns, 7 expected"


@pytest.mark.parametrize(
    ("old", "column"),
    [("20260303 031500", "created"), ("20260302 000000", "previous_run"), ("20260303 000000", "current_run")],
)
def test_invalid_header_time_is_f002(tmp_path: Path, old: str, column: str) -> None:
    for wrong in ("20260303 250000", "", "Sampleton"):
        structure = check(tmp_path, HEADER.replace(old, wrong), *RECORDS, TRAILER)
        error = only(structure)
        assert (error.code, error.line, error.column) == ("F002", 1, column)
        assert "Sampleton" not in error.text
        assert structure.header is None


def test_only_the_previous_run_may_be_the_null_timestamp(tmp_path: Path) -> None:
    null = "00000000 000000"
    structure = check(tmp_path, HEADER.replace("20260302 000000", null), *RECORDS, TRAILER)
    assert structure.header is not None
    assert (structure.faults, structure.header.previous_run) == ((), None)
    assert codes(check(tmp_path, HEADER.replace("20260303 000000", null), *RECORDS, TRAILER)) == ["F002"]


def test_a_second_header_is_f002(tmp_path: Path) -> None:
    error = only(check(tmp_path, HEADER, *RECORDS, HEADER, TRAILER))
    assert (error.code, error.line) == ("F002", 5)


def test_another_name_in_the_header_is_f003(tmp_path: Path) -> None:
    header = HEADER.replace("_00000002.DAT", "_00000003.DAT")
    error = only(check(tmp_path, header, *RECORDS, TRAILER))
    assert (error.code, error.column) == ("F003", "file_name")
    assert NAME in error.text


def test_the_name_in_the_header_is_compared_without_case(tmp_path: Path) -> None:
    assert check(tmp_path, HEADER.replace(NAME, NAME.lower()), *RECORDS, TRAILER).faults == ()


def test_another_trusts_file_is_f004(tmp_path: Path) -> None:
    error = only(check(tmp_path, HEADER, *RECORDS, TRAILER, vpd="277"))
    assert (error.code, error.text) == ("F004", "VPD 999 is not configured for this connection; expected 277")
    assert check(tmp_path, HEADER, *RECORDS, TRAILER, vpd="999").faults == ()


def test_another_vpd_in_the_header_is_f004_and_shown_only_as_a_number(tmp_path: Path) -> None:
    assert "VPD 277" in only(check(tmp_path, HEADER.replace("~999~", "~277~"), *RECORDS, TRAILER)).text
    error = only(check(tmp_path, HEADER.replace("~999~", "~Fern~"), *RECORDS, TRAILER))
    assert error.code == "F004"
    assert "Fern" not in error.text


def test_a_file_without_trailer_says_where_it_ends(tmp_path: Path) -> None:
    assert only(check(tmp_path, HEADER, *RECORDS)).text == "The file is cut off after line 4"


@pytest.mark.parametrize("trailer", ["TRL~4", "TRL~2"])
def test_a_wrong_count_is_f005(tmp_path: Path, trailer: str) -> None:
    error = only(check(tmp_path, HEADER, *RECORDS, trailer))
    assert (error.code, error.line, error.column) == ("F005", 5, "record_count")


@pytest.mark.parametrize("trailer", ["TRL", "TRL~", "TRL~three", "TRL~3~", "TRL~²", "TRL~-3", "TRL~1234567890"])
def test_an_unreadable_trailer_is_f005(tmp_path: Path, trailer: str) -> None:
    assert only(check(tmp_path, HEADER, *RECORDS, trailer)).code == "F005"


def test_records_after_the_trailer_are_f005(tmp_path: Path) -> None:
    structure = check(tmp_path, HEADER, *RECORDS[:2], "TRL~3", RECORDS[2])
    assert (only(structure).code, only(structure).line) == ("F005", 5)


def test_a_second_trailer_is_f005(tmp_path: Path) -> None:
    structure = check(tmp_path, HEADER, *RECORDS, TRAILER, TRAILER)
    assert [(error.code, error.line) for error in structure.faults] == [("F005", 6), ("F005", 5)]


def test_a_request_with_records_is_f005_where_the_profile_names_no_seed(tmp_path: Path) -> None:
    name = "CS_999_CST_CSR_20260310_00000001.DAT"
    path, changed = tmp_path / name, tmp_path / "trust.yaml"
    source = Path(__file__).parents[4] / "shared/esr/profiles/esr-cstf.yaml"
    changed.write_text(source.read_text(encoding="utf-8").replace(", seed: CSF", ""), encoding="utf-8")
    path.write_text(f"HDR~{name}~20260310 000000\nPRD~9000001\n")
    assert codes(check_structure(path, load_profile(changed))) == ["F005"]


@pytest.mark.parametrize(("mode", "count"), [("data_records", 3), ("all_lines", 5), ("ignore", 99)])
def test_profile_decides_what_the_trailer_counts(tmp_path: Path, mode: str, count: int) -> None:
    source = Path(__file__).parents[4] / "shared/esr/profiles/esr-cstf.yaml"
    changed = tmp_path / "trust.yaml"
    text = source.read_text(encoding="utf-8").replace("trailer_count: data_records", f"trailer_count: {mode}")
    changed.write_text(text, encoding="utf-8")
    path = tmp_path / NAME
    path.write_text("\n".join([HEADER, *RECORDS, f"TRL~{count}"]))
    assert check_structure(path, load_profile(changed)).faults == ()
    path.write_text("\n".join([HEADER, *RECORDS, "TRL~7"]))
    assert codes(check_structure(path, load_profile(changed))) == ([] if mode == "ignore" else ["F005"])


def test_an_unknown_interface_version_is_f009(tmp_path: Path) -> None:
    error = only(check(tmp_path, HEADER.removesuffix("01") + "02", *RECORDS, TRAILER))
    assert (error.code, error.column) == ("F009", "interface_version")


def test_a_wrong_number_of_columns_is_f010(tmp_path: Path) -> None:
    error = only(check(tmp_path, HEADER, "PRD~9000001~Sampleton", *RECORDS[1:], TRAILER))
    assert (error.code, error.line, error.text) == ("F010", 2, "Line 2: PRD has 3 columns, 2 expected")


def test_wrong_columns_are_seen_on_either_side_of_a_lost_header_or_trailer(tmp_path: Path) -> None:
    assert codes(check(tmp_path, "PRD", *RECORDS[1:], TRAILER)) == ["F002", "F010"]
    assert codes(check(tmp_path, HEADER, *RECORDS, TRAILER, "PRD")) == ["F005", "F010", "F005"]


def test_a_line_that_begins_with_no_record_type_is_f010_and_not_repeated(tmp_path: Path) -> None:
    structure = check(tmp_path, HEADER, *RECORDS[:2], "Fern~CMD~12000001", TRAILER)
    assert (only(structure).code, only(structure).line) == ("F010", 4)
    assert "Fern" not in only(structure).text
    assert structure.records_by_type == {"PRD": 1, "ASD": 1}
    assert structure.data_records == 3


def test_unknown_record_types_are_counted_and_not_a_file_error(tmp_path: Path) -> None:
    structure = check(tmp_path, HEADER, "LOV~LKUP~x", "QQA~1", "TCD~L1", TRAILER)
    assert structure.faults == ()
    assert structure.records_by_type == {"LOV": 1, "QQA": 1, "TCD": 1}


def test_file_kind_of_the_opposite_direction_is_f011(tmp_path: Path) -> None:
    path = tmp_path / NAME
    path.write_text("\n".join([HEADER, *RECORDS, TRAILER]))
    assert check_structure(path, PROFILE, flow="esr_to_lms").faults == ()
    error = only(check_structure(path, PROFILE, flow="lms_to_esr"))
    assert (error.code, error.text) == ("F011", "A CSC file goes from ESR to the LMS, not from the LMS to ESR")


def test_a_line_too_long_is_f012_and_the_next_lines_are_still_read(tmp_path: Path) -> None:
    structure = check(tmp_path, HEADER, "PRD~" + "x" * 3 * MAX_LINE_BYTES, *RECORDS[1:], TRAILER)
    assert (only(structure).code, only(structure).line) == ("F012", 2)
    assert structure.records_by_type == {"ASD": 1, "CMD": 1}


def test_the_longest_line_allowed_is_read(tmp_path: Path) -> None:
    line = "PRD~" + "9" * (MAX_LINE_BYTES - len("PRD~") - len("\r\n"))
    assert check(tmp_path, HEADER, line, *RECORDS[1:], TRAILER).faults == ()
    assert codes(check(tmp_path, HEADER, line + "9", *RECORDS[1:], TRAILER)) == ["F012"]


def test_a_huge_line_does_not_fill_the_memory(tmp_path: Path) -> None:
    path = tmp_path / NAME
    with path.open("wb") as file:
        for _ in range(64):
            file.write(b"x" * 1_000_000)
    tracemalloc.start()
    try:
        structure = check_structure(path, PROFILE)
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert codes(structure) == ["F012", "F005"]
    assert structure.size == 64_000_000
    assert peak < 8_000_000


@pytest.mark.parametrize("content", [b"", b"\r\n", b"\n \n\r\n"])
def test_an_empty_file_is_f013(tmp_path: Path, content: bytes) -> None:
    (tmp_path / NAME).write_bytes(content)
    assert codes(check_structure(tmp_path / NAME, PROFILE)) == ["F013"]


def test_errors_are_listed_up_to_a_limit_and_counted_beyond(tmp_path: Path) -> None:
    path = tmp_path / NAME
    path.write_text("\n".join([HEADER, *["PRD"] * 50, "TRL~50"]))
    structure = check_structure(path, PROFILE, max_faults=7)
    assert len(structure.faults) == 7
    assert structure.fault_counts == {"F010": 50}


def test_a_file_that_cannot_be_opened_is_an_os_error(tmp_path: Path) -> None:
    with pytest.raises(FileNotFoundError):
        check_structure(tmp_path / NAME, PROFILE)


def test_a_carriage_return_inside_a_line_does_not_shift_the_lines(tmp_path: Path) -> None:
    structure = check(tmp_path, HEADER, "PRD~9000\r001", *RECORDS[1:], TRAILER)
    assert structure.faults == ()
    assert [r.position for r in read_records(tmp_path / NAME, PROFILE)] == [1, 2, 3]


def test_offsets_are_right_after_a_line_too_long() -> None:
    content = b"a\n" + b"x" * (2 * MAX_LINE_BYTES + 5) + b"\r\nb\r\n" + b"y" * (MAX_LINE_BYTES + 1)
    lines = list(read_lines(io.BytesIO(content)))
    assert [body for body, _ in lines] == [b"a", None, b"b", None]
    assert [offset for _, offset in lines] == [2, content.index(b"b"), content.index(b"y"), len(content)]


@pytest.mark.parametrize("end", ["\r\n", "\n"])
def test_a_file_that_is_cut_at_any_byte_is_reported_as_cut_off_and_nothing_else(end: str) -> None:
    whole = end.join([HEADER, *RECORDS * 4, "TRL~12"]).encode()
    for size in range(1, len(whole)):
        assert codes(check_structure(whole[:size], PROFILE, name=NAME)) == ["F025"], whole[:size]


@pytest.mark.parametrize("end", ["", "\r\n"])
@pytest.mark.parametrize(
    ("lines", "first"),
    [
        ([HEADER, "PRD~1~2", "PRD~2~2", "PRD~3~2", "TRL~3"], "F010"),
        ([HEADER, "PRD", "PRD", "PRD"], "F010"),
        ([HEADER, *RECORDS, "END~3"], "F005"),
        ([HEADER, *RECORDS, "TRL~5"], "F005"),
        ([HEADER, *RECORDS, "TRL~3~20260303"], "F005"),
        ([HEADER.rpartition("~")[0], *RECORDS, TRAILER], "F002"),
        ([line.replace("~", "|") for line in (HEADER, *RECORDS, TRAILER)], "F002"),
    ],
)
def test_a_file_that_does_not_fit_the_profile_is_not_taken_for_cut_off(lines: list[str], first: str, end: str) -> None:
    assert codes(check_structure(("\r\n".join(lines) + end).encode(), PROFILE, name=NAME))[0] == first
