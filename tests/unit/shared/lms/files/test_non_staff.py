"""A trust's list of non-staff: parsing rows, row errors, and that nothing about them is sent to ESR."""

import json
from datetime import date
from pathlib import Path
from typing import Any

import pytest

from services.competency.training.derivation.decision_events import line_outcome, publish_decision
from services.competency.training.translation.domain import Catalogue, Definition, decide
from services.ingest.domain import TRUST_STREAM, AdmissionDecision, StreamFile, decide_admissions
from services.ingest.lms.batch import Batch, BatchTooLargeError
from services.ingest.non_staff.batch import COLUMNS, read_people
from services.ingest.non_staff.files import NonStaffFileSource
from services.ingest.source import FileOffset, SourceLine
from shared import config, events
from shared.accounting import Fate
from shared.db.unit_of_work import UnitOfWork
from shared.errors import ConfigurationError
from shared.facts import Fact, Version
from shared.lms.files import NonStaffRowParser, validate_lms_file
from shared.lms.files.profile import completions_profile, non_staff_profile
from shared.messaging.topology import LMS, Topology

HEADER = "reference,kind,first_name,last_name,start,end,birth_date,action"
VALID_PERSON = {
    "reference": "V1",
    "kind": "volunteer",
    "first_name": "Orla",
    "last_name": "Specimen",
    "start": "2026-01-01",
}


def write_file(folder: Path, *rows: str, header: str = HEADER) -> Path:
    path = folder / "list.csv"
    path.write_text("\n".join((header, *rows)) + "\n", encoding="utf-8")
    return path


def lines(path: Path) -> list[SourceLine]:
    return list(NonStaffFileSource().read_records(path, path.name, FileOffset()))


def test_a_row_puts_someone_on_the_list_with_dates_in_our_form(tmp_path: Path) -> None:
    (row,) = lines(write_file(tmp_path, "V1,Volunteer,Orla,Specimen,01/02/2026,2026-12-31,15/01/1990,"))
    assert (row.type, row.line, row.faults) == ("non_staff.upsert", 2, ())
    assert row.fields == {
        "reference": "V1", "kind": "volunteer", "first_name": "Orla", "last_name": "Specimen",
        "start": "2026-02-01", "end": "2026-12-31", "date_of_birth": "1990-01-15",
        "absent_columns": "email employee_number employer_vpd middle_names organisation_id position_name",
    }  # fmt: skip


def test_a_row_takes_someone_off_the_list_by_reference_alone(tmp_path: Path) -> None:
    (row,) = lines(write_file(tmp_path, "V1,,,,,,,Remove"))
    assert (row.type, row.fields, row.faults) == ("non_staff.delete", {"reference": "V1"}, ())


@pytest.mark.parametrize(
    ("row", "faults"),
    [
        ("V1,volunteer,Orla,,2026-01-01,,,", [("L101", "last_name")]),
        ("V1,,Orla,Specimen,,,,", [("L101", "kind"), ("L101", "start")]),
        (",volunteer,Orla,Specimen,2026-01-01,,,", [("L101", "reference")]),
        ("V1,ghost,Orla,Specimen,2026-01-01,,,", [("R104", "kind")]),
        ("V1,bank,Orla,Specimen,2026-01-01,,,perhaps", [("R104", "action")]),
        ("V 1,bank,Orla,Specimen,2026-01-01,,,", [("R107", "reference")]),
        ("V1,bank,Orla,Specimen,2026-02-30,,,", [("L103", "start")]),
        ("V1,bank,Orla,Specimen,2026-02-02,2026-02-01,,", [("L103", "end")]),
        (f"V1,bank,Orla,{'x' * 256},2026-01-01,,,", [("L104", "last_name")]),
        ("V1,bank,Orla,Specimen,2206-01-01,,,", [("L110", "start")]),
        ("V1,bank,Orla,Specimen,2026-02-02,2026-02-01,soon,", [("L103", "end")]),
        ("1.2E+07,bank,Orla,#N/A,2026-01-01,,,", [("L109", "reference"), ("L109", "last_name"), ("R107", "reference")]),
    ],
)
def test_row_errors_name_columns_and_never_values(tmp_path: Path, row: str, faults: list[tuple[str, str]]) -> None:
    (line,) = lines(write_file(tmp_path, row))
    assert [(error.code, error.column) for error in line.faults] == faults
    assert [error for error in line.faults if "Specimen" in error.text or "ghost" in error.text] == []


