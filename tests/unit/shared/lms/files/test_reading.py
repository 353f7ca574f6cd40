"""Reading completion files by profile: row values, row errors, and named codes for arbitrary bytes."""

import hashlib
import inspect
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest
from hypothesis import given
from hypothesis import strategies as st

from shared.codes import LmsCode
from shared.esr import validate_file
from shared.esr.faults import RecordCode
from shared.lms.files import (
    FIELDS,
    NATIVE_PROFILE_NAME,
    SUBJECTS,
    LmsProfile,
    LmsValidation,
    RowParser,
    UnreadableFileError,
    list_lms_profiles,
    load_lms_profile,
    read_completions,
    validate_lms_file,
)
from shared.lms.files.profile import Field
from shared.lms.files.reading import derived_reference

NATIVE = load_lms_profile(NATIVE_PROFILE_NAME)
REPORT = load_lms_profile("totara-certification-report")
TOTARA = replace(
    REPORT,
    subject=SUBJECTS["completions"],
    fields=(Field("reference", derived=True), *(error for error in REPORT.fields if error.name in FIELDS)),
    ignore_rows_without=("completed_at",),
)
"""A report profile that reads only completions."""
HEADER = ",".join(FIELDS)
ROW = "r1,999-9000001,FIRE,2026-03-03T10:00:00,2027-03-03,C1,E-LEARNING"
TOTARA_HEADER = "User ID Number,Certification ID Number,Completion Date,Expiry Date"
ROW_FIELDS = dict(zip(FIELDS, ROW.split(","), strict=True))
CODES = {*LmsCode, RecordCode.R106}


def parse_row(
    profile: LmsProfile = NATIVE, vpd: str = "999", **values: str
) -> tuple[dict[str, str], list[tuple[str, str]]]:
    fields, errors = RowParser(profile, vpd).parse(ROW_FIELDS | values)
    return fields, [(error.code, error.field) for error in errors]


def write_file(folder: Path, *rows: str, encoding: str = "utf-8") -> Path:
    path = folder / "done.csv"
    path.write_bytes("".join(f"{row}\r\n" for row in rows).encode(encoding))
    return path


def validate(folder: Path, *rows: str, profile: LmsProfile = NATIVE, vpd: str | None = "999") -> LmsValidation:
    return validate_lms_file(write_file(folder, *rows), profile, vpd=vpd)


# --- values -----------------------------------------------------------------------------------------------------


def test_native_format_values_are_kept_as_written() -> None:
    assert parse_row() == (ROW_FIELDS, [])
    for timestamp in ("2026-03-03T10:00:00Z", "2026-03-03T10:00:00.25+01:00", "2026-03-03T10:00:00"):
        fields, errors = parse_row(completed_at=timestamp)
        assert (fields["completed_at"], errors) == (timestamp, [])


def test_all_errors_of_a_completion_are_reported() -> None:
    fields, errors = parse_row(
        reference=" ", user_idnumber="998-1", certification_idnumber="F\0", completed_at="soon", method="m" * 256
    )
    assert sorted(errors) == [
        ("L101", "reference"),
        ("L102", "user_idnumber"),
        ("L103", "completed_at"),
        ("R106", "certification_idnumber"),
        ("R116", "method"),
    ]
    assert fields["completed_at"] == "soon"  # kept so that an operator can correct it


@pytest.mark.parametrize(
    ("said", "told"),
    [
        ("3 Mar 2026 at 14:05", "2026-03-03T14:05:00"),
        ("03 Mar 2026", "2026-03-03T00:00:00"),
        ("03/04/2026 07:30", "2026-04-03T07:30:00"),
        ("03/04/2026", "2026-04-03T00:00:00"),
        ("2026-03-03", "2026-03-03T00:00:00"),
        ("2026-03-03T10:00:00+00:00", "2026-03-03T10:00:00+00:00"),
    ],
)
def test_a_profile_lists_the_forms_a_time_may_have(said: str, told: str) -> None:
    fields, errors = parse_row(TOTARA, completed_at=said, expires_on="")
    assert (fields["completed_at"], errors) == (told, [])


@pytest.mark.parametrize("said", ["31/02/2026", "13/13/2026", "3 März 2026", "03/04/٢٠٢٦", "03/13/2026", "0001"])
def test_invalid_date_is_l103(said: str) -> None:
    assert parse_row(TOTARA, completed_at=said)[1] == [("L103", "completed_at")]
    assert parse_row(TOTARA, expires_on=said)[1] == [("L103", "expires_on")]


