"""The files the sandbox's ESR sends."""

import re
from datetime import date, timedelta
from itertools import pairwise
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sandbox import database
from sandbox.esr.format import (
    LAYOUTS,
    add_months,
    build_file,
    format_record,
    parse_day,
    parse_fields,
    parse_name,
    split_lines,
    split_record,
)
from sandbox.esr.ledger import Ledger
from sandbox.esr.system import SandboxEsr
from shared.errors import ConfigurationError

PUBLISHED = Path(__file__).parent / "published"
DAY = date(2026, 3, 2)
COLUMNS = {"ORA": 16, "LCA": 22, "POA": 24, "CDA": 16, "PRA": 44, "ASA": 51, "CMA": 27}
CONFIRMATION_COLUMNS = {"TCA": 24, "CFH": 10, "CFD": 11}


def populated(folder: Path, people: int = 60, seed: int = 1) -> SandboxEsr:
    esr = SandboxEsr(folder / "esr.sqlite", "999", seed=seed)
    esr.populate(people, DAY)
    return esr


def records(path: Path, kind: str) -> list[dict[str, str]]:
    rows = [split_record(line) for line in split_lines(path.read_bytes())]
    return [parse_fields(fields) for fields in rows if fields[0] == kind]


def header(path: Path) -> list[str]:
    return split_record(split_lines(path.read_bytes())[0])


def write_days(esr: SandboxEsr, folder: Path, days: int = 5) -> list[Path]:
    return [esr.write_changes(folder, DAY + timedelta(days=offset)) for offset in range(1, days + 1)]


@pytest.mark.parametrize("published", sorted(PUBLISHED.glob("*.DAT")), ids=lambda path: path.name)
def test_a_published_file_is_read_and_written_back_byte_for_byte(published: Path) -> None:
    head, *body, trailer = split_lines(published.read_bytes())
    name = parse_name(published.name)
    assert name is not None
    written = [format_record(line[:3], parse_fields(split_record(line))) for line in body]
    _, _, created, _, previous, current, _ = split_record(head)
    assert trailer == f"TRL~{len(body)}"
    composed = build_file(name, created=created, previous=previous, current=current, records=written)
    assert composed == published.read_bytes()


@pytest.mark.parametrize(("kind", "count"), (COLUMNS | CONFIRMATION_COLUMNS).items())
def test_each_record_type_has_the_column_count_of_the_format(kind: str, count: int) -> None:
    assert len(LAYOUTS[kind]) + 1 == count


def test_the_same_seed_gives_the_same_files_byte_for_byte(tmp_path: Path) -> None:
    contents = []
    for run in ("first", "second"):
        esr = populated(tmp_path / run)
        folder = tmp_path / run / "from-esr"
        esr.write_full(folder, DAY)
        write_days(esr, folder)
        contents.append({path.name: path.read_bytes() for path in sorted(folder.iterdir())})
    assert contents[0] == contents[1]
    assert len(contents[0]) == 6


def test_another_seed_gives_other_people(tmp_path: Path) -> None:
    first = populated(tmp_path / "1", seed=1).write_full(tmp_path / "1" / "out", DAY)
    second = populated(tmp_path / "2", seed=2).write_full(tmp_path / "2" / "out", DAY)
    assert records(first, "PRA") != records(second, "PRA")


def test_a_state_made_with_another_seed_is_refused(tmp_path: Path) -> None:
    populated(tmp_path, seed=1)
    with pytest.raises(ConfigurationError, match="seed 1, not 2"):
        SandboxEsr(tmp_path / "esr.sqlite", "999", seed=2)


def test_every_file_ends_with_a_trailer_that_counts_its_records(tmp_path: Path) -> None:
    esr = populated(tmp_path)
    for path in [esr.write_full(tmp_path, DAY), *write_days(esr, tmp_path)]:
        text = path.read_bytes().decode("iso-8859-1")
        lines = text.split("\r\n")
        assert lines.pop() == ""
        assert lines[-1] == f"TRL~{len(lines) - 2}"
        assert "\n" not in text.replace("\r\n", "")


def test_names_follow_the_pattern_and_full_and_changes_share_one_counter_from_one(tmp_path: Path) -> None:
    esr = populated(tmp_path)
    paths = [
        esr.write_full(tmp_path, DAY),
        *write_days(esr, tmp_path, 2),
        esr.write_full(tmp_path, DAY + timedelta(days=2)),
    ]
    assert [path.name for path in paths] == [
        "CS_999_CST_CSF_20260302_00000001.DAT",
        "CS_999_CST_CSC_20260303_00000002.DAT",
        "CS_999_CST_CSC_20260304_00000003.DAT",
        "CS_999_CST_CSF_20260304_00000004.DAT",
    ]
    assert all(header(path)[1] == path.name for path in paths)


