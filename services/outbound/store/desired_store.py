"""Stores events as desired state, in which the highest revision wins.

A record in a group gets its role in the same transaction. The sync passes read ``accounts.person`` and know nothing of
groups. The record as published stays in ``own_person``.
"""

import hashlib
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from operator import attrgetter
from typing import Any, Final

import msgspec
from sqlalchemy import Row, select, text
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from services.outbound.matching.matcher import get_link_settings, review_link
from services.outbound.model.keys import make_idnumber
from services.outbound.model.matches import DOUBTFUL_LINK
from services.outbound.rules.accounts.groups import AccountUse, Member, Role, assign_roles, list_related
from services.outbound.rules.accounts.ownership import list_lms_owned
from services.outbound.rules.desired_state import suspension_date
from services.outbound.store.accounts import match_store, people_store
from services.outbound.store.outdated_plan_store import mark_outdated
from services.outbound.store.schema import ACCOUNTS, HIERARCHY, POLICIES, TRAINING_HISTORY
from shared import events
from shared.config import TrustConfig
from shared.config.accounts import AccountPolicy
from shared.db.bulk import build_bulk_insert, build_unnest, execute_bulk, execute_in_key_order, to_json
from shared.db.engine import autocommit
from shared.events import Person, PersonEvent
from shared.lms.writer_port import Account

Policies = Mapping[str, AccountPolicy]


_REVIEW_PAGE_SIZE: Final = 2_000


async def upsert_people(
    connection: AsyncConnection, received: Sequence[events.PersonEvent], policies: Policies
) -> None:
    """Store each person's latest state, with the suspension date from the trust's policy."""
    ordered = sorted(received, key=attrgetter("person.revision"))
    rows = {}
    for key, event in {(event.vpd, event.person.person_id): event for event in ordered}.items():
        person, cause = event.person, event.cause
        closes_on = suspension_date(person, policies[event.vpd]) if event.vpd in policies else None
        rows[key] = (person.revision, cause.file_no, cause.stream or "feed", to_json(person), closes_on, event.approved)
    names = ("vpd", "person_id", "revision", "file_no", "stream", "person", "closes_on", "released")
    await execute_in_key_order(connection, _ACCOUNTS, names, rows)


async def upsert_hierarchies(connection: AsyncConnection, received: Sequence[events.HierarchyChanged]) -> None:
    """Store the latest state of each organisation and position."""
    rows = {
        (event.vpd, event.kind, event.key): (event.revision, event.cause.file_no, to_json(event))
        for event in sorted(received, key=attrgetter("revision"))
    }
    await execute_in_key_order(connection, _HIERARCHY, _ITEM_COLUMNS, rows)


async def upsert_training_history(
    connection: AsyncConnection, received: Sequence[events.TrainingHistoryChanged]
) -> None:
    """Store each person's latest training history."""
    rows = {
        (item.vpd, item.person_id): (
            item.revision,
            *map(to_json, (item.completions, item.removed, item.conflicts, item.left_over, item.uncounted)),
            to_json(item.coverage),
        )
        for item in sorted(received, key=attrgetter("revision"))
    }
    await execute_in_key_order(connection, _HISTORY, _HISTORY_COLUMNS, rows)


async def upsert_mirrors(connection: AsyncConnection, received: Sequence[events.CompetenceMirrored]) -> None:
    """Store ESR's own copies of completions, whether they arrive before or after the completion.

    If ESR deletes its copy, a completion that was withheld because of it is reconsidered.
    """
    newest = {
        (event.vpd, event.person_id, event.competence_id, event.completed_on): (event.revision, event.ended)
        for event in sorted(received, key=lambda item: (item.revision, not item.ended))
    }
    for statement in (_MIRRORS, _RECHECK_COMPLETIONS):
        await execute_in_key_order(connection, statement, (*_MIRROR_KEY, "revision", "ended"), newest)


async def regroup_people(connection: AsyncConnection, received: Sequence[PersonEvent], policies: Policies) -> None:
    """Decide again for the groups that these people are in, or have just left. Call it after ``upsert_people``."""
    if not received:
        return
    people = [(make_idnumber(event.vpd, event.person.person_id), event) for event in received]
    linking = {key for key, event in people if list_related(event.vpd, event.person)}
    seeds = linking | await find_grouped(connection, {key for key, _ in people})
    if seeds:
        await _regroup(connection, seeds, policies)


