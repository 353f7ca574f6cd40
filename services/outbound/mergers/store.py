"""Moves the responsibility for accounts between the rows of two trusts.

The old trust's row loses ``seen`` and gets ``matched = 'handed-over'``. No sync pass writes for such a row, whatever
happens to the person later. Its column ``handover`` holds what it needs to get the account back. The new trust's row
gets ``inherited``, so that it never has to read the old trust's rows again.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.desired_state import make_idnumber
from shared.events import Person

HANDED_OVER: Final = "handed-over"


@dataclass(frozen=True, slots=True)
class FormerOwner:
    """A person whose account an old trust maintains, or has handed over."""

    vpd: str
    person: Person
    has_account: bool
    lms_id: str
    """The account's ID, which some drivers learn only from a reconciliation."""
    handed_to: str
    """The key that the account has now. Empty until it is handed over."""

    @property
    def key(self) -> str:
        """The account's key in the old trust."""
        return make_idnumber(self.vpd, self.person.person_id)


class Transfer(NamedTuple):
    """An account and its people in the old and the new trust."""

    old_vpd: str
    old_person_id: str
    person_id: str
    lms_id: str

    @property
    def old_key(self) -> str:
        """The account's key in the old trust."""
        return make_idnumber(self.old_vpd, self.old_person_id)


async def load_former_owners(
    connection: AsyncConnection, vpd: str, old_trusts: Sequence[str], *, includes_all: bool = False
) -> dict[str, FormerOwner]:
    """Return by key the people whose accounts trust ``vpd`` may take. ``includes_all`` adds everyone else."""
    if not old_trusts:
        return {}
    rows = await connection.execute(_FORMER_OWNERS, {"vpd": vpd, "old_trusts": list(old_trusts), "all": includes_all})
    owners = (
        FormerOwner(row.vpd, msgspec.convert(row.person, Person), row.has_account, row.lms_id, row.handed_to)
        for row in rows
    )
    return {owner.key: owner for owner in owners}


async def list_transfers(connection: AsyncConnection, vpd: str, people: Collection[str] | None) -> list[Transfer]:
    """Return the accounts that were handed to these people. With None, those that the trust has not written to."""
    params = {"vpd": vpd, "people": None if people is None else sorted(people)}
    return [Transfer(*row) for row in await connection.execute(_TRANSFERS, params)]


async def list_old_jobs(connection: AsyncConnection, vpd: str, transfers: Sequence[Transfer]) -> set[str]:
    """Return the idnumbers of the job assignments that the old trusts wrote to these accounts."""
    return set(await connection.scalars(_OLD_JOBS, _to_params(vpd, transfers)))


async def hand_over(connection: AsyncConnection, vpd: str, transfers: Sequence[Transfer]) -> list[Transfer]:
    """Record handovers, and return those that were possible: the old trust must still maintain the account."""
    params = _to_params(vpd, transfers)
    await connection.execute(_LOCK, params)
    people = set(await connection.scalars(_HAND_OVER, params))
    done = [transfer for transfer in transfers if transfer.person_id in people]
    for statement in (_INHERIT, _CLOSE_QUESTIONS, _LEAVE_STAGES):
        await connection.execute(statement, _to_params(vpd, done))
    return done


async def give_back(connection: AsyncConnection, vpd: str, transfers: Sequence[Transfer]) -> None:
    """Let the old trusts maintain these accounts again, starting from what they last wrote."""
    for statement in (_LOCK, _GIVE_BACK, _DISINHERIT):
        await connection.execute(statement, _to_params(vpd, transfers))


def _to_params(vpd: str, transfers: Sequence[Transfer]) -> dict[str, object]:
    return {"vpd": vpd} | {name: [getattr(transfer, name) for transfer in transfers] for name in Transfer._fields}


_IS_MAINTAINED: Final = """o.seen IS NOT NULL AND COALESCE(o.person->>'same_as', '') = '' AND NOT EXISTS (
    SELECT FROM outbound.matches m WHERE (m.vpd, m.person_id, m.state) = (o.vpd, o.person_id, 'returning'))"""

_FORMER_OWNERS: Final = text(f"""
SELECT o.vpd, o.person, COALESCE(o.handover->>'to', '') AS handed_to,
    o.handover IS NOT NULL OR {_IS_MAINTAINED} AS has_account,
    COALESCE(o.handover->>'lms_id', CASE WHEN {_IS_MAINTAINED} THEN COALESCE(NULLIF(o.seen->>'lms_id', ''), (
        SELECT s.account->>'lms_id' FROM outbound.observed_accounts s WHERE (s.vpd, s.person_id) = (o.vpd, o.person_id)
    )) END, '') AS lms_id
FROM outbound.accounts o WHERE o.vpd = ANY(CAST(:old_trusts AS text[]))
    AND (CAST(:all AS boolean) OR {_IS_MAINTAINED} OR starts_with(o.handover->>'to', CAST(:vpd AS text) || '-'))
""")

