"""Read-only views for administrators: definitions to map, a person's decisions, and date warnings."""

from typing import Any

from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.training.decisions.store import count_warnings, load_warnings, load_with_answers
from services.competency.training.store import people as store
from shared.contracts.training.competency import TrainingDecision
from shared.contracts.training.mappings import CompetenceDefinition, RenewalWarning, RenewalWarnings


async def list_definitions(connection: AsyncConnection, vpd: str) -> list[CompetenceDefinition]:
    """Return ESR's definitions by name, with the CSTF details parsed from each name."""
    by_id = await store.load_definitions(connection, vpd)
    return [
        CompetenceDefinition(
            competence_id=item.competence_id,
            competence=item.competence_name,
            **{"from": item.date_from},
            until=item.date_to,
            subject=item.skill.subject if item.skill else None,
            level=item.skill.level if item.skill else None,
            topic=item.skill.topic if item.skill else None,
            period=item.skill.period if item.skill else None,
        )
        for item in sorted(by_id.values(), key=lambda item: (item.competence_name, item.competence_id))
    ]


async def list_decisions(connection: AsyncConnection, vpd: str, person_id: str) -> list[TrainingDecision]:
    """Return the decisions on a person's training with their reasons, newest first."""
    rows = await load_with_answers(connection, vpd, person_id)
    return [
        TrainingDecision(**_summarise(row.decision), **({"esr_said": row.answer} if row.answer else {})) for row in rows
    ]


async def list_warnings(connection: AsyncConnection, vpd: str, limit: int) -> RenewalWarnings:
    """Return counts and examples of dates that differ between ESR and the LMS, and of unwanted LMS behaviour."""
    codes = await count_warnings(connection, vpd)
    rows = await load_warnings(connection, vpd, limit)
    warnings = [RenewalWarning(person_id=row.person_id, **_summarise(row.decision), warning=row.said) for row in rows]
    return RenewalWarnings(codes=codes, warnings=warnings)


def _summarise(decision: dict[str, Any]) -> dict[str, Any]:
    """Return a decision's non-empty fields, with its file and line."""
    fields = ("source", "verdict", "certification", "competence_id", "competence_name", "achieved_on", "expires_on",
             "due_on", "need", "why", "reason", "warnings")  # fmt: skip
    version = decision["version"]
    summary = {name: decision[name] for name in fields if decision.get(name)}
    provenance = decision.get("provenance", {})
    summary |= {name: provenance[name] for name in ("valid_until", "is_copy") if name in provenance}
    return summary | {"file": version["file"], "line": version["line"]}
