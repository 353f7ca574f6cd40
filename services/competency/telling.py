"""Republishes the current training decisions."""

from collections.abc import Sequence
from typing import Final

import msgspec
from sqlalchemy import select, tuple_

from services.competency.announce import announce
from services.competency.deriver import Deriver
from services.competency.domain import Decision
from services.competency.meaning.decision import Verdict
from services.competency.schema import DECISIONS, METADATA
from shared.db.unit import Unit
from shared.events import Cause
from shared.retelling.fates import fates_teller
from shared.retelling.retelling import Teller

_KEY: Final = (DECISIONS.c.person_id, DECISIONS.c.source, DECISIONS.c.key)

_APART: Final = "\x1f"


def tellers(deriver: Deriver) -> dict[str, Teller]:
    """Return the publisher for each part of the state."""

    async def tell_decisions(unit: Unit, vpd: str, after: str, limit: int) -> str:
        """Publish a page of decisions, ordered by person, source and key."""
        mappings = await deriver.hold(unit, [vpd])
        withdraws = mappings[vpd].on_removal == "withdraw"
        query = select(DECISIONS).where(DECISIONS.c.vpd == vpd)
        if after:
            query = query.where(tuple_(*_KEY) > tuple_(*after.split(_APART)))
        rows = (await unit.connection.execute(query.order_by(*_KEY).limit(limit))).all()
        decisions = [(row, msgspec.convert(row.decision, Decision)) for row in rows]
        ended = [row.person_id for row, one in decisions if _ended(one)]
        mirrored = await _mirrored(unit, vpd, ended) if ended else frozenset()
        for row, decision in decisions:
            if not _ended(decision) or (row.person_id, *decision.mirrored) not in mirrored:
                _tell(unit, (vpd, row.person_id), decision, row.revision, withdraws)
        return _APART.join((rows[-1].person_id, rows[-1].source, rows[-1].key)) if len(rows) == limit else ""

    return {"decisions": tell_decisions, "fates": fates_teller("competency", METADATA)}


def _ended(decision: Decision) -> bool:
    """Whether ESR had its own copy of an LMS completion and has since deleted it."""
    return decision.verdict == "removed" and decision.source == "esr" and bool(decision.completed_at)


async def _mirrored(unit: Unit, vpd: str, people: Sequence[str]) -> frozenset[tuple[str, str, str]]:
    """Return the person, competence and date of ESR's own copies of these people's completions."""
    mine = (DECISIONS.c.vpd == vpd) & DECISIONS.c.person_id.in_(set(people)) & (DECISIONS.c.verdict == "mirror")
    rows = await unit.connection.execute(select(DECISIONS.c.person_id, DECISIONS.c.decision).where(mine))
    return frozenset((row.person_id, *msgspec.convert(row.decision, Decision).mirrored) for row in rows)


def _tell(unit: Unit, key: tuple[str, str], decision: Decision, revision: int, withdraws: bool) -> None:
    of_esr = decision.source == "esr"
    cause = Cause("feed", decision.version.file, decision.version.file_no) if of_esr else Cause("feed", "", 0)
    if decision.verdict == "removed":
        was: Verdict = ("mirror" if _ended(decision) else "evidence") if of_esr else "to_esr"
        gone = msgspec.structs.replace(decision, verdict=was)
        announce(unit, key, None, gone, revision, cause, withdraws)
    elif decision.verdict != "unmapped":  # only reported to operators
        announce(unit, key, decision, None, revision, cause, withdraws)
