"""The subjects of the Core Skills Training Framework (CSTF), and a parser for national competence names.

National names have the form ``NHS|CSTF|<subject> - Level n - p Years|``. The official list is not public and names
change over time, so a name is parsed into subject, level, topic and period; only the subject is required. A trust's own
list (``shared.config.mappings``) covers names that the parser does not recognise.
"""

import re
from dataclasses import dataclass
from functools import lru_cache
from typing import Final

PREFIX: Final = "NHS|CSTF|"

SUBJECTS: Final[dict[str, str]] = {
    "conflict resolution": "conflict_resolution",
    "equality, diversity and human rights": "equality_diversity_human_rights",
    "fire safety": "fire_safety",
    "health, safety and welfare": "health_safety_welfare",
    "infection prevention and control": "infection_prevention_control",
    "information governance and data security": "information_governance",
    "moving and handling": "moving_handling",
    "preventing radicalisation": "preventing_radicalisation",
    "resuscitation": "resuscitation",
    "safeguarding adults": "safeguarding_adults",
    "safeguarding children": "safeguarding_children",
}
"""The eleven subjects of CSTF England, from their lower-case spelling in national names to their keys."""

SUBJECT_TITLES: Final = {key: title.capitalize() for title, key in SUBJECTS.items()}

_REMARK: Final = re.compile(r"\s*\([^)]*\)")
_LEVEL: Final = re.compile(r"levels?\s+(.+)", re.IGNORECASE)
_PERIOD: Final = re.compile(r"(\d+)\s+(year|month|week|day)s?", re.IGNORECASE)
_BASIC: Final = "basic prevent awareness"
_BASIC_LEVELS: Final = (1, 2)
"""In the CSTF, basic Prevent awareness covers levels 1 and 2 of preventing radicalisation."""
_RANGE: Final = re.compile(r"(\d+)(?:\s*-\s*(\d+))?")


@dataclass(frozen=True, slots=True)
class CoreSkill:
    """A parsed national competence name."""

    subject: str
    """A value of ``SUBJECTS``."""
    level: str
    """``1``, ``2``, ``3-5`` or ``basic``. It is ``1`` if the name has no level."""
    topic: str = ""
    """Distinguishes variants of a level, such as ``Adult Basic Life Support`` and ``Paediatric Basic Life Support``."""
    period: str = ""
    """The validity period, such as ``3 years``; empty if the name has none."""

    @property
    def kind(self) -> tuple[str, str, str]:
        """The parts that all versions of a competence share: everything except the period."""
        return (self.subject, self.level, self.topic.casefold())


@lru_cache(maxsize=4096)
def parse_core_skill(name: str) -> CoreSkill | None:
    """Parse a national competence name; return None if it is not one of the eleven subjects."""
    if not name.startswith(PREFIX):
        return None
    head, *parts = [part.strip() for part in name.removeprefix(PREFIX).rstrip("|").split(" - ")]
    subject = SUBJECTS.get(_REMARK.sub("", head).casefold().removeprefix("nhs ").strip())
    if subject is None:
        return None
    level, period, topics = "", "", []
    for part in parts:
        if match := _LEVEL.fullmatch(part):
            level = _shorten_level(match[1])
        elif match := _PERIOD.fullmatch(part):
            period = f"{int(match[1])} {match[2].lower()}{'' if int(match[1]) == 1 else 's'}"
        elif part.casefold() == _BASIC:
            level = "basic"
        elif part:
            topics.append(part)
    return CoreSkill(subject, level or "1", " - ".join(topics), period)


def shorten_competence_name(name: str) -> str:
    """Return a competence's name without ESR's framework prefix, such as ``NHS|CSTF|``."""
    if not name.endswith("|"):
        return name
    return name.removeprefix(PREFIX).rstrip("|").rpartition("|")[2].strip() or name


def format_competence_name(name: str) -> str:
    """Format ``NHS|CSTF|Fire Safety - 2 Years|`` for people to read, as ``Fire Safety (2 years)``."""
    short = shorten_competence_name(name)
    title, _, period = short.rpartition(" - ")
    return f"{title} ({period.lower()})" if title and _PERIOD.fullmatch(period) else short


def _shorten_level(text: str) -> str:
    """Shorten ``3, 4 & 5`` to ``3-5``. A level without numbers is only lower-cased."""
    numbers = re.findall(r"\d+", text)
    if not numbers:
        return text.casefold()
    return numbers[0] if len(numbers) == 1 else f"{numbers[0]}-{numbers[-1]}"


def parse_levels(level: str) -> tuple[int, int] | None:
    """Return the lowest and highest level in a string, or None if it has none."""
    if level == "basic":
        return _BASIC_LEVELS
    match = _RANGE.fullmatch(level)
    return (int(match[1]), int(match[2] or match[1])) if match else None


def format_subject(title: str, level: str, topic: str) -> str:
    """Return a subject's display name, with its level and topic if it has them."""
    is_named = " " in level and level[0].isalpha()  # such as "tier 2"
    if level and not is_named:
        level = f"level {level}"
    return ", ".join(part for part in (title, level, topic) if part)
