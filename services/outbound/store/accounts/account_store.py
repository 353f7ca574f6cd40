"""Writes the state of accounts: the results of a sync pass, and the named transitions that everything else makes."""

from collections.abc import Collection, Mapping, Sequence
from datetime import date
from enum import Enum
from operator import attrgetter
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from services.outbound.model.accounts import AccountResult, AccountRow
from services.outbound.store.conditions import ACCOUNT_BARRIER, build_retry
from services.outbound.store.outcomes.news import NOTE_NEWS
from services.outbound.store.schema import USES_ADDRESS
from shared.codes import AccountCode
from shared.config import TrustConfig
from shared.db.bulk import to_json
from shared.db.engine import autocommit


class Transition(Enum):
    """A change to an account's row ``a``, and the condition for it. ``t.value`` is the JSON given for the person."""

    REQUEUE = ("dirty = true", "true")
    REQUEUE_JOBS = ("jobs_dirty = true", "NOT a.jobs_dirty AND a.jobs_refused = ''")
    TAKE_OVER = ("reviewed_until = CAST(:day AS date) + 1", "true")
    """Giving a linked account ESR's values is part of the link, and is undone with it."""
    RELEASE_SUSPENSION = ("released = true, dirty = true", "a.closes_on <= :day")
    START_SUSPENSION = ("closed_on = :day", "true")
    """It is stored before the call, whose reply may be lost."""
    SEARCH = (
        "look_on = LEAST(look_on, :day), refused = 'unknown-account'",
        "a.seen IS NOT NULL AND a.refused = '' AND a.matched <> 'asked'",
    )
    """The LMS did not find it. Its idnumber may have been changed, or an import may not have created it yet."""
    FOUND = ("refused = '', dirty = dirty OR :is_reattached", "(a.refused = 'unknown-account' OR :is_reattached)")
    OBSERVE = ("seen = seen || t.value, dirty = true", "a.seen IS NOT NULL")
    """The LMS has changed values that decide who owns the others."""
    TELL_USERNAME = (
        """seen = jsonb_set(seen, '{username}', t.value), dirty = true,
    login_messages = trim(login_messages || ' username')""",
        "a.seen IS NOT NULL",
    )
    INVITE_AT_ADDRESS = (
        """seen = seen || jsonb_build_object('email', t.value, 'has_work_email', true), dirty = true,
    login_messages = trim(login_messages || ' invitation')""",
        "a.seen IS NOT NULL AND a.seen->'previous'->'email' IS DISTINCT FROM t.value",
    )
    """A restored LMS shows the previous address again, which must not get another password."""
    INVITE_AGAIN = ("login_messages = trim(login_messages || ' invitation')", "a.seen IS NOT NULL")
    """The message waits until the account's address has been repaired."""
    REFUSE = ("refused = t.value #>> '{}'", "true")
    REFUSE_LATER = (
        """refused = :code, seen = CASE WHEN CAST(seen->>'suspended' AS boolean)
    THEN jsonb_set(seen, '{suspended}', 'false') WHEN CAST(:exists AS boolean)
    THEN seen || COALESCE(CASE WHEN :code IN ('username-taken', 'email-taken') THEN seen->'previous' END, '{}') END,
    has_failed_update = has_failed_update OR :exists AND (seen->>'suspended' = 'false') IS TRUE,
    look_on = CASE WHEN CAST(seen->>'suspended' AS boolean) THEN CAST(:tomorrow AS date) ELSE look_on END,
    dirty = dirty OR matched = 'own' AND :code IN ('username-taken', 'email-taken'),
    released = released OR COALESCE(CAST(seen->>'suspended' AS boolean), false)""",
        "a.refused = ''",
    )
    """Reverts the accepted state after a deferred refusal.

    A failed creation means no account. A failed suspension means it is active, and is retried the next day. A failed
    update is sent again next time. If its new user name or e-mail address was taken, it still has the previous ones.
    """
    MATCH = ("matched = t.value #>> '{}', dirty = t.value <> '\"asked\"'", "true")
    REMATCH = ("matched = :matched, dirty = dirty OR :matched <> 'asked', refused = ''", "true")
    UNLINK = (
        """matched = :matched, seen = NULL, jobs = '{}', jobs_dirty = true, refused = '', dirty = :matched <> 'asked',
    suspended_by = ''""",
        "true",
    )
    FORGET_HISTORY = (
        """closed_on = NULL, released = false, lms_suspends = false, taken = '{}', login_messages = '', warnings = '',
    uncleared = '{}', training_read_for = NULL, awaited = NULL, awaited_until = NULL""",
        "true",
    )
    LOSE = (
        """seen = NULL, dirty = true, refused = '', warnings = '', jobs = '{}', jobs_dirty = true, jobs_refused = '',
    closed_on = CASE WHEN CAST(seen->>'suspended' AS boolean) THEN closed_on END, suspended_by = '',
    matched = CASE WHEN matched = 'own' THEN matched ELSE '' END""",
        "true",
    )
    """The person is matched again, because the site may now hold an account from before the link, or a closed one."""
    REVERT = (
        """seen = NULLIF(t.value, 'null'), dirty = true, refused = '', released = false, login_messages = '',
    training_read_for = NULL, closed_on = CASE WHEN t.value <> 'null' THEN closed_on END""",
        "true",
    )
    """Without an account, the bridge has to take it over again."""
    FINISH_MESSAGES = (
        "login_messages = '', warnings = CASE WHEN t.value = 'false' THEN trim(warnings || ' A106') ELSE warnings END",
        "true",
    )
    """A message is sent at most once. If it may not have been sent, the person is listed instead."""
    NOTE_UNCLEARED = (
        "uncleared = (uncleared - ARRAY(SELECT jsonb_array_elements_text(t.value->'filled'))) || (t.value->'cleared')",
        "true",
    )
    READ_TRAINING = (
        """training_read_for = t.value->>0, awaited = NULLIF(t.value->1, '[]'),
    awaited_until = CASE WHEN training_read_for = '' AND awaited = t.value->1 THEN awaited_until
        WHEN t.value->1 <> '[]' THEN CAST(:until AS timestamptz) END""",
        "true",
    )
    """An account is read again once its LMS ID is known. That does not restart its wait."""
    AWAIT_HISTORY = (
        """awaited = NULLIF(t.value, '[]'),
    awaited_until = CASE WHEN t.value <> '[]' THEN CAST(:until AS timestamptz) END""",
        "a.awaited IS DISTINCT FROM NULLIF(t.value, '[]')",
    )
    """An unchanged list keeps its deadline, so that a feed that is not working does not block approvals for ever."""
    SAVE_JOBS = (
        """jobs = t.value->'jobs', refers_to = ARRAY(SELECT jsonb_array_elements_text(t.value->'refers_to')),
    jobs_refused = CASE WHEN to_jsonb(revision) = t.value->'revision' THEN t.value->>'refused' ELSE jobs_refused END,
    jobs_dirty = jobs_dirty AND NOT (to_jsonb(revision) = t.value->'revision' AND t.value->'done' = 'true')""",
        "true",
    )
    REVERT_JOBS = ("jobs = t.value, jobs_dirty = true, jobs_refused = ''", "true")
    LOSE_JOBS = ("jobs = jobs - ARRAY(SELECT jsonb_array_elements_text(t.value)), jobs_dirty = true", "true")
    RESEND_JOBS = (
        """jobs_dirty = true, jobs = (SELECT jsonb_object_agg(j.key, CASE WHEN t.value = 'null' OR t.value ? j.key
    THEN j.value || '{"is_unverified": true}' ELSE j.value END) FROM jsonb_each(jobs) j)""",
        "a.jobs <> '{}'",
    )
    """Sends the jobs with the given idnumbers again, or else all."""


