"""The queries behind the tasks of ``outbound``. What one action puts right is one row."""

from typing import Final

from services.outbound.model.drift import DifferenceCode
from services.outbound.model.matches import OTHER_ACCOUNT_REASONS, SECOND_ACCOUNT
from services.outbound.store.conditions import (
    HAS_WAY_IN,
    IS_FOR_DELETED,
    IS_UNDECIDED,
)
from services.outbound.store.outcomes.reports import HAS_OUTCOME_ISSUES, select_trusts
from services.outbound.store.reports.entry_store import OPEN_ENTRIES
from services.outbound.store.reports.report_store import REFUSED_LINKS
from services.outbound.store.schema import CANNOT_SIGN_IN, HAS_TASKS, IS_QUESTION, REFUSED_LEARNING, WITHDRAWAL_HELD
from services.outbound.store.states import IS_CASE, REJECTED_FOR_LEAVERS, select_last_item
from shared.codes import AccountCode
from shared.contracts.attention.declaration import Owner
from shared.contracts.attention.issues import IssueKind
from shared.events import ConflictCode
from shared.platform.task_causes import ALL_PEOPLE, TaskQuery, select_items

_ONE_PERSON: Final = "vpd, person_id AS subject, ARRAY[person_id] AS person_ids"
_DATES: Final = (
    """concat('achieved on ', content->>'achieved_on', ', expires on ' || NULLIF(content->>'expires_on', ''))"""
)


def _explain_address(code: str) -> dict[str, str]:
    advice = "Enter a working e-mail address of their own in ESR. The password then follows by itself."
    if code == AccountCode.A107:
        advice += " If it really is theirs alone, set a password for them in the LMS."
    return {"meaning": AccountCode[code].meaning, "advice": advice}


def _explain_match(code: str) -> dict[str, str]:
    if code != SECOND_ACCOUNT:
        return {}
    return {
        "meaning": "a person may have a second account, whose training does not reach ESR",
        "advice": "Decide which account is theirs. Either link the second, which closes the first, or keep the first.",
    }


def _explain_refusal(code: str) -> dict[str, str]:
    if code == "idnumber-taken":
        return {"meaning": "another account in the LMS has this person's ID number"}
    value = {"username-taken": "user name", "email-taken": "e-mail address"}.get(code)
    if value is None:
        return {}
    return {
        "meaning": f"another account in the LMS has this person's {value}",
        "advice": f"Search the LMS for the {value}. Link that account if it is theirs, and otherwise change it there.",
    }


def _explain_completion(code: str) -> dict[str, str]:
    from shared.contracts.completions.confirmation_codes.descriptions import describe_code  # noqa: PLC0415 - rarely used

    description = describe_code(code)
    return {"meaning": f"ESR has not accepted training: {description['meaning']}", "advice": description["advice"]}


def _explain_difference(code: str) -> dict[str, str]:
    if code not in list(DifferenceCode):  # a conflict has its own message
        return {}
    return {"meaning": DifferenceCode(code).meaning, "advice": DifferenceCode(code).advice}


_UNCLEARED_ITEMS: Final = select_items(detail="'clear the ' || name")

ACCOUNTS: Final = (
    TaskQuery(
        IssueKind.MATCHES,
        f"SELECT {_ONE_PERSON}, changed_at AS since, CASE WHEN reason IN {(SECOND_ACCOUNT, *OTHER_ACCOUNT_REASONS)} "
        f"THEN '{SECOND_ACCOUNT}' ELSE '' END AS code FROM outbound.matches WHERE {IS_QUESTION}",
        _explain_match,
    ),
    TaskQuery(
        IssueKind.LINKS_REFUSED,
        f"SELECT DISTINCT vpd, subject, ARRAY[subject] AS person_ids, why AS code, 'matches' AS page "
        f"FROM ({REFUSED_LINKS}) links",
    ),
    TaskQuery(
        IssueKind.ACCOUNTS_REFUSED,
        f"SELECT {_ONE_PERSON}, refused AS code FROM outbound.accounts WHERE refused <> ''",
        _explain_refusal,
    ),
    TaskQuery(
        IssueKind.JOBS_REFUSED,
        """
SELECT vpd, code, count(*) AS number, array_remove(array_agg(person_id), NULL) AS person_ids
FROM (SELECT vpd, jobs_refused AS code, person_id FROM outbound.accounts WHERE jobs_refused <> ''
    UNION ALL SELECT vpd, refused, NULL FROM outbound.hierarchy WHERE refused <> '') refusals GROUP BY vpd, code""",
    ),
    TaskQuery(
        IssueKind.VALUES_NOT_CLEARED,
        f"SELECT {_ONE_PERSON}, count(*) AS number, {_UNCLEARED_ITEMS} "
        "FROM outbound.accounts, jsonb_object_keys(uncleared) AS name "
        "WHERE uncleared <> '{}' GROUP BY vpd, person_id",
    ),
    TaskQuery(
        IssueKind.CANNOT_SIGN_IN,
        f"SELECT {_ONE_PERSON}, substring(warnings FROM 'A10[457]') AS code FROM outbound.accounts a "
        f"WHERE {CANNOT_SIGN_IN} AND NOT ({HAS_OUTCOME_ISSUES} AND {HAS_WAY_IN})",
        _explain_address,
        select_trusts,
    ),
)

_REFUSED_ITEMS: Final = select_items(subject="content->>'competence_name'", detail=_DATES)

TRAINING: Final = TaskQuery(
    IssueKind.LEARNING_REFUSED,
    f"""
SELECT vpd, {ALL_PEOPLE}, {_REFUSED_ITEMS}, code, subject,
    CASE subject WHEN 'evidence' THEN 'the LMS rejected evidence of training'
        ELSE concat('the LMS rejected training for ''', subject, '''') END AS meaning
FROM outbound.deliveries d, COALESCE(NULLIF(content->>'certification', ''), 'evidence') AS subject
WHERE {REFUSED_LEARNING} AND NOT {IS_FOR_DELETED} GROUP BY vpd, code, subject""",
)

