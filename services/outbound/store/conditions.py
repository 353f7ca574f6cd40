"""SQL conditions that several stores share.

Nothing is sent until its source file is complete and fully received, nor in plan mode before its stage is approved.
"""

from typing import Final

from sqlalchemy import TextClause, text

from services.outbound.model.drift import DifferenceCode
from services.outbound.model.holds import HoldKind
from services.outbound.model.keys import NO_MAIL_DOMAIN
from services.outbound.model.plans import Stage
from shared.formats.cstf import PREFIX as CSTF_PREFIX

FILE_BARRIER: Final = (
    "{row}.file_no <= COALESCE((SELECT g.upto FROM outbound.gates g WHERE g.vpd = {row}.vpd AND g.stream = 'feed'), 0)"
)
"""SQL condition: the ESR file that a row derives from is fully accounted for."""

ACCOUNT_BARRIER: Final = (
    "a.file_no <= COALESCE((SELECT g.upto FROM outbound.gates g WHERE g.vpd = a.vpd AND g.stream = a.stream), 0)"
)
"""The same for an account, which may derive from a trust's own list of people."""


def build_stage_condition(stage: Stage, account: str, is_planning: str = "CAST(:is_planning AS boolean)") -> str:
    """Return the condition that ``stage`` may be written for the account whose row has the alias ``account``.

    Someone who leaves an approved organisation stays covered once the bridge has written for them.
    """
    return (
        f"(NOT {is_planning} OR EXISTS (SELECT FROM outbound.stages s WHERE s.vpd = {account}.vpd "
        f"AND s.stage = '{stage}' AND s.state = 'approved' AND (s.organisations IS NULL "
        f"OR {account}.person->>'organisation_id' = ANY(s.organisations) "
        f"OR EXISTS (SELECT FROM outbound.earlier_values e WHERE (e.vpd, e.cause, e.person_id) = "
        f"({account}.vpd, '{stage}', {account}.person_id)))))"
    )


def build_kept_edits(kind: str) -> str:
    """Return an array of the differences of the account ``a`` that a write must leave as they are."""
    return f"""ARRAY(SELECT d.change FROM outbound.differences d WHERE (d.vpd, d.person_id) = (a.vpd, a.person_id)
        AND d.change->>'kind' = '{kind}' AND d.state IN ('held', 'returned'))"""


def build_held_updates(kind: HoldKind, *, only_rejected: bool = False) -> str:
    """Return an object with the fingerprints of the updates to the account ``a`` that are on hold, by key."""
    state = "= 'rejected'" if only_rejected else "<> 'approved'"
    return f"""COALESCE((SELECT jsonb_object_agg(h.key, h.fingerprint) FROM (SELECT * FROM outbound.held_changes h
            WHERE (h.vpd, h.person_id) = (a.vpd, a.person_id) OFFSET 0) h
        WHERE h.kind = '{kind}' AND h.state {state}), '{{}}')"""


def build_trust_condition(stage: Stage, vpd: str, is_planning: str = "CAST(:is_planning AS boolean)") -> str:
    """Return the condition that ``stage`` may be written for at least some of the trust's people."""
    return (
        f"(NOT {is_planning} OR EXISTS (SELECT FROM outbound.stages s WHERE s.vpd = {vpd} "
        f"AND s.stage = '{stage}' AND s.state = 'approved'))"
    )


def build_write_condition(stage: Stage, account: str) -> str:
    """Return the condition that a sync pass may write: the stage is open, and the account is not being unlinked."""
    return (
        f"{build_stage_condition(stage, account)} AND {account}.person_id <> ALL(ARRAY("
        "SELECT m.person_id FROM outbound.matches m WHERE m.vpd = :vpd AND m.state = 'returning'))"
    )


AWAITS_ADMISSION: Final = (
    "(a.closes_on <= :day AND NOT CAST(a.seen->>'suspended' AS boolean) AND NOT a.released AND NOT a.lms_suspends)"
)
"""SQL condition: account ``a`` is due to be suspended, and that has not been admitted."""

