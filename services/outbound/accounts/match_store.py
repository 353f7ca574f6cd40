"""Queries for account matches and pending referrals."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts.match_schema import IS_QUESTION
from services.outbound.accounts.matching import Match
from services.outbound.desired_state_store import REDELIVER
from shared.identity import Evidence
from shared.lms.writer_port import Candidate

SECOND_ACCOUNT: Final = "second-account"
"""The reason of a question about a person who already has an account from the bridge."""

DOUBTFUL_LINK: Final = "doubtful-link"
"""The reason of a link that an earlier release made, and that today's rules would ask about."""


@dataclass(frozen=True, slots=True)
class StoredMatch:
    """The stored match between a person and an account."""

    person_id: str
    revision: int
    state: str
    reason: str
    candidates: tuple[Candidate, ...]
    lms_id: str = ""
    idnumber_before: str = ""
    excluded: tuple[str, ...] = ()
    next_lms_id: str = ""
    """In the state ``returning``, the account to link next."""
    evidence: Mapping[str, Evidence] = field(default_factory=dict)
    """By the LMS IDs of the candidates, and of any account that an operator has chosen."""

    @property
    def is_question(self) -> bool:
        """Whether it waits for an operator."""
        return self.state == "asked" or (self.state, self.reason) == ("linked", DOUBTFUL_LINK)

    def candidate(self, lms_id: str) -> Candidate | None:
        """Return the candidate with this LMS ID, or None."""
        return next((option for option in self.candidates if option.lms_id == lms_id), None)


@dataclass(frozen=True, slots=True)
class MatchAttempt:
    """The result of matching one person, with the candidates considered."""

    person_id: str
    revision: int
    match: Match
    candidates: Sequence[Candidate]


async def load_matches(connection: AsyncConnection, vpd: str, people: Sequence[str]) -> dict[str, StoredMatch]:
    """Return the stored matches of these people."""
    rows = await connection.execute(_BY_PERSON, {"vpd": vpd, "person_id": sorted(set(people))})
    return {row.person_id: _row_to_match(row) for row in rows}


async def list_by_state(connection: AsyncConnection, vpd: str, state: str, rows: int | None) -> list[StoredMatch]:
    """Return the matches in a state, oldest first."""
    return [
        _row_to_match(row) for row in await connection.execute(_BY_STATE, {"vpd": vpd, "state": state, "rows": rows})
    ]


async def list_questions(connection: AsyncConnection, vpd: str, rows: int | None) -> list[StoredMatch]:
    """Return the matches that wait for an operator, oldest first."""
    return [_row_to_match(row) for row in await connection.execute(_QUESTIONS, {"vpd": vpd, "rows": rows})]


async def load_claims(connection: AsyncConnection, vpd: str) -> dict[str, StoredMatch]:
    """Return the matches that hold or exclude an account, without their candidates."""
    return {row.person_id: _row_to_match(row) for row in await connection.execute(_CLAIMS, {"vpd": vpd})}


async def list_unwritten_links(connection: AsyncConnection, vpd: str) -> list[StoredMatch]:
    """Return the links to accounts that the bridge has not written to, by person ID."""
    return [_row_to_match(row) for row in await connection.execute(_UNWRITTEN_LINKS, {"vpd": vpd})]


async def find_owners(connection: AsyncConnection, vpd: str, lms_ids: Sequence[str]) -> dict[str, str]:
    """Return a mapping of LMS ID to person ID for the accounts that are linked, or are to be linked next."""
    if not any(lms_ids):
        return {}
    rows = await connection.execute(_OWNERS, {"vpd": vpd, "lms_id": sorted(set(lms_ids) - {""})})
    return {row.lms_id: row.person_id for row in rows}


async def save_matches(connection: AsyncConnection, vpd: str, matches: Sequence[StoredMatch], now: datetime) -> None:
    """Store matches, replacing the people's earlier ones."""
    if matches:
        ordered = sorted(matches, key=lambda match: match.person_id)
        values = {"vpd": vpd, "now": now, "matches": msgspec.json.encode(ordered).decode()}
        await connection.execute(_UPSERT_MATCHES, values)


async def requeue_account(connection: AsyncConnection, vpd: str, person_id: str, matched: str, *, reset: bool) -> None:
    """Requeue a person's account. ``reset`` discards state that belonged to another person's account."""
    values = {"vpd": vpd, "person_id": person_id, "matched": matched}
    await connection.execute(_RESET if reset else _REQUEUE, values)
    if reset:
        await connection.execute(REDELIVER, {"vpd": vpd, "person_id": person_id})


