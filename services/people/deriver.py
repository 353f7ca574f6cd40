"""Derives people and org units from facts and publishes the changes, for messages, ticks and commands.

Facts are committed before deriving, so if two replicas each receive half of the facts, the later one sees them all.
Rows are always locked in the same order: restrictions, org units, the queue, people, pairs.
"""

from collections.abc import Iterable, Mapping
from datetime import date
from functools import partial
from typing import Final

from msgspec.structs import replace

from services.people import org_units, restriction_store, store
from services.people.derivation.hierarchy import OrgUnit, OrgUnitDetails
from services.people.derivation.news import is_news
from services.people.derivation.partners import NO_PARTNERS, Partners, find_connected_trusts, read_partners
from services.people.derivation.restriction import Restriction
from services.people.derivation.result import (
    SHORT_BREAK_DAYS,
    DerivationRules,
    DerivedPerson,
    referenced_org_units,
    with_cause,
)
from services.people.derivation.scope import Standing, keep_standing
from services.people.derivation.transitions import NON_STAFF, event_for_change, with_revision
from services.people.domain import derive_person
from services.people.duplicates import detection
from services.people.duplicates.rules import Identity
from services.people.links import audit
from services.people.links.linker import add_links
from services.people.links.locking import LockedRecords, lock_related
from services.people.links.store import close_open_pairs
from services.people.offer_notes import note_offers
from services.people.org_units import OrgUnitKey, StoredItem
from services.people.posts.joining import join_waiting
from services.people.restriction_store import AppliedRules, DerivationSettings
from services.people.store import PersonKey, StoredPerson
from shared.common.approvals import Approvals
from shared.config import BridgeConfig
from shared.config.people import PeopleSettings
from shared.config.trust_profiles import load_profiles
from shared.db.facts import FactStore
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.esr.reports.numbers import fold_number
from shared.events import Cause, Person
from shared.events.terms import NO_CAUSE
from shared.facts import Fact, Version

INITIAL_RESTRICTION_AUDIT: Final = ("bridge.yaml", "initial restriction")
"""The actor and reason recorded for a trust's first restriction."""

Facts = Mapping[PersonKey, list[Fact]]

_DELETED_UNIT: Final = OrgUnit(OrgUnitDetails(), Version("", 0, 0))
"""An org unit with no remaining facts."""