async def _regroup(connection: AsyncConnection, keys: Collection[str], policies: Policies) -> None:
    """Decide again for these records and all that are related to them."""
    rows = await lock_related(connection, keys)
    members = [_to_member(row, policies.get(row.vpd, AccountPolicy())) for row in rows.values()]
    roles = assign_roles(members)
    for member in members:
        row = rows[member.key]
        role = roles[member.key]
        related = sorted(list_related(member.vpd, member.person))
        if (role.holder, related) != (row.holder, row.related):
            values = {"holder": role.holder, "related": related}
            await connection.execute(_SAVE_GROUP, {"vpd": row.vpd, "person_id": row.person_id} | values)
        fields = policies.get(row.vpd, AccountPolicy()).fields
        if role.holder != row.holder and any(field.source == "manager" for field in fields):
            await connection.execute(_REQUEUE_REPORTS, {"vpd": row.vpd, "person_id": row.person_id})
        is_newly_merged = role.person.same_as and role.holder != row.holder
        if is_newly_merged or role.person != msgspec.convert(row.person, Person):
            await _save_person(connection, row, role, rows.get(role.current, row), policies.get(row.vpd))


async def find_grouped(connection: AsyncConnection, keys: Collection[str]) -> set[str]:
    """Return those of these records that have ever been in a group, and the records that link to any of them."""
    return set(await connection.scalars(_GROUPED, _to_columns(keys)))


async def lock_related(connection: AsyncConnection, keys: Collection[str]) -> dict[str, Row[Any]]:
    """Lock and return, by key, these records and all that are related to them in either direction."""
    wanted = set(keys)
    while True:
        locked = await connection.execute(_LOCK, _to_columns(wanted))
        rows = {make_idnumber(row.vpd, row.person_id): row for row in locked}
        reached = await find_grouped(connection, wanted)
        for row in rows.values():
            reached |= {*row.related, *list_related(row.vpd, msgspec.convert(row.own_person, Person))}
        if reached <= wanted:
            return rows
        wanted |= reached  # if two replicas now deadlock, the database aborts one of them


async def choose_holder(connection: AsyncConnection, holder: str, replaced: str, policies: Policies) -> None:
    """Give a group the account of another of its records."""
    rows = await lock_related(connection, [holder])
    for row in rows.values():
        if row.holder == replaced:
            values = {"vpd": row.vpd, "person_id": row.person_id, "holder": holder, "related": row.related}
            await connection.execute(_SAVE_GROUP, values)
            await connection.execute(_REQUEUE_REPORTS, {"vpd": row.vpd, "person_id": row.person_id})
    await _regroup(connection, rows, policies)


def _to_member(row: Row[Any], policy: AccountPolicy) -> Member:
    account = None
    if row.has_account:
        is_usable = not row.is_suspended or (policy.reactivate_on_rehire and not row.is_locked_by_lms)
        is_usable &= bool(row.is_suspended) or not row.observed.get("suspended")  # not if it was suspended by hand
        last_login = row.observed.get("last_login") or ""
        account = AccountUse(is_usable, row.completions or 0, last_login, row.matched == "linked")
    return Member(row.vpd, msgspec.convert(row.own_person, Person), row.holder, account)


async def _save_person(
    connection: AsyncConnection, row: Row[Any], role: Role, current: Row[Any], policy: AccountPolicy | None
) -> None:
    borrowed = {*(row.former_emails or ()), role.person.email.lower()} - {"", row.own_person.get("email", "").lower()}
    values = {
        "vpd": row.vpd,
        "person_id": row.person_id,
        "person": to_json(role.person),
        "closes_on": policy and suspension_date(role.person, policy),
        "former_emails": sorted(borrowed),
        "file_no": current.file_no,
        "stream": current.stream,
        # A trust's own records are merged one by one. An agreement merges many at once, so admission applies.
        "is_released": bool(role.person.same_as) and role.holder.startswith(make_idnumber(row.vpd, "")),
    }
    await connection.execute(_SAVE_PERSON, values)


def _to_columns(keys: Collection[str]) -> dict[str, list[str]]:
    parts = sorted(key.partition("-") for key in keys)
    return {"keys": list(keys), "vpd": [part[0] for part in parts], "person_id": [part[2] for part in parts]}


