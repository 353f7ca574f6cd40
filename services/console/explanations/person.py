"""Asks the services about a person, and joins their answers."""

import asyncio
from typing import Final

from fastapi import APIRouter, Depends, HTTPException

from services.console.explanations.failed_records import load_failed_records
from services.console.explanations.subjects import Evidence, explain_subjects, list_other_notes
from shared.common.person_numbers import refer_to
from shared.contracts.attention.answers import GET_ANSWERS, Answer, PersonAnswers
from shared.contracts.attention.explanations import EXPLAIN_PERSON, PersonExplanation
from shared.contracts.attention.task_wording import write_out_days
from shared.contracts.reporting.training_record import GET_TRAINING_RECORD
from shared.contracts.staff.lookup import PersonNumbers
from shared.contracts.staff.people import GET_PROFILE, PersonProfile, ScopeQuery
from shared.db.engine import TrustReader
from shared.network.service_client import ServiceClient, ServiceError
from shared.platform.service.person_fields import get_person
from shared.platform.service.routing import Vpd, handle, reject_nul_characters

_UNAVAILABLE: Final = Answer(
    verdict="unknown", state="unavailable", text="The outbound service did not respond.", next="Try again in a moment."
)


async def explain_person(
    client: ServiceClient, reader: TrustReader, vpd: str, person: PersonProfile, numbers: PersonNumbers
) -> PersonExplanation:
    """Return what a person needs and has. Raises ServiceError, unless it is only ``outbound`` that fails."""
    operation = GET_TRAINING_RECORD.at(vpd, refer_to(person.person_id))
    record, answers = await asyncio.gather(
        client.call(operation, possible_duplicates=",".join(person.possible_duplicates)),
        _fetch_answers(client, vpd, person),
    )
    async with reader.trust(vpd) as connection:
        evidence = Evidence(record, answers, await load_failed_records(connection, vpd, numbers))
    sign_in = answers.sign_in if answers else _UNAVAILABLE
    if person.is_future_dated:  # no other service knows them yet
        text = write_out_days(f"Their account is created on their first day, {person.starts_on}.")
        sign_in = Answer(verdict="not-yet", state="future", text=text)
    subjects = explain_subjects(evidence)
    return PersonExplanation(
        person=person,
        day=record.day,
        is_expected=record.is_expected,
        holder=answers.holder if answers else person.person_id,
        username=answers.username if answers else "",
        is_temporary=answers is not None and answers.is_temporary,
        sign_in=sign_in,
        notes=list_other_notes(evidence, subjects),
        subjects=subjects,
        exempt_until=record.exempt_until,
        requirements=record.requirements,
    )


async def _fetch_answers(client: ServiceClient, vpd: str, person: PersonProfile) -> PersonAnswers | None:
    try:
        return await client.call(GET_ANSWERS.at(vpd), person_ids=[person.person_id, *person.person_ids[1:]])
    except ServiceError:
        return None


def make_explanation_router(client: ServiceClient, reader: TrustReader) -> APIRouter:
    """Return the route."""
    router = APIRouter(tags=["people"], dependencies=[Depends(reject_nul_characters)])

    @handle(router, EXPLAIN_PERSON)
    async def explain(vpd: Vpd, person_id: str, query: ScopeQuery) -> PersonExplanation:
        """Say whether a person can sign in, what they need and have, and why anything is missing. This is audited."""
        try:
            person = await client.call(GET_PROFILE.at(vpd, refer_to(person_id)), within=query.within)
            return await explain_person(client, reader, vpd, person, get_person(person_id))
        except ServiceError as error:
            if error.status == 404:
                raise HTTPException(404, "ESR has sent no record of this person that the bridge could apply") from None
            raise HTTPException(503, f"{error.service} did not respond. Try again in a moment") from None

    return router
