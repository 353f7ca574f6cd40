"""Compliance statistics and lists for a date, each computed by a single SQL statement."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date
from typing import Any, Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency import store as competency
from services.competency.compliance import store
from services.competency.compliance.requirements import Requirements
from services.competency.compliance.sql_adapter import list_implied, list_met_by
from services.competency.compliance.status import STATUS_FILTERS, STATUSES
from shared.config.compliance import ComplianceSettings
from shared.contracts.choices import MAX_COMPLIANCE_ROWS, ComplianceGrouping, ComplianceStatus


@dataclass(frozen=True, slots=True)
class ComplianceScope:
    """The date, people and requirements to report on. None matches all; empty matches those with no value."""

    day: date
    organisation: str | None = None
    """An organisation's ID."""
    staff_group: str | None = None
    subject: str | None = None
    """A CSTF subject key or a competence name."""


async def compute_statistics(
    connection: AsyncConnection, vpd: str, settings: ComplianceSettings, scope: ComplianceScope, by: ComplianceGrouping
) -> dict[str, Any]:
    """Count requirements by status, for the whole trust and for each organisation, staff group or subject.

    Keys: ``day``, ``by``, ``rows`` and ``total``. Each row has ``key``, ``name``, ``people`` (with any requirement),
    ``lacking_people`` (with one expired or never achieved), ``required`` (the sum of the statuses), ``valid`` (all
    statuses except expired and never), ``percent`` (valid out of required) and each status.
    """
    params, titles = await prepare_query(connection, vpd, settings, scope)
    rows: list[dict[str, Any]] = []
    total: dict[str, Any] = {}
    for record in (await connection.execute(_STATISTICS[by], params)).mappings():
        row = _statistics_row(dict(record), titles)
        if row.pop("whole"):
            total = row
        elif by != "trust":
            rows.append(row)
    rows.sort(key=lambda row: (row["name"].casefold(), row["key"]))
    return {"day": scope.day.isoformat(), "by": by, "rows": rows, "total": total}


async def list_people(
    connection: AsyncConnection,
    vpd: str,
    settings: ComplianceSettings,
    scope: ComplianceScope,
    status: ComplianceStatus,
    *,
    reveal: bool = False,
    limit: int = MAX_COMPLIANCE_ROWS,
) -> dict[str, Any]:
    """List a row for each person and requirement with a status, earliest expiry first.

    Keys: ``day``, ``status``, ``total`` (all matches) and ``rows`` (up to ``limit``). Names need ``reveal``.
    ``expires_on`` is None if the competence does not expire or was never achieved.
    """
    params, titles = await prepare_query(connection, vpd, settings, scope)
    params |= {"statuses": list(STATUS_FILTERS[status]), "most": limit}
    records = [dict(row) for row in (await connection.execute(_PEOPLE, params)).mappings()]
    total = records[0]["total"] if records else 0
    return {
        "day": scope.day.isoformat(),
        "status": status,
        "total": total,
        "rows": [_person_row(row, titles, reveal=reveal) for row in records],
    }


async def prepare_query(
    connection: AsyncConnection, vpd: str, settings: ComplianceSettings, scope: ComplianceScope
) -> tuple[dict[str, Any], dict[str, str]]:
    """Return the SQL parameters, and the titles of subjects and of requirements by number."""
    await connection.execute(_DISABLE_NESTED_LOOPS)
    definitions = await competency.load_definitions(connection, vpd)
    required = await store.load_esr_requirements(connection, vpd)
    requirements = Requirements(settings, required, definitions, scope.day)
    numbers = {target: number for number, target in enumerate(requirements.targets)}
    met, implied = list_met_by(requirements), list_implied(requirements)
    titles = {str(number): requirements.by_target[target].title for target, number in numbers.items()}
    params = {
        "vpd": vpd,
        "day": scope.day,
        "organisation": scope.organisation,
        "staff_group": scope.staff_group,
        "subject": scope.subject,
        "trait": [need.trait for need in requirements.needs],
        "needed": [numbers[need.target] for need in requirements.needs],
        "by_esr": [need.by_esr for need in requirements.needs],
        "target": [numbers[target] for target, _ in met],
        "competence": [competence for _, competence in met],
        "general": [numbers[general] for general, _ in implied],
        "special": [numbers[specific] for _, specific in implied],
        "number": list(numbers.values()),
        "of_subject": [target.subject for target in numbers],
    }
    return params, titles | {target.subject: requirements.by_target[target].subject_title for target in numbers}


def _statistics_row(row: dict[str, Any], titles: Mapping[str, str]) -> dict[str, Any]:
    row["valid"] = sum(row[status_name] for status_name in STATUS_FILTERS["valid"])
    row["percent"] = round(100 * row["valid"] / row["required"], 1) if row["required"] else 100.0
    row["name"] = row["name"] or titles.get(row["key"], row["key"])
    return row


def _person_row(row: dict[str, Any], titles: Mapping[str, str], *, reveal: bool) -> dict[str, Any]:
    del row["total"]
    name = row.pop("person_name")
    row["requirement"] = titles[str(row.pop("target"))]
    row["expires_on"] = row["expires_on"].isoformat() if row["expires_on"] else None
    return {"person_id": row.pop("person_id"), **({"name": name} if reveal else {}), **row}


