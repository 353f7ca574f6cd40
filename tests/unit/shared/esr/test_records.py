"""Record errors: each code has a record that triggers it, others are unaffected, no value is echoed."""

from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from shared.errors import FileRefusedError
from shared.esr import Fault, FileCode, Position, Record, RecordCode, check_fields, load_profile, read_records
from shared.esr.lines import MAX_LINE_BYTES

PROFILE = load_profile("esr-cstf")
NAMES = {"full": "CS_999_CST_CSF_20260302_00000001.DAT", "changes": "CS_999_CST_CSC_20260303_00000002.DAT"}
PERSON = {
    "person_id": "9000001",
    "effective_start": "20240401",
    "last_name": "Sampleton",
    "first_name": "Fern",
    "system_person_type": "EMP",
    "user_person_type": "Employee",
}
ASSIGNMENT = {
    "person_id": "9000001",
    "assignment_id": "8100001",
    "effective_start": "20240401",
    "assignment_type": "E",
    "system_assignment_status": "ACTIVE_ASSIGN",
    "user_assignment_status": "Active Assignment",
}
SAMPLES = sorted((Path(__file__).parents[3] / "samples").glob("*.DAT"))


def raw_line(code: str, values: dict[str, str]) -> str:
    columns = PROFILE.records[code].columns[1:]
    assert values.keys() <= {column.name for column in columns}
    return "~".join([code, *(values.get(column.name, "") for column in columns)])


def read_lines(tmp_path: Path, *lines: str, name: str = NAMES["full"]) -> list[Record]:
    path = tmp_path / name
    text = "\r\n".join([f"HDR~{name}", *lines, f"TRL~{len(lines)}", ""])
    path.write_bytes(text.encode("iso-8859-1"))
    return list(read_records(path, PROFILE))


def read_one(tmp_path: Path, code: str, values: dict[str, str]) -> Record:
    records = read_lines(tmp_path, raw_line(code, values))
    assert len(records) == 1
    return records[0]


def errors_of(record: Record) -> list[tuple[str, str | None]]:
    return [(error.code, error.column) for error in record.faults]


def test_an_empty_mandatory_field_is_r101(tmp_path: Path) -> None:
    for blank in ("", "   ", "\u00a0"):
        record = read_one(tmp_path, "PRA", {**PERSON, "last_name": blank})
        assert errors_of(record) == [("R101", "last_name")]
        assert record.faults[0] == Fault("R101", 2, "last_name", "last_name is mandatory")
        assert not record.sound


def test_all_errors_of_a_record_are_reported_at_once(tmp_path: Path) -> None:
    wrong = {
        **ASSIGNMENT,
        "assignment_id": "",
        "effective_start": "20240431",
        "assignment_type": "X",
        "payroll_period_type": "x" * 500,  # not kept, so not checked
        "fte": "full",
        "last_update": "yesterday",
        "grade": "g" * 81,
    }
    assert errors_of(read_one(tmp_path, "ASA", wrong)) == [
        ("R101", "assignment_id"),
        ("R103", "effective_start"),
        ("R104", "assignment_type"),
        ("R116", "fte"),
        ("R116", "grade"),
        ("R116", "last_update"),
    ]


def test_a_field_may_be_as_long_as_its_column_and_no_longer(tmp_path: Path) -> None:
    assert read_one(tmp_path, "PRA", {**PERSON, "last_name": "ë" * 150}).faults == ()
    record = read_one(tmp_path, "PRA", {**PERSON, "last_name": "ë" * 151})
    assert record.faults == (Fault("R102", 2, "last_name", "last_name is longer than 150"),)


@pytest.mark.parametrize("wrong", ["20240431", "2024-04-01", "240401", "20240401 101500", "00000000", "2024040²"])
def test_invalid_date_is_r103_and_kept_unchanged(tmp_path: Path, wrong: str) -> None:
    record = read_one(tmp_path, "PRA", {**PERSON, "hire_date": wrong})
    assert errors_of(record) == [("R103", "hire_date")]
    assert record.fields["hire_date"] == wrong
    assert record.fields["effective_start"] == "2024-04-01"


