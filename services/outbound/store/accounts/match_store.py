"""Queries for account matches, and for the LMS accounts that matched nobody when the site was last listed."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime
from operator import attrgetter
from typing import Final

import msgspec
from sqlalchemy import TextClause, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.matches import StoredMatch
from services.outbound.store.accounts import account_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.schema import IS_QUESTION, MATCHES, UNMATCHED_ACCOUNTS
from shared.db.bulk import build_bulk_insert, execute_bulk, to_json
from shared.lms.writer_port import Candidate


async def load_matches(connection: AsyncConnection, vpd: str, people: Sequence[str]) -> dict[str, StoredMatch]:
    """Return the stored matches of these people."""
    return {item.person_id: item for item in await _load(connection, _BY_PERSON, vpd=vpd, people=sorted(set(people)))}


async def list_by_state(connection: AsyncConnection, vpd: str, state: str, rows: int | None) -> list[StoredMatch]:
    """Return the matches in a state, oldest first."""
    return await _load(connection, _BY_STATE, vpd=vpd, state=state, rows=rows)


async def list_questions(connection: AsyncConnection, vpd: str, rows: int | None) -> list[StoredMatch]:
    """Return the matches that wait for an operator, oldest first."""
    return await _load(connection, _QUESTIONS, vpd=vpd, rows=rows)


async def load_change_times(connection: AsyncConnection, vpd: str, person_ids: Sequence[str]) -> dict[str, datetime]:
    """Return when each of these people's matches last changed."""
    query = select(MATCHES.c.person_id, MATCHES.c.changed_at).where(MATCHES.c.vpd == vpd)
    rows = await connection.execute(query.where(MATCHES.c.person_id.in_(person_ids)))
    return {row.person_id: row.changed_at for row in rows}


async def list_asked(connection: AsyncConnection, vpd: str, reasons: Sequence[str]) -> list[str]:
    """Return the people who have an open question for one of the reasons."""
    query = select(MATCHES.c.person_id).where(MATCHES.c.vpd == vpd, MATCHES.c.state == "asked")
    return list(await connection.scalars(query.where(MATCHES.c.reason.in_(reasons))))


async def load_outlines(connection: AsyncConnection, vpd: str, people: Sequence[str]) -> dict[str, StoredMatch]:
    """Return the ``StoredMatch.outline`` of each of these people."""
    return {match.person_id: match for match in await _load(connection, _OUTLINES, vpd=vpd, people=people)}


async def load_claims(connection: AsyncConnection, vpd: str) -> dict[str, StoredMatch]:
    """Return the matches that hold or exclude an account, without their candidates."""
    return {match.person_id: match for match in await _load(connection, _CLAIMS, vpd=vpd)}


async def find_owners(connection: AsyncConnection, vpd: str, lms_ids: Sequence[str]) -> dict[str, str]:
    """Return a mapping of LMS ID to person ID for the accounts that are linked, or are to be linked next."""
    if not any(lms_ids):
        return {}
    rows = await connection.execute(_OWNERS, {"vpd": vpd, "lms_id": sorted(set(lms_ids) - {""})})
    return {row.lms_id: row.person_id for row in rows}


async def load_agreed_idnumbers(connection: AsyncConnection, vpd: str, people: Sequence[str]) -> dict[str, str]:
    """Return the idnumber that each of these people's latest link agreed to replace, where it did."""
    if not people:
        return {}
    rows = await connection.execute(_AGREED_IDNUMBERS, {"vpd": vpd, "people": people})
    return {row.subject: row.idnumber for row in rows if row.idnumber}


async def save_matches(connection: AsyncConnection, vpd: str, matches: Sequence[StoredMatch], now: datetime) -> None:
    """Store matches, replacing the people's earlier ones."""
    if matches:
        ordered = sorted(matches, key=attrgetter("person_id"))
        values = {"vpd": vpd, "now": now, "matches": to_json(ordered)}
        await connection.execute(_UPSERT_MATCHES, values)