NEEDS_APPROVAL: Final = (
    "(d.state = 'withdrawing' AND d.ended = 'withdrawn' AND d.there AND d.approved_revision < d.revision)"
)
"""SQL condition: delivery ``d`` would withdraw a record that ESR removed, and that has not been admitted."""

TRAINING_FINGERPRINT: Final = (
    "concat(d.content->>'certification', ' ', d.content->>'achieved_on', ' ', d.content->>'expires_on')"
)
"""SQL: what delivery ``d`` would certify. An admission or a decision lasts while this stays the same."""

IS_TRAINING_HELD: Final = f"""EXISTS (SELECT FROM outbound.held_changes h
    WHERE (h.vpd, h.kind, h.key) = (d.vpd, '{HoldKind.LMS_COMPLETIONS}', d.person_id || '/' || d.key)
        AND d.state = 'wanted' AND h.state <> 'approved' AND h.fingerprint = {TRAINING_FINGERPRINT} OFFSET 0)"""
"""SQL condition: the write of delivery ``d`` is held or rejected."""

IS_DUE: Final = (
    "d.state IN ('wanted', 'withdrawing') AND d.content <> '{{}}' "
    "AND (COALESCE(d.content->>'achieved_on', '') <= {day} OR d.withdrawals <> '[]') "
    f"AND NOT {IS_TRAINING_HELD}"
)
"""SQL condition: delivery ``d`` has a copy to write or withdraw on ``day``, an ISO date.

Training dated later waits, because an LMS would refuse it or certify too early. The copies it replaces do not.
"""

HAS_ACCOUNT: Final = "{row}.seen IS NOT NULL AND (COALESCE({row}.person->>'same_as', '') = '' OR d.withdrawals <> '[]')"
"""SQL condition: delivery ``d`` has an account to go to. A merged record's training reaches the holder's as its own."""

IS_READ: Final = "(o.training_read_for IS NOT DISTINCT FROM COALESCE(o.seen->>'lms_id', ''))"
"""SQL condition: the training of account ``o`` was read, and the person has not been linked to another since."""

LACKS_HISTORY: Final = """NOT COALESCE((
    SELECT (h.completions || h.removed) @> {row}.awaited FROM outbound.training_history h
    WHERE (h.vpd, h.person_id) = ({row}.vpd, {row}.person_id)), false)"""

IS_AWAITING_HISTORY: Final = f"({{row}}.awaited_until IS NOT NULL AND {{row}}.awaited_until > :now AND {LACKS_HISTORY})"
"""SQL condition: the account has completions that ``competency`` does not know yet, so its deliveries wait."""

IS_LIVE: Final = "({row}.state IN ('wanted', 'refused', 'delivered') AND {row}.ended = '')"
"""Condition: the LMS should hold the row's content. A refused withdrawal is also ``delivered``, but has ended."""

UNWANTED_COPIES: Final = """CASE WHEN d.state = 'withdrawn' THEN d.written
    ELSE (SELECT COALESCE(jsonb_agg(c), '[]') FROM jsonb_array_elements(d.written) c
        WHERE d.retired @> jsonb_build_array(c)) END"""
"""The copies that row ``d`` has left in the LMS, if it meets ``schema.UNWANTED_IN_LMS``."""

HAS_WAY_IN: Final = f"""EXISTS (SELECT FROM outbound.observed_accounts o
    WHERE (o.vpd, o.person_id) = (a.vpd, a.person_id) AND (
        o.account->>'last_login' > COALESCE(a.seen->>'revoked_on', '')
        OR o.account->>'email' <> '' AND strpos(o.account->>'email', '@{NO_MAIL_DOMAIN}') = 0))"""
"""SQL condition: the LMS shows that account ``a`` has been used since any revocation, or has an address there."""

IS_UNDECIDED: Final = "state = 'held'"
IS_REJECTED_REPAIR: Final = """({row}.state = 'held' AND EXISTS (SELECT FROM outbound.held_changes h
    WHERE (h.vpd, h.kind, h.key, h.state) = ({row}.vpd, 'repairs', {row}.id, 'rejected')))"""