def test_two_invalid_dates_are_two_errors(tmp_path: Path) -> None:
    record = read_one(tmp_path, "PRA", {**PERSON, "hire_date": "x", "actual_termination_date": "y"})
    assert errors_of(record) == [("R103", "hire_date"), ("R103", "actual_termination_date")]


@pytest.mark.parametrize(
    ("column", "wrong"),
    [("date_of_birth", "19900231"), ("nhs_start_date", "x"), ("title", "t" * 31), ("middle_names", "A\0" * 99)],
)
def test_invalid_value_that_decides_nothing_is_left_out(tmp_path: Path, column: str, wrong: str) -> None:
    record = read_one(tmp_path, "PRA", {**PERSON, column: wrong})
    assert (errors_of(record), record.sound) == ([("R116", column)], True)
    assert record.fields == read_one(tmp_path, "PRA", PERSON).fields


@pytest.mark.parametrize("column", ["effective_end", "assignment_end_date", "organisation_id", "payroll_name"])
def test_invalid_optional_value_on_which_access_rests_fails_the_record(tmp_path: Path, column: str) -> None:
    assert not read_one(tmp_path, "ASA", {**ASSIGNMENT, column: "9" * 99}).sound


def test_invalid_address_is_left_out_beside_an_invalid_date(tmp_path: Path) -> None:
    record = read_one(tmp_path, "PRA", {**PERSON, "nhs_start_date": "x", "office_email": "none"})
    assert errors_of(record) == [("R116", "nhs_start_date"), ("R112", "office_email")]


def test_a_last_update_may_be_a_date_or_a_time(tmp_path: Path) -> None:
    assert read_one(tmp_path, "PRA", {**PERSON, "last_update": "20240401"}).fields["last_update"] == "2024-04-01"
    record = read_one(tmp_path, "PRA", {**PERSON, "last_update": "20240401 101500"})
    assert record.fields["last_update"] == "2024-04-01T10:15:00"


def test_an_open_end_is_dropped_where_a_date_may_be_missing(tmp_path: Path) -> None:
    record = read_one(tmp_path, "PRA", {**PERSON, "effective_end": "47121231", "last_update": "00000000 000000"})
    assert record.faults == ()
    assert not {"effective_end", "last_update"} & record.fields.keys()
    record = read_one(tmp_path, "PRA", {**PERSON, "effective_start": "47121231"})
    assert record.fields["effective_start"] == "4712-12-31"


def test_a_value_outside_a_closed_list_is_r104(tmp_path: Path) -> None:
    record = read_one(tmp_path, "ASA", {**ASSIGNMENT, "assignment_type": "Z"})
    assert errors_of(record) == [("R104", "assignment_type")]
    assert not record.sound


def test_a_value_outside_an_open_list_is_the_warning_r109(tmp_path: Path) -> None:
    record = read_one(tmp_path, "PRA", {**PERSON, "system_person_type": "VOLUNTEER"})
    assert errors_of(record) == [("R109", "system_person_type")]
    assert record.sound
    assert record.fields["system_person_type"] == "VOLUNTEER"


def test_an_unknown_record_type_is_the_warning_r105_and_is_ignored(tmp_path: Path) -> None:
    for line in ("QQA~1~Sampleton", raw_line("TCD", {"lms_reference": "Sampleton"})):
        record = read_lines(tmp_path, line)[0]
        assert (record.ignored, record.routing, record.fields, record.sound) == (True, "", {}, False)
        assert errors_of(record) == [("R105", None)]
        assert record.faults[0].warning
        assert "Sampleton" not in record.faults[0].text


def test_list_of_value_rows_are_ignored_silently_and_keep_their_position(tmp_path: Path) -> None:
    records = read_lines(tmp_path, "LOV~LKUP~a~b", raw_line("PRA", PERSON))
    assert [(r.code, r.position, r.line, r.ignored, r.faults) for r in records] == [
        ("LOV", 1, 2, True, ()),
        ("PRA", 2, 3, False, ()),
    ]


