"""Read-only views for administrators: definitions to map, a person's decisions, and date warnings."""

from typing import Any

from sqlalchemy import func, select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency import store
from services.competency.schema import DECISIONS


async def list_definitions(connection: AsyncConnection, vpd: str) -> list[dict[str, Any]]:
    """Return ESR's definitions by name, with the CSTF details parsed from each name."""
    by_id = await store.load_definitions(connection, vpd)
    rows: list[dict[str, Any]] = []
    for definition in sorted(
        by_id.values(), key=lambda definition: (definition.competence_name, definition.competence_id)
    ):
        skill = definition.skill
        rows.append(
            {
                "competence_id": definition.competence_id,
                "competence": definition.competence_name,
                "from": definition.date_from.isoformat(),
                "until": definition.date_to.isoformat() if definition.date_to else None,
                "subject": skill.subject if skill else None,
                "level": skill.level if skill else None,
                "topic": skill.topic if skill else None,
                "period": skill.period if skill else None,
            }
        )
    return rows


async def list_decisions(connection: AsyncConnection, vpd: str, person_id: str) -> list[dict[str, Any]]:
    """Return the decisions on a person's training with their reasons, newest first."""
    query = select(DECISIONS.c.decision, DECISIONS.c.answer).where(
        DECISIONS.c.vpd == vpd, DECISIONS.c.person_id == person_id, DECISIONS.c.verdict != "requirement"
    )
    rows = await connection.execute(query.order_by(DECISIONS.c.decision["achieved_on"].astext.desc(), DECISIONS.c.key))
    return [_summarise(row.decision) | ({"esr_said": row.answer} if row.answer else {}) for row in rows]


async def list_warnings(connection: AsyncConnection, vpd: str, limit: int) -> dict[str, Any]:
    """Return counts and examples of dates that differ between ESR and the LMS, and of unwanted LMS behaviour."""
    warned = DECISIONS.c.decision["warnings"]
    condition = (DECISIONS.c.vpd == vpd) & (DECISIONS.c.verdict != "removed")
    query = select(func.jsonb_array_elements_text(warned).label("said"), DECISIONS.c.person_id, DECISIONS.c.decision)
    subquery = query.where(condition).subquery()
    code = func.split_part(subquery.c.said, " ", 1)
    counts = await connection.execute(select(code.label("code"), func.count().label("number")).group_by(code))
    rows = await connection.execute(select(subquery).order_by(subquery.c.said, subquery.c.person_id).limit(limit))
    return {
        "codes": {row.code: row.number for row in sorted(counts, key=lambda row: row.code)},
        "warnings": [{"person_id": row.person_id, **_summarise(row.decision), "warning": row.said} for row in rows],
    }


def _summarise(decision: dict[str, Any]) -> dict[str, Any]:
    """Return a decision's non-empty fields, with its file and line."""
    fields = ("source", "verdict", "certification", "competence_id", "competence_name", "achieved_on", "expires_on",
             "due_on", "need", "why", "reason", "warnings")  # fmt: skip
    version = decision["version"]
    summary = {name: decision[name] for name in fields if decision.get(name)}
    provenance = decision.get("provenance", {})
    summary |= {name: provenance[name] for name in ("valid_until", "is_copy") if name in provenance}
    return summary | {"file": version["file"], "line": version["line"]}
