"""Compares each full file with ESR's earlier confirmations and publishes the differences.

Leavers are not always in a full file, so the comparison waits for all of the file's events from ``people``.
"""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

import msgspec
import structlog

from services.competency import store as people
from services.competency.comparison import store
from services.competency.comparison.compare import Confirmed, Difference, Shown, compare
from services.competency.comparison.store import Due
from services.competency.meaning.learning import Element
from shared import events
from shared.clock import LONDON
from shared.db.facts import FactStore
from shared.db.numbered.heard import Heard
from shared.db.unit import Unit, Work
from shared.messaging.message import Message

PEOPLE: Final = 2000
"""People compared at a time."""

log = structlog.get_logger(__name__)


class Comparing:
    """Compares completed full files, one at a time."""

    def __init__(self, work: Work) -> None:
        self._work = work
        self._facts = FactStore(people.SCHEMA)
        self.heard = Heard(people.SCHEMA, {"people"})

    async def on_events(self, unit: Unit, messages: Sequence[Message], heard: Sequence[events.Event]) -> None:
        """Queue the feed's completed full files, and record the events received for the barrier."""
        said = [one for one in heard if isinstance(one, events.FileCompleted)]
        full = [one for one in said if one.mode == "full" and one.cause.stream == "feed" and one.shows]
        await store.queue(
            unit.connection,
            [
                Due(
                    one.vpd, one.cause.file, one.cause.file_no, datetime.fromisoformat(one.shows).replace(tzinfo=LONDON)
                )
                for one in full
            ],
        )
        # A full file is a complete snapshot, so it does not depend on the previous file.
        by_themselves = [msgspec.structs.replace(one, previous=0) for one in said]
        await self.heard.note(unit.connection, messages, by_themselves)

    async def run(self) -> int:
        """Compare the oldest pending full file. Return 1 if there was one, otherwise 0."""
        async with self._work.unit() as unit:
            await self.heard.open(unit.connection, self._work.metrics)
            due = await store.take(unit.connection)
            if due is None:
                return 0
            compared, found = 0, list[Difference]()
            after: str | None = ""
            while after is not None:
                page = await store.confirmed(unit.connection, due, after, PEOPLE)
                compared += sum(map(len, page.confirmed.values()))
                found += await self._compare(unit, due, page.confirmed)
                after = page.last
            await store.finish(unit.connection, due, compared, found, self._work.clock.now())
            for one in found:
                _announce(unit, due, one)
        log.info("compared with a full file", vpd=due.vpd, file=due.file, compared=compared, differences=len(found))
        return 1

    async def _compare(self, unit: Unit, due: Due, confirmed: dict[str, list[Confirmed]]) -> list[Difference]:
        facts = await self._facts.live(unit.connection, [(due.vpd, person) for person in confirmed])
        found: list[Difference] = []
        for person, said in confirmed.items():
            shown = [
                Shown(fact.version.file_no, msgspec.convert(fact.data, Element))
                for fact in facts.get((due.vpd, person), ())
                if fact.entity == "competency_element"
            ]
            found += compare(said, shown, due.file_no)
        return found


def _announce(unit: Unit, due: Due, one: Difference) -> None:
    said = one.confirmed
    unit.emit(
        events.AchievementMissing(
            vpd=due.vpd,
            cause=events.Cause("feed", due.file, due.file_no),
            person_id=said.person_id,
            key=said.key,
            reference=said.reference,
            competence_id=said.competence_id,
            achieved_on=said.achieved_on,
            difference=one.kind,
            held=one.held,
        ),
        said.reference,
        due.file,
    )
