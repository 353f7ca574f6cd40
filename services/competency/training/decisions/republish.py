"""Republishes the current training decisions."""

from functools import partial
from typing import Final

import msgspec

from services.competency.training.decisions.store import load_decision_page, load_mirrors, lock_history_page
from services.competency.training.derivation.decision_events import (
    publish_decision,
    publish_ended_mirror,
    publish_history,
)
from services.competency.training.derivation.deriver import DecisionDeriver
from services.competency.training.derivation.stored_decisions import active_decisions, all_decisions
from services.competency.training.mappings.publisher import republish_mapped
from services.competency.training.store import people as store
from services.competency.training.translation.decision import Verdict
from services.competency.training.translation.domain import Decision
from shared.db.unit_of_work import UnitOfWork
from shared.events import Cause
from shared.platform.republish.outcomes import create_outcome_publisher
from shared.platform.republish.republisher import StatePublisher

_CURSOR_SEPARATOR: Final = "\x1f"


def build_publishers(deriver: DecisionDeriver) -> dict[str, StatePublisher]:
    """Return the publisher for each part of the state."""
    return {
        "decisions": partial(_publish_decisions, deriver),
        "histories": partial(_publish_histories, deriver),
        "mapped": republish_mapped,
        "fates": create_outcome_publisher("competency", store.METADATA),
    }


async def _publish_decisions(deriver: DecisionDeriver, uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Publish a page of decisions, ordered by person, source and key."""
    rules = await deriver.lock_mappings(uow, [vpd])
    withdraws = rules[vpd].mappings.on_removal == "withdraw"
    last_key = after.split(_CURSOR_SEPARATOR) if after else []
    rows = await load_decision_page(uow.connection, vpd, last_key, limit)
    decisions = [(row, msgspec.convert(row.decision, Decision)) for row in rows]
    ended = [row.person_id for row, candidate in decisions if _is_ended_mirror(candidate)]
    mirrored = await load_mirrors(uow.connection, vpd, ended)
    for row, decision in decisions:
        key = (vpd, row.person_id)
        if _is_ended_mirror(decision) and (row.person_id, *decision.mirror_key) not in mirrored:
            publish_ended_mirror(uow, key, decision, row.revision, _cause_of(decision))
        _republish(uow, key, decision, row.revision, withdraws, is_approved=row.approved_revision == row.revision)
    if len(rows) < limit:
        return ""
    last = rows[-1]
    return _CURSOR_SEPARATOR.join((last.person_id, last.source, last.key))


async def _publish_histories(deriver: DecisionDeriver, uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Publish a page of training histories, ordered by person."""
    rows = await lock_history_page(uow.connection, vpd, after, limit)
    stored = await store.load_decisions(uow.connection, [(vpd, row.person_id) for row in rows])
    for row in rows:
        own = stored.get((vpd, row.person_id), {})
        history = deriver.summarise(vpd, active_decisions(own).values(), all_decisions(own).values())
        history = msgspec.structs.replace(history, coverage=store.decode_coverage(row.coverage))
        publish_history(uow, (vpd, row.person_id), history, row.history_revision, Cause("feed", "", 0))
    return str(rows[-1].person_id) if len(rows) == limit else ""


def _cause_of(decision: Decision) -> Cause:
    version = decision.version
    return Cause("feed", version.file, version.file_no) if decision.source == "esr" else Cause("feed", "", 0)


def _is_ended_mirror(decision: Decision) -> bool:
    """Whether ESR had its own copy of an LMS completion and has since deleted it."""
    return decision.verdict == "removed" and decision.source == "esr" and bool(decision.completed_at)


def _republish(
    uow: UnitOfWork, key: tuple[str, str], decision: Decision, revision: int, withdraws: bool, *, is_approved: bool
) -> None:
    cause = _cause_of(decision)
    if decision.verdict == "removed":
        removed = msgspec.structs.replace(decision, verdict=_infer_last_verdict(decision))
        publish_decision(uow, key, None, removed, revision, cause, withdraws, is_approved=is_approved)
    elif decision.verdict != "unmapped":  # only reported to operators
        publish_decision(uow, key, decision, None, revision, cause, withdraws, is_approved=is_approved)


def _infer_last_verdict(removed: Decision) -> Verdict:
    if removed.source != "esr":
        return "to_esr"
    if _is_ended_mirror(removed):
        return "mirror"
    return "evidence"