def test_common_date_formats_are_read_as_well_as_the_profile_formats() -> None:
    for text in ("02/03/2028", "2 Mar 2028", "2028-03-02T00:00:00", "46814"):
        assert parse_row(expires_on=text)[0]["expires_on"] == "2028-03-02"
    for text in ("02/03/2026 14:22:10", "Monday, 2 March 2026, 14:22:10"):
        assert parse_row(completed_at=text)[0]["completed_at"] == "2026-03-02T14:22:10"


@pytest.mark.parametrize("said", ["1.2345E+07", "1E+05", "#N/A", "#####"])
def test_value_corrupted_by_a_spreadsheet_is_l109(said: str) -> None:
    assert parse_row(certification_idnumber=said)[1] == [("L109", "certification_idnumber")]


@pytest.mark.parametrize("said", ["0001-01-01T00:00:00+05:00", "9999-12-31T23:59:59-05:00"])
def test_timestamp_out_of_range_in_uk_time_is_l103(said: str) -> None:
    assert parse_row(completed_at=said)[1] == [("L103", "completed_at")]


def test_time_in_another_zone_gets_an_offset() -> None:
    paris = replace(NATIVE, zone=ZoneInfo("Europe/Paris"))
    fields, _ = parse_row(paris, completed_at="2026-03-04T00:30:00")
    assert fields["completed_at"] == "2026-03-03T23:30:00+00:00"
    by_pattern = replace(paris, formats={"completed_at": ("%d/%m/%Y %H:%M",), "expires_on": ("iso",)})
    assert parse_row(by_pattern, completed_at="04/06/2026 00:30")[0]["completed_at"] == "2026-06-03T23:30:00+01:00"
    assert parse_row(paris, completed_at="2026-03-04T00:30:00Z")[0]["completed_at"] == "2026-03-04T00:30:00Z"


@given(moment=st.datetimes(min_value=datetime(1980, 1, 2), max_value=datetime(2200, 1, 1)))  # noqa: DTZ001
def test_zone_conversion_preserves_the_instant(moment: datetime) -> None:
    moment = moment.replace(fold=0)  # an ambiguous autumn time in a text always means the first occurrence
    new_york = ZoneInfo("America/New_York")
    fields, errors = parse_row(replace(NATIVE, zone=new_york), completed_at=moment.isoformat(), expires_on="")
    assert errors == []
    parsed = datetime.fromisoformat(fields["completed_at"])
    assert parsed.astimezone(UTC) == moment.replace(tzinfo=new_york).astimezone(UTC)


@pytest.mark.parametrize(("said", "told"), [("yes", "yes"), ("TRUE", "yes"), ("1", "yes"), ("No", None), ("", None)])
def test_withdrawn_field_is_set_only_for_withdrawn_completions(said: str, told: str | None) -> None:
    fields, errors = parse_row(withdrawn=said)
    assert (fields.get("withdrawn"), errors) == (told, [])


def test_invalid_boolean_is_l108() -> None:
    assert parse_row(withdrawn="perhaps")[1] == [("L108", "withdrawn")]


def test_person_may_be_identified_by_person_id_alone() -> None:
    by_person_id = replace(NATIVE, person="person_id")
    assert parse_row(by_person_id, user_idnumber="9000001") == (ROW_FIELDS, [])
    assert parse_row(by_person_id, "", user_idnumber="9000001")[0]["user_idnumber"] == "9000001"


def test_without_a_trust_only_the_idnumber_format_is_checked() -> None:
    assert parse_row(vpd="", user_idnumber="123-9000001")[1] == []
    for invalid in ("9000001", "-9000001", "999-"):
        assert parse_row(vpd="", user_idnumber=invalid)[1] == [("L102", "user_idnumber")]


def test_a_derived_reference_is_the_same_for_the_same_completion_and_no_other() -> None:
    first = parse_row(TOTARA, reference="", completed_at="3 Mar 2026 at 14:05", expires_on="")[0]["reference"]
    assert (
        first
        == parse_row(TOTARA, completed_at="03/03/2026 14:05", expires_on="3 Mar 2028", method="other")[0]["reference"]
    )
    others = [
        parse_row(TOTARA, completed_at="3 Mar 2026 at 14:06")[0],
        parse_row(TOTARA, completed_at="3 Mar 2026 at 14:05", certification_idnumber="BLS")[0],
        parse_row(TOTARA, completed_at="3 Mar 2026 at 14:05", user_idnumber="999-9000002")[0],
    ]
    assert len({first, *(other["reference"] for other in others)}) == 4
    assert first == derived_reference(
        {"user_idnumber": "999-9000001", "certification_idnumber": "FIRE", "completed_at": "2026-03-03T14:05:00"}
    )
    assert len(first) == 32


