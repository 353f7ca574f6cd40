"""ESR files as a source: the result of checking a file, and its records with their errors."""

from pathlib import Path

from services.ingest.esr.files import EsrFileSource
from services.ingest.source import FileOffset, SourceLine
from shared.accounting import Fate
from shared.esr import load_profile
from shared.messaging.topology import RECORDS

PROFILE = load_profile("esr-cstf")
SOURCE = EsrFileSource(PROFILE)
NAME = "CS_999_CST_CSC_20260303_00000002.DAT"
HEADER = f"HDR~{NAME}~20260303 031500~999~20260302 000000~20260303 000000~01"
IGNORED = min(PROFILE.ignored_types)


def write_file(folder: Path, *lines: str, name: str = NAME) -> Path:
    path = folder / name
    text = "\r\n".join([HEADER.replace(NAME, name), *lines, f"TRL~{len(lines)}", ""])
    path.write_bytes(text.encode("iso-8859-1"))
    return path


def person(**values: str) -> str:
    columns = {
        "person_id": "9000001",
        "effective_start": "20240401",
        "last_name": "Sampleton",
        "first_name": "Fern",
        "system_person_type": "EMP",
        "user_person_type": "Employee",
    } | values
    return "~".join(["PRA", *(columns.get(column.name, "") for column in PROFILE.records["PRA"].columns[1:])])


def read(path: Path, start: FileOffset | None = None) -> list[SourceLine]:
    return list(SOURCE.read_records(path, path.name, start or FileOffset()))


def test_valid_file_reports_its_stream_number_window_and_record_count(tmp_path: Path) -> None:
    result = SOURCE.check(write_file(tmp_path, person(), "ASD~8100001"), NAME, "999")
    assert result.faults == ()
    assert (result.stream, result.kind, result.mode) == ("feed", "CSC", "changes")
    assert (result.number, result.seq, result.records) == (2026030300000002, 2, 2)
    assert str(result.previous_run) == "2026-03-02 00:00:00"
    assert str(result.current_run) == "2026-03-03 00:00:00"
    assert SOURCE.exchange == RECORDS


def test_file_of_another_trust_is_f004(tmp_path: Path) -> None:
    assert [fault.code for fault in SOURCE.check(write_file(tmp_path, person()), NAME, "998").faults] == ["F004"]


def test_unrecognised_file_name_is_f001_and_has_no_stream(tmp_path: Path) -> None:
    result = SOURCE.check(write_file(tmp_path, person(), name="notes.txt"), "notes.txt", "999")
    assert [fault.code for fault in result.faults] == ["F001"]
    assert (result.stream, result.number, result.records) == ("", 0, 0)


def test_outbound_file_type_is_f011(tmp_path: Path) -> None:
    name = NAME.replace("CSC", "CMP")
    assert "F011" in [fault.code for fault in SOURCE.check(write_file(tmp_path, name=name), name, "999").faults]


def test_a_name_that_is_not_of_the_profile_is_left_as_it_is() -> None:
    assert SOURCE.canonical_name("notes.txt") == "notes.txt"
    assert SOURCE.canonical_name(NAME) == NAME


def test_records_carry_routing_line_and_filled_columns(tmp_path: Path) -> None:
    first, second = read(write_file(tmp_path, person(), "ASD~8100001"))
    assert (first.type, first.line, first.faults) == ("person.upsert", 2, ())
    assert first.fields["effective_start"] == "2024-04-01"
    assert "" not in first.fields.values()
    assert (second.type, second.line, second.fields) == ("assignment.delete", 3, {"assignment_id": "8100001"})


def test_columns_that_are_not_needed_never_leave_the_parser(tmp_path: Path) -> None:
    dropped = [column.name for column in PROFILE.records["PRA"].columns[1:] if not column.kept]
    line = read(write_file(tmp_path, person(**dict.fromkeys(dropped, "QQ123456C"))))[0]
    assert dropped
    assert "QQ123456C" not in str(line)


def test_only_the_invalid_record_has_errors(tmp_path: Path) -> None:
    lines = read(write_file(tmp_path, person(), person(last_name=""), person()))
    assert [[(error.code, error.column) for error in line.faults] for line in lines] == [
        [],
        [("R101", "last_name")],
        [],
    ]


def test_warning_is_not_an_error(tmp_path: Path) -> None:
    line = read(write_file(tmp_path, person(system_person_type="NEW_TYPE")))[0]
    assert (line.faults, line.ignored) == ((), None)


def test_ignored_and_unknown_record_types_are_distinguished(tmp_path: Path) -> None:
    listed, unknown = read(write_file(tmp_path, f"{IGNORED}~1", "ZZA~1"))
    assert (listed.ignored, listed.warned) == (Fate.IGNORED_LIST_OF_VALUES, False)
    assert (unknown.ignored, unknown.warned, unknown.faults) == (Fate.IGNORED_UNKNOWN_TYPE, True, ())


def test_reading_resumes_from_an_offset(tmp_path: Path) -> None:
    path = write_file(tmp_path, person(), person(), "ASD~8100001", person())
    lines = read(path)
    for number, line in enumerate(lines, start=1):
        assert read(path, line.after) == lines[number:]


def test_reading_resumes_after_a_value_with_a_line_break(tmp_path: Path) -> None:
    path = write_file(tmp_path, person(last_name="Sample\nton"), "ASD~8100001")
    assert SOURCE.check(path, NAME, "999").records == 2
    broken, valid = lines = read(path)
    assert [(error.code, error.column) for error in broken.faults] == [("R106", "last_name")]
    assert (broken.line, valid.line) == (2, 4)
    for number, line in enumerate(lines, start=1):
        assert read(path, line.after) == lines[number:]


def test_unused_record_type_is_ignored_with_its_own_outcome(tmp_path: Path) -> None:
    name = "GO_999_GDW_GOC_20260303_00000002.DAT"
    source = EsrFileSource(load_profile("esr-go-gdw"))
    path = write_file(tmp_path, "ABD~1", "ABD~", "LOV~x", "PRD~1", name=name)
    assert source.check(path, name, "999").faults == ()
    assert [(line.ignored, line.type) for line in source.read_records(path, name, FileOffset())] == [
        (Fate.IGNORED_NOT_USED, ""),
        (Fate.IGNORED_NOT_USED, ""),
        (Fate.IGNORED_LIST_OF_VALUES, ""),
        (None, "person.delete"),
    ]


def test_a_full_file_named_like_a_request_is_a_full_file_of_the_feed(tmp_path: Path) -> None:
    name = "GO_999_GDW_GDR_20260303_00001632.DAT"
    source = EsrFileSource(load_profile("esr-go-gdw"))
    result = source.check(write_file(tmp_path, "ORA~500001~Example~~20200401~~~~~~~~~~~", name=name), name, "999")
    assert result.faults == ()
    assert (result.stream, result.kind, result.mode) == ("feed", "GOF", "full")
    assert (result.number, result.seq, result.records) == (2026030300001632, 1632, 1)
    assert source.canonical_name(name.lower()) == name


def test_request_file_in_the_inbox_is_f011(tmp_path: Path) -> None:
    name = "GO_999_GDW_GDR_20260303_00000001.DAT"
    path = tmp_path / name
    path.write_text(f"HDR~{name}~20260303 000000\r\n")
    result = EsrFileSource(load_profile("esr-go-gdw")).check(path, name, "999")
    assert [fault.code for fault in result.faults] == ["F011"]
    assert (result.stream, result.number) == ("", 0)