@pytest.mark.parametrize("born", ["2061-05-04", "31/02/1990", "#N/A"])
def test_invalid_birth_date_is_left_out(tmp_path: Path, born: str) -> None:
    (line,) = lines(write_file(tmp_path, f"V1,bank,Orla,Specimen,2026-01-01,,{born},"))
    assert (line.faults, line.warned, "date_of_birth" in line.fields) == ((), True, False)


def test_names_are_the_same_whichever_program_typed_them(tmp_path: Path) -> None:
    (typed,) = lines(write_file(tmp_path, "V\u201112,bank,Zoe\u0308,O\u2019Sample\u00a0,2026-01-01,,,"))
    (plain,) = lines(write_file(tmp_path, "V-12,bank,Zo\u00eb,O'Sample,2026-01-01,,,"))
    assert (typed.fields, typed.faults) == (plain.fields, ())


@pytest.mark.parametrize("said", ["none", "n/a", "-", "@"])
def test_invalid_email_is_dropped_with_a_warning(tmp_path: Path, said: str) -> None:
    path = write_file(
        tmp_path, f"V1,bank,Orla,Specimen,2026-01-01,{said}", header="reference,kind,first_name,last_name,start,email"
    )
    (row,) = lines(path)
    assert (row.faults, row.warned, "email" in row.fields) == ((), True, False)
    result = validate_lms_file(path, non_staff_profile())
    assert (result.status, dict(result.fault_counts)) == ("valid", {"R112": 1})


def test_file_is_checked_before_any_row_is_accepted(tmp_path: Path) -> None:
    valid = write_file(tmp_path, "V1,bank,Orla,Specimen,2026-01-01,,,")
    checked = NonStaffFileSource().check(valid, "list.csv", "999")
    assert (checked.stream, checked.kind, checked.records, checked.faults) == (TRUST_STREAM, "non_staff", 1, ())
    for wrong in ("reference,kind", HEADER + ",position"):
        assert (
            NonStaffFileSource().check(write_file(tmp_path, header=wrong), "list.csv", "999").faults[0].code == "L002"
        )


def test_validate_counts_rows_as_people_who_are_not_in_esr(tmp_path: Path) -> None:
    result = validate_lms_file(
        write_file(tmp_path, "V1,bank,Orla,Specimen,2026-01-01,,,", "V2,,,,,,,"), non_staff_profile()
    )
    assert (result.status, result.records_by_type, result.faulty_records) == ("faults", {"non_staff": 2}, 1)


def test_lists_may_come_in_any_order_and_wait_for_no_number() -> None:
    def file(number: int, status: Any) -> StreamFile:
        return StreamFile(f"{number}.csv", "x", number, number, "changes", status)

    late = file(3, "checked")
    assert decide_admissions(TRUST_STREAM, [file(9, "complete"), late]) == [AdmissionDecision(late, "ready")]


def test_rows_are_routed_only_to_the_people_service() -> None:
    assert [Topology().routes(LMS, f"non_staff.{action}") for action in ("upsert", "delete")] == [
        ("people.records",)
    ] * 2


def test_non_staff_profile_is_not_a_completions_profile() -> None:
    with pytest.raises(ConfigurationError):
        completions_profile("esrbridge-non-staff")
    assert completions_profile("esrbridge-completions").subject.record == "completion"


# By HTTP


def request_body(*people: object) -> bytes:
    return json.dumps({"people": people}).encode()


def test_a_batch_becomes_a_file_that_reads_the_same(tmp_path: Path) -> None:
    batch = read_people(
        request_body(
            VALID_PERSON | {"birth_date": "15/01/1990"},
            {"reference": "V2", "action": "remove"},
            VALID_PERSON | {"birth_date": "1990-01-15"},
        )
    )
    assert isinstance(batch, Batch)
    assert batch.records == 2
    path = tmp_path / batch.name
    path.write_bytes(batch.content)
    assert [(row.type, row.faults) for row in lines(path)] == [("non_staff.upsert", ()), ("non_staff.delete", ())]
    assert lines(path)[0].fields["date_of_birth"] == "1990-01-15"


