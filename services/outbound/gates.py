"""The gate that every effect waits at: nothing leaves before the file it rests on is accounted for, and heard of."""

from collections import Counter
from collections.abc import Iterable
from typing import Final

from services.outbound.schema import SCHEMA
from shared.db.numbered.heard import Heard
from shared.db.numbered.told import NUMBERED
from shared.db.unit import Work

JOB: Final = "gates"

GATE: Final = (
    "{row}.file_no <= COALESCE((SELECT g.upto FROM outbound.gates g WHERE g.vpd = {row}.vpd AND g.stream = 'feed'), 0)"
)
"""Whether the file of ESR that a row rests on is wholly accounted for."""

ACCOUNT_GATE: Final = (
    "a.file_no <= COALESCE((SELECT g.upto FROM outbound.gates g WHERE g.vpd = a.vpd AND g.stream = a.stream), 0)"
)
"""The same for an account, which may rest on a trust's own list of people."""


class Gatekeeper:
    """Opens the gates of files when the last of their events is here, whichever replica had it in hand."""

    def __init__(self, work: Work, vpds: Iterable[str]) -> None:
        """``vpds``: the trusts whose waiting files are counted."""
        self.heard = Heard(SCHEMA, NUMBERED)
        self._work = work
        self._vpds = tuple(vpds)

    async def open(self) -> int:
        """Open what may be opened; return how many files that are."""
        async with self._work.engine.begin() as connection:
            opened, shut = await self.heard.open(connection, self._work.metrics)
        waiting = Counter(one.vpd for one in shut)
        for vpd in self._vpds:
            self._work.metrics.gates_waiting.labels(vpd).set(waiting[vpd])
        return len(opened)
