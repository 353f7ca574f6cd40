"""Erases people's training."""

from sqlalchemy import select

from services.competency.schema import DECISIONS
from services.competency.training.employee_numbers.store import mark_erased
from services.competency.training.store import people as store
from shared.db.conditions import one_of
from shared.db.unit_of_work import UnitOfWork
from shared.platform.erasure.eraser import DeleteRows
from shared.platform.erasure.screening import ERASED_OUTCOME
from shared.platform.subject_access import DataSubject


async def erase_people(uow: UnitOfWork, subject: DataSubject, delete_rows: DeleteRows) -> None:
    """Delete people without deriving them again, which would withdraw their training. Their parked lines end here."""
    await store.lock_people(uow.connection, [(subject.vpd, person_id) for person_id in subject.person_ids])
    parked = select(DECISIONS.c.decision["version"]).where(
        DECISIONS.c.vpd == subject.vpd,
        one_of(DECISIONS.c.person_id, subject.person_ids),
        DECISIONS.c.verdict.startswith("parked"),
    )
    for version in await uow.connection.scalars(parked):
        uow.set_outcome(subject.vpd, version["file"], version["line"], ERASED_OUTCOME)
    await mark_erased(uow.connection, subject)
    await delete_rows(subject)