@pytest.mark.parametrize(
    ("people", "code", "field"),
    [
        ([], "L005", "people"),
        (["x"], "L105", ""),
        ([VALID_PERSON | {"shoe_size": "43"}], "L105", "shoe_size"),
        ([VALID_PERSON | {"kind": 7}], "L105", "kind"),
        ([VALID_PERSON | {"start": "soon"}], "L103", "start"),
        ([VALID_PERSON, VALID_PERSON | {"last_name": "Rowan"}], "L106", "reference"),
    ],
)
def test_a_faulty_request_is_refused_whole(people: list[object], code: str, field: str) -> None:
    errors = read_people(request_body(*people))
    assert isinstance(errors, list)
    assert (errors[0].code, errors[0].field) == (code, field)


def test_request_with_an_invalid_email_is_accepted_without_it() -> None:
    batch = read_people(request_body(VALID_PERSON | {"email": "none"}))
    assert isinstance(batch, Batch)
    assert b"none" not in batch.content


def test_a_request_with_too_many_people_is_refused() -> None:
    with pytest.raises(BatchTooLargeError):
        read_people(request_body(*[VALID_PERSON] * 5001))
    assert "birth_date" in COLUMNS


# Never to ESR


def test_non_staff_completion_is_never_sent_to_esr() -> None:
    at = "2026-03-03T10:00:00"
    definition = Definition(
        competence_id="5001", competence_name="NHS|CSTF|Fire Safety - 1 Year|", date_from=date(2020, 1, 1)
    )
    catalogue = Catalogue({"5001": definition}, [config.Mapping(competence_id="5001", certification="FIRE")])
    outcome = {}
    for person in ("N-V1", "9000001"):
        data = {
            "reference": "r",
            "user_idnumber": f"999-{person}",
            "certification_idnumber": "FIRE",
            "completed_at": at,
        }
        fact = Fact("999", "completion", f"999-{person}|FIRE|{at}", "", person, Version("C.csv", 7, 2), data)
        (decision,) = decide(True, [fact], catalogue, {}).values()
        uow = UnitOfWork(None, 0)  # type: ignore[arg-type]
        publish_decision(uow, ("999", person), decision, None, 1, events.Cause("", "", 0))
        outcome[person] = (decision.verdict, line_outcome(decision), [message.type for message in uow.messages])
    assert outcome == {
        "N-V1": ("not_staff", Fate.IGNORED_NOT_USED, []),
        "9000001": ("to_esr", None, ["competency.CertificationCompleted"]),
    }


PLACED = {"reference": "D1", "kind": "honorary", "first_name": "Orla", "last_name": "Mockford", "start": "2026-01-01"}


@pytest.mark.parametrize(
    ("vpd", "number", "expected"),
    [
        ("91", "12345678-2", "12345678"),
        ("91.0", "12345678.0", "12345678"),
        ("'091", "12,345,678", "12345678"),
        ("91.000", "12.345.678,00", "12345678"),
        ("091", "\uff112345678", "12345678"),
        ("0091", "1.2345678E+07", "12345678"),
    ],
)
def test_placement_numbers_survive_a_spreadsheet(vpd: str, number: str, expected: str) -> None:
    parser = NonStaffRowParser(non_staff_profile())
    fields, errors = parser.parse(PLACED | {"employer_vpd": vpd, "employee_number": number})
    assert (fields["employer_vpd"], fields["employee_number"], errors) == ("091", expected, [])


def test_number_without_an_employer_column_is_no_placement() -> None:
    parser = NonStaffRowParser(non_staff_profile())
    fields, errors = parser.parse(PLACED | {"employee_number": "#N/A"})
    assert ("employee_number" in fields, errors) == (False, [])


def test_number_that_has_lost_digits_is_rejected() -> None:
    _, errors = NonStaffRowParser(non_staff_profile()).parse(
        PLACED | {"employer_vpd": "991", "employee_number": "1.23E+07"}
    )
    assert [(error.field, error.code) for error in errors] == [("employee_number", "L109")]


def test_list_with_columns_that_resemble_a_placements_is_still_accepted() -> None:
    assert non_staff_profile().headings.find([*PLACED, "Employer", "Employee type"]).is_match