async def _requeue_all(connection: AsyncConnection, trust: TrustConfig) -> None:
    """Requeue all of a trust's accounts under its present policy, a page at a time in key order."""
    query = select(ACCOUNTS.c.person_id, ACCOUNTS.c.person, ACCOUNTS.c.seen).where(ACCOUNTS.c.vpd == trust.vpd)
    query = query.order_by(ACCOUNTS.c.person_id).limit(_PAGE_SIZE).with_for_update()
    after = ""
    while page := (await connection.execute(query.where(ACCOUNTS.c.person_id > after))).all():
        rows = []
        for person_id, person, seen in page:
            closes_on = suspension_date(msgspec.convert(person, Person), trust.accounts)
            owned = list_lms_owned(trust, msgspec.convert(seen, Account | None), is_linked=False)
            rows.append((person_id, closes_on, "suspended" in owned))
        await execute_bulk(connection, _REQUEUE, ("person_id", "closes_on", "lms_suspends"), rows, vpd=trust.vpd)
        after = page[-1].person_id


async def apply_policy_changes(engine: AsyncEngine, trust: TrustConfig, now: datetime) -> bool:
    """Requeue all of a trust's accounts if its policy has changed, and return whether it has.

    No event announces a changed ``bridge.yaml``, so a fingerprint of the settings is stored and compared at every
    start. The trust's links are compared with their people too if they are marked as unchecked.
    """
    values = {"fingerprint": _fingerprint(trust), "has_unchecked_links": False}
    async with autocommit(engine) as connection:
        stored = (await connection.execute(select(POLICIES).where(POLICIES.c.vpd == trust.vpd))).first()
    has_changed = stored is None or stored.fingerprint != values["fingerprint"]
    has_unchecked_links = stored is not None and stored.has_unchecked_links
    if not (has_changed or has_unchecked_links):
        return False
    async with engine.begin() as connection:
        if has_changed:
            await _requeue_all(connection, trust)
            await mark_outdated(connection, trust.vpd)
        if has_unchecked_links:
            await _review_links(connection, trust, now)
        row = insert(POLICIES).values(vpd=trust.vpd, **values)
        await connection.execute(row.on_conflict_do_update(index_elements=["vpd"], set_=values))
    return has_changed


def _fingerprint(trust: TrustConfig) -> str:
    settings = [trust.accounts.model_dump_json(), trust.lms.driver, trust.lms.routes.model_dump_json(), trust.lms.url]
    return hashlib.sha256("\n".join(settings).encode()).hexdigest()


async def _review_links(connection: AsyncConnection, trust: TrustConfig, now: datetime) -> None:
    """Compare each person with their account as it was before the bridge gave it their details."""
    vpd = trust.vpd
    settings = get_link_settings(trust.accounts)
    people = await people_store.lock_rule_links(connection, vpd)
    rows = await people_store.load_everyone(connection, vpd) if people else {}
    for first in range(0, len(people), _REVIEW_PAGE_SIZE):
        matches = await match_store.load_matches(connection, vpd, people[first : first + _REVIEW_PAGE_SIZE])
        doubtful = []
        for match in matches.values():
            row = rows[match.person_id]
            account = match.candidate(match.lms_id)
            if account and (doubt := review_link(row, account, match.evidence.get(match.lms_id), settings)):
                evidence = {match.lms_id: doubt}
                doubtful.append(replace(match, reason=DOUBTFUL_LINK, candidates=(account,), evidence=evidence))
        await match_store.save_matches(connection, vpd, doubtful, now)


_NEW_ADDRESS: Final = "lower(COALESCE(excluded.person->>'email', ''))"
_OWN: Final = "COALESCE(held.own_person, held.person)"
_LOSES_ADDRESS: Final = f"""{_OWN}->>'email' <> '' AND lower({_OWN}->>'email') <> {_NEW_ADDRESS}
    AND NOT ({_OWN} ? 'has_home_email' AND excluded.person ? 'email' AND NOT excluded.person ? 'has_home_email')
    AND (excluded.person ? 'kind' OR 'leaver' NOT IN ({_OWN}->>'state', excluded.person->>'state')
        AND ({_OWN}->>'state', excluded.person->>'state') <> ('employee', 'applicant'))"""
