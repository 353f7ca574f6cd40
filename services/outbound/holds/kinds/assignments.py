"""The hold for the assignments that recording training has made in the LMS."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from services.outbound.holds.kinds.base import HoldSource
from services.outbound.model.holds import HeldChange, Verdict
from services.outbound.rules.holds.assignments import name_group
from services.outbound.store.reconciliation import run_store


class AssignmentRemovals(HoldSource):
    """Removals always wait for a decision. Only the daily listing from the LMS changes which are needed."""

    is_listed_by_lms = True

    async def propose(self, stored: Mapping[str, HeldChange]) -> Iterable[HeldChange]:
        return [replace(removal, group=name_group(removal)) for removal in stored.values()]

    async def follow_decision(self, verdict: Verdict, changes: Sequence[HeldChange]) -> None:
        """A requested reconciliation starts the work at once, becomes overdue with it, and checks the result."""
        if verdict == "approve" and not self.trust.is_planning:
            await run_store.request(self.connection, self.vpd, self.now)