class PersonDeriver:
    """Derives people and org units within a unit of work."""

    def __init__(self, work: UnitOfWorkFactory, config: BridgeConfig, facts: FactStore) -> None:
        self._work = work
        self._config = config
        self._facts = facts
        self._profiles = load_profiles(config.known)
        self.are_settings_synced = False

    def configured_settings(self, vpd: str) -> PeopleSettings:
        """Return a trust's people settings from ``bridge.yaml``. An unconfigured trust includes everyone."""
        trust = self._config.last_said_of(vpd)
        return trust.people if trust else PeopleSettings()

    def build_rules(
        self, vpd: str, settings: PeopleSettings, partners: Partners = NO_PARTNERS, first_day: date = date.min
    ) -> DerivationRules:
        """Build a trust's derivation rules from the given restriction settings."""
        trust = self._config.last_said_of(vpd)
        break_days = 0
        if trust and trust.accounts.suspend_on_termination and trust.accounts.reactivate_on_rehire:
            break_days = SHORT_BREAK_DAYS + trust.accounts.suspend_after_days
        return DerivationRules(
            Restriction(settings),
            self._needs_ni_numbers(vpd),
            partners,
            short_break_days=break_days,
            first_day=first_day,
        )

    async def sync_settings(self) -> None:
        """Put the configured settings in force, once. The deriver is rebuilt whenever they change."""
        if self.are_settings_synced:
            return
        async with self._work.reading() as connection:
            stored = await restriction_store.load_derivation_settings(connection)
        await self._sync_ni_number_setting(stored)
        await self._sync_agreements(stored)
        self.are_settings_synced = True

    async def _sync_ni_number_setting(self, stored: Mapping[str, DerivationSettings]) -> None:
        """Queue everyone in the trusts whose need for NI numbers has changed.

        Full files would not do this, because repeated records are not derived again.
        """
        vpds = [trust.vpd for trust in self._config.trusts if trust.vpd in stored]
        changed = [vpd for vpd in vpds if stored[vpd].publishes_ni_numbers != self._needs_ni_numbers(vpd)]
        for vpd in sorted(changed):  # one at a time, because each blocks derivation for its trust
            async with self._work.engine.begin() as connection:
                if await restriction_store.set_publishes_ni_numbers(
                    connection, vpd, enabled=self._needs_ni_numbers(vpd)
                ):
                    await store.enqueue_trust(connection, vpd)

    async def _sync_agreements(self, stored: Mapping[str, DerivationSettings]) -> None:
        """Put the configured agreements in force, and queue everyone in the trusts whose partners have changed.

        Derivation follows the stored partners, so a replica that still has the earlier settings cannot revive a link.
        """
        configured = {vpd: read_partners(self._config, vpd) for vpd in sorted(stored)}
        changed = {vpd: partners for vpd, partners in configured.items() if partners != stored[vpd].partners}
        async with self._work.engine.begin() as connection:  # one transaction, so both sides always agree
            for vpd, partners in changed.items():
                await restriction_store.set_partners(connection, vpd, partners)
            for vpd, partners in changed.items():
                await store.enqueue_trust(connection, vpd)
                await close_open_pairs(connection, vpd, partners)

    async def lock_rules(self, uow: UnitOfWork, vpds: Iterable[str]) -> dict[str, DerivationRules]:
        """Return the rules of these trusts and their partners, locked until the unit of work ends.

        Applies the first restriction of these trusts if needed. A partner's waits for its own first file.
        """
        own = set(vpds)
        rules: dict[str, DerivationRules] = {}
        trusts = find_connected_trusts(self._config, own)
        while trusts:
            stored = await restriction_store.lock_shared(uow.connection, trusts)
            if missing := sorted((trusts & own) - stored.keys()):
                for vpd in missing:
                    await self.apply_first(uow, vpd, self.configured_settings(vpd))
                stored |= await restriction_store.lock_shared(uow.connection, missing)
            for vpd in trusts:
                applied = stored.get(vpd) or AppliedRules(
                    self.configured_settings(vpd), read_partners(self._config, vpd)
                )
                rules[vpd] = self.build_rules(vpd, applied.settings, applied.partners, applied.first_day)
            # There are more only while another replica has newer settings.
            trusts = {partner for trust in rules.values() for partner in trust.partners.vpds} - rules.keys()
        return rules

    async def apply_first(self, uow: UnitOfWork, vpd: str, configured: PeopleSettings) -> None:
        """Apply a trust's first restriction, unless it already has one."""
        at, ni = self._work.clock.now(), self._needs_ni_numbers(vpd)
        await restriction_store.apply_first(
            uow.connection,
            vpd,
            configured,
            *INITIAL_RESTRICTION_AUDIT,
            at,
            publish_ni_numbers=ni,
            partners=read_partners(self._config, vpd),
        )

    async def update_people(
        self,
        uow: UnitOfWork,
        rules: Mapping[str, DerivationRules],
        causes: Mapping[PersonKey, Cause],
        reviewed: Approvals | None = None,
    ) -> dict[PersonKey, StoredPerson]:
        """Re-derive these people, publish the changes and return them. ``rules`` comes from ``lock_rules``.

        In a trust with a restriction, only a review changes their scope. It says whose leaving was approved.
        """
        if not causes:
            return {}
        day = self._work.clock.today()
        locked = await self.lock_people(uow, rules, causes)
        stored = locked.stored
        standings = {
            key: Standing(row.person.state, row.scope_change)
            for key, row in stored.items()
            if not (reviewed and key in causes)
        }
        facts = await note_offers(uow.connection, self._facts, locked.facts, day)
        derived = await self.derive_people(uow, rules, facts, day, standings)
        derived = {key: with_cause(result, causes.get(key, NO_CAUSE)) for key, result in derived.items()}
        # Links are decided before publishing: a record's first event must already hold back its account.
        changed_pairs = await add_links(uow, locked, derived, self._work.clock.now())
        rows = {}
        for key, before in stored.items():
            has_news = is_news(before.person, before.file_no, derived[key], day, rules[key[0]].first_day)
            identity = locked.identities[key]
            rows[key] = _publish_person(uow, key, before.person, derived[key], identity, reviewed, has_news=has_news)
        await store.save_people(uow.connection, {key: row for key, row in rows.items() if row != stored[key]})
        detection.publish_suspicions(uow, changed_pairs, {key: result.cause for key, result in derived.items()})
        people = {key: (stored[key].person, row.person) for key, row in rows.items()}
        await store.record_endings(uow.connection, people, day)
        await store.record_former_numbers(uow.connection, people)
        await audit.record_changes(uow, people, self._work.clock.now())
        await self.update_people(uow, rules, await self._join_waiting_posts(uow, locked, derived))
        return rows

    def has_post_source(self, vpd: str) -> bool:
        """Return whether a trust has a second source of posts."""
        trust = self._config.last_said_of(vpd)
        return bool(trust and trust.posts.source)

    async def _join_waiting_posts(
        self, uow: UnitOfWork, locked: LockedRecords, derived: Mapping[PersonKey, DerivedPerson]
    ) -> dict[PersonKey, Cause]:
        """Join the posts that waited for new employee numbers. Return the locked holders, and queue the others."""
        causes: dict[PersonKey, Cause] = {}
        for vpd in filter(self.has_post_source, sorted({vpd for vpd, _ in derived})):
            numbers = {
                fold_number(result.person.employee_number): result.cause
                for key, result in derived.items()
                if key[0] == vpd and result.person.employee_number != locked.stored[key].person.employee_number
            }
            if numbers:
                cause = max(numbers.values(), key=lambda cause: cause.file_no)
                causes |= {(vpd, holder): cause for holder in await join_waiting(uow, vpd, numbers)}
        await store.enqueue(uow.connection, {key: cause for key, cause in causes.items() if key not in derived})
        return {key: cause for key, cause in causes.items() if key in derived}

    async def lock_people(
        self, uow: UnitOfWork, rules: Mapping[str, DerivationRules], people: Iterable[PersonKey]
    ) -> LockedRecords:
        """Lock people together with every record whose links depend on them."""
        partners = {vpd: trust.partners for vpd, trust in rules.items()}
        return await lock_related(uow.connection, self._facts, people, partners, self._work.clock.today())

    async def derive_people(
        self,
        uow: UnitOfWork,
        rules: Mapping[str, DerivationRules],
        facts: Facts,
        day: date,
        standings: Mapping[PersonKey, Standing] | None = None,
    ) -> dict[PersonKey, DerivedPerson]:
        """Derive people from their facts and org units, without storing or publishing anything.

        The restriction leaves the people in ``standings`` in or out of scope, as they are there.
        """
        unit_keys = {
            (vpd, *unit_key)
            for (vpd, _), person_facts in facts.items()
            for unit_key in referenced_org_units(person_facts)
        }
        by_trust: dict[str, dict[tuple[str, str], OrgUnit]] = {}
        for (vpd, kind, key), org_unit in (await org_units.derive_org_units(uow.connection, unit_keys, day)).items():
            by_trust.setdefault(vpd, {})[kind, key] = org_unit
        derived = {}
        for (vpd, person_id), person_facts in facts.items():
            derive = partial(derive_person, person_id, person_facts, day, by_trust.get(vpd, {}))
            result = derive(rules[vpd])
            before = standings.get((vpd, person_id)) if standings else None
            if before and rules[vpd].restriction.targets and not person_id.startswith(NON_STAFF):
                result = keep_standing(result, before.state, before.change, derive, rules[vpd])
            derived[vpd, person_id] = result
        return derived

    async def update_org_units(self, uow: UnitOfWork, causes: Mapping[OrgUnitKey, Cause]) -> None:
        """Re-derive these org units, publish the changes and queue the people in them."""
        if not causes:
            return
        stored = await org_units.lock_items(uow.connection, causes)
        current = await org_units.derive_org_units(uow.connection, stored, self._work.clock.today())
        rows: list[tuple[OrgUnitKey, StoredItem, date | None]] = []
        changed: dict[OrgUnitKey, Cause] = {}
        for key, before in stored.items():
            org_unit = current.get(key, _DELETED_UNIT)
            cause = _latest_cause(org_unit, causes[key])
            rows.append((key, _publish_org_unit(uow, key, before, org_unit.item, cause), org_unit.due))
            if org_unit.item != before.item:
                changed[key] = cause
        await org_units.save_items(uow.connection, rows)
        await org_units.enqueue_members(uow.connection, changed)

    def _needs_ni_numbers(self, vpd: str) -> bool:
        """Return whether NI numbers are needed to link accounts, also in a merger, for an LMS field or by ESR."""
        trust = self._config.last_said_of(vpd)
        if trust is None:
            return False
        return (
            trust.accounts.link.ni_number_field is not None
            or "ni_number" in self._profiles[vpd].completion_facts
            or any(mapping.source == "ni_number" for mapping in trust.accounts.fields)
            or any(agreement.purpose == "merger" for agreement in trust.agreements)
        )