_TRANSFERS: Final = text("""
SELECT o.vpd, o.person_id, a.person_id, o.handover->>'lms_id' FROM outbound.accounts a JOIN outbound.accounts o
    ON (o.vpd, o.person_id) = (a.inherited->>'vpd', a.inherited->>'person_id')
WHERE a.vpd = :vpd AND a.inherited IS NOT NULL AND o.handover->>'to' = a.vpd || '-' || a.person_id
    AND CASE WHEN CAST(:people AS text[]) IS NULL THEN a.seen IS NULL ELSE a.person_id = ANY(:people) END
ORDER BY a.person_id
""")

_ROWS: Final = """unnest(CAST(:old_vpd AS text[]), CAST(:old_person_id AS text[]), CAST(:person_id AS text[]),
    CAST(:lms_id AS text[])) AS t(old_vpd, old_person_id, person_id, lms_id)"""

_IS_OLD_ROW: Final = "(o.vpd, o.person_id) = (t.old_vpd, t.old_person_id)"

_OLD_JOBS: Final = text(
    f"SELECT jsonb_object_keys(o.handover->'jobs') FROM {_ROWS} JOIN outbound.accounts o ON {_IS_OLD_ROW}"
)

_LOCK: Final = text(f"""
SELECT FROM outbound.accounts WHERE (vpd, person_id) IN (
    SELECT t.old_vpd, t.old_person_id FROM {_ROWS} UNION ALL SELECT CAST(:vpd AS text), unnest(:person_id))
ORDER BY vpd, person_id FOR UPDATE
""")
"""Takes both trusts' rows in key order, as the event handlers do."""

_HAND_OVER: Final = text(f"""
UPDATE outbound.accounts o SET handover = jsonb_build_object('to', CAST(:vpd AS text) || '-' || t.person_id,
        'lms_id', t.lms_id, 'seen', o.seen, 'jobs', o.jobs, 'matched', o.matched),
    matched = '{HANDED_OVER}', seen = NULL, jobs = '{{}}', refers_to = '{{}}', dirty = false, look_on = NULL,
    not_before = NULL, kept_open_since = NULL, refused = '', jobs_refused = '', login_messages = '', uncleared = '{{}}',
    awaited = NULL, awaited_until = NULL
FROM {_ROWS} WHERE {_IS_OLD_ROW} AND {_IS_MAINTAINED} RETURNING t.person_id
""")

OLD_TRAINING: Final = """COALESCE((
    SELECT jsonb_agg(c || jsonb_build_object('competence_id', COALESCE(d.content->>'competence_id', ''),
        'competence_name', COALESCE(d.content->>'competence_name', '')))
    FROM outbound.deliveries d, jsonb_array_elements(d.written) c
    WHERE (d.vpd, d.person_id) = (o.vpd, o.person_id) AND NOT d.retired @> jsonb_build_array(c)), '[]')"""
"""SQL: the valid copies that the old trust wrote to the account of its row ``o``."""

_INHERIT: Final = text(f"""
UPDATE outbound.accounts a SET
    closed_on = CASE WHEN CAST(o.handover->'seen'->>'suspended' AS boolean) THEN o.closed_on END,
    inherited = jsonb_build_object('vpd', o.vpd, 'person_id', o.person_id, 'training', {OLD_TRAINING})
FROM {_ROWS} JOIN outbound.accounts o ON {_IS_OLD_ROW} WHERE (a.vpd, a.person_id) = (:vpd, t.person_id)
""")
"""``closed_on`` lets the new trust reopen an account that the old one suspended, but not one suspended by hand."""

_CLOSE_QUESTIONS: Final = text(
    f"UPDATE outbound.matches o SET state = 'new', reason = 'no-candidate', candidates = '[]', evidence = '{{}}' "
    f"FROM {_ROWS} WHERE {_IS_OLD_ROW} AND o.state = 'asked'"
)

_LEAVE_STAGES: Final = text(
    f"DELETE FROM outbound.earlier_values o USING {_ROWS} WHERE {_IS_OLD_ROW} AND o.cause <> 'link'"
)
"""A rollback of the old trust's own go-live must leave the account alone."""

_GIVE_BACK: Final = text(f"""
UPDATE outbound.accounts o SET seen = o.handover->'seen', jobs = o.handover->'jobs', matched = o.handover->>'matched',
    handover = NULL, dirty = true, jobs_dirty = true
FROM {_ROWS} WHERE {_IS_OLD_ROW} AND o.handover->>'to' = CAST(:vpd AS text) || '-' || t.person_id
""")

_DISINHERIT: Final = text(
    "UPDATE outbound.accounts SET inherited = NULL, closed_on = NULL "
    "WHERE vpd = :vpd AND person_id = ANY(CAST(:person_id AS text[]))"
)