"""SQL condition: the source has taken an address back.

A first office address only outranks the home address. ESR removes a leaver's without its having been wrong.
"""

_ACCOUNT_TYPES: Final = {"revision": "bigint", "file_no": "bigint", "closes_on": "date", "released": "boolean"}

_ACCOUNTS: Final = text(f"""
INSERT INTO outbound.accounts AS held (vpd, person_id, revision, file_no, stream, person, closes_on, look_on, dirty,
    jobs_dirty, released)
SELECT vpd, person_id, revision, file_no, stream, CAST(person AS jsonb), closes_on, closes_on, true, true, released
FROM {build_unnest("vpd", "person_id", "stream", "person", **_ACCOUNT_TYPES)}
ON CONFLICT (vpd, person_id) DO UPDATE SET revision = GREATEST(held.revision + 1, excluded.revision),
    own_person = CASE WHEN held.own_person IS NOT NULL THEN excluded.person END, file_no = excluded.file_no,
    stream = excluded.stream, person = excluded.person, closes_on = excluded.closes_on, look_on = excluded.look_on,
    dirty = true, jobs_dirty = true, refused = '', jobs_refused = '', reviewed_until = NULL,
    former_emails = array_remove(CASE WHEN {_LOSES_ADDRESS}
        THEN array_append(held.former_emails, lower({_OWN}->>'email')) ELSE held.former_emails END, {_NEW_ADDRESS}),
    last_ward = CASE WHEN excluded.person->>'state' IN ('employee', 'leaver')
        AND excluded.person->'organisation_id' IS NULL
        THEN COALESCE(held.person->>'organisation_name', held.person->>'organisation_id', held.last_ward) END,
    released = excluded.released OR held.released AND (excluded.closes_on = held.closes_on) IS TRUE,
    directory_name = CASE WHEN held.person->>'employee_number' IS DISTINCT FROM excluded.person->>'employee_number'
        THEN '' ELSE held.directory_name END,
    matched = CASE WHEN held.matched = 'asked' OR held.matched = 'new' AND held.seen IS NULL AND held.not_before IS NULL
        THEN '' ELSE held.matched END
WHERE COALESCE(CAST(held.own_person->>'revision' AS bigint), held.revision) < excluded.revision
""")
"""The row of a record in a group also changes with the other records, so its revision may be ahead of its own."""

_IS_NEWER: Final = "held.revision < excluded.revision"
_ITEM_COLUMNS: Final = ("vpd", "kind", "key", "revision", "file_no", "said")
_HIERARCHY: Final = build_bulk_insert(
    HIERARCHY, _ITEM_COLUMNS, expressions={"dirty": "true", "refused": "''"}, on_conflict="update", update_if=_IS_NEWER
)

_HISTORY_COLUMNS: Final = (
    "vpd",
    "person_id",
    "revision",
    "completions",
    "removed",
    "conflicts",
    "left_over",
    "uncounted",
    "coverage",
)
_HISTORY: Final = build_bulk_insert(TRAINING_HISTORY, _HISTORY_COLUMNS, on_conflict="update", update_if=_IS_NEWER)

_MIRROR_KEY: Final = ("vpd", "person_id", "competence_id", "completed_on")
_MIRROR_ROWS: Final = build_unnest(*_MIRROR_KEY, revision="bigint", ended="boolean")

_MIRRORS: Final = text(
    "INSERT INTO outbound.mirrors AS held (vpd, person_id, competence_id, completed_on, revision, ended) "
    f"SELECT * FROM {_MIRROR_ROWS} ON CONFLICT (vpd, person_id, competence_id, completed_on) "
    "DO UPDATE SET revision = excluded.revision, ended = excluded.ended "
    "WHERE (held.revision, NOT held.ended) < (excluded.revision, NOT excluded.ended)"
)

_RECHECK_COMPLETIONS: Final = text(
    "UPDATE outbound.completions SET look_on = '0001-01-01' WHERE (vpd, person_id, key) IN ("
    f"SELECT c.vpd, c.person_id, c.key FROM {_MIRROR_ROWS} JOIN outbound.completions c USING (vpd, person_id) "
    "WHERE t.ended AND c.state = 'held_by_esr' AND c.content->>'competence_id' = t.competence_id "
    "AND c.content->>'achieved_on' = t.completed_on ORDER BY 1, 2, 3 FOR UPDATE OF c)"
)

