"""Divides requirements into the rules that are edited, and words each rule. No I/O."""

from collections.abc import Iterable, Mapping
from functools import partial
from typing import Any, Final

from services.competency.versioning.edits import Layout, RuleKey
from shared.common.json_types import Json
from shared.config.compliance import AUDIENCE_FIELDS, TRAINING_FIELDS, ComplianceRule, ComplianceSettings, Subject
from shared.config.requirements import ESR_MODES, SOURCES, describe_audience, requirements_from_json
from shared.formats.cstf import format_competence_name

_OPTIONS: Final[Mapping[str, Mapping[Any, str]]] = {
    "source": {source: f"Source: {words}" for source, words in SOURCES.items()},
    "esr_requirements": ESR_MODES,
    "higher_levels": {True: "A higher level meets a requirement for a lower one"},
}


def build_layout(settings: ComplianceSettings) -> Layout:
    """Return the layout for a trust with the framework of these settings, which gives its default rules."""
    return Layout(
        lists={"rules": _identify_rule, "subjects": lambda subject: (subject["key"],)},
        tidy=partial(_tidy, settings),
        spell_out=lambda document: settings.with_requirements(requirements_from_json(document)).to_explicit_json(),
    )


def _identify_rule(rule: Json) -> tuple[str, str]:
    training = [rule.get(name, "") for name in TRAINING_FIELDS]
    audience = [sorted(rule.get(name, ())) for name in AUDIENCE_FIELDS]
    return repr(training), repr(audience)


def _tidy(settings: ComplianceSettings, document: Json, sources: Iterable[Json]) -> Json:
    """A subject that one author has removed stays, if a rule of another requires it."""
    subjects = {subject["key"]: subject for subject in document.get("subjects", ())}
    missing = {rule.get("subject") for rule in document.get("rules", ())} - settings.base_framework.subjects.keys()
    for source in sources:
        subjects = {item["key"]: item for item in source.get("subjects", ()) if item["key"] in missing} | subjects
    return requirements_from_json(document | {"subjects": list(subjects.values())}).to_json()


def describe_rule(
    titles: Mapping[str, str],
    organisations: Mapping[str, str],
    key: RuleKey,
    value: Any,  # noqa: ANN401 - a part of a JSON document
) -> str:
    """Return a rule in words. ``titles`` has the names of subjects by key, and of competences by ID."""
    if key[0] == "rules":
        return "; ".join(_describe_requirement(ComplianceRule(**rule), titles, organisations) for rule in value)
    if key[0] == "subjects":
        return _describe_subject(Subject(**value[0]), titles)
    return _OPTIONS[key[0]][value]


def _describe_requirement(rule: ComplianceRule, titles: Mapping[str, str], organisations: Mapping[str, str]) -> str:
    name = _name(rule.subject or rule.competence_id or rule.competence, titles)
    training = ", ".join(filter(None, (name, rule.level and f"level {rule.level}", rule.topic)))
    joint = " and " if rule.match == "all" else " or "
    return f"{training} for {joint.join(describe_audience(rule, organisations))}"


def _describe_subject(subject: Subject, titles: Mapping[str, str]) -> str:
    levels = []
    for level in subject.levels:
        lists = {"all of": level.all_of, "one of": level.any_of, "also meeting": level.includes}
        parts = [f"{words} {', '.join(_name(key, titles) for key in keys)}" for words, keys in lists.items() if keys]
        levels.append(f"level {level.level} by {' and '.join(parts)}")
    return f"The subject {subject.title or _name(subject.key, titles)}: {'; '.join(levels)}"


def _name(key: str, titles: Mapping[str, str]) -> str:
    return format_competence_name(titles.get(key, key))