@pytest.mark.parametrize("character", ["\0", "\r"])
def test_a_forbidden_character_is_r106_and_touches_only_its_record(tmp_path: Path, character: str) -> None:
    broken = raw_line("PRA", {**PERSON, "last_name": f"Sample{character}ton"})
    records = read_lines(tmp_path, raw_line("PRA", PERSON), broken, raw_line("PRA", PERSON))
    assert [errors_of(record) for record in records] == [[], [("R106", "last_name")], []]
    assert records[1].fields["last_name"] == "Sample\ufffdton"


def test_forbidden_character_in_a_dropped_column_is_not_an_error(tmp_path: Path) -> None:
    assert read_one(tmp_path, "PRA", {**PERSON, "ethnic_origin": "\0"}).faults == ()


def test_quotes_backslashes_and_every_other_printable_byte_are_data(tmp_path: Path) -> None:
    all_bytes = "".join(map(chr, (*range(0x20, 0x7E), *range(0xA0, 0x100))))
    parts = {"last_name": all_bytes[:120], "first_name": all_bytes[120:], "preferred_name": '"\\"'}
    record = read_one(tmp_path, "PRA", {**PERSON, **parts})
    assert record.faults == ()
    assert {name: record.fields[name] for name in parts} == parts


def test_windows_1252_characters_are_not_read_as_control_characters(tmp_path: Path) -> None:
    record = read_one(tmp_path, "PRA", PERSON | {"last_name": "O\x92Sample\x96\x8aov\xe1"})
    assert (record.fields["last_name"], record.faults) == ("O'Sample–Šová", ())
    record = read_one(tmp_path, "PRA", PERSON | {"last_name": "O\x81Sample"})
    assert (record.fields["last_name"], errors_of(record)) == ("O\ufffdSample", [("R106", "last_name")])


def test_profile_may_refuse_windows_1252_characters(tmp_path: Path) -> None:
    source = Path("shared/esr/profiles/esr-cstf.yaml").read_text("utf-8")
    strict = tmp_path / "strict.yaml"
    strict.write_text(source.replace("  encoding: iso", "  windows_signs: refuse\n  encoding: iso", 1), "utf-8")
    _, errors = load_profile(strict).rows["PRA"].read(raw_line("PRA", PERSON | {"last_name": "O\x92Sample"}), 2)
    assert [(error.code, error.column) for error in errors] == [("R106", "last_name")]


def test_invalid_email_is_dropped_with_a_warning(tmp_path: Path) -> None:
    record = read_one(tmp_path, "PRA", PERSON | {"contact_email": "none"})
    assert (record.sound, errors_of(record), "contact_email" in record.fields) == (
        True,
        [("R112", "contact_email")],
        False,
    )
    assert read_one(tmp_path, "PRA", PERSON | {"contact_email": "fern@mail.example"}).faults == ()


@pytest.mark.parametrize("born", ["20610504", "18990101", "20240401"])
def test_implausible_birth_date_is_kept_with_a_warning(tmp_path: Path, born: str) -> None:
    record = read_one(tmp_path, "PRA", PERSON | {"date_of_birth": born})
    assert (record.sound, errors_of(record)) == (True, [("R113", "date_of_birth")])
    assert record.fields["date_of_birth"].replace("-", "") == born


@pytest.mark.parametrize("wrong", ["1,0", "1e3", "123456.0", "0.12345", " 1"])
def test_a_malformed_number_is_left_out(tmp_path: Path, wrong: str) -> None:
    record = read_one(tmp_path, "ASA", {**ASSIGNMENT, "fte": wrong})
    assert record.faults == (Fault("R116", 2, "fte", "fte is not in the format N(9,4), and was left out"),)


def test_a_fixed_number_without_its_zeros_is_r107() -> None:
    errors = check_fields(PROFILE, "TCA", {"vpd_code": "99"})
    assert ("R107", "vpd_code") in [(error.code, error.column) for error in errors]


