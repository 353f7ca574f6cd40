"""Matches competences to LMS certifications by the subject, level and period in their names. No I/O.

Administrators name certifications freely: *Safeguarding Adults Level 1*, *SGA1*, *Fire (2 yearly)*. The name takes
precedence over the ID number. Matches are only suggestions: a person reviews each reason and decides.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Final

from services.competency.training.renewal.periods import Period, PeriodUnit
from services.competency.training.translation.catalogue import Definition
from shared.errors import ConfigurationError
from shared.formats.cstf import SUBJECT_TITLES, CoreSkill, parse_core_skill, parse_levels, shorten_competence_name

_SUBJECT_ALIASES: Final[Mapping[str, tuple[str, ...]]] = {
    "conflict_resolution": ("conflict",),
    "equality_diversity_human_rights": ("equality", "diversity", "human rights", "edhr", "edi"),
    "fire_safety": ("fire",),
    "health_safety_welfare": ("health safety", "welfare", "hsw"),
    "infection_prevention_control": ("infection", "ipc"),
    "information_governance": ("information governance", "data security", "data protection", "ig"),
    "moving_handling": ("moving handling", "manual handling", "people handling", "mh"),
    "preventing_radicalisation": ("prevent", "radicalisation", "radicalization", "wrap"),
    "resuscitation": ("resuscitation", "resus", "life support", "bls", "ils", "als", "pbls"),
    "safeguarding_adults": ("safeguarding adults", "safeguarding adult", "sga"),
    "safeguarding_children": ("safeguarding children", "safeguarding child", "sgc"),
}
"""Common names for the CSTF subjects. An alias matches if all its words are in the name, in any order."""

_WORD: Final = re.compile(r"[a-z]+|\d+")
_NOT_A_PERIOD: Final = r"(?!\d|\s*-?\s*(?:[ymwd]|(?:yr|year|mo|mth|month|wk|week|day|hr|hour)(?:s|ly)?)\b)"
_LEVEL: Final = re.compile(
    rf"\b(?:levels?|lvl|l)[\s.:-]*(\d)((?:\s*(?:,|&|/|-|–|and|to)\s*\d)*){_NOT_A_PERIOD}", re.IGNORECASE
)
_LEVEL_SUFFIX: Final = re.compile(rf"^([a-z][a-z &]*?)[\s_-]?([1-5]){_NOT_A_PERIOD}", re.IGNORECASE)
_NUMBERED_PARTS: Final = frozenset({"day", "module", "part", "session", "unit", "v", "version", "year"})
_STOP_WORDS: Final = frozenset({"and", "the", "of", "for", "in", "a", "to", "nhs", "cstf", "year", "years", "level"})


@dataclass(frozen=True, slots=True)
class CertificationOption:
    """An LMS certification that can be chosen. The name and period are empty if the LMS does not report them."""

    idnumber: str
    name: str = ""
    period: str = ""


@dataclass(frozen=True, slots=True)
class CertificationMatch:
    """The best match for a competence. ``sure`` means the match is unambiguous."""

    certification: str = ""
    sure: bool = False
    reason: str = "No LMS certification has a matching name"
    others: tuple[str, ...] = ()
    """Other possible matches."""


@dataclass(frozen=True, slots=True, order=True)
class _Rank:
    """How well a certification matches. Greater is better."""

    level: int
    """2: same level; 1: overlapping levels, or the subject has only one; 0: the name has no level."""
    topic: int
    period: int
    """2: same period; 1: one of them is unknown; 0: different."""
    alone: int
    """The negated number of subjects: a certification with fewer is a closer match."""


@dataclass(frozen=True, slots=True)
class _ParsedOption:
    """The details parsed from a certification's name and ID number."""

    offer: CertificationOption
    subjects: frozenset[str]
    levels: tuple[int, int] | None
    words: frozenset[str]
    months: int | None


