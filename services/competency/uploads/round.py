"""Verifies that the LMS shows the certifications written to upload files, and retries those it does not.

A file can be lost before it is submitted, or the LMS can reject a row and notify only the submitter. A certification
missing from a later report is republished a few times, then flagged for an operator.
"""

from collections.abc import Iterable, Sequence
from datetime import timedelta
from typing import Final

import structlog
from msgspec.structs import replace

from services.competency import store as people
from services.competency.announce import announce
from services.competency.deriver import NO_CAUSE, Deriver
from services.competency.domain import shown
from services.competency.renewal.warn import Code
from services.competency.store import Held, PersonKey
from services.competency.uploads import store
from services.competency.uploads.store import UploadKey
from shared import events
from shared.config import TrustConfig
from shared.db.facts import FactStore
from shared.db.unit import Unit, Work
from shared.lms.product import Capability

PATIENCE: Final = timedelta(days=2)
"""How long a report may lack a written row: someone must submit the file, and then the LMS's cron must run."""

TIMES: Final = 3
"""How many times the same certification is written."""

PEOPLE: Final = 500
"""People checked in one transaction."""

NOT_SHOWN: Final = f"{Code.NOT_SHOWN} It was written {TIMES} times, and the LMS does not show it."

log = structlog.get_logger(__name__)


class Uploads:
    """Verifies uploads for trusts whose LMS receives training as manually uploaded files."""

    def __init__(self, work: Work, deriver: Deriver, trusts: Iterable[TrustConfig]) -> None:
        self._work = work
        self._deriver = deriver
        self._facts = FactStore(people.SCHEMA)
        self._vpds = {trust.vpd for trust in trusts if Capability.MANUAL_UPLOAD in trust.lms.learning_capabilities}

    async def on_events(self, unit: Unit, heard: Sequence[events.Event]) -> None:
        """Record what was written to files, and which trusts' LMSs have reported since."""
        moment, mine = self._work.clock.now(), [one for one in heard if one.vpd in self._vpds]
        written: dict[UploadKey, int] = {}
        for one in mine:
            if isinstance(one, events.CertificationDelivered) and one.as_ == "certification":
                key = (one.vpd, one.person_id, one.key)
                written[key] = max(one.revision, written.get(key, 0))
        await store.note_written(unit.connection, written, moment)
        told = [one.vpd for one in mine if isinstance(one, events.FileCompleted) and one.cause.stream == "lms"]
        await store.note_told(unit.connection, told, moment - PATIENCE)

    async def run(self) -> int:
        """Verify the uploads of a batch of people. Return the number of uploads checked."""
        if not self._vpds:
            return 0
        async with self._work.unit() as unit:
            keys = await store.people_due(unit.connection, PEOPLE)
            if not keys:
                return 0
            mappings = await self._deriver.hold(unit, {vpd for vpd, _ in keys})
            await people.lock(unit.connection, keys)
            facts = await self._facts.live(unit.connection, keys)
            held = await people.decisions(unit.connection, keys)
            due = await store.due(unit.connection, keys)
            again: list[UploadKey] = []
            done: list[UploadKey] = []
            changed: list[tuple[PersonKey, Held]] = []
            for row in due:
                key = (row.vpd, row.person_id)
                one = held.get(key, {}).get(("esr", row.key))
                if one is None or (one.decision.verdict, one.revision) != ("certification", row.revision):
                    done.append((*key, row.key))  # the decision has changed since
                elif shown(facts.get(key, ()), one.decision, mappings[row.vpd].dates.same_within_days):
                    done.append((*key, row.key))
                    changed += _warned(key, one, warn=False)
                elif row.times < TIMES:
                    again.append((*key, row.key))
                    changed.append((key, Held(one.decision, one.revision + 1)))
                    announce(unit, key, one.decision, None, one.revision + 1, NO_CAUSE)
                else:
                    changed += _warned(key, one, warn=True)
            await people.save(unit.connection, changed)
            await store.settle(unit.connection, [(row.vpd, row.person_id, row.key) for row in due], again, done)
        if again:
            log.info("written again: the LMS does not show it", count=len(again))
        return len(due)


def _warned(key: PersonKey, one: Held, *, warn: bool) -> list[tuple[PersonKey, Held]]:
    """Return the decision with the not-shown warning added or removed, if that changes it."""
    others = tuple(said for said in one.decision.warnings if not said.startswith(Code.NOT_SHOWN))
    warnings = (*others, NOT_SHOWN) if warn else others
    if warnings == one.decision.warnings:
        return []
    return [(key, Held(replace(one.decision, warnings=warnings), one.revision))]