def test_an_undeclared_field_of_an_edited_record_is_r108() -> None:
    fields = {"person_id": "9000001", "shoe_size": "44", "Fern Sampleton": "x", "ethnic_origin": "x", "Person-ID": "x"}
    errors = check_fields(PROFILE, "PRD", fields)
    assert [(error.code, error.column) for error in errors] == [
        ("R108", "shoe_size"),
        ("R108", None),
        ("R108", "ethnic_origin"),
        ("R108", None),
    ]
    assert "Sampleton" not in errors[1].text
    assert errors[3].text == "A field is not a field of PRD records (person_id is one)"


def test_a_record_type_without_layout_is_r110() -> None:
    assert [error.code for error in check_fields(PROFILE, "QQA", {})] == ["R110"]
    assert [error.code for error in check_fields(PROFILE, "HDR", {})] == ["R110"]


def test_check_fields_agrees_with_the_reader(tmp_path: Path) -> None:
    good = read_one(tmp_path, "PRA", {**PERSON, "hire_date": "20240401", "last_update": "20240401 101500"})
    assert check_fields(PROFILE, "PRA", good.fields) == ()
    bad = read_one(tmp_path, "PRA", {**PERSON, "hire_date": "20240431", "last_name": "", "employee_number": "1" * 31})
    assert {error.code for error in check_fields(PROFILE, "PRA", bad.fields)} == {"R101", "R102", "R103"}
    corrected = {**bad.fields, "hire_date": "2024-04-30", "last_name": "Sampleton", "employee_number": "1"}
    assert check_fields(PROFILE, "PRA", corrected) == ()


@pytest.mark.parametrize("value", ["a~b", "a\nb", "a\rb", "a\0b", "a\ufffdb", "Łukasz"])
def test_an_edited_value_no_file_can_carry_is_r106(tmp_path: Path, value: str) -> None:
    fields = {**read_one(tmp_path, "PRA", PERSON).fields, "last_name": value}
    assert [(error.code, error.column) for error in check_fields(PROFILE, "PRA", fields)] == [("R106", "last_name")]


@pytest.mark.parametrize("value", ["20240401", "2024-4-1", "4712-12-31", "2024-04-31", "2024-04-01T00:00:00"])
def test_an_edited_date_must_be_an_iso_date_and_an_open_end_empty(tmp_path: Path, value: str) -> None:
    fields = {**read_one(tmp_path, "PRA", PERSON).fields, "effective_end": value}
    errors = check_fields(PROFILE, "PRA", fields)
    assert [(error.code, error.column) for error in errors] == [("R103", "effective_end")]


@pytest.mark.parametrize("path", SAMPLES, ids=lambda path: path.name[11:14])
def test_resuming_from_any_record_equals_the_full_read(path: Path) -> None:
    full = list(read_records(path, PROFILE))
    for index, record in enumerate(full):
        assert list(read_records(path, PROFILE, start=record.after)) == full[index + 1 :]
    assert list(read_records(path, PROFILE, start=Position(path.stat().st_size, 99, 99))) == []


def test_resuming_works_across_blank_lines_and_without_a_final_newline(tmp_path: Path) -> None:
    path = tmp_path / NAMES["changes"]
    path.write_bytes(b"\nHDR~x\n\nPRD~1\r\n\r\nPRD~2\nQQA~3\nLOV~4\n\nPRD~5")
    full = list(read_records(path, PROFILE))
    assert [(r.line, r.position) for r in full] == [(4, 1), (6, 2), (7, 3), (8, 4), (10, 5)]
    assert full[-1].end_offset == path.stat().st_size
    for index, record in enumerate(full):
        assert list(read_records(path, PROFILE, start=record.after)) == full[index + 1 :]


