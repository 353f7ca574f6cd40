"""Generate ESR files of any size with fictitious people.

People, assignments and competences are in the ratio 1 : 1 : 8, like the CSTF. Each person is derived from a number.
Full files stream to disk at several hundred thousand records a second, so five million take seconds. The columns come
from ``sandbox.esr.format`` and are rendered once into a template per record type.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from pathlib import Path
from typing import Any, Final

from sandbox.catalogue import NATIONAL
from sandbox.esr.format import END_OF_TIME, NEVER, format_record

COMPETENCES_PER_PERSON: Final = 8
"""Competences a person holds, of the eleven subjects."""

RECORDS_PER_PERSON: Final = 2 + COMPETENCES_PER_PERSON
SUBJECTS: Final = NATIONAL[2:13]
"""Eleven subjects. The last maps to no certification, so that evidence is produced too."""

MAPPED: Final = [subject for subject in SUBJECTS if subject.certification]
DAY: Final = date(2026, 3, 2)
NOW: Final = "2026-03-02T06:00"
"""The fixed time of the business clock."""

ORGANISATIONS: Final = 20
POSITIONS: Final = 60
REFERENCE_RECORDS: Final = 1 + ORGANISATIONS + POSITIONS + len(SUBJECTS)
"""Number of records in a full file that are not about a person."""

CHANGED_ONE_IN: Final = 100
"""One in this many people differs from the previous full file."""

Name = tuple[str, str]
"""A first and a last name."""

_FIRST_PERSON_ID: Final = 1_000_000
_BIRTH_DATES: Final = [f"{date(1958, 1, 1) + timedelta(days=day):%Y%m%d}" for day in range(16_000)]
_ACHIEVED_DATES: Final = [f"{DAY - timedelta(days=day):%Y%m%d}" for day in range(30, 330)]
_CHUNK: Final = 2_000


@dataclass(frozen=True, slots=True)
class GeneratedFile:
    """A generated file and the counts that processing it must produce."""

    vpd: str
    path: Path
    records: int
    people: int
    certifications: int
    evidence: int


def count_people_for(records: int) -> int:
    """Return the number of people in a full file of about ``records`` records."""
    return max(1, (records - REFERENCE_RECORDS) // RECORDS_PER_PERSON)


def build_trust_section(vpd: str, lms: dict[str, Any]) -> dict[str, Any]:
    """Return a trust's section of ``bridge.yaml``."""
    mappings = [{"competence": subject.name, "certification": subject.certification} for subject in MAPPED]
    calendar = {"full_files_a_week": "0"}
    return {"vpd": vpd, "name": f"Invented Trust {vpd}", "mappings": mappings, "lms": lms, "calendar": calendar}


def write_full(folder: Path, vpd: str, people: int, number: int = 1, names: Sequence[Name] = ()) -> GeneratedFile:
    """Write a trust's full file atomically and return it.

    From number 2 on it repeats the first, except that one person in a hundred has new details and renewed competences.
    Without ``names``, thousands of people share each name.
    """
    count = REFERENCE_RECORDS + people * RECORDS_PER_PERSON
    previous = NEVER if number == 1 else _format_window_end(number - 2)
    path = _write_file(
        folder,
        vpd,
        "CSF",
        number,
        previous,
        _format_window_end(number - 1),
        _generate_full_body(vpd, people, number, names),
        count,
    )
    evidence = sum(
        not SUBJECTS[(n + k) % len(SUBJECTS)].certification
        for n in range(people)
        for k in range(COMPETENCES_PER_PERSON)
    )
    return GeneratedFile(vpd, path, count, people, people * COMPETENCES_PER_PERSON - evidence, evidence)


def make_employee_number(n: int) -> str:
    """Return the employee number of person ``n``."""
    return f"2{_FIRST_PERSON_ID + n}"


def write_changes(folder: Path, vpd: str, number: int, people: int, records: int) -> GeneratedFile:
    """Write changes file ``number`` (2 or more): 10 % people, 10 % assignments, the rest renewals."""
    changed_count = records // 10
    chosen = [(number * changed_count + offset) % people for offset in range(changed_count)]
    learning = [(n, k) for k in range(COMPETENCES_PER_PERSON) for n in chosen]
    texts = [
        *(_PERSON % (_build_person_values(vpd, n) | {"version": number}) for n in chosen),
        *(_ASSIGNMENT % (_build_person_values(vpd, n) | {"fte": "%.2f" % (0.1 + number % 90 / 100)}) for n in chosen),
        *(_format_competence(n, k, number) for n, k in learning),
    ]
    body = iter(["".join(texts).encode("iso-8859-1")])
    path = _write_file(
        folder, vpd, "CSC", number, _format_window_end(number - 2), _format_window_end(number - 1), body, len(texts)
    )
    evidence = sum(not SUBJECTS[(n + k) % len(SUBJECTS)].certification for n, k in learning)
    return GeneratedFile(vpd, path, len(texts), changed_count, len(learning) - evidence, evidence)


def _write_file(
    folder: Path, vpd: str, kind: str, number: int, previous: str, current: str, body: Iterator[bytes], count: int
) -> Path:
    path = folder / vpd / "from-esr" / f"CS_{vpd}_CST_{kind}_{DAY:%Y%m%d}_{number:08d}.DAT"
    path.parent.mkdir(parents=True, exist_ok=True)
    unfinished = path.with_suffix(".part")
    with unfinished.open("wb", buffering=1 << 20) as file:
        file.write(f"HDR~{path.name}~{DAY:%Y%m%d} 031500~{vpd}~{previous}~{current}~01\r\n".encode())
        file.writelines(body)
        file.write(b"TRL~%d\r\n" % count)
    unfinished.rename(path)
    return path