_DISABLE_NESTED_LOOPS: Final = text("SET LOCAL enable_nestloop = off")
"""Applies to the transaction. The planner underestimates rows and would scan all staff for each requirement."""

REQUIREMENTS_SQL: Final = """
WITH n AS (
    SELECT * FROM unnest(CAST(:trait AS text[]), CAST(:needed AS int[]), CAST(:by_esr AS boolean[]))
        AS n(trait, target, by_esr)
), met AS (
    SELECT * FROM unnest(CAST(:target AS int[]), CAST(:competence AS text[])) AS m(target, competence_id)
), targets AS (
    SELECT * FROM unnest(CAST(:number AS int[]), CAST(:of_subject AS text[])) AS g(target, subject)
), wanted AS (
    SELECT s.human, n.target, n.by_esr, bool_or(n.by_esr) OVER (PARTITION BY s.human) AS any_by_esr
    FROM competency.staff s CROSS JOIN LATERAL unnest(s.traits) AS t(trait) JOIN n USING (trait) WHERE s.vpd = :vpd
), asked AS (
    SELECT DISTINCT human, target FROM wanted WHERE by_esr = any_by_esr
), needed AS (
    SELECT human, target FROM asked EXCEPT
    SELECT asked.human, i.general FROM asked
    JOIN unnest(CAST(:general AS int[]), CAST(:special AS int[])) AS i(general, special) ON i.special = asked.target
), who AS (
    SELECT DISTINCT ON (human) * FROM competency.staff WHERE vpd = :vpd AND traits <> '{}'
    ORDER BY human, person_id <> human, person_id
)"""
"""CTEs for each individual's requirements (``needed``), details and matching achievements (``met``).

``needed`` has one row per individual and target.
"""

FILTER_SQL: Final = """
    (CAST(:organisation AS text) IS NULL OR who.organisation_id = :organisation)
    AND (CAST(:staff_group AS text) IS NULL OR who.staff_group = :staff_group)
    AND (CAST(:subject AS text) IS NULL OR targets.subject = :subject)
"""

_STATUS_SQL: Final = f"""
{REQUIREMENTS_SQL}, held AS (
    SELECT s.human, met.target, max(coalesce(h.expires_on, 'infinity')) AS until
    FROM competency.holdings h JOIN competency.staff s ON (s.vpd, s.person_id) = (h.vpd, h.person_id)
    JOIN met USING (competence_id) WHERE h.vpd = :vpd AND h.achieved_on <= CAST(:day AS date) GROUP BY 1, 2
), standing AS (
    SELECT who.human, who.person_id, who.employee_number, who.name AS person_name, who.organisation_id,
        who.organisation_name, who.staff_group, who.position_name, targets.subject, target, held.until,
        CASE WHEN held.until IS NULL THEN 'never' WHEN held.until < CAST(:day AS date) THEN 'expired'
            WHEN held.until <= CAST(:day AS date) + 30 THEN 'due_30'
            WHEN held.until <= CAST(:day AS date) + 60 THEN 'due_60'
            WHEN held.until <= CAST(:day AS date) + 90 THEN 'due_90' ELSE 'compliant' END AS status
    FROM needed JOIN who USING (human) JOIN targets USING (target) LEFT JOIN held USING (human, target)
    WHERE {FILTER_SQL}
)
"""  # noqa: S608 - made of constants

_COUNTS: Final = ", ".join(
    f"count(*) FILTER (WHERE status = '{status_name}') AS {status_name}" for status_name in STATUSES
)

_GROUPS: Final[dict[ComplianceGrouping, tuple[str, str]]] = {
    "trust": ("CAST('' AS text)", "''"),
    "organisation": ("organisation_id", "max(organisation_name)"),
    "staff-group": ("staff_group", "''"),
    "subject": ("subject", "''"),
}

_STATISTICS: Final = {
    by: text(f"""
{_STATUS_SQL}
SELECT coalesce(key, '') AS key, coalesce(CASE WHEN grouping(key) = 0 THEN {name} END, '') AS name,
    count(DISTINCT human) AS people,
    count(DISTINCT human) FILTER (WHERE status IN ('expired', 'never')) AS lacking_people,
    count(*) AS required, {_COUNTS}, grouping(key) = 1 AS whole
FROM (SELECT *, {group} AS key FROM standing) AS s
GROUP BY GROUPING SETS ((key), ())
""")  # noqa: S608 - made of constants
    for by, (group, name) in _GROUPS.items()
}

_PEOPLE: Final = text(f"""
{_STATUS_SQL}
SELECT person_id, person_name, employee_number, organisation_id, organisation_name AS organisation, staff_group,
    position_name AS position, subject, target, status,
    CASE WHEN until < 'infinity' THEN until END AS expires_on, count(*) OVER () AS total
FROM standing WHERE status = ANY(CAST(:statuses AS text[])) ORDER BY until NULLS FIRST, person_id, target LIMIT :most
""")  # noqa: S608 - made of constants
