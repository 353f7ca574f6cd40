"""Random histories of ESR records for a few people, positions and organisations."""

import random
from datetime import timedelta

from sqlalchemy import text

from tests.service.people.rig import (
    TODAY,
    Rig,
    Said,
    application,
    assignment,
    gone,
    listed,
    organisation,
    person,
    position,
)

DAYS = [TODAY + timedelta(days=offset) for offset in range(-3, 4)]
LAST = DAYS[-1] + timedelta(days=1)


def history(draw: random.Random, length: int) -> list[Said]:
    """Generate records for a few people, positions and organisations, including corrections and deletions."""

    def day() -> str:
        return draw.choice(DAYS).isoformat()

    def one() -> Said:
        who, post, days = draw.choice("1234"), draw.choice(["P1", "P2"]), {"effective_start": day()}
        same = {"date_of_birth": "1990-01-15", "ni_number": draw.choice(["", "QQ123456C"])}
        name, kind = draw.choice(["Mockford", "Rowan"]), draw.choice(["EMP", "APL", "EX_EMP", "EMP_APL"])
        return draw.choice(
            [
                person(who, kind, **same, **days, last_name=name),
                person(who, "EMP", **days, actual_termination_date=day()),
                assignment(who, draw.choice("89"), **days, position_id=post),
                assignment(who, "8", **days, effective_end=day(), organisation_id="O1"),
                application(who, **days),
                position(post, draw.choice(["Nurse", "Matron"]), effective_from=day()),
                position(post, "Guest", effective_from=day(), effective_to=day()),
                organisation("O1", draw.choice(["Ward 1", "Ward 2"]), effective_from=day()),
                listed(draw.choice(["V1", "V2"]), start=day(), end=day(), organisation_id="O1", **same),
                gone("person", "person_id", who),
                gone("assignment", "assignment_id", draw.choice("89")),
                gone("position", "position_id", post),
                gone("organisation", "organisation_id", "O1"),
                gone("non_staff", "reference", "V1"),
            ]
        )

    return [one() for _ in range(length)]


async def emptied(rig: Rig) -> None:
    async with rig.work.engine.begin() as connection:
        for table in ("people", "facts", "deletions", "hierarchy", "duplicates", "again", "line_fates"):
            await connection.execute(text(f"DELETE FROM people.{table}"))