@dataclass(slots=True)
class CertificationMatcher:
    """Finds the best certification for each of a trust's competences."""

    options: Iterable[CertificationOption]
    definitions: Sequence[Definition]
    """ESR's current competences, which determine each subject's levels and topics."""
    _parsed: list[_ParsedOption] = field(init=False)

    def __post_init__(self) -> None:
        """Parse every name once."""
        self._parsed = [_parse_option(option) for option in self.options]

    def best_match(self, definition: Definition) -> CertificationMatch:
        """Return the best-matching certification for a competence, with the reason for the match."""
        if definition.skill is None:
            return self._match_by_name(definition)
        ranked = []
        for candidate in self._parsed:
            rank = self._rank(definition.skill, candidate)
            if rank is not None:
                ranked.append((rank, candidate))
        if not ranked:
            return CertificationMatch()
        ranked.sort(key=lambda pair: (pair[0], pair[1].offer.idnumber), reverse=True)
        best, first = ranked[0]
        tied = [candidate.offer.idnumber for rank, candidate in ranked if rank == best]
        others = tuple(candidate.offer.idnumber for _, candidate in ranked[1:])
        if len(tied) > 1:
            return CertificationMatch(
                "", sure=False, reason=f"{len(tied)} certifications match. Choose one", others=tuple(tied)
            )
        sure, reason = self._explain(definition.skill, best, first)
        return CertificationMatch(first.offer.idnumber, sure=sure, reason=reason, others=others)

    def _rank(self, skill: CoreSkill, candidate: _ParsedOption) -> _Rank | None:
        if skill.subject not in candidate.subjects:
            return None
        level = self._level_score(skill, candidate)
        topic = self._topic_score(skill, candidate)
        if level is None or topic < 0:
            return None
        return _Rank(level, topic, _period_score(skill, candidate), -len(candidate.subjects))

    def _level_score(self, skill: CoreSkill, candidate: _ParsedOption) -> int | None:
        """Return ``_Rank.level``, or None if neither range of levels contains the other."""
        expected, offered = parse_levels(skill.level), candidate.levels
        if offered is None or expected is None:
            return int(len(self.levels_of(skill.subject)) == 1)
        if offered == expected:
            return 2
        inside = expected[0] <= offered[0] and offered[1] <= expected[1]
        around = offered[0] <= expected[0] and expected[1] <= offered[1]
        return 1 if inside or around else None

    def levels_of(self, subject: str) -> set[str]:
        """Return the levels defined for a subject."""
        return {
            definition.skill.level
            for definition in self.definitions
            if definition.skill and definition.skill.subject == subject
        }

    def _topic_score(self, skill: CoreSkill, candidate: _ParsedOption) -> int:
        """Score the words that indicate this topic (``Adult``) against others at the same level (``Paediatric``)."""
        own_words = _words(skill.topic)
        other_words = _words(" ".join(self._list_other_topics(skill)))
        in_favour = _count_matches(own_words - other_words, candidate.words)
        against = _count_matches(other_words - own_words, candidate.words)
        return in_favour - against

    def _list_other_topics(self, skill: CoreSkill) -> list[str]:
        """Return the other topics of the same subject and level."""
        skills = [definition.skill for definition in self.definitions if definition.skill]
        return [other.topic for other in skills if other.kind[:2] == skill.kind[:2] and other.kind != skill.kind]

    def _explain(self, skill: CoreSkill, rank: _Rank, candidate: _ParsedOption) -> tuple[bool, str]:
        if rank.level == 0:
            return False, "Same subject, but the name does not include a level"
        if rank.topic == 0 and self._list_other_topics(skill):
            return False, "Same subject and level, but the name does not include the topic"
        has_levels = len(self.levels_of(skill.subject)) > 1
        reason = _describe_likeness(same_level=rank.level == 2 and has_levels, same_period=rank.period == 2)
        if rank.level == 1 and has_levels:
            reason += "; it covers only some of these levels, or others too"
        if rank.period == 0:
            in_lms = Period.parse(candidate.offer.period)
            return False, f"{reason}, but the renewal period is {in_lms} in the LMS and {skill.period} in ESR"
        return True, reason

    def _match_by_name(self, definition: Definition) -> CertificationMatch:
        """Find the certification whose name has the same words as a non-CSTF competence."""
        expected = _words(definition.competence_name.rstrip("|").rpartition("|")[2])
        same = [
            candidate.offer.idnumber
            for candidate in self._parsed
            if expected and _words(candidate.offer.name) == expected
        ]
        if len(same) != 1:
            return CertificationMatch(others=tuple(same))
        return CertificationMatch(same[0], sure=True, reason="Same name")