async def apply(
    connection: AsyncConnection, vpd: str, transition: Transition, people: Collection[str], **params: object
) -> list[int]:
    """Make a transition for some people, and return the changed rows' revisions. A mapping gives each a value."""
    if not people:
        return []
    keys = sorted(set(people))
    values = [to_json(people[key] if isinstance(people, Mapping) else None) for key in keys]
    params |= {"vpd": vpd, "people": keys, "values": values}
    return list(await connection.scalars(_STATEMENTS[transition], params))


async def save_results(connection: AsyncConnection, vpd: str, results: Sequence[AccountResult]) -> None:
    """Store the results of processing accounts."""
    if not results:
        return
    ordered = sorted(results, key=attrgetter("person_id"))
    columns = {name: [getattr(result, name) for result in ordered] for name in AccountResult.__slots__}
    columns["seen"] = [account and to_json(account) for account in columns.pop("account")]
    columns["taken"] = [None if taken is None else to_json(taken) for taken in columns["taken"]]
    columns["login_messages"] = [" ".join(kinds) for kinds in columns["login_messages"]]
    await connection.execute(_SAVE_RESULTS, {"vpd": vpd} | columns)


async def requeue_undecided(connection: AsyncConnection, vpd: str) -> None:
    """Queue everyone for whom a rule found no account or raised a question, if they still have no account."""
    await connection.execute(_REQUEUE_UNDECIDED, {"vpd": vpd})