async def requeue_account(connection: AsyncConnection, vpd: str, person_id: str, matched: str, *, reset: bool) -> None:
    """Requeue a person's account. ``reset`` discards state that belonged to another person's account."""
    transition = Transition.UNLINK if reset else Transition.REMATCH
    await account_store.apply(connection, vpd, transition, [person_id], matched=matched)
    if reset:
        await connection.execute(_REDELIVER, {"vpd": vpd, "person_id": person_id})


async def finish_unlink(connection: AsyncConnection, vpd: str, stored_match: StoredMatch, now: datetime) -> None:
    """Forget an account that has been given back. Then link the next account, or ask which is the person's."""
    values = {"vpd": vpd, "person_id": stored_match.person_id, "now": now}
    state = await connection.scalar(_FINISH_UNLINK, values)
    if state is not None:
        await requeue_account(connection, vpd, stored_match.person_id, "asked" if state == "asked" else "", reset=True)


async def cancel_relink(connection: AsyncConnection, vpd: str, stored_match: StoredMatch, now: datetime) -> bool:
    """Keep the person's present account. Returns False if an operator has decided something else meanwhile."""
    values = {"vpd": vpd, "person_id": stored_match.person_id, "next_lms_id": stored_match.next_lms_id, "now": now}
    values |= {"evidence": to_json(stored_match.evidence), "reason": stored_match.reason}
    return (await connection.execute(_CANCEL_RELINK, values)).rowcount > 0


async def _load(connection: AsyncConnection, query: TextClause, **params: object) -> list[StoredMatch]:
    return msgspec.convert((await connection.execute(query, params)).all(), list[StoredMatch], from_attributes=True)


async def replace_unmatched(connection: AsyncConnection, vpd: str, accounts: Sequence[tuple[Candidate, str]]) -> None:
    """Replace a trust's unmatched accounts. Each comes with the ID of a leaver whose account it may be, or ""."""
    await connection.execute(UNMATCHED_ACCOUNTS.delete().where(UNMATCHED_ACCOUNTS.c.vpd == vpd))
    rows = [(account.lms_id, to_json(replace(account, fields={})), person_id) for account, person_id in accounts]
    await execute_bulk(connection, _INSERT_UNMATCHED, ("lms_id", "account", "person_id"), rows, vpd=vpd)


async def load_unmatched_page(
    connection: AsyncConnection, vpd: str, after: str, limit: int | None
) -> list[tuple[Candidate, str]]:
    """Return unmatched accounts by LMS ID, except those linked since and the candidates of open questions."""
    rows = await connection.execute(_UNMATCHED_PAGE, {"vpd": vpd, "after": after, "limit": limit})
    return [(msgspec.convert(row.account, Candidate), row.person_id) for row in rows]


async def load_unmatched(connection: AsyncConnection, vpd: str, lms_ids: Sequence[str]) -> dict[str, Candidate]:
    """Return those of these accounts that matched nobody, by LMS ID."""
    query = UNMATCHED_ACCOUNTS.select().where(UNMATCHED_ACCOUNTS.c.vpd == vpd, UNMATCHED_ACCOUNTS.c.lms_id.in_(lms_ids))
    return {row.lms_id: msgspec.convert(row.account, Candidate) for row in await connection.execute(query)}


_COLUMNS: Final = (
    "person_id, revision, state, reason, candidates, lms_id, idnumber_before, excluded, next_lms_id, evidence"
)

_SELECT: Final = f"SELECT {_COLUMNS} FROM outbound.matches WHERE vpd = :vpd"
_BY_PERSON: Final = text(f"{_SELECT} AND person_id = ANY(CAST(:people AS text[]))")
_BY_STATE: Final = text(f"{_SELECT} AND state = :state ORDER BY changed_at, person_id LIMIT :rows")
_QUESTIONS: Final = text(f"{_SELECT} AND {IS_QUESTION} ORDER BY changed_at, person_id LIMIT :rows")

_SELECT_OUTLINE: Final = (
    "SELECT person_id, revision, state, reason, CAST('[]' AS jsonb) AS candidates, lms_id, idnumber_before, excluded, "
    "next_lms_id, CAST('{}' AS jsonb) AS evidence FROM outbound.matches WHERE vpd = :vpd"
)
_OUTLINES: Final = text(f"{_SELECT_OUTLINE} AND person_id = ANY(CAST(:people AS text[]))")
_CLAIMS: Final = text(f"{_SELECT_OUTLINE} AND (lms_id <> '' OR excluded <> '{{}}')")

