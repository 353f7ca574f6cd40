"""Republishes the current training decisions."""

from collections.abc import Sequence
from functools import partial
from typing import Final

import msgspec
from sqlalchemy import select, tuple_

from services.competency.schema import DECISIONS, METADATA, PEOPLE
from services.competency.training.derivation.decision_events import (
    publish_decision,
    publish_ended_mirror,
    publish_history,
)
from services.competency.training.derivation.deriver import DecisionDeriver, active_decisions, all_decisions
from services.competency.training.mappings.publisher import republish_mapped
from services.competency.training.store import people as store
from services.competency.training.translation.decision import Verdict
from services.competency.training.translation.domain import Decision
from shared.db.unit_of_work import UnitOfWork
from shared.events import Cause
from shared.platform.republish.outcomes import create_outcome_publisher
from shared.platform.republish.republisher import StatePublisher

_KEY: Final = (DECISIONS.c.person_id, DECISIONS.c.source, DECISIONS.c.key)

_CURSOR_SEPARATOR: Final = "\x1f"


def build_publishers(deriver: DecisionDeriver) -> dict[str, StatePublisher]:
    """Return the publisher for each part of the state."""

    async def publish_decisions(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
        """Publish a page of decisions, ordered by person, source and key."""
        mappings = await deriver.lock_mappings(uow, [vpd])
        withdraws = mappings[vpd].on_removal == "withdraw"
        query = select(DECISIONS).where(DECISIONS.c.vpd == vpd)
        if after:
            query = query.where(tuple_(*_KEY) > tuple_(*after.split(_CURSOR_SEPARATOR)))
        rows = (await uow.connection.execute(query.order_by(*_KEY).limit(limit))).all()
        decisions = [(row, msgspec.convert(row.decision, Decision)) for row in rows]
        ended = [row.person_id for row, candidate in decisions if _is_ended_mirror(candidate)]
        mirrored = await _load_mirrors(uow, vpd, ended) if ended else frozenset()
        for row, decision in decisions:
            key = (vpd, row.person_id)
            if _is_ended_mirror(decision) and (row.person_id, *decision.mirror_key) not in mirrored:
                publish_ended_mirror(uow, key, decision, row.revision, _cause_of(decision))
            _republish(uow, key, decision, row.revision, withdraws, is_approved=row.approved_revision == row.revision)
        return _CURSOR_SEPARATOR.join((rows[-1].person_id, rows[-1].source, rows[-1].key)) if len(rows) == limit else ""

    outcomes = create_outcome_publisher("competency", METADATA)
    return {
        "decisions": publish_decisions,
        "histories": partial(_publish_histories, deriver),
        "mapped": republish_mapped,
        "fates": outcomes,
    }


async def _publish_histories(deriver: DecisionDeriver, uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Publish a page of training histories, ordered by person."""
    condition = (PEOPLE.c.vpd == vpd) & (PEOPLE.c.person_id > after) & (PEOPLE.c.history_revision > 0)
    query = select(PEOPLE.c.person_id, PEOPLE.c.history_revision).where(condition).order_by(PEOPLE.c.person_id)
    rows = (await uow.connection.execute(query.limit(limit).with_for_update(read=True))).all()
    stored = await store.load_decisions(uow.connection, [(vpd, row.person_id) for row in rows])
    for row in rows:
        own = stored.get((vpd, row.person_id), {})
        history = deriver.summarise(vpd, active_decisions(own).values(), all_decisions(own).values())
        publish_history(uow, (vpd, row.person_id), history, row.history_revision, Cause("feed", "", 0))
    return str(rows[-1].person_id) if len(rows) == limit else ""


def _cause_of(decision: Decision) -> Cause:
    version = decision.version
    return Cause("feed", version.file, version.file_no) if decision.source == "esr" else Cause("feed", "", 0)


def _is_ended_mirror(decision: Decision) -> bool:
    """Whether ESR had its own copy of an LMS completion and has since deleted it."""
    return decision.verdict == "removed" and decision.source == "esr" and bool(decision.completed_at)


async def _load_mirrors(uow: UnitOfWork, vpd: str, people: Sequence[str]) -> frozenset[tuple[str, str, str]]:
    """Return the person, competence and date of ESR's own copies of these people's completions."""
    condition = (DECISIONS.c.vpd == vpd) & DECISIONS.c.person_id.in_(set(people)) & (DECISIONS.c.verdict == "mirror")
    rows = await uow.connection.execute(select(DECISIONS.c.person_id, DECISIONS.c.decision).where(condition))
    return frozenset((row.person_id, *msgspec.convert(row.decision, Decision).mirror_key) for row in rows)


def _republish(
    uow: UnitOfWork, key: tuple[str, str], decision: Decision, revision: int, withdraws: bool, *, is_approved: bool
) -> None:
    from_esr, cause = decision.source == "esr", _cause_of(decision)
    if decision.verdict == "removed":
        previous_verdict: Verdict = ("mirror" if _is_ended_mirror(decision) else "evidence") if from_esr else "to_esr"
        removed = msgspec.structs.replace(decision, verdict=previous_verdict)
        publish_decision(uow, key, None, removed, revision, cause, withdraws, is_approved=is_approved)
    elif decision.verdict != "unmapped":  # only reported to operators
        publish_decision(uow, key, decision, None, revision, cause, withdraws, is_approved=is_approved)
