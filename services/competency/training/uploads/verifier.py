"""Verifies that the LMS shows the certifications written to upload files, and retries those it does not.

A file can be lost before it is submitted, or the LMS can reject a row and notify only the submitter. A certification
missing from a later report is republished a few times, then flagged for an operator.
"""

from collections.abc import Iterable, Sequence
from datetime import timedelta
from typing import Final

import structlog
from msgspec.structs import replace

from services.competency.training.derivation.decision_events import publish_decision
from services.competency.training.derivation.deriver import DecisionDeriver
from services.competency.training.renewal.renewal_warnings import MAX_WRITE_ATTEMPTS, NOT_SHOWN_WARNING, RenewalCode
from services.competency.training.store import people
from services.competency.training.store.people import PersonKey, StoredDecision
from services.competency.training.translation.domain import is_shown_in_lms
from services.competency.training.uploads import store
from services.competency.training.uploads.store import UploadKey
from shared import events
from shared.config import TrustConfig
from shared.db.facts import FactStore
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.events.terms import NO_CAUSE
from shared.lms.product import Capability

REPORT_GRACE_PERIOD: Final = timedelta(days=2)
"""How long a report may lack a written row: someone must submit the file, and then the LMS's cron must run."""

PEOPLE_PER_BATCH: Final = 500
"""People checked in one transaction."""

log = structlog.get_logger(__name__)


class UploadVerifier:
    """Verifies uploads for trusts whose LMS receives training as manually uploaded files."""

    def __init__(self, work: UnitOfWorkFactory, deriver: DecisionDeriver, trusts: Iterable[TrustConfig]) -> None:
        self._work = work
        self._deriver = deriver
        self._facts = FactStore(people.SCHEMA)
        self._vpds = {trust.vpd for trust in trusts if Capability.MANUAL_UPLOAD in trust.lms.learning_capabilities}

    async def on_events(self, uow: UnitOfWork, received: Sequence[events.Event]) -> None:
        """Record what was written to files, and which trusts' LMSs have reported since."""
        now, relevant = self._work.clock.now(), [event for event in received if event.vpd in self._vpds]
        written: dict[UploadKey, int] = {}
        for event in relevant:
            if isinstance(event, events.CertificationDelivered) and event.as_ == "certification":
                key = (event.vpd, event.person_id, event.key)
                written[key] = max(event.revision, written.get(key, 0))
        await store.record_written(uow.connection, written, now)
        reported_vpds = [
            event.vpd for event in relevant if isinstance(event, events.FileCompleted) and event.cause.stream == "lms"
        ]
        await store.mark_due(uow.connection, reported_vpds, now - REPORT_GRACE_PERIOD)

    async def run(self) -> int:
        """Verify the uploads of a batch of people. Return the number of uploads checked."""
        if not self._vpds:
            return 0
        async with self._work.unit() as uow:
            keys = await store.list_people_due(uow.connection, PEOPLE_PER_BATCH)
            if not keys:
                return 0
            rules = await self._deriver.lock_mappings(uow, {vpd for vpd, _ in keys})
            await people.lock_people(uow.connection, keys)
            facts = await self._facts.load_live(uow.connection, keys)
            decisions = await people.load_decisions(uow.connection, keys)
            pending = await store.list_due(uow.connection, keys)
            to_retry: list[UploadKey] = []
            finished: list[UploadKey] = []
            changed: list[tuple[PersonKey, StoredDecision]] = []
            for row in pending:
                key = (row.vpd, row.person_id)
                stored = decisions.get(key, {}).get(("esr", row.key))
                if stored is None or (stored.decision.verdict, stored.revision) != ("certification", row.revision):
                    finished.append((*key, row.key))  # the decision has changed since
                elif is_shown_in_lms(
                    facts.get(key, ()), stored.decision, rules[row.vpd].mappings.dates.same_within_days
                ):
                    finished.append((*key, row.key))
                    changed += _set_warning(key, stored, warn=False)
                elif row.times < MAX_WRITE_ATTEMPTS:
                    to_retry.append((*key, row.key))
                    changed.append((key, StoredDecision(stored.decision, stored.revision + 1)))
                    publish_decision(uow, key, stored.decision, None, stored.revision + 1, NO_CAUSE)
                else:
                    changed += _set_warning(key, stored, warn=True)
            await people.save_decisions(uow.connection, changed)
            await store.record_results(
                uow.connection, [(row.vpd, row.person_id, row.key) for row in pending], to_retry, finished
            )
        if to_retry:
            log.info("certifications missing from LMS, retrying upload", count=len(to_retry))
        return len(pending)


def _set_warning(key: PersonKey, stored: StoredDecision, *, warn: bool) -> list[tuple[PersonKey, StoredDecision]]:
    """Return the decision with the not-shown warning added or removed, if that changes it."""
    others = tuple(warning for warning in stored.decision.warnings if not warning.startswith(RenewalCode.NOT_SHOWN))
    warnings = (*others, NOT_SHOWN_WARNING) if warn else others
    if warnings == stored.decision.warnings:
        return []
    return [(key, StoredDecision(replace(stored.decision, warnings=warnings), stored.revision))]
