"""Has the LMS's feeds read again in a folder's run, when training waits for the history of newly linked accounts."""

from collections.abc import Callable

from services.outbound.store.to_lms import delivery_store
from shared.db.conditions import ALWAYS
from shared.db.unit_of_work import UnitOfWorkFactory


class HistoryRereader:
    """Makes the feeds due once for each waiting account. A running service waits for their next poll instead."""

    def __init__(self, work: UnitOfWorkFactory, make_feeds_due: Callable[[], None]) -> None:
        self._work = work
        self._make_feeds_due = make_feeds_due
        self._awaiting: frozenset[tuple[str, str]] = frozenset()

    def get_condition(self) -> str:
        """Return the SQL condition under which an account may have begun or ceased to wait."""
        return ALWAYS if self._awaiting else delivery_store.HAS_AWAITING

    async def run(self) -> int:
        """Make the feeds due if more accounts wait, and return their number."""
        async with self._work.reading() as connection:
            awaiting = await delivery_store.list_awaiting_history(connection, self._work.clock.now())
        added = awaiting - self._awaiting
        self._awaiting = awaiting
        if added:
            self._make_feeds_due()
        return len(added)
