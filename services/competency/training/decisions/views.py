"""Read-only views for administrators: definitions to map, a person's decisions, and date warnings."""

from collections.abc import Sequence
from operator import attrgetter
from typing import Any

from services.competency.training.decisions.store import count_warnings, load_warnings, load_with_answers
from services.competency.training.store.definitions import (
    load_definitions,
)
from services.competency.training.translation.catalogue import Definition
from shared.contracts.training.competency import TrainingDecision
from shared.contracts.training.mappings import CompetenceDefinition, RenewalWarning, RenewalWarnings
from shared.db.engine import Connection
from shared.formats.framework.meanings import Framework


async def list_definitions(connection: Connection, vpd: str, framework: Framework) -> list[CompetenceDefinition]:
    """Return ESR's definitions by name, with what each means in the framework."""
    by_id = await load_definitions(connection, vpd, framework)
    definitions = sorted(by_id.values(), key=attrgetter("competence_name", "competence_id"))
    return [_describe_definition(definition) for definition in definitions]


def _describe_definition(definition: Definition) -> CompetenceDefinition:
    fields = {
        "competence_id": definition.competence_id,
        "competence": definition.competence_name,
        "from": definition.date_from,
        "until": definition.date_to,
    }
    skill = definition.skill
    if skill:
        fields |= {"subject": skill.subject, "level": skill.level, "topic": skill.topic, "period": skill.period}
    else:
        fields |= dict.fromkeys(("subject", "level", "topic", "period"))
    return CompetenceDefinition.model_validate(fields)


async def list_decisions(connection: Connection, vpd: str, person_ids: Sequence[str]) -> list[TrainingDecision]:
    """Return the decisions on the training of a person's records with their reasons, each record's newest first."""
    decisions = []
    rows = [row for person_id in person_ids for row in await load_with_answers(connection, vpd, person_id)]
    for row in rows:
        fields = _summarise(row.decision)
        if row.answer:
            fields["esr_said"] = row.answer
        decisions.append(TrainingDecision(**fields))
    return decisions


async def list_warnings(connection: Connection, vpd: str, limit: int) -> RenewalWarnings:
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
    if hold := provenance.get("copy_status", {}).get("hold"):
        summary["reason"] = "; ".join(filter(None, (f"it is {hold}, and does not count", summary.get("reason"))))
    return summary | {"file": version["file"], "line": version["line"]}
