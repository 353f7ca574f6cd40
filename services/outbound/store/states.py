"""The SQL that says where training is. The outcomes, the tasks, a person's answers and the commands all use it.

It reads the completion ``c`` or the delivery ``d``, and the parameter ``:day``. The stored columns say what was decided
at the last cut-off, so this adds what has happened since, such as an answer, a decision or an entry by hand.
"""

from collections.abc import Iterable
from typing import Final

from services.outbound.model.drift import DifferenceCode
from services.outbound.model.holds import HoldKind
from services.outbound.store.conditions import (
    IS_ON_ANOTHER_RECORD,
    NOT_EMPLOYED_CODES,
    TRAINING_FINGERPRINT,
    build_version_condition,
)
from services.outbound.store.schema import HAS_TASKS, MAY_BE_CASE, REFUSED_LEARNING, UNWANTED_IN_LMS, WITHDRAWAL_HELD
from shared.contracts.attention.states import CASE_STATES, CompletionState, CopyState

_TODAY: Final = "CAST(CAST(:day AS date) AS text)"
_ACHIEVED: Final = "c.content->>'achieved_on'"
_ITEMS: Final = "outbound.items i WHERE (i.vpd, i.person_id, i.key) = (c.vpd, c.person_id, c.key)"
_NEWEST_FIRST: Final = "ORDER BY i.file_number DESC, i.position DESC"
_OF_PERSON: Final = "(vpd, person_id) = (c.vpd, c.person_id)"


def select_last_item(expression: str, condition: str = "true") -> str:
    """Return the SQL for an expression over ``i``, the newest item of completion ``c`` that meets a condition."""
    return f"(SELECT {expression} FROM {_ITEMS} AND ({condition}) {_NEWEST_FIRST} LIMIT 1)"


def is_among(state: str, states: Iterable[str]) -> str:
    """Return the SQL condition that an expression is one of these states."""
    listed = ", ".join(f"'{item}'" for item in states)
    return f"{state} IN ({listed})"


def _select_hold(kind: HoldKind, row: str, condition: str = "true") -> str:
    return f"""(SELECT h.state FROM outbound.held_changes h
        WHERE (h.vpd, h.kind, h.key) = ({row}.vpd, '{kind}', {row}.person_id || '/' || {row}.key) AND {condition})"""


_ITEM_DIFFERS: Final = f"""(
    (i.content->>'competence_id', i.content->>'achieved_on') <> (c.content->>'competence_id', {_ACHIEVED})
    OR COALESCE(i.content->>'expires_on', '') NOT IN ('', COALESCE(c.content->>'expires_on', '')))"""

_HAS_CHANGED: Final = f"(c.look_on = '0001-01-01' AND c.amendments = '{{}}' AND {select_last_item(_ITEM_DIFFERS)})"
"""The LMS or the mapping has changed it since it was sent, and no cut-off has followed."""

_FROM_ESR: Final = f"""SELECT d.content->>'achieved_on' AS day, d.kind FROM outbound.deliveries d WHERE {_OF_PERSON}
    AND d.ended IN ('', 'superseded')
    AND (d.content->>'competence_name' = c.content->>'competence_name' OR {build_version_condition("d")})"""

_DAYS_IN_ESR: Final = f"""
SELECT completed_on FROM outbound.mirrors
WHERE {_OF_PERSON} AND competence_id = c.content->>'competence_id' AND NOT ended
UNION ALL SELECT n.content->>'achieved_on' FROM outbound.completions n
WHERE {_OF_PERSON} AND n.key <> c.key AND n.state = 'confirmed' AND NOT n.withdrawn AND n.code <> 'B209'
    AND n.content->>'competence_id' = c.content->>'competence_id'
UNION ALL SELECT day FROM ({_FROM_ESR}) records WHERE day > {_ACHIEVED} OR kind = 'evidence'
UNION ALL SELECT own->>'esr_achieved_on' FROM outbound.training_history, jsonb_array_elements(completions) own
WHERE {_OF_PERSON} AND (own->>'certification', own->>'completed_on') = (c.content->>'certification', {_ACHIEVED})"""

ESR_HAS_TRAINING: Final = f"""(EXISTS (SELECT FROM ({_DAYS_IN_ESR}) AS held(day)
    WHERE day BETWEEN {_ACHIEVED} AND {_TODAY} AND NOT EXISTS (SELECT FROM {_ITEMS} AND i.state <> 'rejected'
        AND i.change <> 'withdrawal' AND i.content->>'achieved_on' = day AND {_ITEM_DIFFERS}))
    OR c.state = 'rejected' AND {IS_ON_ANOTHER_RECORD}
        AND NOT EXISTS (SELECT FROM {_ITEMS} AND i.state = 'confirmed'))"""