async def requeue_dependents(connection: AsyncConnection, vpd: str, names: Sequence[str]) -> None:
    """Requeue the people whose jobs refer to any of these names.

    A name is a job's idnumber, ``manager/<account>``, ``organisation/<idnumber>`` or ``position/<idnumber>``.
    """
    if names:
        statement = _REQUEUE_DEPENDENTS if len(names) < _MIN_NAMES_FOR_SCAN else _REQUEUE_DEPENDENTS_BY_SCAN
        await connection.execute(statement, {"vpd": vpd, "names": list(names)})


async def refuse_job_later(connection: AsyncConnection, vpd: str, idnumber: str, code: str) -> list[int]:
    """Record the deferred refusal of a job, and return its holder's revision."""
    return list(await connection.scalars(_REFUSE_JOB, {"vpd": vpd, "idnumber": idnumber, "code": code}))


async def requeue_changed_addresses(connection: AsyncConnection, vpd: str) -> int:
    """Queue the accounts whose address other people have taken up or given up, and return their number.

    No event announces that, because these people's own records have not changed.
    """
    return (await connection.execute(_REQUEUE_CHANGED, {"vpd": vpd})).rowcount


async def note_whole_file(connection: AsyncConnection, vpd: str, today: date) -> None:
    """Have the outcomes judged again, and remember the shared addresses. Whoever is left with one does not own it."""
    await connection.execute(_REMEMBER_SHARED, {"vpd": vpd, "day": today})


async def forget_shared_addresses(connection: AsyncConnection, vpd: str, is_used: Mapping[str, bool]) -> None:
    """Give these people their addresses back, unless someone else still has them. ``is_used`` is by person ID."""
    if is_used:
        params = {"vpd": vpd, "people": list(is_used), "used": [person for person in is_used if is_used[person]]}
        await connection.execute(_FORGET_SHARED, params)


async def remember_erased_suspensions(connection: AsyncConnection, vpd: str, person_ids: Sequence[str]) -> None:
    """Record which of these people's accounts the bridge has suspended. Call it before deleting their rows."""
    await connection.execute(_REMEMBER, {"vpd": vpd, "people": person_ids})


async def restore_erased_suspensions(
    connection: AsyncConnection, trust: TrustConfig, rows: Sequence[AccountRow], day: date
) -> None:
    """Give back its suspension to each of these rows that has just got its account."""
    people = [row.person_id for row in rows if row.seen is None]
    if people:
        params = {"vpd": trust.vpd, "people": people, "day": day, "reactivates": trust.accounts.reactivate_on_rehire}
        await connection.execute(_RESTORE, params)


async def remember_lms_ids(engine: AsyncEngine, vpd: str) -> None:
    """Copy the LMS's own keys to the written accounts, so that an account is recognised if its idnumber changes."""
    async with autocommit(engine) as connection:
        await connection.execute(_REMEMBER_LMS_IDS, {"vpd": vpd})