async def finish_unlink(connection: AsyncConnection, vpd: str, stored_match: StoredMatch, now: datetime) -> None:
    """Forget an account that has been given back. Then link the next account, or ask which is the person's."""
    values = {"vpd": vpd, "person_id": stored_match.person_id, "now": now}
    state = await connection.scalar(_FINISH_UNLINK, values)
    if state is not None:
        await requeue_account(connection, vpd, stored_match.person_id, "asked" if state == "asked" else "", reset=True)


async def cancel_relink(connection: AsyncConnection, vpd: str, stored_match: StoredMatch, now: datetime) -> bool:
    """Keep the person's present account. Returns False if an operator has decided something else meanwhile."""
    values = {"vpd": vpd, "person_id": stored_match.person_id, "next_lms_id": stored_match.next_lms_id, "now": now}
    values["evidence"] = msgspec.json.encode(stored_match.evidence).decode()
    return (await connection.execute(_CANCEL_RELINK, values)).rowcount > 0


def _row_to_match(row: Any) -> StoredMatch:  # noqa: ANN401 - a row
    return StoredMatch(
        person_id=row.person_id,
        revision=row.revision,
        state=row.state,
        reason=row.reason,
        candidates=tuple(msgspec.convert(row.candidates, list[Candidate])),
        lms_id=row.lms_id,
        idnumber_before=row.idnumber_before,
        excluded=tuple(row.excluded),
        next_lms_id=row.next_lms_id,
        evidence=msgspec.convert(row.evidence, dict[str, Evidence]),
    )


_COLUMNS: Final = (
    "person_id, revision, state, reason, candidates, lms_id, idnumber_before, excluded, next_lms_id, evidence"
)

_BY_PERSON: Final = text(
    f"SELECT {_COLUMNS} FROM outbound.matches WHERE vpd = :vpd AND person_id = ANY(CAST(:person_id AS text[]))"
)

_BY_STATE: Final = text(
    f"SELECT {_COLUMNS} FROM outbound.matches WHERE vpd = :vpd AND state = :state ORDER BY changed_at, person_id "
    "LIMIT :rows"
)

_QUESTIONS: Final = text(
    f"SELECT {_COLUMNS} FROM outbound.matches WHERE vpd = :vpd AND {IS_QUESTION} ORDER BY changed_at, person_id "
    "LIMIT :rows"
)

_CLAIMS: Final = text(
    "SELECT person_id, revision, state, reason, CAST('[]' AS jsonb) AS candidates, lms_id, idnumber_before, excluded, "
    "next_lms_id, CAST('{}' AS jsonb) AS evidence FROM outbound.matches "
    "WHERE vpd = :vpd AND (lms_id <> '' OR excluded <> '{}')"
)

_UNWRITTEN_LINKS: Final = text(
    f"SELECT {_COLUMNS} FROM outbound.matches WHERE vpd = :vpd AND state = 'linked' AND person_id IN "
    "(SELECT person_id FROM outbound.accounts WHERE vpd = :vpd AND seen IS NULL AND handover IS NULL) "
    "ORDER BY person_id"
)

_OWNERS: Final = text(
    "SELECT lms_id, person_id FROM outbound.matches "
    "WHERE vpd = :vpd AND lms_id <> '' AND lms_id = ANY(CAST(:lms_id AS text[])) UNION ALL "
    "SELECT next_lms_id, person_id FROM outbound.matches "
    "WHERE vpd = :vpd AND state = 'returning' AND next_lms_id = ANY(CAST(:lms_id AS text[]))"
)

_UPSERT_MATCHES: Final = text(f"""
INSERT INTO outbound.matches (vpd, changed_at, {_COLUMNS})
SELECT :vpd, :now, {_COLUMNS} FROM jsonb_populate_recordset(CAST(NULL AS outbound.matches), CAST(:matches AS jsonb))
ON CONFLICT (vpd, person_id) DO UPDATE SET (changed_at, {_COLUMNS})
    = (excluded.changed_at, {", ".join(f"excluded.{name}" for name in _COLUMNS.split(", "))})
""")

_REQUEUE: Final = text(
    "UPDATE outbound.accounts SET matched = :matched, dirty = dirty OR :matched <> 'asked', refused = '' "
    "WHERE vpd = :vpd AND person_id = :person_id"
)

_RESET: Final = text(
    "UPDATE outbound.accounts SET matched = :matched, seen = NULL, jobs = '{}', jobs_dirty = true, refused = '', "
    "dirty = :matched <> 'asked' WHERE vpd = :vpd AND person_id = :person_id"
)

_CANCEL_RELINK: Final = text("""
UPDATE outbound.matches SET state = CASE WHEN lms_id <> '' THEN 'linked' ELSE 'new' END, next_lms_id = '',
    evidence = CAST(:evidence AS jsonb), changed_at = :now
WHERE vpd = :vpd AND person_id = :person_id AND (state, reason, next_lms_id) = ('returning', 'decided', :next_lms_id)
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