"""SQL condition: ESR shows the same training or newer. Our own record, with dates that are to be corrected, is none."""

_IS_OUTRANKED: Final = f"""(c.code = 'B209' AND (SELECT bool_or(day > {_TODAY})
    AND NOT bool_or(day BETWEEN {_ACHIEVED} AND {_TODAY}) FROM ({_FROM_ESR}) records))"""
"""The only newer record for which ESR declined it is dated in the future."""

_LOADED_EXPIRY: Final = select_last_item("i.content->>'expires_on'", "i.state = 'confirmed'")
_HAS_EXPIRED: Final = f"""(NULLIF(c.content->>'expires_on', '') < {_TODAY}
    AND COALESCE({_LOADED_EXPIRY}, '') < {_TODAY})"""

_MAY_BE_IN_ESR: Final = select_last_item(
    "i.change <> 'withdrawal'", "i.state = 'confirmed' OR i.state <> 'rejected' AND i.change <> 'withdrawal'"
)

_OF_INACTIVE: Final = f"""CASE
    WHEN {HAS_TASKS} THEN '{CompletionState.WORKLIST}'
    WHEN c.state = 'withdrawn' AND c.look_on IS NULL OR {_MAY_BE_IN_ESR} IS NOT TRUE THEN '{CompletionState.WITHDRAWN}'
    WHEN {WITHDRAWAL_HELD} THEN '{CompletionState.WITHDRAWAL_HELD}'
    WHEN c.state = 'unsendable' THEN '{CompletionState.UNSENDABLE}'
    WHEN c.state = 'rejected' AND {MAY_BE_CASE} AND (c.look_on IS NULL OR {select_last_item("i.change")} = 'withdrawal')
        THEN '{CompletionState.REJECTED}'
    ELSE '{CompletionState.WITHDRAWING}' END"""

_OF_REJECTED: Final = f"""CASE
    WHEN {ESR_HAS_TRAINING} THEN '{CompletionState.HELD_BY_ESR}'
    WHEN {_HAS_CHANGED} THEN '{CompletionState.WAITING}'
    WHEN c.code IN {NOT_EMPLOYED_CODES} AND {_HAS_EXPIRED} THEN '{CompletionState.EXPIRED}'
    WHEN c.code IN {NOT_EMPLOYED_CODES} THEN '{CompletionState.WORKLIST}'
    WHEN {MAY_BE_CASE} THEN '{CompletionState.REJECTED}'
    ELSE '{CompletionState.RESENDING}' END"""

_ESR_HOLD: Final = _select_hold(HoldKind.ESR_COMPLETIONS, "c")
_IS_ACTIVE: Final = "NOT (c.withdrawn OR c.barred)"
_IS_GIVEN_UP: Final = "(c.state = 'settled' AND c.given_up = c.revision)"
_IS_UNANSWERED: Final = "(c.state = 'overdue' AND c.waits_for = 'operator')"

COMPLETION_STATE: Final = f"""(CASE
    WHEN c.state = 'written' THEN '{CompletionState.WRITTEN}'
    WHEN c.asked THEN '{CompletionState.RESENDING}'
    WHEN c.state = 'sent' THEN '{CompletionState.SENT}'
    WHEN ({_IS_GIVEN_UP} OR {_IS_UNANSWERED} OR c.state = 'unsendable') AND {_IS_ACTIVE} AND {ESR_HAS_TRAINING}
        THEN '{CompletionState.HELD_BY_ESR}'
    WHEN {_IS_GIVEN_UP} THEN '{CompletionState.ABANDONED}'
    WHEN {_IS_UNANSWERED} THEN '{CompletionState.UNANSWERED}'
    WHEN c.state = 'overdue' THEN '{CompletionState.OVERDUE}'
    WHEN c.withdrawn OR c.barred THEN {_OF_INACTIVE}
    WHEN {_IS_OUTRANKED} THEN '{CompletionState.OUTRANKED}'
    WHEN c.state = 'held_by_esr' OR c.code = 'B209' OR (c.state, c.code) = ('rejected', 'B208')
        THEN '{CompletionState.HELD_BY_ESR}'
    WHEN c.state = 'confirmed' AND {_HAS_CHANGED} IS NOT TRUE THEN '{CompletionState.CONFIRMED}'
    WHEN {_ESR_HOLD} = 'held' THEN '{CompletionState.HELD}'
    WHEN {_ESR_HOLD} = 'rejected' AND c.code IN ('O109', 'O110') THEN '{CompletionState.DECLINED}'
    WHEN c.state = 'rejected' THEN {_OF_REJECTED}
    WHEN c.state = 'unsendable' THEN '{CompletionState.UNSENDABLE}'
    WHEN c.state = 'worklist' AND {HAS_TASKS} THEN '{CompletionState.WORKLIST}'
    WHEN c.state = 'withheld' AND c.code <> 'O110' OR c.code = 'O104' THEN '{CompletionState.WITHHELD}'
    ELSE '{CompletionState.WAITING}' END)"""
