"""Adds, lists and ends exemptions. Errors repeat no text from the request, which may be a misplaced reason."""

from datetime import date

from services.competency.reporting.compliance.loading import load_requirements
from services.competency.reporting.compliance.store.individuals import load_individuals
from services.competency.reporting.exemptions.store import (
    ExemptionRow,
    insert_exemption,
    load_exemption_rows,
    shorten_exemption,
)
from services.competency.reporting.requirements.personal import ActiveExemption
from services.competency.reporting.requirements.requirements import Requirements
from services.competency.reporting.requirements.staff import Individual, index_by_record
from services.competency.reporting.statistics.figures import list_subject_titles
from services.competency.training.store import people as store
from shared.common.clock import Clock
from shared.config import BridgeConfig
from shared.contracts.reporting.exemptions import Exemption, ExemptionQuery, ExemptionRequest, ExemptionState
from shared.db.engine import Connection
from shared.errors import DecisionError


async def add_exemption(
    connection: Connection, vpd: str, config: BridgeConfig, request: ExemptionRequest, clock: Clock
) -> Exemption:
    """Store an exemption. Raises DecisionError for an unknown person, a subject not needed, or wrong dates."""
    today = clock.today()
    starts_on = request.starts_on or today
    if request.ends_on < starts_on:
        raise DecisionError("the last day is before the first day, which is today unless you give one")
    requirements = await load_requirements(connection, vpd, config, max(starts_on, today))
    titles = list_subject_titles(requirements)
    subject = _find_subject(request.subject, titles)
    competences = {target.subject: target.competence_id for target in requirements.targets}
    # The lock keeps an erasure or a second request from coming between the checks and the insert.
    await store.lock_people(connection, [(vpd, request.person_id)])
    person = await _find_person(connection, vpd, request.person_id)
    for other in await load_exemption_rows(connection, vpd, person, starts_on):
        if other.subject == subject and other.starts_on <= min(request.ends_on, other.ends_on):
            raise DecisionError(f"exemption {other.number} already covers some of these days. End it, or start later")
    exemption = ActiveExemption(request.person_id, subject, competences.get(subject, ""), request.ends_on)
    _require_need(exemption, person, requirements)
    values = request.model_dump() | {
        "vpd": vpd,
        "subject": subject,
        "competence_id": exemption.competence_id,
        "title": titles[subject],
        "starts_on": starts_on,
        "at": clock.now(),
    }
    row = await insert_exemption(connection, values)
    return _describe(row, person, today)


async def end_exemption(connection: Connection, vpd: str, number: int, who: str, today: date) -> Exemption:
    """Make yesterday an exemption's last day. Raises DecisionError if it does not exist or has ended.

    One that was added today is cancelled for all its days, so that a mistyped person or date leaves nothing behind.
    """
    row = await shorten_exemption(connection, vpd, number, who, today)
    if row is None:
        raise DecisionError(f"exemption {number} does not exist, or has ended already. Check the list")
    return _describe(row, await _find_person(connection, vpd, row.person_id), today)


async def list_exemptions(connection: Connection, vpd: str, query: ExemptionQuery, today: date) -> list[Exemption]:
    """Return exemptions in order of their last day. Raises DecisionError for an unknown person."""
    person = None
    if query.person_id is not None:
        person = await _find_person(connection, vpd, query.person_id)
    since = date.min if query.ended else today
    rows = await load_exemption_rows(connection, vpd, person, since)
    people = await load_individuals(connection, vpd, {row.person_id for row in rows})
    by_record = index_by_record(people)
    known = [row for row in rows if row.person_id in by_record]
    return [_describe(row, by_record[row.person_id], today, reveal=query.reveal) for row in known]


async def _find_person(connection: Connection, vpd: str, person_id: str) -> Individual:
    for person in await load_individuals(connection, vpd, [person_id]):
        if person_id in person.person_ids:
            return person
    raise DecisionError("nobody has this person ID. Check that it is not their employee number")


def _find_subject(text: str, titles: dict[str, str]) -> str:
    for key, title in titles.items():
        if text.casefold() in (key.casefold(), title.casefold()):
            return key
    choices = f"Use one of: {', '.join(sorted(titles))}" if titles else "No training is required yet"
    raise DecisionError(f"nobody needs this subject. {choices}")


def _require_need(exemption: ActiveExemption, person: Individual, requirements: Requirements) -> None:
    personal = requirements.for_person(person)
    needs = (*personal.needs, *personal.exempt)
    if requirements.is_lms_unread or any(exemption.covers(need.target) for need in needs):
        return
    choices = f"They need: {'; '.join(sorted({need.level_title for need in needs}))}" if needs else "They need nothing"
    raise DecisionError(f"this person does not need this subject or level, so it would change nothing. {choices}")


def _find_state(starts_on: date, ends_on: date, today: date) -> ExemptionState:
    if ends_on < starts_on:
        return "cancelled"
    if ends_on < today:
        return "ended"
    if today < starts_on:
        return "scheduled"
    return "active"


def _describe(row: ExemptionRow, person: Individual, today: date, *, reveal: bool = False) -> Exemption:
    return Exemption(
        number=row.number,
        person_id=row.person_id,
        employee_number=person.employee_number,
        name=person.name if reveal else "",
        subject=row.subject,
        title=row.title,
        reason=row.reason if reveal else "",
        starts_on=row.starts_on,
        ends_on=row.ends_on,
        state=_find_state(row.starts_on, row.ends_on, today),
        who=row.who,
        at=row.at.replace(microsecond=0),
        ended_by=row.ended_by,
    )