_STATEMENTS: Final = {
    transition: text(f"""
WITH t AS MATERIALIZED (SELECT t.* FROM (
        SELECT person_id, CAST(value AS jsonb) AS value
        FROM unnest(CAST(:people AS text[]), CAST(:values AS text[])) AS t(person_id, value)) t
    CROSS JOIN LATERAL (SELECT FROM outbound.accounts a
        WHERE (a.vpd, a.person_id) = (:vpd, t.person_id) AND {transition.value[1]} FOR UPDATE) a)
UPDATE outbound.accounts a SET {transition.value[0]} FROM t
WHERE (a.vpd, a.person_id) = (:vpd, t.person_id) RETURNING a.revision
""")
    for transition in Transition
}
"""Rows are locked in the order given, which is that of their keys, so replicas cannot deadlock."""
_REFUSE_JOB: Final = text("""
UPDATE outbound.accounts SET jobs_refused = :code, jobs = jobs - CAST(:idnumber AS text)
WHERE vpd = :vpd AND jobs ? CAST(:idnumber AS text) RETURNING revision
""")
_REQUEUE_DEPENDENTS: Final = text(
    "UPDATE outbound.accounts a SET jobs_dirty = true "
    "WHERE a.vpd = :vpd AND a.refers_to <> '{}' AND a.refers_to && CAST(:names AS text[])"
)
_MIN_NAMES_FOR_SCAN: Final = 50
_REQUEUE_DEPENDENTS_BY_SCAN: Final = text("""
UPDATE outbound.accounts a SET jobs_dirty = true WHERE a.vpd = :vpd AND a.person_id = ANY(ARRAY(
    SELECT r.person_id FROM (SELECT person_id, unnest(refers_to) AS name FROM outbound.accounts WHERE vpd = :vpd) r
    WHERE (r.name IN (SELECT unnest(CAST(:names AS text[])))) IS TRUE))
""")
"""While all jobs are being written, ``&&`` is slow for many names. ``IS TRUE`` makes the planner hash them."""
_REQUEUE_UNDECIDED: Final = text("""
UPDATE outbound.accounts a SET matched = '', dirty = true
WHERE a.vpd = :vpd AND a.seen IS NULL AND a.not_before IS NULL AND a.matched IN ('', 'new', 'asked') AND NOT EXISTS (
    SELECT FROM outbound.matches m WHERE (m.vpd, m.person_id) = (a.vpd, a.person_id)
        AND (m.state = 'returning'
            OR m.reason IN ('decided', 'undone', 'account-not-found', 'link-refused', 'not-confirmed')))
""")
_SAVE_RESULTS: Final = text("""
UPDATE outbound.accounts a SET seen = COALESCE(CAST(t.seen AS jsonb) || CASE
        WHEN (a.seen->'username', a.seen->'email')
            <> (CAST(t.seen AS jsonb)->'username', CAST(t.seen AS jsonb)->'email')
        THEN jsonb_build_object('previous',
            jsonb_build_object('username', a.seen->'username', 'email', a.seen->'email'))
        ELSE '{}' END, a.seen),
    refused = CASE WHEN a.revision = t.revision THEN t.refused ELSE a.refused END,
    dirty = a.dirty AND NOT (a.revision = t.revision AND t.done),
    closed_on = COALESCE(t.closed_on, a.closed_on), matched = COALESCE(t.matched, a.matched),
    warnings = CASE WHEN NOT a.dirty AND strpos(a.warnings, 'A106') > 0 AND strpos(t.warnings, 'A106') = 0
        THEN trim(t.warnings || ' A106') ELSE COALESCE(t.warnings, a.warnings) END,
    taken = COALESCE(CAST(t.taken AS jsonb), a.taken),
    has_failed_update = COALESCE(t.has_failed_update, a.has_failed_update),
    lms_suspends = COALESCE(t.lms_suspends, a.lms_suspends),
    login_messages = trim(a.login_messages || ' ' || t.login_messages),
    not_before = t.not_before, directory_name = COALESCE(t.directory_name, a.directory_name),
    look_on = CASE WHEN a.revision = t.revision AND t.done THEN t.look_on ELSE a.look_on END,
    suspended_by = COALESCE(t.suspended_by, a.suspended_by), released = COALESCE(t.released, a.released),
    jobs_dirty = a.jobs_dirty OR t.seen IS NOT NULL
        AND a.seen->>'suspended' IS DISTINCT FROM CAST(t.seen AS jsonb)->>'suspended'
FROM unnest(CAST(:person_id AS text[]), CAST(:revision AS bigint[]), CAST(:seen AS text[]), CAST(:refused AS text[]),
    CAST(:done AS boolean[]), CAST(:closed_on AS date[]), CAST(:matched AS text[]),
    CAST(:not_before AS timestamptz[]), CAST(:look_on AS date[]), CAST(:directory_name AS text[]),
    CAST(:released AS boolean[]), CAST(:warnings AS text[]), CAST(:taken AS text[]),
    CAST(:lms_suspends AS boolean[]), CAST(:login_messages AS text[]), CAST(:suspended_by AS text[]),
    CAST(:has_failed_update AS boolean[]))
    AS t(person_id, revision, seen, refused, done, closed_on, matched, not_before, look_on, directory_name, released,
        warnings, taken, lms_suspends, login_messages, suspended_by, has_failed_update)
WHERE a.vpd = :vpd AND a.person_id = t.person_id
""")
"""``previous`` keeps a changed user name and e-mail address, for an import that later rejects the change.

A daily check keeps the warning A106, because the person has still not been told how to sign in.
"""