@lru_cache(maxsize=4096)  # every reading of the issues checks the active mappings
def describe_subject_mismatch(competence: str, idnumber: str, name: str) -> str:
    """Return a sentence if a competence and a certification have different subjects, or else an empty string.

    A name that reveals no subject, such as *Induction day*, differs from nothing.
    """
    skill, title = parse_core_skill(competence), shorten_competence_name(competence)
    in_esr = frozenset({skill.subject}) if skill else find_subjects(split_words(title))
    in_lms = _parse_option(CertificationOption(idnumber, name)).subjects
    if not in_esr or not in_lms or in_esr & in_lms:
        return ""
    return f"the subjects differ: '{title}' is {_list_subjects(in_esr)}, but '{idnumber}' is {_list_subjects(in_lms)}"


def _list_subjects(subjects: Iterable[str]) -> str:
    return " and ".join(SUBJECT_TITLES[subject].lower() for subject in sorted(subjects))


def _parse_option(offer: CertificationOption) -> _ParsedOption:
    name, number = split_words(offer.name), split_words(offer.idnumber)
    subjects = find_subjects(name) or find_subjects(number)
    levels = find_levels(offer.name) or find_levels(offer.idnumber)
    if levels is None and subjects == {"preventing_radicalisation"} and {"basic", "awareness"} & (name | number):
        levels = parse_levels("basic")
    if levels is None and not name:
        levels = find_trailing_level(offer.idnumber)
    return _ParsedOption(offer, subjects, levels, name | number, _period_months(offer.period))


def find_levels(name: str) -> tuple[int, int] | None:
    """Return the lowest and highest level that a name states, as in ``Levels 1 & 2`` or ``SGA-L1``."""
    numbers: list[int] = []
    for match in _LEVEL.finditer(name.replace("_", " ")):
        numbers += map(int, re.findall(r"\d", match[0]))
    return (min(numbers), max(numbers)) if numbers else None


def find_trailing_level(name: str) -> tuple[int, int] | None:
    """Return the level of a name that gives it as a bare number, such as ``SGA1``."""
    match = _LEVEL_SUFFIX.match(name)
    if match is None or split_words(match[1]) & _NUMBERED_PARTS:
        return None
    return int(match[2]), int(match[2])


def _period_score(skill: CoreSkill, candidate: _ParsedOption) -> int:
    months = _period_months(skill.period)
    if months is None or candidate.months is None:
        return 1
    return 2 if months == candidate.months else 0


def _describe_likeness(*, same_level: bool, same_period: bool) -> str:
    if same_level and same_period:
        return "Same subject, level and period"
    if same_level:
        return "Same subject and level"
    if same_period:
        return "Same subject and period"
    return "Same subject"


def find_subjects(words: frozenset[str]) -> frozenset[str]:
    """Return the CSTF subjects that these words name."""
    subjects = set()
    for subject, aliases in _SUBJECT_ALIASES.items():
        if any(words.issuperset(alias.split()) for alias in aliases):
            subjects.add(subject)
    return frozenset(subjects)


def split_words(text: str) -> frozenset[str]:
    """Return the words and numbers of a name, in lower case."""
    return frozenset(_WORD.findall(text.casefold()))


def _words(text: str) -> frozenset[str]:
    return frozenset(token for token in split_words(text) - _STOP_WORDS if not token.isdecimal())


def _count_matches(keywords: Iterable[str], words: frozenset[str]) -> int:
    """Count the keywords present, including abbreviations such as ``paed`` for ``paediatric``."""
    abbreviations = tuple(word for word in words if len(word) > 3)
    return sum(keyword in words or keyword.startswith(abbreviations) for keyword in keywords)


def _period_months(period: str) -> int | None:
    """Return a period in months, or None if it is missing or not a whole number of months."""
    try:
        parsed = Period.parse(period)
    except ConfigurationError:
        return None
    if parsed is None or parsed.unit in (PeriodUnit.DAY, PeriodUnit.WEEK):
        return None
    return parsed.count * (12 if parsed.unit is PeriodUnit.YEAR else 1)
