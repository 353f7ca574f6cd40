"""The hold for training from ESR that would certify unusually many people in the LMS."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from services.outbound.holds.kinds.base import HoldSource
from services.outbound.model.certifications import CertificationHistory, Flow, PendingCertification
from services.outbound.model.holds import HeldChange, HoldState
from services.outbound.rules.holds.certification_limits import (
    add_to_tallies,
    find_flow,
    join_doubted_mappings,
    judge_certifications,
)
from services.outbound.store.holds import certification_store


class LmsCompletions(HoldSource):
    """New and corrected certifications. One that waits stays ``wanted``, and is left out of the pending work."""

    _pending: Sequence[PendingCertification] = ()
    _history: CertificationHistory
    _flows: Mapping[str, Flow]

    async def propose(self, stored: Mapping[str, HeldChange]) -> Iterable[HeldChange]:
        self._pending = await certification_store.load_unadmitted(self.connection, self.trust, self.today)
        return [item.change for item in self._pending]

    async def find_unreleased(self, changes: Sequence[HeldChange]) -> Mapping[str, HoldState]:
        return await certification_store.find_unreleased(self.connection, self.vpd, changes, self.today)

    async def judge(self, undecided: Sequence[HeldChange], limit: int | None) -> list[HeldChange]:
        self._history = await certification_store.load_history(self.connection, self.vpd, self.today)
        self._flows = {item.change.key: find_flow(item, self._history, self.today) for item in self._pending}
        first_load = await self._list_first_load()
        joined = join_doubted_mappings(undecided, self._pending, self._history)
        settled, limited = [], []
        for change in undecided:
            if change.key in first_load and change.state == "new":
                settled.append(replace(change, state="approved", is_counted=False))
            elif change.key in joined:
                settled.append(joined[change.key])
            else:
                limited.append(change)
        return settled + judge_certifications(self.trust.surges, limited, self._flows, self._history, self.today)

    async def add_admitted(self, changes: Sequence[HeldChange]) -> None:
        if any(change.is_counted for change in changes):
            tallies = add_to_tallies(self._history.admitted, changes, self._flows, self.today)
            await certification_store.save_tallies(self.connection, self.vpd, tallies)

    async def release(self, changes: Sequence[HeldChange]) -> None:
        await certification_store.admit(self.connection, self.vpd, changes)

    async def _list_first_load(self) -> set[str]:
        """Return the keys of the training from before go-live, if a trust without a plan is loading it today."""
        go_live = await certification_store.find_go_live_if_loading(self.connection, self.vpd, self.today)
        if go_live is None:
            return set()
        return {item.change.key for item in self._pending if item.achieved_on <= go_live}