_ADDRESS: Final = "lower(btrim(a.person->>'email'))"

_IS_LISTED: Final = f"strpos(a.warnings, '{AccountCode.A107}') > 0"

_IS_FILE_ARRIVING: Final = (
    f"EXISTS (SELECT FROM outbound.accounts a WHERE a.vpd = :vpd AND a.dirty AND NOT {ACCOUNT_BARRIER})"
)

_LETTERS: Final = "regexp_replace(lower(COALESCE({}, '')), '[^a-z]', '', 'g')"
_MAILBOX: Final = _LETTERS.format("split_part(a.person->>'email', '@', 1)")
_INITIAL: Final = _LETTERS.format("left(a.person->>'first_name', 1)")
_LAST_NAME: Final = _LETTERS.format("a.person->>'last_name'")

_NAME: Final = "lower(concat(a.person->>'first_name', a.person->>'last_name'))"

_SPELLS_NAME: Final = f"""(length({_LAST_NAME}) > 1 AND
    ({_MAILBOX} LIKE {_INITIAL} || '%' || {_LAST_NAME} OR {_MAILBOX} LIKE {_LAST_NAME} || {_INITIAL} || '%'))"""

_WAS_SHARED: Final = f"""CASE WHEN (SELECT true FROM outbound.accounts
    WHERE vpd = a.vpd AND shared_address = {_ADDRESS} LIMIT 1) THEN NOT {_SPELLS_NAME} ELSE false END"""
"""An address with the person's own name in it was typed on the other record by mistake, so it stays theirs."""

_REMEMBER_SHARED: Final = text(f"""
WITH noted AS ({NOTE_NEWS}), sharing AS MATERIALIZED (
    SELECT a.person_id FROM outbound.accounts a
    WHERE a.vpd = :vpd AND {USES_ADDRESS} AND NOT {_IS_FILE_ARRIVING} AND a.shared_address IS DISTINCT FROM {_ADDRESS}
        AND {_ADDRESS} = ANY(ARRAY(
            SELECT {_ADDRESS} FROM outbound.accounts a WHERE vpd = :vpd AND {USES_ADDRESS} GROUP BY 1
            HAVING min({_NAME}) <> max({_NAME})))
    ORDER BY a.person_id FOR UPDATE OF a
)
UPDATE outbound.accounts a SET shared_address = {_ADDRESS}
WHERE vpd = :vpd AND person_id = ANY(ARRAY(SELECT person_id FROM sharing))
""")
"""Records with the same name are left out, because they are probably one person's."""

_IS_SHARED: Final = f"""(SELECT true FROM outbound.accounts
    WHERE vpd = a.vpd AND lower(btrim(person->>'email')) = {_ADDRESS} AND {USES_ADDRESS} OFFSET 1 LIMIT 1)
    IS NOT NULL"""

_FORGET_SHARED: Final = text(f"""
WITH changed AS MATERIALIZED (
    SELECT person_id FROM outbound.accounts WHERE vpd = :vpd AND shared_address = ANY(ARRAY(
        SELECT {_ADDRESS} FROM outbound.accounts a
        WHERE a.vpd = :vpd AND a.person_id = ANY(CAST(:people AS text[])) AND NOT ({_IS_SHARED})
            AND (a.person_id = ANY(CAST(:used AS text[]))
                OR lower(a.seen->'previous'->>'email') IS DISTINCT FROM {_ADDRESS})))
    ORDER BY person_id FOR UPDATE
)
UPDATE outbound.accounts SET shared_address = NULL
WHERE vpd = :vpd AND person_id = ANY(ARRAY(SELECT person_id FROM changed))
""")
"""A restored LMS shows the previous address again, where an unused account would be sent a password."""

