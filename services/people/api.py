"""HTTP API of the ``people`` service: derived people, suspected duplicates and the scope restriction."""

from fastapi import APIRouter, HTTPException

from services.people import store, views
from services.people.commands import PeopleCommands
from services.people.restriction_commands import RestrictionCommands
from services.people.schema import SCHEMA
from services.people.search import profiles
from services.people.search.index_cache import SearchIndexCache
from services.people.search.lookup import list_person_ids, look_up
from shared.contracts.base import Counts, RevealQuery
from shared.contracts.lms import approvals
from shared.contracts.lms.approvals import DecidedHold, HoldDecision, HoldDetails, HoldQuery
from shared.contracts.staff import people as contract
from shared.contracts.staff.lookup import LOOK_UP_PERSON, LookupQuery, LookupResult
from shared.db.engine import TrustReader
from shared.db.facts import FactStore
from shared.platform.service.routing import Vpd, handle


def add_people_routes(router: APIRouter, reader: TrustReader) -> None:
    """Add the routes that show people."""
    facts = FactStore(SCHEMA)

    @handle(router, contract.COUNT_PEOPLE)
    async def count_people(vpd: Vpd) -> Counts:
        """Count people by state."""
        async with reader.trust(vpd) as connection:
            return await store.count_by_state(connection, vpd)

    @handle(router, contract.LIST_DUE_PEOPLE)
    async def list_due_people(vpd: Vpd, query: contract.LimitQuery) -> list[contract.DuePerson]:
        """List the people whose state is next due to change without a new file, with the date of each change."""
        async with reader.trust(vpd) as connection:
            return await views.list_upcoming_changes(connection, vpd, query.limit)

    @handle(router, contract.GET_PERSON)
    async def get_person(vpd: Vpd, person_id: str, query: RevealQuery) -> contract.PersonDetail:
        """Show a person's state for today and its source records. Set ``reveal`` to see personal values."""
        async with reader.trust(vpd) as connection:
            person = await views.get_person(connection, facts, vpd, person_id, reveal=query.reveal)
        if person is None:
            raise HTTPException(404, "person not found in this trust")
        return person


def add_search_routes(router: APIRouter, reader: TrustReader, indexes: SearchIndexCache) -> None:
    """Add the routes that search for people."""

    @handle(router, contract.FIND_PEOPLE)
    async def find_people(vpd: Vpd, body: contract.PersonFinder) -> contract.PersonMatches:
        """Find people by name, e-mail address or number, best match first. The text is not stored."""
        async with reader.trust(vpd) as connection:
            return await profiles.find_people(connection, indexes, vpd, body)

    @handle(router, LOOK_UP_PERSON)
    async def look_up_person(vpd: Vpd, body: LookupQuery) -> LookupResult:
        """Say whom a name or number means: one person, a choice or nobody."""
        return await look_up(reader, indexes, vpd, body)

    @handle(router, contract.SEARCH_PEOPLE)
    async def search_people(vpd: Vpd, query: contract.PersonSearch) -> list[contract.PersonSummary]:
        """List everyone who has this whole name, or this number of any kind."""
        found = (await look_up(reader, indexes, vpd, LookupQuery(text=query.q))).found
        async with reader.trust(vpd) as connection:
            return await views.list_summaries(connection, vpd, list_person_ids(found))

    @handle(router, contract.GET_PROFILE)
    async def get_profile(vpd: Vpd, person_id: str, query: contract.ScopeQuery) -> contract.PersonProfile:
        """Show who a person is and where they work. A merged record returns its primary record."""
        async with reader.trust(vpd) as connection:
            profile = await profiles.load_profile(connection, indexes.load_people, vpd, person_id, query.within)
        if profile is None:
            raise HTTPException(404, "person not found in this trust")
        return profile


def add_duplicate_routes(router: APIRouter, reader: TrustReader, commands: PeopleCommands) -> None:
    """Add the routes for suspected duplicates, and for links between trusts."""
    facts = FactStore(SCHEMA)

    @handle(router, contract.LIST_DUPLICATES)
    async def list_duplicates(vpd: Vpd, query: contract.DuplicateQuery) -> list[contract.DuplicatePair]:
        """List pairs of records that may be the same person. Personal values need ``reveal``.

        For the next page, set ``after`` to ``<person ID>~<other person ID>`` of the last pair, followed by
        ``~<other trust>`` if it has one.
        """
        async with reader.trust(vpd) as connection:
            return await views.list_duplicates(
                connection, facts, vpd, query.state, query.limit, reveal=query.reveal, after=query.after
            )

    @handle(router, contract.GET_DUPLICATE)
    async def get_duplicate(vpd: Vpd, one: str, other: str, query: contract.PairQuery) -> contract.DuplicatePair:
        """Show a pair of records; the IDs can be in either order. Set ``reveal`` to see personal values."""
        async with reader.trust(vpd) as connection:
            pair = await views.get_duplicate(connection, facts, vpd, one, other, query)
        if pair is None:
            raise HTTPException(404, "these 2 records are not suspected duplicates and have no decision")
        return pair

    @handle(router, contract.DECIDE_DUPLICATE)
    async def decide_duplicate(vpd: Vpd, one: str, other: str, body: contract.PairDecision) -> contract.PairState:
        """Decide whether two records are the same person, or undo that decision.

        With ``other_trust``, the record ``other`` belongs to that trust, which must share the LMS site.
        """
        if body.other_trust not in ("", vpd):
            return await commands.decide_shared_site(
                (vpd, one), (body.other_trust, other), body.decision, body.who, body.why, is_confirmed=body.confirmed
            )
        return await commands.decide_duplicate(
            vpd, one, other, body.decision, body.who, body.why, is_confirmed=body.confirmed
        )

    @handle(router, contract.LIST_LINKS)
    async def list_links(vpd: Vpd, query: contract.LinkQuery) -> list[contract.TrustLink]:
        """List the links to records of other trusts, and the placements that could not be linked."""
        async with reader.trust(vpd) as connection:
            return await views.list_links(connection, vpd, query.state, query.limit, query.after)


def add_restriction_routes(router: APIRouter, commands: RestrictionCommands) -> None:
    """Add the routes for the restriction of scope."""

    @handle(router, contract.GET_RESTRICTION)
    async def get_restriction(vpd: Vpd, query: contract.LimitQuery) -> contract.Restriction:
        """Show which people are in scope, and preview the effect of any pending change to the restriction."""
        return await commands.show(vpd, query.limit)

    @handle(router, approvals.GET_RESTRICTION, refusal_code=False)
    async def get_held_restriction(vpd: Vpd, query: HoldQuery) -> HoldDetails:
        """Show the restriction that waits, and whom it would affect. Its count is 0 if none does."""
        return await commands.show_hold(vpd)

    @handle(router, approvals.APPROVE_RESTRICTION, refusal_code=False)
    async def approve_restriction(vpd: Vpd, body: HoldDecision) -> DecidedHold:
        """Apply the restriction from ``bridge.yaml``, or accept the values that match nobody."""
        return await commands.decide(vpd, "approve", body)

    @handle(router, approvals.REJECT_RESTRICTION, refusal_code=False)
    async def reject_restriction(vpd: Vpd, body: HoldDecision) -> DecidedHold:
        """Keep the active restriction, although ``bridge.yaml`` has another."""
        return await commands.decide(vpd, "reject", body)
