"""Offers to remove the assignments that recording training has made, unless the trust has chosen to go on assigning."""

from datetime import date
from typing import Final

import structlog

from services.outbound.model.holds import HoldKind
from services.outbound.model.keys import make_idnumber
from services.outbound.rules.holds.assignments import decide_removal, propose_removal
from services.outbound.store.holds import assignment_store
from services.outbound.store.holds.assignment_store import OfferState
from services.outbound.store.to_lms import delivery_store
from services.outbound.sync.context import SyncWorker
from services.outbound.sync.execute import execute_known
from shared.db.engine import autocommit
from shared.lms.assignment_port import ReadsOwnAssignments

REMOVALS_PER_PASS: Final = 1_000
"""News from ESR goes first in each pass, so it waits for no more than these."""

log = structlog.get_logger(__name__)


class AssignmentRemover(SyncWorker):
    """Lists the bridge's own assignments into their hold once a day, and removes the approved ones."""

    _found_none_on: date | None = None

    async def run(self) -> int:
        """Take the next step, and return the number of removals that were sent."""
        today = self._work.clock.today()
        if self._found_none_on == today:
            return 0
        async with self._work.reading() as connection:
            offer = await assignment_store.load_offer_state(connection, self._vpd, today)
        driver: object = self._site.learning
        if not isinstance(driver, ReadsOwnAssignments) or driver.keeps_assigning:
            await self._withdraw_offer(offer)
            self._found_none_on = today
            return 0
        if offer.has_removals:
            sent = await self._remove_approved()
            if sent:
                return sent
        if not offer.is_current:
            await self._renew_offer(driver, offer, today)
        elif not offer.has_removals:
            self._found_none_on = today
        return 0

    async def _withdraw_offer(self, offer: OfferState) -> None:
        if offer.is_current:
            async with self._work.engine.begin() as connection:
                await assignment_store.expire_listing(connection, self._vpd)
        if offer.has_removals:
            await self._context.holds.apply_limits(HoldKind.ASSIGNMENT_REMOVALS, [])

    async def _renew_offer(self, driver: ReadsOwnAssignments, offer: OfferState, today: date) -> None:
        assignments = await driver.list_own_assignments(make_idnumber(self._vpd, ""))
        if assignments or offer.has_removals:
            async with self._work.reading() as connection:
                managed = await delivery_store.list_managed_accounts(connection, self._trust)
            removals = [propose_removal(self._vpd, assignment, managed) for assignment in assignments]
            await self._context.holds.apply_limits(HoldKind.ASSIGNMENT_REMOVALS, removals)
        else:
            self._found_none_on = today
        async with autocommit(self._work.engine) as connection:
            await assignment_store.record_listing(connection, self._vpd, today)

    async def _remove_approved(self) -> int:
        """An approval is used once. The listing that follows holds again whatever the LMS still has."""
        async with self._work.reading() as connection:
            approved = await assignment_store.load_approved(connection, self._trust, REMOVALS_PER_PASS)
        if not approved:
            return 0
        outcomes = await execute_known(self._context, [decide_removal(self._vpd, removal) for removal in approved])
        refusals = [outcome.result.code for outcome in outcomes if outcome.result.status == "rejected"]
        if refusals:
            log.warning("assignments were not removed", vpd=self._vpd, count=len(refusals), codes=sorted(set(refusals)))
        async with self._work.engine.begin() as connection:
            await assignment_store.delete_removals(connection, self._vpd, [removal.key for removal in approved])
            await assignment_store.expire_listing(connection, self._vpd)
        return len(approved)