def _format_window_end(minutes: int) -> str:
    """Return the end of a window: each file's is a minute after the one before."""
    return f"{datetime(2026, 3, 2) + timedelta(minutes=minutes):%Y%m%d %H%M%S}"


def _generate_full_body(vpd: str, people: int, number: int, names: Sequence[Name]) -> Iterator[bytes]:
    def version(n: int) -> int:
        return number - 1 if n % CHANGED_ONE_IN == 0 else 0

    yield "".join(_generate_reference_records()).encode()
    for template in (_PERSON, _ASSIGNMENT):
        for start in range(0, people, _CHUNK):
            numbers = range(start, min(start + _CHUNK, people))
            texts = [template % _build_person_values(vpd, n, 1 + version(n), names) for n in numbers]
            yield "".join(texts).encode("iso-8859-1")
    for start in range(0, people, _CHUNK):
        numbers = range(start, min(start + _CHUNK, people))
        yield "".join(
            [_format_competence(n, k, version(n)) for n in numbers for k in range(COMPETENCES_PER_PERSON)]
        ).encode("iso-8859-1")


def _build_person_values(vpd: str, n: int, version: int = 1, names: Sequence[Name] = ()) -> dict[str, Any]:
    """Return the template values for person ``n``; NI number and name with birth date are unique."""
    family, birth_index = divmod(n, len(_BIRTH_DATES))
    mailbox = "Sample" + chr(97 + family // 26 % 26) + chr(97 + family % 26)
    first_name, last_name = names[n] if names else ("Alder", mailbox)
    return {
        "id": _FIRST_PERSON_ID + n,
        "n": n,
        "vpd": vpd,
        "born": _BIRTH_DATES[birth_index],
        "first_name": first_name,
        "last_name": last_name,
        "mailbox": mailbox,
        "ni": f"QQ{n % 1_000_000:06d}{'ABCD'[n // 1_000_000 % 4]}",
        "position": 600_000 + n % POSITIONS,
        "organisation": 500_000 + n % ORGANISATIONS,
        "fte": f"{1 / version:.2g}",
        "version": version,
    }


def _format_competence(n: int, k: int, version: int = 0) -> str:
    """Return the ``k``-th competence record of person ``n``; a higher version is a later renewal."""
    subject = (n + k) % len(SUBJECTS)
    achieved = _ACHIEVED_DATES[-1 - (n + version) % len(_ACHIEVED_DATES)]
    return _ELEMENTS[subject] % (
        _FIRST_PERSON_ID + n,
        10_000_000 + n * COMPETENCES_PER_PERSON + k,
        achieved,
        version % 60,
    )


def _generate_reference_records() -> Iterator[str]:
    dates = {"effective_from": "20200401", "last_update": "20200401 091200"}
    for n in range(ORGANISATIONS):
        yield _format_line("ORA", organisation_id=500_000 + n, organisation_name=f"Invented Ward {n}", **dates)
    yield _format_line("LCA", location_id=700_000, location_code="Invented Site", last_update=dates["last_update"])
    for n in range(POSITIONS):
        placement = {"organisation_id": 500_000 + n % ORGANISATIONS, "hiring_status": "Active"}
        yield _format_line("POA", position_id=600_000 + n, position_name=f"{n}|Staff Nurse|001|", **dates, **placement)
    for subject in SUBJECTS:
        period = {"renewal_period_frequency": subject.months // 12, "renewal_period_units": "Year"}
        yield _format_line(
            "CDA", competence_id=subject.competence_id, competence_name=subject.name, date_from="20200101", **period,
            last_update=dates["last_update"],
        )  # fmt: skip


def _format_line(code: str, **values: object) -> str:
    return format_record(code, {name: str(value) for name, value in values.items()}) + "\r\n"


_PERSON: Final = _format_line(
    "PRA", person_id="%(id)d", effective_start="20200401", effective_end=END_OF_TIME, employee_number="2%(id)d",
    title="Dr.", last_name="%(last_name)s", first_name="%(first_name)s", date_of_birth="%(born)s", ni_number="%(ni)s",
    hire_date="20200401", employee_status_flag="E", system_person_type="EMP", user_person_type="Employee",
    office_email="%(mailbox)s.%(n)d.%(version)d@trust%(vpd)s.example", nhs_start_date="20200401",
    last_update="20260301 091200",
)  # fmt: skip

_ASSIGNMENT: Final = _format_line(
    "ASA", person_id="%(id)d", assignment_id="8%(id)d", effective_start="20200401", effective_end=END_OF_TIME,
    earliest_assignment_start="20200401", assignment_type="E", assignment_number="2%(id)d",
    system_assignment_status="ACTIVE_ASSIGN", user_assignment_status="Active Assignment", primary_assignment="Y",
    fte="%(fte)s", organisation_id="%(organisation)d", position_id="%(position)d", position_name="Staff Nurse",
    last_update="20260301 091200",
)  # fmt: skip

_ELEMENTS: Final = [
    _format_line(
        "CMA",
        person_id="%d",
        competency_element_id="%d",
        competency_type="PERSONAL",
        competency_status="ACHIEVED",
        competency_name=subject.name,
        date_from="%s",
        competence_id=subject.competence_id,
        last_update="20260301 0912%02d",
    )
    for subject in SUBJECTS
]