def test_bytes_the_encoding_cannot_decode_are_r106_in_their_column(tmp_path: Path) -> None:
    source = Path(__file__).parents[4] / "shared/esr/profiles/esr-cstf.yaml"
    text = source.read_text(encoding="utf-8").replace("encoding: iso-8859-1", "encoding: utf-8", 1)
    (tmp_path / "trust.yaml").write_text(text, encoding="utf-8")
    path = tmp_path / NAMES["full"]
    line = raw_line("PRA", {**PERSON, "first_name": "Zoë", "last_name": "Zo\udceb"})
    path.write_bytes(f"HDR~x\n{line}\nTRL~1\n".encode("utf-8", "surrogateescape"))
    record = next(read_records(path, load_profile(tmp_path / "trust.yaml")))
    assert errors_of(record) == [("R106", "last_name")]
    assert record.fields["first_name"] == "Zoë"


@pytest.mark.parametrize(
    ("line", "code"),
    [("PRD~1~2", "F010"), ("Sampleton~1", "F010"), ("PRD~" + "x" * MAX_LINE_BYTES, "F012")],
    ids=["columns", "type", "length"],
)
def test_a_broken_line_met_while_reading_refuses_the_file(tmp_path: Path, line: str, code: str) -> None:
    with pytest.raises(FileRefusedError) as refused:
        read_lines(tmp_path, line, name=NAMES["changes"])
    assert refused.value.file_code == code
    assert "Sampleton" not in str(refused.value)


def test_reading_a_file_with_a_foreign_name_is_f001(tmp_path: Path) -> None:
    with pytest.raises(FileRefusedError) as refused:
        next(read_records(tmp_path / "notes.txt", PROFILE))
    assert refused.value.file_code == "F001"


@pytest.mark.parametrize("code", sorted(PROFILE.routing))
def test_columns_that_are_not_kept_never_leave_the_parser(tmp_path: Path, code: str) -> None:
    kind = next(kind for kind in PROFILE.kinds.values() if code in kind.records)
    columns = PROFILE.records[code].columns
    path = tmp_path / PROFILE.file_name("999", kind.code, PROFILE.parse_file_name(NAMES["full"]).date, 1)
    dropped = [column.name for column in columns if not column.kept]
    path.write_text("HDR~x\n" + "~".join([code, *("secret" if not c.kept else "kept" for c in columns[1:])]) + "\n")
    record = next(read_records(path, PROFILE))
    invalid = {fault.column for fault in record.faults if fault.code in ("R112", "R116")}
    assert record.fields == {column.name: "kept" for column in columns if column.kept and column.name not in invalid}
    assert not set(dropped) & record.fields.keys()
    assert "secret" not in repr(record)


@given(data=st.data())
def test_no_record_value_appears_in_an_error_message(data: st.DataObject) -> None:
    code = data.draw(st.sampled_from(sorted(PROFILE.routing)))
    row = PROFILE.rows[code]
    marker = "qzx"  # appears in no column name, code or message
    # without and with the delimiter, so the column count is right or arbitrary
    alphabet = data.draw(st.sampled_from(["\0\r09azZë 1", "~\0\r\n09azZë 1"]))
    value = st.text(st.sampled_from(alphabet), max_size=300).map(lambda text: f"{marker}{text}{marker}")
    parts = [code, *data.draw(st.lists(value, min_size=row.width - 1, max_size=row.width - 1))]
    _, errors = row.read("~".join(parts), 7)
    fields = dict(zip((column.name for column in row.layout.columns[1:]), parts[1:], strict=True))
    for error in (*errors, *check_fields(PROFILE, code, fields)):
        assert marker not in error.text
        assert marker not in (error.column or "")


def test_every_code_has_a_meaning_and_advice() -> None:
    for code in (*FileCode, *RecordCode):
        assert code == code.value == code.name
        assert code.meaning
        assert code.advice.endswith(".")
    expected = {"R105", "R109", "R112", "R113", "R114", "R116", "B208", "B209"}
    assert {code for code in RecordCode if code.warning} == expected
    assert {code for code in RecordCode if Fault(code, 0, None, "").warning} == expected
    assert all("(warning)" in code.meaning for code in RecordCode if code.warning)
