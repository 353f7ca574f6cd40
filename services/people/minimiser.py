"""Removes the details of people outside a trust's restriction, if the trust has set ``people.minimise``.

It waits until a file is complete, because a person's record comes before the assignments that decide their scope.
"""

from collections.abc import Sequence
from typing import Final

import msgspec
from sqlalchemy import text

from services.people import org_units, restriction_store
from services.people.derivation.minimisation import ENTITIES, is_outside, minimise
from services.people.derivation.restriction import INCLUDE
from services.people.derivation.result import FEED_STREAM, referenced_org_units
from services.people.derivation.scope import ASKED
from services.people.deriver import PersonDeriver
from services.people.posts.joining import delete_outdated
from shared import events
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.esr.date_slices import MINIMISED
from shared.events.terms import NO_CAUSE

QUEUE: Final = "people.events"

PEOPLE_PER_TRANSACTION: Final = 500


class Minimiser:
    """Handles completed files. People who were ever published keep their details, which other services also have."""

    def __init__(self, work: UnitOfWorkFactory, deriver: PersonDeriver) -> None:
        self._work = work
        self._deriver = deriver

    async def on_events(self, received: Sequence[events.Event]) -> None:
        """Minimise whatever the completed files and earlier ones have stored, and delete posts that match nobody."""
        for event in received:
            if isinstance(event, events.FileCompleted) and event.cause.stream == FEED_STREAM:
                await self._minimise_trust(event.vpd, event.cause.file_no)
                if event.mode == "full" and self._deriver.has_post_source(event.vpd):
                    async with self._work.unit() as uow:
                        await delete_outdated(uow, event.vpd, event.cause.file_no)

    async def _minimise_trust(self, vpd: str, file_no: int) -> None:
        async with self._work.reading() as connection:
            applied = await restriction_store.get_applied(connection, vpd)
            if applied is None or not restriction_store.parse_settings(applied.content).minimise:
                return
            if any(key.startswith(INCLUDE) and state == ASKED for key, state in applied.targets.items()):
                return  # a mistyped value must not cost anyone's details
            params = {"vpd": vpd, "file_no": file_no, "entities": list(ENTITIES), "marker": MINIMISED}
            person_ids = list(await connection.scalars(_CANDIDATES, params))
        for start in range(0, len(person_ids), PEOPLE_PER_TRANSACTION):
            async with self._work.unit() as uow:
                await self._minimise_people(uow, vpd, person_ids[start : start + PEOPLE_PER_TRANSACTION], file_no)

    async def _minimise_people(self, uow: UnitOfWork, vpd: str, person_ids: Sequence[str], file_no: int) -> None:
        rules, keys = await self._deriver.lock_rules(uow, [vpd]), [(vpd, person_id) for person_id in person_ids]
        if not rules[vpd].restriction.minimises:
            return
        locked = await self._deriver.lock_people(uow, rules, keys)
        unit_keys = {(vpd, *unit) for key in keys for unit in referenced_org_units(locked.facts[key])}
        units = await org_units.derive_org_units(uow.connection, unit_keys, self._work.clock.today())
        places = {key[1:]: unit for key, unit in units.items()}
        outside = [
            key
            for key in keys
            if locked.stored[key].person.state in ("unknown", "out_of_scope")
            and locked.stored[key].person.revision <= 1
            and is_outside(locked.facts[key], places, rules[vpd].restriction)
        ]
        # Also facts that ESR has since deleted or replaced. Those of a later file wait for its own completion.
        params = {"vpd": vpd, "file_no": file_no, "entities": list(ENTITIES), "marker": MINIMISED}
        rows = await uow.connection.execute(_STORED, params | {"people": [person_id for _, person_id in outside]})
        changes = [
            {"vpd": vpd, **row._asdict(), "data": msgspec.json.encode(minimise(row.entity, row.data)).decode()}
            for row in rows
        ]
        if changes:
            await uow.connection.execute(_REPLACE, changes)
            await self._deriver.update_people(uow, rules, dict.fromkeys(outside, NO_CAUSE))


_IS_UNMINIMISED: Final = (
    "f.entity = ANY(CAST(:entities AS text[])) AND f.file_no <= :file_no AND f.data -> CAST(:marker AS text) IS NULL"
)

_CANDIDATES: Final = text(f"""
SELECT p.person_id FROM people.people p
WHERE p.vpd = :vpd AND p.state IN ('unknown', 'out_of_scope') AND p.revision <= 1
AND EXISTS (SELECT FROM people.facts f WHERE (f.vpd, f.owner) = (p.vpd, p.person_id) AND {_IS_UNMINIMISED} OFFSET 0)
ORDER BY 1
""")  # noqa: S608 - a constant

_STORED: Final = text(f"""
SELECT f.entity, f.key, f.slice, f.file_no, f.line, f.data FROM unnest(CAST(:people AS text[])) AS t(owner)
CROSS JOIN LATERAL (
    SELECT * FROM people.facts f WHERE (f.vpd, f.owner) = (:vpd, t.owner) AND {_IS_UNMINIMISED} OFFSET 0
) f ORDER BY 1, 2, 3
""")  # noqa: S608 - a constant

_REPLACE: Final = text(
    "UPDATE people.facts SET data = CAST(:data AS jsonb) "
    "WHERE (vpd, entity, key, slice, file_no, line) = (:vpd, :entity, :key, :slice, :file_no, :line)"
)
