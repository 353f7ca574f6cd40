"""Random histories of ESR records for a few people, positions and organisations."""

import random
from datetime import timedelta

from sqlalchemy import text

from tests.service.people.rig import (
    TODAY,
    PeopleRig,
    RawRecord,
    application,
    assignment,
    deletion,
    non_staff_record,
    organisation,
    person,
    position,
)

DAYS = [TODAY + timedelta(days=offset) for offset in range(-3, 4)]
FINAL_DAY = DAYS[-1] + timedelta(days=1)


def random_history(rng: random.Random, length: int) -> list[RawRecord]:
    """Generate records for a few people, positions and organisations, including corrections and deletions."""

    def random_day() -> str:
        return rng.choice(DAYS).isoformat()

    def random_record() -> RawRecord:
        person_id, position_id, days = rng.choice("1234"), rng.choice(["P1", "P2"]), {"effective_start": random_day()}
        identity = {"date_of_birth": "1990-01-15", "ni_number": rng.choice(["", "QQ123456C"])}
        name, kind = rng.choice(["Mockford", "Rowan"]), rng.choice(["EMP", "APL", "EX_EMP", "EMP_APL"])
        return rng.choice(
            [
                person(person_id, kind, **identity, **days, last_name=name),
                person(person_id, "EMP", **days, actual_termination_date=random_day()),
                assignment(person_id, rng.choice("89"), **days, position_id=position_id),
                assignment(person_id, "8", **days, effective_end=random_day(), organisation_id="O1"),
                application(person_id, **days),
                position(position_id, rng.choice(["Nurse", "Matron"]), effective_from=random_day()),
                position(position_id, "Guest", effective_from=random_day(), effective_to=random_day()),
                organisation("O1", rng.choice(["Ward 1", "Ward 2"]), effective_from=random_day()),
                non_staff_record(
                    rng.choice(["V1", "V2"]), start=random_day(), end=random_day(), organisation_id="O1", **identity
                ),
                deletion("person", "person_id", person_id),
                deletion("assignment", "assignment_id", rng.choice("89")),
                deletion("position", "position_id", position_id),
                deletion("organisation", "organisation_id", "O1"),
                deletion("non_staff", "reference", "V1"),
            ]
        )

    return [random_record() for _ in range(length)]


async def clear_tables(rig: PeopleRig) -> None:
    async with rig.work.engine.begin() as connection:
        for table in ("people", "facts", "deletions", "hierarchy", "duplicates", "again", "line_fates"):
            await connection.execute(text(f"DELETE FROM people.{table}"))