def test_fixed_value_is_added_to_every_completion() -> None:
    assert parse_row(TOTARA, completed_at="3 Mar 2026")[0]["method"] == "e-Learning"


def test_error_names_the_field_and_column_but_not_the_value() -> None:
    _, errors = RowParser(TOTARA, "999").parse({"completed_at": "Canary", "user_idnumber": "Canary"})
    assert {error.text for error in errors} == {
        f"completed_at (column 'Completion Date'): {LmsCode.L103.meaning}",
        f"user_idnumber (column 'User ID Number'): {LmsCode.L102.meaning}",
        f"certification_idnumber (column 'Certification ID Number'): {LmsCode.L101.meaning}",
    }
    _, errors = RowParser(NATIVE, "999").parse(ROW_FIELDS | {"completed_at": "Canary"})
    assert [error.text for error in errors] == [f"completed_at: {LmsCode.L103.meaning}"]


# --- files ------------------------------------------------------------------------------------------------------


def test_columns_that_a_profile_does_not_know_are_refused_or_never_kept(tmp_path: Path) -> None:
    path = write_file(tmp_path, f"National Insurance,{HEADER}", f"QQ123456C,{ROW}")
    with pytest.raises(UnreadableFileError, match="L002"):
        list(read_completions(path, replace(NATIVE, further_columns="refuse"), "999"))
    [row] = read_completions(path, NATIVE, "999")
    assert row.fields == ROW_FIELDS


def test_optional_column_may_be_missing_but_not_duplicated(tmp_path: Path) -> None:
    row = "999-9000001,FIRE,3 Mar 2026,"
    assert validate(tmp_path, TOTARA_HEADER, row, profile=TOTARA).status == "valid"
    assert validate(tmp_path, f"{TOTARA_HEADER},Course ID Number", f"{row},C", profile=TOTARA).status == "valid"
    twice = validate(tmp_path, f"{TOTARA_HEADER},Course ID Number,Course ID Number", f"{row},C,C", profile=TOTARA)
    assert dict(twice.fault_counts) == {"L002": 1}
    cut = validate(tmp_path, TOTARA_HEADER.replace(",Expiry Date", ""), profile=TOTARA)
    assert dict(cut.fault_counts) == {"L002": 1}


@pytest.mark.parametrize(("encoding", "text"), [("windows-1252", "Zoë’s"), ("iso-8859-1", "Zoë"), ("utf-8", "Zoë")])
def test_profile_sets_the_encoding(tmp_path: Path, encoding: str, text: str) -> None:
    path = write_file(tmp_path, HEADER, ROW.replace("C1", text), encoding=encoding)
    [row] = read_completions(path, replace(NATIVE, encoding=encoding), "999")
    assert row.fields["course_idnumber"] == text


def test_a_byte_that_the_encoding_does_not_have_is_l001(tmp_path: Path) -> None:
    path = tmp_path / "done.csv"
    path.write_bytes(f"{HEADER}\n{ROW}".encode() + b"\x81")
    assert [
        (error.code, error.line)
        for error in validate_lms_file(path, replace(NATIVE, encoding="windows-1252")).faults
    ] == [("L001", 2)]  # fmt: skip


def test_profile_sets_delimiter_and_quote_character(tmp_path: Path) -> None:
    path = write_file(tmp_path, HEADER.replace(",", "\t"), ROW.replace(",", "\t").replace("C1", "'C\t1'"))
    [row] = read_completions(path, replace(NATIVE, delimiter="\t", quote="'"), "999")
    assert row.fields == ROW_FIELDS | {"course_idnumber": "C\t1"}


def test_rows_without_a_completion_are_skipped_and_counted(tmp_path: Path) -> None:
    rows = ("999-9000001,FIRE,3 Mar 2026,", "999-9000002,FIRE, ,", "999-9000003,,,")
    result = validate(tmp_path, TOTARA_HEADER, *rows, profile=TOTARA)
    assert (result.status, result.ignored, result.faulty_records, result.structure.data_records) == ("valid", 2, 0, 3)


# --- validate ---------------------------------------------------------------------------------------------------


def test_valid_file_has_its_checksum(tmp_path: Path) -> None:
    result = validate(tmp_path, HEADER, ROW, ROW)
    assert (result.status, dict(result.records_by_type), result.faults) == ("valid", {"completion": 2}, ())
    assert result.structure.sha256 == hashlib.sha256((tmp_path / "done.csv").read_bytes()).hexdigest()


