"""Compares a trust's restriction with its people, and makes the changes of scope that need no answer."""

from collections.abc import Mapping, Sequence
from datetime import date
from typing import Any, Final

from sqlalchemy import Row, select, text, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people import org_units, restriction_store
from services.people.derivation.hierarchy import OrgUnits
from services.people.derivation.jobs import build_post, current_assignments
from services.people.derivation.restriction import EVERYONE, Post, Restriction, Target
from services.people.derivation.result import DerivationRules, referenced_org_units
from services.people.derivation.scope import IN_SCOPE, PostHolder, Review, Standing, review_targets
from services.people.derivation.slices import AssignmentSlice, parse_facts
from services.people.derivation.transitions import NON_STAFF
from services.people.deriver import Facts, PersonDeriver
from services.people.domain import derive_person
from services.people.schema import HIERARCHY, PEOPLE, RESTRICTIONS, SCHEMA
from services.people.store import PersonKey
from shared.common.approvals import Approvals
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
            released, approvals = await self._review(due)
            for first in range(0, len(released), _PAGE_SIZE):
                async with self._work.unit() as uow:
                    rules = await self._deriver.lock_rules(uow, [due])
                    causes = {(due, person_id): NO_CAUSE for person_id in released[first : first + _PAGE_SIZE]}
                    await self._deriver.update_people(uow, rules, causes, approvals)
            if approvals.digests:
                async with autocommit(self._work.engine) as connection:
                    await restriction_store.forget_approved(connection, due)
        return len(vpds)

    async def _review(self, vpd: str) -> tuple[list[str], Approvals]:
        """Store the state of each value and who waits. Return whose scope may change, and whose leaving is approved."""
        day = self._work.clock.today()
        async with self._work.engine.begin() as connection:
            targets = Restriction(await restriction_store.lock_exclusive(connection, vpd)).targets
            applied = (await connection.execute(select(RESTRICTIONS).filter_by(vpd=vpd))).one()
            rows = await list_staff(connection, vpd)
            people = []
            for first in range(0, len(rows), _PAGE_SIZE):
                page = {
                    (vpd, row.person_id): Standing(row.state, row.scope_change)
                    for row in rows[first : first + _PAGE_SIZE]
                }
                people += await describe_people(
                    connection, page, await FactStore(SCHEMA).load_live(connection, page), day
                )
            review = await review_people(connection, vpd, targets, applied.targets, people)
            await connection.execute(
                update(RESTRICTIONS).filter_by(vpd=vpd).values(targets=review.states, needs_review=False)
            )
            is_waiting = one_of(PEOPLE.c.person_id, review.waiting)
            changing = update(PEOPLE).where(PEOPLE.c.vpd == vpd, PEOPLE.c.scope_change != "")
            await connection.execute(changing.values(awaits_answer=is_waiting))
        ready = (row.person_id for row in rows if row.scope_change and row.file_no <= applied.file_no)
        return [person_id for person_id in ready if person_id not in review.waiting], Approvals(applied.approved)


async def list_staff(connection: AsyncConnection, vpd: str) -> Sequence[Row[Any]]:
    """Return the standing of each of ESR's people."""
    return (await connection.execute(_PEOPLE, {"vpd": vpd, "prefix": NON_STAFF})).all()


async def describe_people(
    connection: AsyncConnection, standings: Mapping[PersonKey, Standing], facts: Facts, day: date
) -> list[PostHolder]:
    """Return some of one trust's people as a review sees them."""
    keys = {(vpd, *key) for (vpd, _), own in facts.items() for key in referenced_org_units(own)}
    places = {key[1:]: unit for key, unit in (await org_units.derive_org_units(connection, keys, day)).items()}
    return [_describe(key[1], standing, facts.get(key, []), places, day) for key, standing in standings.items()]


async def review_people(
    connection: AsyncConnection,
    vpd: str,
    targets: Sequence[Target],
    states: Mapping[str, str],
    people: Sequence[PostHolder],
) -> Review:
    """Compare a restriction's values with all of a trust's people. Before it has any, nothing can be said."""
    return review_targets(targets if people else (), states, people, await _load_units(connection, vpd))


def _describe(person_id: str, standing: Standing, facts: Sequence[Fact], places: OrgUnits, day: date) -> PostHolder:
    """ESR may leave a leaver's assignment open, so a post is current only if its holder is."""
    state = standing.state
    if state == "out_of_scope":
        state = derive_person(person_id, facts, day, places, _STATE_IN_ESR).person.state
    assignments = parse_facts(facts, "assignment", AssignmentSlice)
    live = current_assignments(assignments, day) if state in ("applicant", "employee") else []
    return PostHolder(
        person_id,
        posts=[build_post(item, places) for item in live if item.employs or item.in_scope_application],
        former_posts=[build_post(item, places) for item in assignments],
        is_in_scope=standing.state in IN_SCOPE,
        change=standing.change,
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
