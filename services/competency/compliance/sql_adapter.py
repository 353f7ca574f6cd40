"""Expresses requirements as the pairs that the SQL reports join on. It does not support training in several parts."""

from services.competency.compliance.requirements import Requirements
from services.competency.compliance.targets import Target


def list_met_by(requirements: Requirements) -> list[tuple[Target, str]]:
    """Return (target, competence ID) pairs where the competence meets the target."""
    return sorted((target, key) for target, item in requirements.by_target.items() for key in item.competence_ids)


def list_implied(requirements: Requirements) -> list[tuple[Target, Target]]:
    """Return (general, specific) pairs where meeting the second also meets the first."""
    implied = requirements._implied  # noqa: SLF001
    return sorted((general, specific) for specific, generals in implied.items() for general in generals)