"""SQL condition: an operator has rejected the repair of this difference."""

IS_ECHO: Final = f"d.code = '{DifferenceCode.ECHOED_TO_ESR}'"
"""SQL condition: difference ``d`` is about what ESR has been sent, so a check of the LMS neither finds nor ends it."""

IS_ENDED_ECHO: Final = f"""({IS_ECHO} AND NOT EXISTS (SELECT FROM outbound.completions c
    WHERE (c.vpd, c.person_id, c.key) = (d.vpd, d.person_id, d.change->>'source_key')
        AND NOT (c.withdrawn OR c.barred) AND c.content->>'achieved_on' = d.change->>'completed_on'))"""
"""SQL condition: its completion has been withdrawn or re-dated."""


def build_retry(table: str, key: str, code: str, where: str, change: str) -> TextClause:
    """Return the SQL that requeues refused rows. They are locked in key order, as everywhere."""
    return text(f"""
WITH refused AS (
    SELECT {key}, row_number() OVER (PARTITION BY {code} ORDER BY random()) AS place FROM {table}
    WHERE vpd = :vpd AND {where} AND {code} = ANY(COALESCE(CAST(:codes AS text[]), ARRAY[{code}]))
), chosen AS MATERIALIZED (
    SELECT {key} FROM refused WHERE place <= COALESCE(CAST(:some AS bigint), place)
), held AS MATERIALIZED (
    SELECT {key} FROM {table} WHERE vpd = :vpd AND {where} AND ({key}) IN (SELECT {key} FROM chosen)
    ORDER BY {key} FOR UPDATE
)
UPDATE {table} SET {change} WHERE vpd = :vpd AND ({key}) IN (SELECT {key} FROM held)
""")


NOT_EMPLOYED_CODES: Final = ("B203", "B211")
"""ESR's interface takes no training for a leaver, or from a day without an assignment, such as a returner's."""

IS_ON_ANOTHER_RECORD: Final = """EXISTS (SELECT FROM outbound.accounts own
    JOIN outbound.accounts other ON (other.vpd, other.holder) = (own.vpd, own.holder)
        AND other.person_id <> own.person_id
    JOIN outbound.mirrors m ON (m.vpd, m.person_id) = (other.vpd, other.person_id)
    WHERE (own.vpd, own.person_id) = (c.vpd, c.person_id) AND own.own_person IS NOT NULL AND own.holder <> ''
        AND m.competence_id = c.content->>'competence_id' AND NOT m.ended
        AND m.completed_on >= c.content->>'achieved_on')"""
"""SQL condition: another of the person's records in ESR has the training of the completion ``c``, or newer."""

_VERSION_MARKS: Final = r"\s*\([^)]*\)| - \d+ (year|month|week|day)s?| - level 1(?= - |\||$)|nhs |\|$"
"""The parts of a national name, in lower case, that ``CoreSkill.kind`` ignores."""


def build_version_condition(other: str) -> str:
    """Return SQL: row ``other`` has a version of the CSTF competence of completion ``c``.

    The subjects' first letters are compared first, which spares most pairs the regular expression.
    """
    own_name = "c.content->>'competence_name'"
    other_name = f"{other}.content->>'competence_name'"
    return f"""(starts_with({own_name}, '{CSTF_PREFIX}')
        AND left(replace({own_name}, 'NHS ', ''), 13) = left(replace({other_name}, 'NHS ', ''), 13)
        AND regexp_replace(lower({own_name}), '{_VERSION_MARKS}', '', 'g')
            = regexp_replace(lower({other_name}), '{_VERSION_MARKS}', '', 'g'))"""


def build_deletion_condition(certification: str) -> str:
    """Return the SQL condition that the LMS has deleted a certification of delivery ``d``. That is a task already."""
    return f"""EXISTS (SELECT FROM outbound.training_history h WHERE (h.vpd, h.person_id) = (d.vpd, d.person_id)
    AND h.coverage->'deleted' @> to_jsonb({certification}))"""


IS_FOR_DELETED: Final = build_deletion_condition("d.content->>'certification'")