def _publish_person(
    uow: UnitOfWork,
    key: PersonKey,
    before: Person,
    derived: DerivedPerson,
    identity: Identity,
    reviewed: Approvals | None,
    *,
    has_news: bool,
) -> StoredPerson:
    """Emit the event for any change, and return the row to store."""
    event = event_for_change(before, derived.person, is_news=has_news)
    changed = event is not None or before.state != derived.person.state
    person = with_revision(derived.person, before.revision + 1 if changed else before.revision)
    if event is not None:
        is_approved = person.state == "out_of_scope" and reviewed is not None and reviewed.covers(key)
        uow.emit(event(vpd=key[0], cause=derived.cause, person=person, approved=is_approved), key[1], person.revision)
    file_no = derived.cause.file_no
    return StoredPerson(person, identity.digest, file_no, derived.due, derived.needs_details, derived.scope_change)


def _latest_cause(org_unit: OrgUnit, cause: Cause) -> Cause:
    newest = org_unit.version
    return cause if cause.file_no >= newest.file_no else Cause("feed", newest.file, newest.file_no)


def _publish_org_unit(
    uow: UnitOfWork, key: OrgUnitKey, before: StoredItem, item: OrgUnitDetails, cause: Cause
) -> StoredItem:
    """Emit the event for any change, and return the item to store.

    A deleted unit is published under its last name. One that has never been active is not published.
    """
    published = item if item.name else replace(before.item, active=False)
    if published.published_fields == before.item.published_fields or not (published.active or before.revision):
        return StoredItem(item, before.revision)
    org_units.publish_item(uow, key, published, before.revision + 1, cause)
    return StoredItem(item, before.revision + 1)