_KEYS: Final = build_unnest("vpd", "person_id")

_GROUPED: Final = text(f"""
SELECT t.vpd || '-' || t.person_id FROM {_KEYS}
WHERE (SELECT a.own_person IS NOT NULL FROM outbound.accounts a WHERE (a.vpd, a.person_id) = (t.vpd, t.person_id))
UNION ALL
SELECT vpd || '-' || person_id FROM outbound.accounts WHERE related <> '{{}}' AND related && CAST(:keys AS text[])
""")

_LOCK: Final = text(f"""
SELECT a.vpd, a.person_id, a.person, COALESCE(a.own_person, a.person) AS own_person, a.holder, a.related, a.file_no,
    a.former_emails, a.stream, a.matched,
    a.seen IS NOT NULL OR a.not_before IS NOT NULL OR a.matched IN ('linked', 'handed-over') AS has_account,
    CAST(a.seen->>'suspended' AS boolean) AS is_suspended,
    a.lms_suspends OR a.matched = 'linked' AND a.closed_on IS NULL AS is_locked_by_lms,
    COALESCE(NULLIF(a.seen->>'lms_id', ''), (SELECT m.lms_id FROM outbound.matches m
        WHERE (m.vpd, m.person_id) = (a.vpd, a.person_id)), '') AS lms_id,
    (SELECT jsonb_array_length(h.completions) FROM outbound.training_history h
        WHERE (h.vpd, h.person_id) = (a.vpd, a.person_id)) AS completions,
    COALESCE((SELECT o.account FROM outbound.observed_accounts o
        WHERE (o.vpd, o.person_id) = (a.vpd, a.person_id)), '{{}}') AS observed
FROM {_KEYS} CROSS JOIN LATERAL (
    SELECT * FROM outbound.accounts a WHERE (a.vpd, a.person_id) = (t.vpd, t.person_id) FOR UPDATE) a
""")

_SAVE_GROUP: Final = text(
    "UPDATE outbound.accounts SET holder = :holder, related = :related, own_person = COALESCE(own_person, person) "
    "WHERE (vpd, person_id) = (:vpd, :person_id)"
)

_REQUEUE_REPORTS: Final = text("""
UPDATE outbound.accounts SET dirty = true
WHERE vpd = :vpd AND person->>'manager_person_id' = :person_id AND seen IS NOT NULL
""")
"""A profile field may name the manager's account."""

_SAVE_PERSON: Final = text("""
UPDATE outbound.accounts SET own_person = COALESCE(own_person, person), person = CAST(:person AS jsonb),
    revision = revision + 1, file_no = :file_no, stream = :stream, closes_on = :closes_on, look_on = :closes_on,
    dirty = true, jobs_dirty = true, refused = '', jobs_refused = '', directory_name = '',
    former_emails = :former_emails,
    released = released AND CAST(:closes_on AS date) IS NOT NULL OR :is_released AND NOT EXISTS (
        SELECT FROM outbound.held_changes h
        WHERE (h.vpd, h.kind, h.key, h.fingerprint) = (:vpd, 'suspensions', :person_id, 'merged')),
    matched = CASE WHEN matched = 'asked' OR matched = 'new' AND seen IS NULL AND not_before IS NULL
        THEN '' ELSE matched END
WHERE (vpd, person_id) = (:vpd, :person_id)
""")
"""The revision rises although the record's own has not, so that a sync pass in flight leaves the row pending."""

_PAGE_SIZE: Final = 5_000

_REQUEUE: Final = text(f"""
UPDATE outbound.accounts a SET closes_on = t.closes_on, look_on = t.closes_on, dirty = true, jobs_dirty = true,
    lms_suspends = t.lms_suspends, refused = '', released = a.released AND t.closes_on IS NOT NULL, directory_name = '',
    reviewed_until = NULL,
    matched = CASE WHEN a.matched = 'asked' OR a.matched = 'new' AND a.seen IS NULL AND a.not_before IS NULL
        THEN '' ELSE a.matched END
FROM {build_unnest("person_id", closes_on="date", lms_suspends="boolean")}
WHERE a.vpd = :vpd AND a.person_id = t.person_id
""")