def test_windows_are_contiguous_from_midnight_to_midnight(tmp_path: Path) -> None:
    esr = populated(tmp_path)
    full = header(esr.write_full(tmp_path, DAY))
    assert full[2:] == ["20260302 031500", "999", "00000000 000000", "20260302 000000", "01"]
    changes = [header(path) for path in write_days(esr, tmp_path)]
    for before, after in pairwise([full, *changes]):
        assert after[4] == before[5]
        assert after[5].endswith(" 000000")


def test_a_day_that_was_missed_is_covered_by_the_next_window(tmp_path: Path) -> None:
    esr = populated(tmp_path)
    esr.write_full(tmp_path, DAY)
    later = header(esr.write_changes(tmp_path, DAY + timedelta(days=4)))
    assert later[4:6] == ["20260302 000000", "20260306 000000"]


def test_changes_without_a_full_file_before_them_are_refused(tmp_path: Path) -> None:
    with pytest.raises(ConfigurationError, match="full file first"):
        populated(tmp_path).write_changes(tmp_path, DAY)


def test_a_window_does_not_go_back(tmp_path: Path) -> None:
    esr = populated(tmp_path)
    esr.write_full(tmp_path, DAY)
    with pytest.raises(ConfigurationError, match="Choose a later date"):
        esr.write_changes(tmp_path, DAY)


def test_populating_and_writing_again_changes_nothing(tmp_path: Path) -> None:
    esr = populated(tmp_path)
    first = esr.write_full(tmp_path, DAY)
    changes = esr.write_changes(tmp_path, DAY + timedelta(days=1))
    before = {path.name: path.read_bytes() for path in tmp_path.glob("*.DAT")}
    esr.populate(500, DAY)
    assert esr.write_full(tmp_path, DAY) == first
    assert esr.write_changes(tmp_path, DAY + timedelta(days=1)) == changes
    assert {path.name: path.read_bytes() for path in tmp_path.glob("*.DAT")} == before


def test_a_trust_of_two_hundred_has_the_promised_mix(tmp_path: Path) -> None:
    esr = populated(tmp_path, people=200)
    truth = esr.inspect()
    counts = {state: len(truth.people(state)) for state in ("interviewed", "applicant", "employee", "left")}
    assert counts == {"interviewed": 2, "applicant": 10, "employee": 176, "left": 12}
    achievement_counts = [len(truth.achievements(person_id)) for person_id in truth.people()]
    assert 6 <= sum(achievement_counts) / len(achievement_counts) <= 8
    statuses = {
        record["user_assignment_status"] for person in truth.people() for record in truth.current_assignments(person)
    }
    assert statuses >= {"Offered Post Conditional", "Offered Post Unconditional", "Offer Accepted", "Interview"}
    assert statuses >= {"Terminated", "Active Assignment"}
    assert statuses & {"Maternity", "Career Break"}
    assert any(len(truth.current_assignments(person)) == 2 for person in truth.people("employee"))
    names = "".join(truth.person(person)["last_name"] + truth.person(person)["first_name"] for person in truth.people())
    assert "'" in names
    assert any(ord(character) > 127 for character in names)


def test_initial_achievements_are_in_the_past_and_mostly_current(tmp_path: Path) -> None:
    full = populated(tmp_path, people=200).write_full(tmp_path, DAY)
    achieved = [record for record in records(full, "CMA") if record["competency_type"] == "PERSONAL"]
    assert all(record["date_from"] < "20260302" for record in achieved)
    current = sum(record["date_to"] >= "20260302" for record in achieved)
    assert current / len(achieved) > 0.8


def test_mail_addresses_and_ni_numbers_are_invented_and_unique(tmp_path: Path) -> None:
    full = populated(tmp_path, people=300).write_full(tmp_path, DAY)
    people = {record["person_id"]: record for record in records(full, "PRA")}.values()
    ni_numbers = [record["ni_number"] for record in people]
    addresses = [
        record["contact_email"] or record["office_email"]
        for record in people
        if record["system_person_type"] != "EX_EMP"
    ]
    assert all(re.fullmatch(r"QQ[0-9]{6}[A-D]", value) for value in ni_numbers)
    assert all(value.endswith(".example") for value in addresses)
    assert len(set(ni_numbers)) == len(ni_numbers)
    assert len(set(addresses)) == len(addresses)


