"""Requirement targets (a subject and optional level, or a competence) and what meets them. No I/O."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from shared.formats.cstf import SUBJECT_TITLES, CoreSkill, format_subject, parse_levels

ANY_LEVEL: Final = "any"
"""In a level's key, stands for a requirement that names no level."""

_PATIENT_GROUP: Final = re.compile(r"paediatric|newborn|neonatal")


@dataclass(frozen=True, slots=True, order=True)
class Target:
    """A required item. ``subject`` is a subject's key, or the name of another competence, which has no levels."""

    subject: str
    level: str = ""
    """Empty matches any level."""
    topic: str = ""
    """Any further words in the competence's name, in lower case. Empty matches any topic."""
    competence_id: str = ""
    """The ID of a non-CSTF competence, if ESR has defined it."""

    def describe(self, subject_titles: Mapping[str, str] = SUBJECT_TITLES) -> str:
        """Return the display name, including level and topic."""
        return format_subject(subject_titles.get(self.subject, self.subject), self.level, self.topic)


def make_level_key(subject: str, level: str) -> str:
    """Return the key by which reports name a level of a subject."""
    return f"{subject}:{level}"


def split_level_key(key: str) -> tuple[str, str]:
    """Return the subject and level of a level's key. A subject with levels never has a colon in its own key."""
    subject, _, level = key.partition(":")
    return subject, level


def meets_target(skill: CoreSkill, target: Target, *, higher_levels: bool) -> bool:
    """Whether a CSTF competence has the target's subject and topic and covers its level.

    With ``higher_levels``, a higher level of the subject also meets it, unless it is for other patients.
    """
    if skill.subject != target.subject:
        return False
    if not target.level:
        return True
    held, required = parse_levels(skill.level), parse_levels(target.level)
    if held is None or required is None:
        return skill.level == target.level
    if higher_levels and held[1] > required[1]:
        return not target.topic or parse_patient_group(skill.topic) == parse_patient_group(target.topic)
    same_topic = target.topic in ("", skill.topic.casefold())
    return same_topic and held[0] <= required[0] and required[1] <= held[1]


def parse_patient_group(topic: str) -> str:
    """Return whose care a topic is about: ``paediatric``, ``newborn``, or otherwise ``adult``."""
    match = _PATIENT_GROUP.search(topic.casefold())
    return match[0].replace("neonatal", "newborn") if match else "adult"