_COMPLETION_ITEMS: Final = select_items(
    subject="COALESCE(NULLIF(content->>'certification', ''), content->>'competence_name')",
    detail=f"""concat_ws(', ', {_DATES}, 'reference ' || sent.reference,
        CASE WHEN state = 'unsendable' THEN 'invalid in the column ' || NULLIF(fault_column, '') END)""",
    page="'completions/references/' || sent.reference",
)

COMPLETIONS: Final = TaskQuery(
    IssueKind.COMPLETIONS,
    f"""
SELECT vpd, {ALL_PEOPLE}, {_COMPLETION_ITEMS}, code, CASE WHEN code LIKE 'F%' OR code IN ('O201', 'O204') THEN ''
    WHEN code IN ('B204', 'B205', 'B210', 'B212') THEN COALESCE(content->>'competence_id', '')
    ELSE person_id END AS subject, min(stopped_at) AS since
FROM outbound.completions c, LATERAL (SELECT {select_last_item("i.reference")} AS reference OFFSET 0) sent
WHERE {IS_CASE} GROUP BY vpd, code, subject""",
    _explain_completion,
)
"""A rejection is caused by the file, the competence or the person."""

WORKLIST: Final = TaskQuery(
    IssueKind.ESR_WORKLIST,
    f"""
SELECT vpd, array_agg(person_id) AS person_ids, CAST(sum(entries) AS int) AS number,
    jsonb_agg(jsonb_build_object('person_id', person_id, 'key', person_id) ORDER BY person_id) AS items,
    'Make the changes on the worklist.' AS advice
FROM (SELECT vpd, person_id, count(*) AS entries FROM (
    SELECT vpd, person_id FROM outbound.completions, jsonb_array_elements(tasks) WHERE {HAS_TASKS}
    UNION ALL SELECT vpd, person_id FROM ({REJECTED_FOR_LEAVERS}) rejected) entries GROUP BY 1, 2) people
GROUP BY vpd""",
)
"""The administrator types all of them at one sitting, so they are one task."""

_HELD_ITEMS: Final = select_items(
    subject=r"""CASE WHEN kind = 'repairs' AND change LIKE 'job-%' THEN 'a job'
        WHEN kind = 'repairs' AND change LIKE 'account-%' THEN replace(regexp_replace(change, '^\S+ ?', ''), '_', ' ')
        WHEN kind = 'repairs' THEN regexp_replace(change, '^\S+ ?| ?\d+-\d+-\d+$', '', 'g')
        WHEN change = 'job adopted' THEN 'a job that an administrator entered'
        WHEN kind NOT IN ('suspensions', 'erasures') THEN replace(change, 'idnumber', 'ID number') END""",
    detail="""CASE WHEN kind IN ('esr-completions', 'lms-completions') THEN after
        WHEN kind IN ('esr-withdrawals', 'lms-withdrawals') THEN 'achieved on ' || NULLIF(before, '')
        WHEN kind = 'repairs' AND after = 'repaired' THEN before END""",
)
"""Other values may be personal, so only the hold's own page has them."""

HOLDS: Final = TaskQuery(
    None,
    f"""
SELECT vpd, replace(kind, 'erasures', '{IssueKind.ERASURES_HELD}') AS what, {ALL_PEOPLE}, {_HELD_ITEMS},
    min(since) AS since, 'approvals/holds/' || kind AS page, kind AS hold,
    concat(CAST(since AT TIME ZONE 'Europe/London' AS date)) AS subject
FROM (SELECT vpd, kind, person_id, since, subject AS change, before, after FROM outbound.held_changes h
    WHERE {IS_UNDECIDED} AND kind NOT IN ('purged-training', 'resets')
        AND (kind <> 'esr-withdrawals' OR EXISTS (SELECT FROM outbound.completions c WHERE {WITHDRAWAL_HELD}
            AND (c.vpd, c.person_id, c.person_id || '/' || c.key) = (h.vpd, h.person_id, h.key)))) held
GROUP BY vpd, kind, subject""",
)
"""Each day's batch is a task, so that a second accident is news.

Purged training is among the differences, and resets are the site's problems.
"""

_DIFFERENCE_ITEMS: Final = select_items(
    subject="""CASE WHEN kind = 'evidence' THEN (SELECT d.content->>'competence_name' FROM outbound.deliveries d
        WHERE (d.vpd, d.person_id, d.key) = (listed.vpd, listed.source_person_id, listed.key))
        WHEN kind = 'job' THEN 'a job' WHEN kind = 'account' THEN replace(reference, '_', ' ') ELSE reference END""",
    detail="""concat_ws(', ', 'achieved on ' || NULLIF(completed_on, ''),
        'the LMS has ' || NULLIF(lms_completed_on, ''))""",
)
_IS_FUTURE_IN_ESR: Final = f"code = '{ConflictCode.IMPOSSIBLE_DATE}' AND strpos(message, 'Date From in ESR') > 0"

DIFFERENCES: Final = TaskQuery(
    IssueKind.DIFFERENCES,
    f"""
SELECT {_ONE_PERSON}, code, count(*) AS number, COALESCE(min(message), '') AS meaning, {_DIFFERENCE_ITEMS},
    CASE WHEN bool_and({_IS_FUTURE_IN_ESR}) THEN '{Owner.ESR}' ELSE '' END AS owner
FROM ({OPEN_ENTRIES}) listed GROUP BY vpd, person_id, code""",
    _explain_difference,
)
