"""The queries that divide the issues of ``outbound`` into tasks. What one action puts right is one row."""

from typing import Final

from services.outbound.model.drift import DifferenceCode
from services.outbound.store.conditions import HAS_WAY_IN, IS_FOR_WORKLIST, IS_UNDECIDED, build_worklist_parameters
from services.outbound.store.reports.entry_store import OPEN_ENTRIES
from services.outbound.store.reports.issue_store import UNDECIDED_CHANGES, WORKLIST_ENTRIES
from services.outbound.store.reports.report_store import REFUSED_LINKS
from services.outbound.store.schema import CANNOT_SIGN_IN, COMPLETION_CASES, IS_QUESTION, REFUSED_LEARNING
from shared.codes import AccountCode
from shared.contracts.attention.issues import IssueKind
from shared.platform.task_causes import CauseQuery

_ONE_PERSON: Final = "person_id AS subject, ARRAY[person_id] AS person_ids"
_ALL_PEOPLE: Final = "array_agg(DISTINCT person_id) AS person_ids, count(*) AS number"


def _explain_address(code: str) -> dict[str, str]:
    advice = "Enter a working e-mail address of their own in ESR. The password then follows by itself."
    if code == AccountCode.A107:
        advice += " Correct everyone who has this address on the same day, or the last one's password is sent to it."
    return {"meaning": AccountCode[code].meaning, "advice": advice}


def _explain_refusal(code: str) -> dict[str, str]:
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


ACCOUNTS: Final = (
    CauseQuery(
        IssueKind.MATCHES,
        f"SELECT {_ONE_PERSON}, changed_at AS since FROM outbound.matches WHERE vpd = :vpd AND {IS_QUESTION}",
    ),
    CauseQuery(
        IssueKind.LINKS_REFUSED,
        f"SELECT DISTINCT subject, ARRAY[subject] AS person_ids, why AS code FROM ({REFUSED_LINKS}) links "
        "WHERE vpd = :vpd",
    ),
    CauseQuery(
        IssueKind.ACCOUNTS_REFUSED,
        f"SELECT {_ONE_PERSON}, refused AS code FROM outbound.accounts WHERE vpd = :vpd AND refused <> ''",
        _explain_refusal,
    ),
    CauseQuery(
        IssueKind.JOBS_REFUSED,
        f"SELECT {_ALL_PEOPLE}, jobs_refused AS code FROM outbound.accounts "
        "WHERE vpd = :vpd AND jobs_refused <> '' GROUP BY jobs_refused",
    ),
    CauseQuery(
        IssueKind.VALUES_NOT_CLEARED,
        f"SELECT {_ONE_PERSON}, count(*) AS number FROM outbound.accounts, jsonb_object_keys(uncleared) "
        "WHERE vpd = :vpd AND uncleared <> '{}' GROUP BY person_id",
    ),
    CauseQuery(
        IssueKind.CANNOT_SIGN_IN,
        f"SELECT {_ONE_PERSON}, substring(warnings FROM 'A10[457]') AS code FROM outbound.accounts a "
        f"WHERE vpd = :vpd AND {CANNOT_SIGN_IN} AND NOT {HAS_WAY_IN}",
        _explain_address,
    ),
)

TRAINING: Final = CauseQuery(
    IssueKind.LEARNING_REFUSED,
    f"""
SELECT {_ALL_PEOPLE}, code, subject, 'the LMS rejected training for ' || subject AS meaning
FROM outbound.deliveries, COALESCE(NULLIF(content->>'certification', ''), 'evidence') AS subject
WHERE vpd = :vpd AND {REFUSED_LEARNING} GROUP BY code, subject""",
)

COMPLETIONS: Final = CauseQuery(
    IssueKind.COMPLETIONS,
    f"""
SELECT {_ALL_PEOPLE}, code, CASE WHEN code LIKE 'F%' OR code IN ('O201', 'O204') THEN ''
    WHEN code IN ('B204', 'B205', 'B210', 'B212') THEN COALESCE(content->>'competence_id', '')
    ELSE person_id END AS subject
FROM outbound.completions c WHERE vpd = :vpd AND {COMPLETION_CASES} AND NOT {IS_FOR_WORKLIST} GROUP BY code, subject""",
    _explain_completion,
    build_worklist_parameters,
)
"""A rejection is caused by the file, the competence or the person."""

WORKLIST: Final = CauseQuery(
    IssueKind.ESR_WORKLIST,
    f"SELECT {_ONE_PERSON}, count(*) AS number, 'Make the changes on the worklist.' AS advice "
    f"FROM {WORKLIST_ENTRIES} GROUP BY person_id",
    parameters=build_worklist_parameters,
)

HOLDS: Final = CauseQuery(
    None,
    f"""
SELECT what, {_ALL_PEOPLE}, min(since) AS since, 'guards/holds/' || kind AS page,
    concat(CAST(since AT TIME ZONE 'Europe/London' AS date)) AS subject
FROM (SELECT what, kind, person_id, since FROM ({UNDECIDED_CHANGES}) changes UNION ALL
    SELECT kind, kind, person_id, since FROM outbound.held_surges WHERE vpd = :vpd AND {IS_UNDECIDED}) held
GROUP BY what, kind, subject""",
)
"""Each day's batch is a task, so that a second accident is news."""

DIFFERENCES: Final = CauseQuery(
    IssueKind.DIFFERENCES,
    f"SELECT {_ONE_PERSON}, code, count(*) AS number, COALESCE(min(message), '') AS meaning "
    f"FROM ({OPEN_ENTRIES}) listed GROUP BY person_id, code",
    _explain_difference,
)