def test_a_hire_keeps_person_id_and_assignment_id_with_a_new_slice(tmp_path: Path) -> None:
    esr = populated(tmp_path)
    esr.write_full(tmp_path, DAY)
    applicants = set(esr.inspect().people("applicant"))
    changes = esr.write_changes(tmp_path, DAY + timedelta(days=1))
    hired = applicants & set(esr.inspect().people("employee"))
    assert hired
    for person_id in hired:
        old_slice, new_slice = [record for record in records(changes, "PRA") if record["person_id"] == person_id]
        assert (old_slice["system_person_type"], old_slice["effective_end"]) == ("APL", "20260301")
        assert (new_slice["system_person_type"], new_slice["effective_start"]) == ("EMP", "20260302")
        assert new_slice["applicant_number"] == old_slice["applicant_number"]
        slices = [record for record in records(changes, "ASA") if record["person_id"] == person_id]
        assert len({record["assignment_id"] for record in slices}) == 1
        assert [record["assignment_type"] for record in slices][-2:] == ["A", "E"]
        assert slices[-1]["assignment_number"] == new_slice["employee_number"] != ""


def test_a_leaver_is_sent_as_former_employee_with_every_assignment_terminated(tmp_path: Path) -> None:
    esr = populated(tmp_path)
    esr.write_full(tmp_path, DAY)
    before = set(esr.inspect().people("left"))
    changes = esr.write_changes(tmp_path, DAY + timedelta(days=1))
    (leaver,) = set(esr.inspect().people("left")) - before
    last = [record for record in records(changes, "PRA") if record["person_id"] == leaver][-1]
    assert (last["system_person_type"], last["actual_termination_date"]) == ("EX_EMP", "20260302")
    ended = [
        record
        for record in records(changes, "ASA")
        if record["person_id"] == leaver and record["effective_end"] == "47121231"
    ]
    assert ended
    assert {record["system_assignment_status"] for record in ended} == {"TERM_ASSIGN"}


def test_a_competence_comes_one_file_before_its_person(tmp_path: Path) -> None:
    esr = populated(tmp_path)
    known = {record["person_id"] for record in records(esr.write_full(tmp_path, DAY), "PRA")}
    first, second = write_days(esr, tmp_path, 2)
    known |= {record["person_id"] for record in records(first, "PRA")}
    early = {record["person_id"] for record in records(first, "CMA") if record["person_id"] not in known}
    assert len(early) == 1
    assert early <= {record["person_id"] for record in records(second, "PRA")}


def test_changes_file_has_one_invalid_record_unless_disabled(tmp_path: Path) -> None:
    esr = populated(tmp_path)
    esr.write_full(tmp_path, DAY)
    faulty = esr.write_changes(tmp_path, DAY + timedelta(days=1))
    valid = esr.write_changes(tmp_path, DAY + timedelta(days=2), with_faults=False)
    assert [record["date_from"] for record in records(faulty, "CMA") if parse_day(record["date_from"]) is None] == [
        "20260231"
    ]
    assert [record for record in records(valid, "CMA") if parse_day(record["date_from"]) is None] == []


def test_a_month_of_changes_applied_to_the_full_file_gives_the_next_full_file(tmp_path: Path) -> None:
    esr = populated(tmp_path, people=120)
    applied: dict[tuple[str, str, str], str] = {}
    full = esr.write_full(tmp_path, DAY)
    changes = [esr.write_changes(tmp_path, DAY + timedelta(days=offset), with_faults=False) for offset in range(1, 31)]
    for path in [full, *changes]:
        _apply(applied, path)
    esr.write_full(tmp_path, DAY + timedelta(days=30))
    last: dict[tuple[str, str, str], str] = {}
    _apply(last, next(tmp_path.glob("*CSF*00000032.DAT")))
    late = set(last) - set(applied)
    assert {key: applied[key] for key in applied} == {key: last[key] for key in last if key not in late}
    assert {kind for kind, _, _ in late} == {"PRA", "ASA"}  # the one person delayed until the next file
    assert len(late) == 2


def _apply(applied: dict[tuple[str, str, str], str], path: Path) -> None:
    keys = {"PRA": (1, 2), "ASA": (2, 3), "CMA": (2, None)}
    for line in split_lines(path.read_bytes()):
        fields = split_record(line)
        if fields[0] in keys:
            key, start = keys[fields[0]]
            applied[fields[0], fields[key], fields[start] if start else ""] = line
        elif fields[0] in {"ASD", "CMD"}:
            for removed in [candidate for candidate in applied if candidate[:2] == (fields[0][:2] + "A", fields[1])]:
                del applied[removed]


