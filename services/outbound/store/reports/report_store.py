"""What operators read about accounts: counts, labels and lists."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection
from datetime import date
from typing import TYPE_CHECKING, Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store.conditions import IS_TRAINING_HELD, IS_UNDECIDED
from services.outbound.store.schema import (
    HAS_TASKS,
    IS_QUESTION,
)
from services.outbound.store.states import COMPLETION_STATE
from shared.common.json_types import Json
from shared.db.conditions import any_of, has_rows
from shared.platform.erasure.findings import Findings

if TYPE_CHECKING:  # a quiet night does not load this contract
    from shared.platform.subject_access import DataSubject


async def count_by_state(connection: AsyncConnection, vpd: str, day: date) -> dict[str, dict[str, int]]:
    """Count a trust's accounts, deliveries and completions by state."""
    totals: dict[str, dict[str, int]] = {"accounts": {}, "certification": {}, "evidence": {}, "completions": {}}
    for kind, state, number in await connection.execute(_STATES, {"vpd": vpd, "day": day}):
        totals[kind][state] = number
    return totals


async def count_account_warnings(connection: AsyncConnection, vpd: str) -> dict[str, int]:
    """Count open accounts with substituted values, by warning code."""
    return {row.code: row.number for row in await connection.execute(_ACCOUNT_WARNINGS, {"vpd": vpd})}


async def count_pending_decisions(connection: AsyncConnection, vpd: str) -> dict[str, int]:
    """Count the ``matches`` and ``suspensions`` awaiting an operator's decision."""
    return dict((await connection.execute(_DECISIONS, {"vpd": vpd})).mappings().one())


async def load_labels(
    connection: AsyncConnection, vpd: str, person_ids: Collection[str], *, reveal: bool
) -> defaultdict[str, Json]:
    """Return people's ward and last day and, with ``reveal``, their name and employee number.

    Only those who are known have an entry. The label of anyone else is empty.
    """
    empty = dict.fromkeys(("ward", "last_day", "name", "employee_number"), "")
    shown = list(empty) if reveal else ["ward", "last_day"]
    labels: defaultdict[str, Json] = defaultdict(empty.copy)
    for row in (await connection.execute(_LABELS, {"vpd": vpd, "people": list(person_ids)})).mappings():
        labels[row["person_id"]] |= {name: row[name] for name in shown}
    return labels


async def inspect_erasure(connection: AsyncConnection, subject: DataSubject) -> Findings:
    """Find what would be left undone. After an erasure, nothing would suspend the account or send the completions."""
    from shared.contracts.staff.erasure import AWAITS_SUSPENSION  # noqa: PLC0415

    findings = Findings()
    params = {"vpd": subject.vpd, "people": subject.person_ids}
    for row in await connection.execute(_ERASURE_ACCOUNTS, params):
        if row.is_active and row.holds_for_others:
            findings.refusals[row.person_id] = "their LMS account is in use for a job at another trust on the same site"
        elif row.is_active or row.awaits_suspension:
            findings.waits[row.person_id] = AWAITS_SUSPENSION
    for row in await connection.execute(_ERASURE_COMPLETIONS, params):
        if row.is_written:
            findings.refusals[row.person_id] = "a completion of theirs is in a file that has not been delivered to ESR"
        else:
            findings.waits.setdefault(row.person_id, "a completion of theirs is still on its way to ESR")
    return findings


HAS_ACCOUNT_WARNINGS: Final = has_rows("outbound.accounts", "warnings <> ''")

_ACCOUNT_WARNINGS: Final = text(
    "SELECT code, count(*) AS number FROM outbound.accounts, unnest(string_to_array(warnings, ' ')) AS code "
    "WHERE vpd = :vpd AND warnings <> '' AND NOT (seen->>'suspended')::boolean GROUP BY 1 ORDER BY 1"
)

_STATES: Final = text(f"""
SELECT 'accounts', CASE WHEN refused <> '' THEN 'refused' WHEN seen IS NULL AND dirty THEN 'waiting'
    WHEN matched = 'handed-over' THEN matched
    WHEN seen IS NULL AND holder NOT IN ('', vpd || '-' || person_id) THEN 'merged'
    WHEN seen IS NULL AND person->>'state' IN ('applicant', 'employee', 'non_staff')
        AND (matched = 'asked' OR person->>'same_as' <> '') THEN 'undecided'
    WHEN seen IS NULL THEN 'none'
    WHEN (seen->>'suspended')::boolean THEN 'suspended'
    WHEN seen->>'account_type' = 'TEMP' THEN 'temporary' ELSE 'permanent' END, count(*)
FROM outbound.accounts WHERE vpd = :vpd GROUP BY 2
UNION ALL
SELECT kind, CASE WHEN state = 'wanted' AND {IS_TRAINING_HELD} THEN 'unapproved' ELSE state END, count(*)
FROM outbound.deliveries d WHERE vpd = :vpd AND NOT (state = 'wanted'
    AND person_id IN (SELECT person_id FROM outbound.accounts WHERE vpd = :vpd AND person->>'same_as' <> ''))
GROUP BY 1, 2
UNION ALL
SELECT 'completions', CASE WHEN state = 'confirmed' THEN state ELSE CASE {COMPLETION_STATE}
    WHEN 'held' THEN 'unapproved' WHEN 'declined' THEN 'unapproved' WHEN 'held_by_esr' THEN 'held_by_esr'
    ELSE state END END, count(*)
FROM outbound.completions c WHERE vpd = :vpd GROUP BY 2
""")
"""A merged record's pending training is left out, because the holder's record delivers it."""


HAS_QUESTIONS: Final = any_of(
    has_rows("outbound.matches", IS_QUESTION), has_rows("outbound.held_changes", IS_UNDECIDED)
)

