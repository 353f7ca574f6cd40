"""Works out which subjects and levels have a target percentage of their own. No I/O."""

from collections import defaultdict

from services.competency.reporting.requirements.requirements import Requirements
from services.competency.reporting.requirements.targets import make_level_key
from shared.config.compliance import split_target_key


def resolve_targets(requirements: Requirements) -> dict[str, float]:
    """Return the targets by the keys that reports use.

    A level without a target has its subject's, and a subject with only one level has that level's.
    """
    targets = {_resolve_key(name, requirements): percent for name, percent in requirements.settings.targets.items()}
    levels: dict[str, set[str]] = defaultdict(set)
    for need in requirements.by_target.values():
        levels[need.subject].add(need.level)
    for subject, keys in levels.items():
        for key in sorted(keys):
            if key in targets and len(keys) == 1:
                targets[subject] = targets[key]
            elif subject in targets:
                targets.setdefault(key, targets[subject])
    return targets


def _resolve_key(name: str, requirements: Requirements) -> str:
    subject, level = split_target_key(name)
    if subject not in requirements.subjects.titles:
        target = requirements.subjects.resolve_competence(name if name in requirements.definitions else "", name)
        subject, level = target.subject, target.level
    return make_level_key(subject, level) if level else subject