def test_changes_file_does_not_repeat_the_previous_one(tmp_path: Path) -> None:
    esr = populated(tmp_path)
    esr.write_full(tmp_path, DAY)
    first, second = (set(split_lines(path.read_bytes())[1:-1]) for path in write_days(esr, tmp_path, 2))
    assert not first & second


def test_a_second_change_on_one_day_leaves_one_slice_for_that_day(tmp_path: Path) -> None:
    esr = populated(tmp_path)
    person_id = esr.inspect().people("employee")[0]
    with database.transaction(tmp_path / "esr.sqlite") as connection:
        ledger = Ledger(connection)
        for name in ("Firstchange", "Secondchange"):
            changes = {"last_name": name, "last_update": "20260302"}
            ledger.new_slice("PRA", ledger.get_latest("PRA", person_id) or {}, DAY, changes)
        slices = [
            (record["effective_start"], record["last_name"]) for record in ledger.list_for_person("PRA", person_id)
        ]
    assert slices[1:] == [("20260302", "Secondchange")]


def test_a_transaction_that_fails_leaves_nothing_behind(tmp_path: Path) -> None:
    esr = populated(tmp_path)
    before = esr.inspect().people()
    with pytest.raises(RuntimeError):
        _move_and_fail(tmp_path / "esr.sqlite")
    assert esr.inspect().people() == before


def _move_and_fail(state: Path) -> None:
    with database.transaction(state) as connection:
        Ledger(connection).set_person_state("9999999", "employee")
        raise RuntimeError


def test_each_kind_of_change_happens_within_a_month(tmp_path: Path) -> None:
    esr = populated(tmp_path, people=120)
    esr.write_full(tmp_path, DAY)
    kinds: set[str] = set()
    types: dict[str, list[str]] = {}
    renamed = False
    for path in write_days(esr, tmp_path, 30):
        kinds |= {line[:3] for line in split_lines(path.read_bytes())}
        for person in records(path, "PRA"):
            renamed |= bool(person["previous_last_name"])
            types.setdefault(person["person_id"], []).append(person["system_person_type"])
    assert kinds == {"HDR", "PRA", "ASA", "ASD", "CMA", "CMD", "TRL"}
    assert renamed
    assert any(("EX_EMP", "EMP") in pairwise(history) for history in types.values())  # somebody was rehired


def test_date_slices_of_one_key_never_overlap(tmp_path: Path) -> None:
    esr = populated(tmp_path, people=120)
    esr.write_full(tmp_path, DAY)
    write_days(esr, tmp_path, 30)
    state = esr.inspect()
    for person_id in state.people():
        slices = state.assignments(person_id)
        for before, after in pairwise(slices):
            if before["assignment_id"] == after["assignment_id"]:
                assert before["effective_end"] < after["effective_start"]
        assert all(record["effective_start"] <= record["effective_end"] for record in slices)


def test_a_trust_of_two_thousand_people_is_written_whole(tmp_path: Path) -> None:
    full = populated(tmp_path, people=2000).write_full(tmp_path, DAY)
    assert len({record["person_id"] for record in records(full, "PRA")}) == 2000


def test_a_value_with_a_delimiter_is_refused() -> None:
    with pytest.raises(ValueError, match="a value that the file format does not allow"):
        format_record("PRA", {"last_name": "Mock~ford"})


def test_a_column_the_record_does_not_have_is_refused() -> None:
    with pytest.raises(ValueError, match="has no column"):
        format_record("PRA", {"surname": "Mockford"})


@pytest.mark.parametrize(
    "name", ["CS_99_CST_CSF_20260302_00000001.DAT", "CS_999_CST_CSF_20260231_00000001.DAT", "CS_999_CST_CSF_1.DAT"]
)
def test_a_name_outside_the_pattern_is_not_parsed(name: str) -> None:
    assert parse_name(name) is None


@given(st.dates(min_value=date(1990, 1, 1), max_value=date(2050, 1, 1)), st.integers(1, 60))
def test_adding_months_keeps_the_day_or_takes_the_last_of_the_month(day: date, months: int) -> None:
    later = add_months(day, months)
    assert (later.year * 12 + later.month) - (day.year * 12 + day.month) == months
    assert later.day == day.day or (later.day < day.day and (later + timedelta(days=1)).day == 1)


@given(st.text(st.characters(max_codepoint=255, exclude_characters="~\r\n"), max_size=30))
def test_any_latin_1_text_survives_a_file(text: str) -> None:
    name = parse_name("CS_999_CST_CSF_20260302_00000001.DAT")
    assert name is not None
    record = format_record("PRA", {"person_id": "1", "last_name": text})
    content = build_file(name, created="", previous="", current="", records=[record])
    assert parse_fields(split_record(split_lines(content)[1]))["last_name"] == text