def test_row_errors_are_listed_with_line_column_and_code(tmp_path: Path) -> None:
    invalid = ROW.replace("C1", '"C\r\n1"').replace("FIRE", "")
    result = validate(tmp_path, HEADER, invalid, ROW, ROW.replace("999-", "998-"))
    assert (result.status, result.faulty_records) == ("faults", 2)
    assert [(error.line, error.column, error.code) for error in result.faults] == [
        (2, "certification_idnumber", "L101"),
        (5, "user_idnumber", "L102"),
    ]
    assert dict(result.fault_counts) == {"L101": 1, "L102": 1}
    assert validate(tmp_path, HEADER, ROW.replace("999-", "998-"), vpd=None).status == "valid"


def test_structural_errors_refuse_the_file_and_each_is_listed(tmp_path: Path) -> None:
    result = validate(tmp_path, HEADER, f"{ROW},more", ROW.replace("FIRE", ""), ROW, "r2,cut")
    assert (result.status, result.faulty_records) == ("refused", 0)
    assert [(error.line, error.code) for error in result.faults] == [(2, "L003"), (5, "L003")]


def test_a_file_that_writes_the_month_first_is_refused_before_its_other_days_are_misread(tmp_path: Path) -> None:
    dates = [ROW.replace("2027-03-03", day) for day in ("03/02/2027", "03/13/2027", "01/04/2027")]
    result = validate(tmp_path, HEADER, *dates)
    assert (result.status, [(error.code, error.line, error.column) for error in result.faults]) == (
        "refused", [("L009", 3, "expires_on")],
    )  # fmt: skip
    result = validate(tmp_path, HEADER, *dates, ROW.replace("2027-03-03", "31/01/2027"))
    assert (result.status, dict(result.fault_counts)) == ("faults", {"L103": 1})
    american = replace(NATIVE, formats={"completed_at": ("iso",), "expires_on": ("%m/%d/%Y",)})
    assert validate(tmp_path, HEADER, *dates, profile=american).status == "valid"


def test_at_most_a_thousand_errors_are_listed_and_all_are_counted(tmp_path: Path) -> None:
    result = validate(tmp_path, HEADER, *["cut"] * 1200)
    assert (len(result.faults), dict(result.fault_counts)) == (1000, {"L003": 1200})
    result = validate(tmp_path, HEADER, *[ROW.replace("FIRE", "")] * 1200)
    assert (len(result.faults), dict(result.fault_counts)) == (1000, {"L101": 1200})


def test_progress_is_reported_periodically_and_at_the_end(tmp_path: Path) -> None:
    reported: list[int] = []
    path = write_file(tmp_path, HEADER, *[ROW] * 25_000)
    validate_lms_file(path, NATIVE, vpd="999", progress=reported.append)
    assert reported == [10_000, 20_000, 25_000]


def test_result_has_all_attributes_of_an_esr_validation_result(tmp_path: Path) -> None:
    returned = inspect.signature(validate_file).return_annotation
    result = validate(tmp_path, HEADER, ROW)
    assert set(returned.__dataclass_fields__) <= {name for name in dir(result) if name[0] != "_"}


@pytest.mark.parametrize("name", list_lms_profiles())
@given(content=st.binary(max_size=300), headed=st.booleans(), bytes_of=st.sampled_from(["any", "text"]), seed=st.data())
def test_any_bytes_end_in_a_result_with_named_codes_only(
    name: str,
    content: bytes,
    headed: bool,
    bytes_of: str,
    seed: st.DataObject,
    tmp_path_factory: pytest.TempPathFactory,
) -> None:
    profile = load_lms_profile(name)
    if bytes_of == "text":
        content = seed.draw(st.text(st.sampled_from('ab,"\n\r-:9 \0é/2026'), max_size=300)).encode()
    path = tmp_path_factory.mktemp("any") / "any.csv"
    header = HEADER if name == NATIVE_PROFILE_NAME else TOTARA_HEADER
    path.write_bytes(header.encode() + b"\n" + content if headed else content)
    result = validate_lms_file(path, profile, vpd="999")
    assert set(result.fault_counts) <= CODES
    if result.status != "refused":
        rows = list(read_completions(path, profile, "999"))
        assert len(rows) == result.structure.data_records
        for row in rows:
            rest = read_completions(path, profile, "999", offset=row.offset, line=row.last_line, position=row.position)
            assert list(rest) == rows[row.position :]