"""SQL: the ``CompletionState``. Only the caller knows the trust's mode, so ``planned`` is ``waiting`` here."""

IS_CASE: Final = f"({MAY_BE_CASE} AND {is_among(COMPLETION_STATE, CASE_STATES)})"
"""SQL condition: ESR lacks the completion, and will until someone acts."""

WAS_REJECTED: Final = f"""CASE WHEN c.state = 'rejected' THEN c.code <> 'B213'
    WHEN c.state IN ('written', 'sent') THEN (
    SELECT (i.state = 'rejected' AND i.code <> 'B213' OR i.code = 'B209') AND i.content->>'achieved_on' = {_ACHIEVED}
    FROM {_ITEMS} {_NEWEST_FIRST} OFFSET 1 LIMIT 1) END IS TRUE"""
"""B213 only says that a correction found nothing to replace. B209 declined it for a record that has since gone."""

REJECTED_FOR_LEAVERS: Final = f"""
SELECT c.vpd, c.person_id, c.key, c.code, c.content, r.reference, loaded.content AS held, loaded.esr_record_id
FROM (SELECT vpd, person_id, key, code, max(reference) AS reference FROM outbound.items
    WHERE vpd = ANY(CAST(:vpds AS text[])) AND state = 'rejected' AND code IN {NOT_EMPLOYED_CODES}
    GROUP BY 1, 2, 3, 4) r
JOIN outbound.completions c USING (vpd, person_id, key, code)
LEFT JOIN LATERAL (SELECT i.change, i.content, i.esr_record_id FROM {_ITEMS} AND i.state = 'confirmed'
    {_NEWEST_FIRST} LIMIT 1) loaded ON loaded.change <> 'withdrawal'
WHERE c.state = 'rejected' AND {_IS_ACTIVE} AND {COMPLETION_STATE} = '{CompletionState.WORKLIST}'
"""
"""The rejected completions that only ESR's administrator can enter. ``held`` is the wrong record of a correction."""

_LMS_HOLD: Final = _select_hold(HoldKind.LMS_COMPLETIONS, "d", f"h.fingerprint = {TRAINING_FINGERPRINT}")


def _has_difference(*codes: DifferenceCode) -> str:
    return f"""EXISTS (SELECT FROM outbound.differences x WHERE {is_among("x.code", codes)} AND x.state <> 'repaired'
        AND (x.vpd, x.person_id, x.change->>'source_key') = (d.vpd, d.person_id, d.key))"""


_IS_LOST: Final = _has_difference(
    DifferenceCode.COPY_MISSING, DifferenceCode.COPY_REMOVED, DifferenceCode.COPY_PURGED, DifferenceCode.COPY_REDATED
)
_IS_BACK: Final = _has_difference(DifferenceCode.COPY_RETIRED)

_IS_GONE: Final = f"""EXISTS (SELECT FROM outbound.differences x WHERE (x.vpd, x.person_id) = (d.vpd, d.person_id)
    AND x.code = '{DifferenceCode.COPY_GONE}' AND x.change->>'completed_on' = d.content->>'achieved_on'
    AND x.change->>'reference' IN (d.key, d.content->>'certification'))"""

COPY_STATE: Final = f"""(CASE
    WHEN d.state = 'held' THEN '{CopyState.WITHDRAWAL_HELD}'
    WHEN d.state = 'withdrawing' THEN '{CopyState.WITHDRAWING}'
    WHEN (d.ended <> '' OR d.state = 'withdrawn') AND ({UNWANTED_IN_LMS} AND NOT {_IS_GONE} OR {_IS_BACK})
        THEN '{CopyState.KEPT}'
    WHEN d.ended <> '' OR d.state = 'withdrawn' THEN '{CopyState.WITHDRAWN}'
    WHEN d.state = 'delivered' AND {_IS_LOST} THEN '{CopyState.LOST}'
    WHEN d.state = 'delivered' THEN '{CopyState.DELIVERED}'
    WHEN {_LMS_HOLD} = 'held' THEN '{CopyState.HELD}'
    WHEN {_LMS_HOLD} = 'rejected' THEN '{CopyState.DECLINED}'
    WHEN {REFUSED_LEARNING} THEN '{CopyState.REFUSED}'
    WHEN d.content->>'achieved_on' > {_TODAY} THEN '{CopyState.FUTURE}'
    ELSE '{CopyState.WAITING}' END)"""
"""SQL: the ``CopyState``."""