_OWNERS: Final = text(
    "SELECT lms_id, person_id FROM outbound.matches "
    "WHERE vpd = :vpd AND lms_id <> '' AND lms_id = ANY(CAST(:lms_id AS text[])) UNION ALL "
    "SELECT next_lms_id, person_id FROM outbound.matches "
    "WHERE vpd = :vpd AND state = 'returning' AND next_lms_id = ANY(CAST(:lms_id AS text[]))"
)

_AGREED_IDNUMBERS: Final = text("""
SELECT DISTINCT ON (key) key AS subject, details->>'replaces_idnumber' AS idnumber FROM settings.audit
WHERE vpd = :vpd AND history = 'decisions' AND key = ANY(CAST(:people AS text[])) AND verb = 'link'
ORDER BY key, id DESC
""")

_UPSERT_MATCHES: Final = text(f"""
INSERT INTO outbound.matches AS held (vpd, changed_at, {_COLUMNS})
SELECT :vpd, :now, {_COLUMNS} FROM jsonb_populate_recordset(CAST(NULL AS outbound.matches), CAST(:matches AS jsonb))
ON CONFLICT (vpd, person_id) DO UPDATE SET (changed_at, {_COLUMNS})
    = (CASE WHEN held.state = excluded.state AND (held.state = 'asked'
            OR (held.reason, excluded.reason) = ('doubtful-link', 'doubtful-link'))
        THEN held.changed_at ELSE excluded.changed_at END,
    {", ".join(f"excluded.{name}" for name in _COLUMNS.split(", "))})
""")
"""A question that is asked again, perhaps with other candidates, keeps its age."""

_CANCEL_RELINK: Final = text("""
UPDATE outbound.matches SET state = CASE WHEN lms_id <> '' THEN 'linked' ELSE 'new' END, next_lms_id = '',
    reason = 'decided', evidence = CAST(:evidence AS jsonb), changed_at = :now
WHERE vpd = :vpd AND person_id = :person_id AND (state, reason, next_lms_id) = ('returning', :reason, :next_lms_id)
""")

_FINISH_UNLINK: Final = text("""
UPDATE outbound.matches SET lms_id = next_lms_id, next_lms_id = '', idnumber_before = '', changed_at = :now,
    state = CASE WHEN next_lms_id <> '' THEN 'chosen' WHEN reason = 'evidence-changed' THEN 'new' ELSE 'asked' END,
    reason = CASE WHEN next_lms_id <> '' THEN 'decided' ELSE reason END,
    excluded = CASE WHEN lms_id IN ('', next_lms_id) OR reason = 'evidence-changed' THEN excluded
        ELSE array_append(excluded, lms_id) END
WHERE vpd = :vpd AND person_id = :person_id AND state = 'returning' RETURNING state
""")
"""Reads the next account from the row, because an operator may have chosen it while the unlink was running."""

_INSERT_UNMATCHED: Final = build_bulk_insert(UNMATCHED_ACCOUNTS, ("lms_id", "account", "person_id"), scalars=("vpd",))

_UNMATCHED_PAGE: Final = text("""
SELECT account, person_id FROM outbound.unmatched_accounts
WHERE vpd = :vpd AND (length(lms_id), lms_id) > (length(CAST(:after AS text)), :after) AND lms_id NOT IN (
    SELECT lms_id FROM outbound.matches WHERE vpd = :vpd UNION ALL
    SELECT jsonb_array_elements(candidates)->>'lms_id' FROM outbound.matches WHERE vpd = :vpd AND state = 'asked')
ORDER BY length(lms_id), lms_id LIMIT :limit
""")

_REDELIVER: Final = text(
    "UPDATE outbound.deliveries SET state = 'wanted', code = '', there = false, written = '[]' "
    "WHERE vpd = :vpd AND person_id = :person_id AND state IN ('delivered', 'refused') AND ended = ''"
)
"""Requeues deliveries that went to an account that is not the person's."""
