"""The hospital's divisions, wards and posts."""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import count, islice
from typing import Final

from sandbox.catalogue import Competence
from sandbox.esr.ledger import Ledger, RecordValues
from sandbox.esr.trust import FOUNDED, HOSPITAL_ID, add_competences, add_hospital, add_organisation, add_requirement
from sandbox.hospital import training

PEOPLE_PER_WARD: Final = 50
MIN_WARDS: Final = 6
MAX_WARDS: Final = 80
_FIRST_DIVISION_ID: Final = 500101
_FIRST_WARD_ID: Final = 501001
MEDICINE_ID: Final = str(_FIRST_DIVISION_ID)


@dataclass(frozen=True, slots=True)
class Role:
    """A job role, and its weight among a ward's staff."""

    title: str
    staff_group: str
    weight: int


ROTATING_DOCTOR: Final = Role("Specialty Registrar", training.MEDICAL, 3)

# The first role of a team is its manager's.
_WARD_TEAM: Final = (
    Role("Sister or Charge Nurse", training.NURSING, 6),
    Role("Staff Nurse", training.NURSING, 42),
    Role("Healthcare Assistant", training.CLINICAL_SUPPORT, 28),
    Role("Consultant", training.MEDICAL, 7),
    ROTATING_DOCTOR,
    Role("Clerical Worker", training.ADMINISTRATIVE, 8),
    Role("Housekeeper", training.ESTATES, 4),
)
_THERAPY_TEAM: Final = (
    Role("Physiotherapist", training.ALLIED_HEALTH, 5),
    Role("Occupational Therapist", training.ALLIED_HEALTH, 3),
    Role("Assistant", training.CLINICAL_SUPPORT, 3),
)
_IMAGING_TEAM: Final = (Role("Radiographer - Diagnostic", training.ALLIED_HEALTH, 6), *_WARD_TEAM[3:5])
_PHARMACY_TEAM: Final = (Role("Pharmacist", training.SCIENTIFIC, 5), Role("Technician", training.SCIENTIFIC, 4))
_OFFICE_TEAM: Final = (Role("Manager", training.ADMINISTRATIVE, 1), Role("Officer", training.ADMINISTRATIVE, 6))
_ESTATES_TEAM: Final = (Role("Supervisor", training.ESTATES, 1), Role("Porter", training.ESTATES, 8))

DIVISIONS: Final = ("Medicine", "Surgery", "Women and Children", "Clinical Support", "Corporate Services")
_CHILDRENS_WARDS: Final = ("Children's Ward", "Children's Assessment Unit")

# (division, name, team), ordered so that the smallest trust has every division.
_NAMED_WARDS: Final = (
    (0, "Acute Medical Unit", _WARD_TEAM), (1, "Theatres", _WARD_TEAM), (2, _CHILDRENS_WARDS[0], _WARD_TEAM),
    (3, "Therapies", _THERAPY_TEAM), (4, "Finance", _OFFICE_TEAM), (0, "Emergency Department", _WARD_TEAM),
    (1, "Orthopaedics", _WARD_TEAM), (3, "Pharmacy", _PHARMACY_TEAM), (4, "Estates", _ESTATES_TEAM),
    (2, "Maternity", _WARD_TEAM), (0, "Stroke Unit", _WARD_TEAM), (1, "Critical Care", _WARD_TEAM),
    (3, "Radiology", _IMAGING_TEAM), (0, "Cardiology", _WARD_TEAM), (4, "Human Resources", _OFFICE_TEAM),
    (1, "Day Surgery", _WARD_TEAM), (2, "Gynaecology", _WARD_TEAM), (0, "Respiratory", _WARD_TEAM),
    (3, "Outpatients", _WARD_TEAM), (2, _CHILDRENS_WARDS[1], _WARD_TEAM),
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class Post:
    """A position: a job role on a ward."""

    number: int
    role: Role
    organisation_id: str
    treats_children: bool

    @property
    def columns(self) -> RecordValues:
        """The columns that place an assignment in this post."""
        return {
            "organisation_id": self.organisation_id,
            "position_id": str(610000 + self.number),
            "position_name": f"{4400000 + self.number}|{self.role.title}|001|",
        }

    @property
    def required(self) -> tuple[Competence, ...]:
        """The training that the holder needs."""
        extra = (training.PAEDIATRIC_LIFE_SUPPORT,) if self.treats_children else ()
        return training.REQUIRED[self.role.staff_group] + extra


@dataclass(frozen=True, slots=True)
class Ward:
    """A ward or department. Its manager holds the first post."""

    organisation_id: str
    name: str
    division_id: str
    posts: tuple[Post, ...]


def plan_wards(people: int) -> list[Ward]:
    """Return the wards of a trust with this many people."""
    size = min(max(people // PEOPLE_PER_WARD, MIN_WARDS), MAX_WARDS)
    numbers, wards = count(1), []
    for index, (division, name, team) in enumerate(islice(_list_wards(), size)):
        key = str(_FIRST_WARD_ID + index)
        posts = tuple(Post(next(numbers), role, key, _treats_children(name, role)) for role in team)
        wards.append(Ward(key, name, str(_FIRST_DIVISION_ID + division), posts))
    return wards


def add_structure(ledger: Ledger, vpd: str, wards: list[Ward]) -> None:
    """Store the organisations, positions, competences and ESR's own requirements."""
    add_hospital(ledger, vpd)
    add_competences(ledger, vpd)
    for index, name in enumerate(DIVISIONS):
        add_organisation(ledger, str(_FIRST_DIVISION_ID + index), f"{vpd} {name}", HOSPITAL_ID)
    for ward in wards:
        add_organisation(ledger, ward.organisation_id, f"{vpd} {ward.name}", ward.division_id)
        for post in ward.posts:
            _add_position(ledger, post)


def _list_wards() -> Iterator[tuple[int, str, tuple[Role, ...]]]:
    yield from _NAMED_WARDS
    for number in count(1):
        yield number % 2, f"Ward {number}", _WARD_TEAM


def _treats_children(ward: str, role: Role) -> bool:
    return ward in _CHILDRENS_WARDS and role.staff_group in (training.NURSING, training.MEDICAL)


def _add_position(ledger: Ledger, post: Post) -> None:
    details = {
        "effective_from": FOUNDED,
        "position_number": post.columns["position_name"].partition("|")[0],
        "job_staff_group": post.role.staff_group,
        "job_role": post.role.title,
        "hiring_status": "Active",
        "position_type": "NONE",
        "last_update": FOUNDED,
    }
    ledger.put("POA", post.columns | details)
    if post.treats_children:
        add_requirement(ledger, post.columns["position_id"], training.PAEDIATRIC_LIFE_SUPPORT)


POSTS: Final = {
    post.columns["position_id"]: post for ward in plan_wards(MAX_WARDS * PEOPLE_PER_WARD) for post in ward.posts
}
"""The posts of the largest trust, by position ID. A smaller one has the first of them."""