_DECISIONS: Final = text(f"""
SELECT (SELECT count(*) FROM outbound.matches WHERE vpd = :vpd AND {IS_QUESTION}) AS matches,
    (SELECT count(*) FROM outbound.held_changes WHERE vpd = :vpd AND kind = 'suspensions' AND {IS_UNDECIDED})
        AS suspensions
""")

OWN_ROWS: Final = "vpd = :vpd AND person_id = ANY(CAST(:people AS text[]))"

MAX_COUNTED: Final = 10_000
"""The most items counted per trust. A higher count would not change what to do."""


# While it is an open question or the account's error, it is reported as that. Both lapse by themselves.
REFUSED_LINKS: Final = f"""
SELECT d.vpd, d.key AS subject, d.why FROM settings.audit d
JOIN outbound.accounts a ON (a.vpd, a.person_id) = (d.vpd, d.key)
WHERE d.history = 'decisions' AND d.verb = 'cancel' AND a.refused <> d.why AND a.closed_on IS NULL
    AND NOT EXISTS (SELECT FROM settings.audit n WHERE (n.vpd, n.history, n.key) = (d.vpd, d.history, d.key)
        AND n.id > d.id AND n.verb IN ('link', 'new', 'undo', 'choose') AND n.who <> 'rule')
    AND NOT EXISTS (SELECT FROM outbound.matches m WHERE (m.vpd, m.person_id) = (d.vpd, d.key)
        AND ({IS_QUESTION} OR m.lms_id = d.details->>'lms_id'))
"""

_ERASURE_ACCOUNTS: Final = text(f"""
SELECT person_id, person->>'state' IN ('applicant', 'employee', 'non_staff') AS is_active,
    holder = vpd || '-' || person_id AND own_person->>'state' <> person->>'state' AS holds_for_others,
    not_before IS NOT NULL OR NOT CAST(seen->>'suspended' AS boolean) AND NOT lms_suspends AND closes_on IS NOT NULL
        AS awaits_suspension
FROM outbound.accounts WHERE {OWN_ROWS}
""")
_ERASURE_COMPLETIONS: Final = text(f"""
SELECT person_id, bool_or(state = 'written') AS is_written FROM outbound.completions WHERE {OWN_ROWS}
    AND (state IN ('waiting', 'written', 'sent', 'overdue') OR asked OR (withdrawn OR barred) AND state = 'confirmed'
        OR {HAS_TASKS})
GROUP BY person_id
""")

_LABELS: Final = text("""
SELECT a.person_id, concat_ws(' ', a.person->>'first_name', a.person->>'last_name') AS name,
    COALESCE(a.person->>'employee_number', '') AS employee_number,
    COALESCE(a.person->'leaving'->>'last_day', a.person->>'termination_date', '') AS last_day,
    COALESCE(NULLIF(h.said->>'name', ''), a.person->>'organisation_name', a.person->>'organisation_id', a.last_ward, '')
        AS ward
FROM outbound.accounts a LEFT JOIN outbound.hierarchy h
    ON (h.vpd, h.kind, h.key) = (a.vpd, 'organisation', a.person->>'organisation_id')
WHERE a.vpd = :vpd AND a.person_id = ANY(CAST(:people AS text[]))
""")

# `same_as` without an operator's decision in `own_person` is a likely duplicate, which gets no account yet.
_POSSIBLE_DUPLICATE: Final = (
    "CASE WHEN own_person IS NOT NULL AND holder IN ('', vpd || '-' || person_id) "
    "THEN NULLIF(person->>'same_as', COALESCE(own_person->>'same_as', '')) END"
)

_SHOWN: Final = f"""
SELECT person_id, person->>'state' AS state, seen->>'idnumber' AS idnumber, seen IS NOT NULL AS made,
    CAST(seen->>'suspended' AS boolean) AS suspended, seen->>'account_type' AS account_type,
    COALESCE(NULLIF(refused, ''), (SELECT max(why) FROM ({REFUSED_LINKS}) l
        WHERE (l.vpd, l.subject) = (a.vpd, a.person_id)), '') AS refused,
    dirty OR EXISTS (SELECT FROM outbound.held_changes h
        WHERE (h.vpd, h.kind, h.key) = (a.vpd, 'suspensions', a.person_id) AND {IS_UNDECIDED}) AS waiting,
    matched, CASE WHEN seen IS NOT NULL OR COALESCE(person->>'same_as', '') = '' THEN closes_on END AS closes_on,
    jobs_refused, (SELECT array_agg(key) FROM jsonb_object_keys(jobs) AS key) AS jobs,
    string_to_array(warnings, ' ') AS warnings, uncleared,
    NULLIF(NULLIF(holder, ''), vpd || '-' || person_id) AS uses_account, {_POSSIBLE_DUPLICATE} AS may_be_same_as
FROM outbound.accounts a WHERE vpd = :vpd
"""

ONE_ACCOUNT: Final = text(f"{_SHOWN} AND person_id = :person_id")

ACCOUNTS_WITH_WARNINGS: Final = text(
    f"{_SHOWN} AND person_id > :after AND warnings <> '' AND NOT CAST(seen->>'suspended' AS boolean) "
    "ORDER BY person_id LIMIT :limit"
)

WAITING_ACCOUNTS: Final = text(
    f"{_SHOWN} AND person_id > :after AND (refused <> '' OR uncleared <> '{{}}' "
    f"OR person_id IN (SELECT subject FROM ({REFUSED_LINKS}) l WHERE l.vpd = :vpd) "
    f"OR seen IS NULL AND (dirty OR matched = 'asked' OR {_POSSIBLE_DUPLICATE} IS NOT NULL)) "
    "ORDER BY person_id LIMIT :limit"
)
