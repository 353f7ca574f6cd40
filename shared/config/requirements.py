"""Requirements as a document of their own, their words, and the codes of the warnings about them."""

from collections.abc import Mapping
from typing import Final

from shared.codes import Code
from shared.config.compliance import AUDIENCE_FIELDS, ComplianceRule, RequirementSet
from shared.config.documents import parse_json, parse_yaml
from shared.errors import DecisionError

SOURCES: Final = {
    "lms": "The LMS's assignments",
    "esr": "ESR's requirements",
    "rules": "Your own rules, with or without ESR's requirements",
    "all": "The LMS's assignments and your own rules, with or without ESR's requirements",
}
"""``esr`` is not a source of its own, but stands for ``rules`` with ``esr_requirements: only``."""
ESR_MODES: Final = {
    "added": "The rules are added to what ESR requires",
    "first": "The rules apply only to people of whom ESR requires nothing",
    "ignored": "Only the rules apply",
    "only": "Only what ESR requires applies",
}

AUDIENCE_LABELS: Final = {
    "staff_groups": "Staff groups",
    "job_roles": "Job roles",
    "organisations": "Organisations",
    "positions": "Positions",
    "assignment_categories": "Assignment categories",
    "non_staff": "People who are not staff",
}


class RequirementCode(Code):
    """Warnings about requirements that may not do what was meant. None prevents applying a draft."""

    QW01 = ("QW01", "a rule applies to nobody", "Correct who it applies to, or remove the rule.")
    QW02 = ("QW02", "a value in a rule matches nobody", "Correct or remove the value, unless the post is only vacant.")
    QW03 = (
        "QW03",
        "ESR's requirements replace a rule",
        "To apply both, choose the option that adds the rules to what ESR requires ('added').",
    )
    QW04 = ("QW04", "a more specific requirement covers a rule for everyone", "Check the level, or remove the rule.")
    QW05 = (
        "QW05",
        "no competence meets a rule",
        "Check the level and the competence's name. Until then, everyone it applies to lacks the training.",
    )
    QW06 = (
        "QW06",
        "a rule accepts training for different patient groups",
        "If that is not meant, require a level with a topic, such as adult basic life support.",
    )
    QW07 = (
        "QW07",
        "an ESR requirement is for a job, and ESR's files do not give anyone's job ID",
        "Ask the ESR team which job role that is. Add a rule for it, and have them end the requirement in ESR.",
    )
    QW08 = (
        "QW08",
        "an ESR requirement names a competence or organisation that ESR has not sent",
        "Check for failed records, then ask for a full file.",
    )
    QW09 = ("QW09", "a subject names an unknown competence or level", "Correct it in the subject's levels.")
    QW10 = (
        "QW10",
        "the requirements in bridge.yaml are not used",
        "Remove them from bridge.yaml, or roll back the applied versions to use them again.",
    )
    QW11 = (
        "QW11",
        "a rule selects people by something that is known for nobody, such as wards",
        "A staff list from ESR can supply them (see docs/connecting/staff-list.md).",
    )
    QW12 = ("QW12", "ESR has renamed something that a rule names", "Use the new name or the ID of the one you mean.")
    QW13 = (
        "QW13",
        "the active requirements have changed without approval",
        "Correct the cause, or accept the change.",
    )


def requirements_from_yaml(text: str) -> RequirementSet:
    """Parse requirements from YAML. Raises DecisionError with line and key."""
    requirements = parse_yaml(RequirementSet, text, "requirements")
    if not requirements.model_fields_set:
        raise DecisionError(
            "the file has no requirements. Check that it was saved. To remove all rules, write 'rules: []'"
        )
    return requirements


def requirements_from_json(data: object) -> RequirementSet:
    """Parse requirements from JSON. Raises DecisionError naming each invalid key."""
    return parse_json(RequirementSet, data, "requirements")


def describe_audience(rule: ComplianceRule, organisations: Mapping[str, str]) -> list[str]:
    """Return a phrase for each of a rule's lists of people. ``organisations`` has their names by ID."""
    lists = {field: getattr(rule, field) for field in AUDIENCE_FIELDS}
    lists["organisations"] = [organisations.get(key, key) for key in rule.organisations]
    described = [f"{AUDIENCE_LABELS[field]}: {', '.join(values)}" for field, values in lists.items() if values]
    return described or ["Every employee"]
