"""Gives the learning benchmark's trust the LMS's assignments and some exemptions."""

import random
from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Final

from sqlalchemy import delete, insert
from sqlalchemy.ext.asyncio import AsyncConnection

from sandbox.catalogue import NATIONAL
from sandbox.hospital.training import FIRE_SAFETY, REQUIRED
from services.competency.reporting.compliance.store.individuals import load_individuals
from services.competency.reporting.lms_assignments import store
from services.competency.reporting.requirements.staff import Individual
from services.competency.schema import EXEMPTIONS
from shared.events import AssignmentsChanged, AssignmentsRead, ListedAssignment
from shared.events.terms import NO_CAUSE

IRREGULAR_SHARE: Final = 0.1
"""How often an assignment differs from the staff group's, so that few people in a ward need exactly the same."""
CERTIFIED_SHARE: Final = 0.87
PEOPLE_PER_EXEMPTION: Final = 50


async def seed_assignments(connection: AsyncConnection, vpd: str, now: datetime) -> None:
    """Store one read of the LMS, and the exemptions, in place of those of an earlier run."""
    rng = random.Random(1)
    people = await load_individuals(connection, vpd)
    accounts = [
        AssignmentsChanged(
            vpd=vpd,
            cause=NO_CAUSE,
            number=1,
            user_id=user_id,
            person_id=person.person_id,
            assignments=_assign(person, now, rng),
        )
        for user_id, person in enumerate(people, start=1)
    ]
    read = AssignmentsRead(vpd=vpd, cause=NO_CAUSE, number=1, read_at=now, checksum=len(accounts))
    await store.save_events(connection, [*accounts, read])
    await store.mark_arrived(connection, [read])
    await _exempt(connection, vpd, people[::PEOPLE_PER_EXEMPTION], now)


def _assign(person: Individual, now: datetime, rng: random.Random) -> tuple[ListedAssignment, ...]:
    assignments = []
    for number, competence in enumerate(NATIONAL):
        is_usual = competence in REQUIRED.get(person.staff_group, ())
        is_irregular = competence is not FIRE_SAFETY and rng.random() < IRREGULAR_SHARE  # pages are checked for it
        if is_usual == is_irregular:
            continue
        done_on = now.date() - timedelta(days=rng.randrange(365))
        due_on = done_on + timedelta(days=365)
        status = "certified" if rng.random() < CERTIFIED_SHARE else "expired"
        assignments.append(
            ListedAssignment(
                number,
                competence.certification or "",
                competence.title,
                assigned_on=done_on,
                due_on=due_on,
                status=status,
                completed_on=done_on,
                expires_on=due_on,
            )
        )
    return tuple(assignments)


async def _exempt(connection: AsyncConnection, vpd: str, people: Sequence[Individual], now: datetime) -> None:
    await connection.execute(delete(EXEMPTIONS))
    statement = insert(EXEMPTIONS).values(
        vpd=vpd,
        subject="moving_handling",
        competence_id="",
        title="Moving and handling",
        reason="Restricted duties",
        starts_on=now.date(),
        ends_on=now.date() + timedelta(days=365),
        who="bench",
        at=now,
    )
    await connection.execute(statement, [{"person_id": person.person_id} for person in people])