HAS_SHARED_ADDRESS: Final = f"({_IS_SHARED} OR {_WAS_SHARED} OR {_IS_LISTED} AND {_IS_FILE_ARRIVING})"
"""SQL condition on the account ``a``: at least two people use its person's address, or have used it.

A shared address stays shared while a file is arriving, because the rest of the file may give it to someone else.
"""

_REQUEUE_CHANGED: Final = text(f"""
WITH changed AS MATERIALIZED (
    SELECT a.person_id FROM outbound.accounts a
    WHERE a.vpd = :vpd AND NOT a.dirty AND a.refused = '' AND a.matched <> 'asked'
        AND NOT CAST(a.seen->>'suspended' AS boolean) AND NOT {_IS_FILE_ARRIVING}
        AND ({_IS_LISTED}) <> ({_WAS_SHARED} OR {_ADDRESS} IN (
            SELECT lower(btrim(person->>'email')) FROM outbound.accounts WHERE vpd = :vpd AND {USES_ADDRESS}
            GROUP BY 1 HAVING count(*) > 1))
    ORDER BY a.person_id FOR UPDATE OF a
)
UPDATE outbound.accounts SET dirty = true WHERE vpd = :vpd AND person_id = ANY(ARRAY(SELECT person_id FROM changed))
""")

_REMEMBER: Final = text("""
INSERT INTO outbound.erased_suspensions (vpd, person_id) SELECT vpd, person_id FROM outbound.accounts
WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[])) AND closed_on IS NOT NULL
    AND CAST(seen->>'suspended' AS boolean)
ON CONFLICT DO NOTHING
""")
_RESTORE: Final = text("""
WITH restored AS (
    DELETE FROM outbound.erased_suspensions s WHERE s.vpd = :vpd AND s.person_id = ANY(CAST(:people AS text[]))
        AND (SELECT a.seen IS NOT NULL FROM outbound.accounts a WHERE (a.vpd, a.person_id) = (s.vpd, s.person_id))
    RETURNING person_id
)
UPDATE outbound.accounts SET closed_on = CAST(:day AS date) - 1, dirty = true,
    seen = CASE WHEN matched <> 'linked' AND CAST(:reactivates AS boolean)
        THEN jsonb_set(seen, '{suspended}', 'true') ELSE seen END
WHERE vpd = :vpd AND person_id = ANY(ARRAY(SELECT person_id FROM restored))
""")
"""Creating an account that exists leaves it suspended, and does not say so. Reactivating an active one is harmless.

The day is in the past, because admission counts today's suspensions.
"""

_REMEMBER_LMS_IDS: Final = text("""
WITH changed AS MATERIALIZED (
    SELECT a.person_id FROM outbound.accounts a WHERE a.vpd = :vpd AND a.seen IS NOT NULL
        AND COALESCE(a.seen->>'lms_id', '') <> (SELECT o.account->>'lms_id' FROM outbound.observed_accounts o
            WHERE (o.vpd, o.person_id) = (a.vpd, a.person_id))
    ORDER BY a.person_id FOR UPDATE
)
UPDATE outbound.accounts a SET seen = jsonb_set(a.seen, '{lms_id}', (
    SELECT o.account->'lms_id' FROM outbound.observed_accounts o WHERE (o.vpd, o.person_id) = (a.vpd, a.person_id))),
    dirty = a.dirty OR a.seen @> '{"awaits_idnumber": true}'
WHERE a.vpd = :vpd AND a.person_id = ANY(ARRAY(SELECT person_id FROM changed))
""")

RETRY_ACCOUNTS: Final = build_retry("outbound.accounts", "person_id", "refused", "refused <> ''", "dirty = true")
RETRY_JOBS: Final = build_retry(
    "outbound.accounts", "person_id", "jobs_refused", "jobs_refused <> ''", "jobs_dirty = true"
)

IS_LIKELY_ADDRESS_OWNER: Final = f"""CASE WHEN {_IS_SHARED} THEN (
    SELECT bool_and({_NAME} = own.name) OR bool_and({_SPELLS_NAME} = ({_NAME} = own.name))
    FROM (SELECT a.vpd, {_ADDRESS} AS address, {_NAME} AS name) own
    JOIN outbound.accounts a ON (a.vpd, {_ADDRESS}) = (own.vpd, own.address) AND {USES_ADDRESS}) ELSE false END"""
"""SQL condition on the account ``a``: all who share the address have its person's name, or it spells only that."""
