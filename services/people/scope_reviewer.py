"""Compares a trust's restriction with its people, and makes the changes of scope that need no answer."""

from collections.abc import Sequence
from datetime import date
from typing import Any, Final

from sqlalchemy import Row, select, text, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people import org_units, restriction_store
from services.people.derivation.hierarchy import OrgUnits
from services.people.derivation.jobs import build_post, current_assignments
from services.people.derivation.restriction import EVERYONE, Post, Restriction
from services.people.derivation.result import DerivationRules, referenced_org_units
from services.people.derivation.scope import IN_SCOPE, PostHolder, review_targets
from services.people.derivation.slices import AssignmentSlice, parse_facts
from services.people.derivation.transitions import NON_STAFF
from services.people.deriver import PersonDeriver
from services.people.domain import derive_person
from services.people.schema import HIERARCHY, PEOPLE, RESTRICTIONS, SCHEMA
from shared.db.conditions import has_rows, one_of
from shared.db.engine import autocommit
from shared.db.facts import FactStore
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.events.terms import NO_CAUSE
from shared.facts import Fact

_PAGE_SIZE: Final = 500
_STATE_IN_ESR: Final = DerivationRules(EVERYONE, requires_details=False)

_IS_DUE: Final = """needs_review OR EXISTS (SELECT FROM people.people p
    WHERE p.vpd = r.vpd AND p.scope_change <> '' AND NOT p.awaits_answer AND p.file_no <= r.file_no)"""
HAS_DUE_REVIEW: Final = has_rows("people.restrictions r", _IS_DUE)


class ScopeReviewer:
    """Reviews the trusts that have a restriction."""

    def __init__(self, work: UnitOfWorkFactory, deriver: PersonDeriver) -> None:
        self._work = work
        self._deriver = deriver

    async def note_file(self, vpd: str, file_no: int) -> bool:
        """Record that a file of ESR's is complete, and return whether the trust has a restriction to review."""
        async with autocommit(self._work.engine) as connection:
            return bool((await connection.execute(_NOTE_FILE, {"vpd": vpd, "file_no": file_no})).rowcount)

    async def run(self, vpd: str = "") -> int:
        """Review one trust or all, where that is due, and return their number. Nobody may be waiting to be derived."""
        async with self._work.reading() as connection:
            vpds = list(await connection.scalars(_DUE_TRUSTS, {"vpd": vpd}))
        for due in vpds:
            released = await self._review(due)
            for first in range(0, len(released), _PAGE_SIZE):
                async with self._work.unit() as uow:
                    rules = await self._deriver.lock_rules(uow, [due])
                    causes = {(due, person_id): NO_CAUSE for person_id in released[first : first + _PAGE_SIZE]}
                    await self._deriver.update_people(uow, rules, causes, changes_scope=True)
        return len(vpds)

    async def _review(self, vpd: str) -> list[str]:
        """Store the state of each value and who waits for an answer. Return the people whose scope may change."""
        day = self._work.clock.today()
        async with self._work.engine.begin() as connection:
            targets = Restriction(await restriction_store.lock_exclusive(connection, vpd)).targets
            applied = (await connection.execute(select(RESTRICTIONS).filter_by(vpd=vpd))).one()
            rows = (await connection.execute(_PEOPLE, {"vpd": vpd, "prefix": NON_STAFF})).all()
            people = []
            for first in range(0, len(rows), _PAGE_SIZE):
                people += await _load(connection, vpd, rows[first : first + _PAGE_SIZE], day)
            # Before ESR's first people, nothing can be said of any value.
            review = review_targets(
                targets if people else (), applied.targets, people, await _load_units(connection, vpd)
            )
            await connection.execute(
                update(RESTRICTIONS).filter_by(vpd=vpd).values(targets=review.states, needs_review=False)
            )
            is_waiting = one_of(PEOPLE.c.person_id, review.waiting)
            changing = update(PEOPLE).where(PEOPLE.c.vpd == vpd, PEOPLE.c.scope_change != "")
            await connection.execute(changing.values(awaits_answer=is_waiting))
        ready = (row.person_id for row in rows if row.scope_change and row.file_no <= applied.file_no)
        return [person_id for person_id in ready if person_id not in review.waiting]


async def _load(connection: AsyncConnection, vpd: str, rows: Sequence[Row[Any]], day: date) -> list[PostHolder]:
    facts = await FactStore(SCHEMA).load_live(connection, [(vpd, row.person_id) for row in rows])
    keys = {(vpd, *key) for own in facts.values() for key in referenced_org_units(own)}
    places = {key[1:]: unit for key, unit in (await org_units.derive_org_units(connection, keys, day)).items()}
    return [_describe(row, facts.get((vpd, row.person_id), []), places, day) for row in rows]


def _describe(row: Row[Any], facts: Sequence[Fact], places: OrgUnits, day: date) -> PostHolder:
    """ESR may leave a leaver's assignment open, so a post is current only if its holder is."""
    state = row.state
    if state == "out_of_scope":
        state = derive_person(row.person_id, facts, day, places, _STATE_IN_ESR).person.state
    assignments = parse_facts(facts, "assignment", AssignmentSlice)
    live = current_assignments(assignments, day) if state in ("applicant", "employee") else []
    return PostHolder(
        row.person_id,
        posts=[build_post(item, places) for item in live if item.employs or item.in_scope_application],
        former_posts=[build_post(item, places) for item in assignments],
        is_in_scope=row.state in IN_SCOPE,
        change=row.scope_change,
    )


async def _load_units(connection: AsyncConnection, vpd: str) -> list[Post]:
    query = select(HIERARCHY.c.kind, HIERARCHY.c.key, HIERARCHY.c.item["name"].astext).filter_by(vpd=vpd)
    rows = await connection.execute(query)
    return [Post(**{f"{kind}_id": key, f"{kind}_name": name or ""}) for kind, key, name in rows]


_NOTE_FILE: Final = text("""
UPDATE people.restrictions SET file_no = GREATEST(file_no, :file_no), needs_review = true
WHERE vpd = :vpd AND content ?| ARRAY['include', 'exclude']
""")
_DUE_TRUSTS: Final = text(
    f"SELECT vpd FROM people.restrictions r WHERE CAST(:vpd AS text) IN ('', vpd) AND ({_IS_DUE}) ORDER BY vpd"  # noqa: S608 - a constant
)
_PEOPLE: Final = text("""
SELECT person_id, state, scope_change, file_no FROM people.people
WHERE vpd = :vpd AND NOT starts_with(person_id, :prefix) ORDER BY person_id
""")
