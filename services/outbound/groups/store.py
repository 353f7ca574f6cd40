"""Applies each record's role to its row, in the transaction that stores its event.

The sync passes read ``accounts.person`` and know nothing of groups. The record as published stays in ``own_person``.
"""

from collections.abc import Collection, Mapping, Sequence
from typing import Any, Final

import msgspec
from sqlalchemy import Row, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.desired_state import make_idnumber, suspension_date
from services.outbound.groups.roles import AccountUse, Member, Role, assign_roles, list_related
from shared.config.accounts import AccountPolicy
from shared.events import Person, PersonEvent

Policies = Mapping[str, AccountPolicy]


async def regroup_people(connection: AsyncConnection, received: Sequence[PersonEvent], policies: Policies) -> None:
    """Decide again for the groups that these people are in, or have just left. Call it after ``upsert_people``."""
    if not received:
        return
    keys = {make_idnumber(event.vpd, event.person.person_id) for event in received}
    seeds = {
        make_idnumber(event.vpd, event.person.person_id) for event in received if list_related(event.vpd, event.person)
    }
    seeds |= await find_grouped(connection, keys)
    if seeds:
        await regroup(connection, seeds, policies)


async def regroup(connection: AsyncConnection, keys: Collection[str], policies: Policies) -> None:
    """Decide again for these records and all that are related to them."""
    rows = await lock_related(connection, keys)
    members = [_to_member(row, policies.get(row.vpd, AccountPolicy())) for row in rows.values()]
    roles = assign_roles(members)
    for member in members:
        row, role = rows[member.key], roles[member.key]
        related = sorted(list_related(member.vpd, member.person))
        if (role.holder, related) != (row.holder, row.related):
            values = {"holder": role.holder, "related": related}
            await connection.execute(_SAVE_GROUP, {"vpd": row.vpd, "person_id": row.person_id} | values)
        fields = policies.get(row.vpd, AccountPolicy()).fields
        if role.holder != row.holder and any(field.source == "manager" for field in fields):
            await connection.execute(_REQUEUE_REPORTS, {"vpd": row.vpd, "person_id": row.person_id})
        if role.person != msgspec.convert(row.person, Person):
            await _save_person(connection, row, role, rows.get(role.current, row), policies.get(row.vpd))


async def find_grouped(connection: AsyncConnection, keys: Collection[str]) -> set[str]:
    """Return those of these records that have ever been in a group, and the records that link to any of them."""
    return set(await connection.scalars(_GROUPED, _to_columns(keys)))


async def lock_related(connection: AsyncConnection, keys: Collection[str]) -> dict[str, Row[Any]]:
    """Lock and return, by key, these records and all that are related to them in either direction."""
    wanted = set(keys)
    while True:
        rows = {
            make_idnumber(row.vpd, row.person_id): row for row in await connection.execute(_LOCK, _to_columns(wanted))
        }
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
    await regroup(connection, rows, policies)


def _to_member(row: Row[Any], policy: AccountPolicy) -> Member:
    account = None
    if row.has_account:
        is_usable = not row.is_suspended or (policy.reactivate_on_rehire and not row.is_locked_by_lms)
        is_usable &= bool(row.is_suspended) or not row.observed.get("suspended")  # not if it was suspended by hand
        account = AccountUse(
            is_usable, row.completions or 0, row.observed.get("last_login") or "", row.matched == "linked"
        )
    return Member(row.vpd, msgspec.convert(row.own_person, Person), row.holder, account)


async def _save_person(
    connection: AsyncConnection, row: Row[Any], role: Role, current: Row[Any], policy: AccountPolicy | None
) -> None:
    borrowed = {*(row.borrowed_emails or ()), role.person.email.lower()} - {"", row.own_person.get("email", "").lower()}
    values = {
        "vpd": row.vpd,
        "person_id": row.person_id,
        "person": msgspec.json.encode(role.person).decode(),
        "closes_on": policy and suspension_date(role.person, policy),
        "borrowed_emails": sorted(borrowed),
        "file_no": current.file_no,
        "stream": current.stream,
        # An operator merges a trust's own records one by one. Between trusts a rule does, so the guard applies.
        "is_released": bool(role.person.same_as) and role.holder.startswith(make_idnumber(row.vpd, "")),
    }
    await connection.execute(_SAVE_PERSON, values)


def _to_columns(keys: Collection[str]) -> dict[str, list[str]]:
    parts = sorted(key.partition("-") for key in keys)
    return {"keys": list(keys), "vpd": [part[0] for part in parts], "person_id": [part[2] for part in parts]}


_KEYS: Final = "unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[])) AS t(vpd, person_id)"

_GROUPED: Final = text(f"""
SELECT t.vpd || '-' || t.person_id FROM {_KEYS}
WHERE (SELECT a.own_person IS NOT NULL FROM outbound.accounts a WHERE (a.vpd, a.person_id) = (t.vpd, t.person_id))
UNION ALL
SELECT vpd || '-' || person_id FROM outbound.accounts WHERE related <> '{{}}' AND related && CAST(:keys AS text[])
""")

_LOCK: Final = text(f"""
SELECT a.vpd, a.person_id, a.person, COALESCE(a.own_person, a.person) AS own_person, a.holder, a.related, a.file_no,
    a.borrowed_emails, a.stream, a.matched,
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
    borrowed_emails = :borrowed_emails,
    released = :is_released OR released AND CAST(:closes_on AS date) IS NOT NULL,
    matched = CASE WHEN matched = 'asked' OR matched = 'new' AND seen IS NULL AND not_before IS NULL
        THEN '' ELSE matched END
WHERE (vpd, person_id) = (:vpd, :person_id)
""")
"""The revision rises although the record's own has not, so that a sync pass in flight leaves the row pending."""
