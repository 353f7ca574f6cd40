"""The generated benchmark files are valid and have the requested contents."""

from collections import Counter
from itertools import pairwise
from pathlib import Path

from bench.national import files
from shared.esr.profile import load_profile
from shared.esr.reader import Record, check_structure, read_records

PROFILE = load_profile("esr-cstf")


def test_generated_full_file_is_valid_and_has_the_requested_size(tmp_path: Path) -> None:
    written = files.write_full(tmp_path, "901", 2_500)

    structure = check_structure(written.path, PROFILE)
    records = list(read_records(written.path, PROFILE))
    kinds = Counter(record.code for record in records)
    elements = [record.fields for record in records if record.code == "CMA"]
    mapped = {item.name for item in files.MAPPED}

    assert not structure.faults
    assert not [record for record in records if record.faults]
    assert (structure.data_records, len(records)) == (written.records, written.records)
    assert (kinds["PRA"], kinds["ASA"], kinds["CMA"]) == (2_500, 2_500, 2_500 * files.COMPETENCES_PER_PERSON)
    assert sum(item["competency_name"] in mapped for item in elements) == written.certifications
    assert written.certifications + written.evidence == len(elements)
    assert written.evidence > 0
    assert len({item["competency_element_id"] for item in elements}) == len(elements)
    assert len({(item["person_id"], item["competence_id"]) for item in elements}) == len(elements)


def test_generated_people_are_never_suspected_duplicates(tmp_path: Path) -> None:
    written = files.write_full(tmp_path, "901", 33_000)

    people = [record.fields for record in read_records(written.path, PROFILE) if record.code == "PRA"]

    assert len({person["ni_number"] for person in people}) == len(people)
    assert len({(person["date_of_birth"], person["last_name"]) for person in people}) == len(people)
    assert all(
        person["ni_number"].startswith("QQ") and person["office_email"].endswith(".example") for person in people
    )


def test_changes_files_are_consecutive_and_change_every_element(tmp_path: Path) -> None:
    full = files.write_full(tmp_path, "901", 400)
    changes = [files.write_changes(tmp_path, "901", number, 400, 300) for number in (2, 3)]

    structures = [check_structure(file.path, PROFILE) for file in (full, *changes)]
    headers = [file.header for file in structures]
    initial = {record.fields["competency_element_id"]: record.fields for record in _elements(full.path)}
    changed_elements = [_elements(file.path) for file in changes]

    assert not any(file.faults for file in structures)
    assert [file.data_records for file in structures[1:]] == [300, 300]
    for before, after in pairwise(headers):
        assert before is not None
        assert after is not None
        assert before.current_run == after.previous_run
    for file, records in zip(changes, changed_elements, strict=True):
        assert len(records) == file.certifications + file.evidence
        assert all(initial[r.fields["competency_element_id"]]["date_from"] != r.fields["date_from"] for r in records)


def test_people_for_gives_about_the_requested_record_count() -> None:
    for records in (10_000, 1_000_000):
        total = files.REFERENCE_RECORDS + files.count_people_for(records) * files.RECORDS_PER_PERSON
        assert records - files.RECORDS_PER_PERSON < total <= records


def _elements(path: Path) -> list[Record]:
    return [record for record in read_records(path, PROFILE) if record.code == "CMA"]
