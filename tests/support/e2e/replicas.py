"""Files and consistency checks for services with several replicas."""

from datetime import date, timedelta
from pathlib import Path

from sandbox import database
from tests.e2e import feed, story

VPD = "901"
STAFF = range(1001, 1041)
FILLER_RECORDS = 1500
COMPETENCE = "3100001"
FIRST_DAY = date(2026, 3, 1)
FIELDS = [{"from": "assignment_number", "to": "assignment"}]
IS_CONSISTENT = "substr(lastname, 10) = substr(json_extract(fields, '$.assignment'), 6)"
RECORDING_TRIGGERS = [
    "create table written (idnumber text, lastname text, fields text, whole integer)",
    *(
        f"create trigger {change}_recorded after {change} on account begin insert into written "
        f"select idnumber, lastname, fields, {IS_CONSISTENT} from account where idnumber = new.idnumber; end"
        for change in ("insert", "update")
    ),
]


def build_file(number: int) -> tuple[str, bytes]:
    """Return a file in which every last name and assignment number ends in the file's number."""
    competence = {"competence_id": COMPETENCE, "competence_name": story.FIRE, "date_from": "2020-01-01"}
    people = [feed.person(person_id, last_name=f"Invented {number}") for person_id in STAFF]
    learning = [achievement(person_id, number) for person_id in STAFF]
    filler = [
        ("LCA", {"location_id": str(location_id), "location_code": f"Site {location_id}"})
        for location_id in range(FILLER_RECORDS)
    ]
    posts = [feed.assignment(person_id, assignment_number=f"{person_id} {number}") for person_id in STAFF]
    day, full = FIRST_DAY + timedelta(days=number), number == 1
    return feed.name(VPD, day, number, full=full), feed.feed(
        VPD, day, number, [("CDA", competence), *people, *learning, *filler, *posts], full=full
    )


def achievement(person: int, number: int) -> tuple[str, dict[str, str]]:
    return "CMA", {
        "competency_element_id": f"{person}{number:06}",
        "person_id": str(person),
        "competency_type": "PERSONAL",
        "competency_status": "ACHIEVED",
        "competency_name": story.FIRE,
        "competence_id": COMPETENCE,
        "vpd_code": VPD,
        "date_from": achieved_on(number),
        "last_update": "2026-03-01",
    }


def achieved_on(number: int) -> str:
    return (date(2021, 1, 1) + timedelta(days=number)).isoformat()


async def lms_matches_file(lms: Path, number: int) -> bool:
    """Whether every account and certification in the LMS matches the file with this number."""
    with database.transaction(lms) as db:
        accounts = db.execute(
            f"select count(*) from account where {IS_CONSISTENT} and lastname like ?", (f"% {number}",)
        )
        certifications = db.execute("select count(*) from held where completed_on = ?", (achieved_on(number),))
        return (accounts.fetchone()[0], certifications.fetchone()[0]) == (len(STAFF), len(STAFF))
