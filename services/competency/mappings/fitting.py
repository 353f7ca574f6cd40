"""Matches competences to LMS certifications by the subject, level and period in their names. No I/O.

Administrators name certifications freely: *Safeguarding Adults Level 1*, *SGA1*, *Fire (2 yearly)*. The name takes
precedence over the ID number. Matches are only suggestions: a person reviews each reason and decides.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from services.competency.compliance.targets import levels_of
from services.competency.meaning.catalogue import Definition
from services.competency.renewal.periods import Period, Unit
from shared.errors import ConfigurationError

_SUBJECTS: Final[Mapping[str, tuple[str, ...]]] = {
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
_YEARLY: Final = r"(?!\s*-?\s*(?:y|m|w|d)[a-z]*\b)"
_LEVEL: Final = re.compile(
    rf"\b(?:levels?|lvl|l)[\s.:-]*(\d)((?:\s*(?:,|&|/|-|–|and|to)\s*\d)*){_YEARLY}", re.IGNORECASE
)
_SHORT: Final = re.compile(rf"^[a-z]+[\s_-]?([1-5]){_YEARLY}(?![0-9])", re.IGNORECASE)
"""``SGA1``: an ID number that ends with its level."""
_FILLING: Final = frozenset({"and", "the", "of", "for", "in", "a", "to", "nhs", "cstf", "year", "years", "level"})


@dataclass(frozen=True, slots=True)
class Offer:
    """An LMS certification that can be chosen. The name and period are empty if the LMS does not report them."""

    idnumber: str
    name: str = ""
    period: str = ""


@dataclass(frozen=True, slots=True)
class Fit:
    """The best match for a competence. ``sure`` means the match is unambiguous."""

    certification: str = ""
    sure: bool = False
    reason: str = "The LMS has no certification whose name fits"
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
class _Read:
    """The details parsed from a certification's name and ID number."""

    offer: Offer
    subjects: frozenset[str]
    levels: tuple[int, int] | None
    words: frozenset[str]
    months: int | None


@dataclass(slots=True)
class Fitting:
    """Finds the best certification for each of a trust's competences."""

    offers: Iterable[Offer]
    definitions: Sequence[Definition]
    """ESR's current competences, which determine each subject's levels and topics."""
    _known: list[_Read] = field(init=False)

    def __post_init__(self) -> None:
        """Parse every name once."""
        self._known = [_read(one) for one in self.offers]

    def of(self, definition: Definition) -> Fit:
        """Return the certification that fits a competence best, and why."""
        if definition.skill is None:
            return self._by_name(definition)
        ranked = [(rank, one) for one in self._known if (rank := self._rank(definition, one)) is not None]
        if not ranked:
            return Fit()
        ranked.sort(key=lambda pair: (pair[0], pair[1].offer.idnumber), reverse=True)
        best, first = ranked[0]
        equals = [one.offer.idnumber for rank, one in ranked if rank == best]
        others = tuple(one.offer.idnumber for _, one in ranked[1:])
        if len(equals) > 1:
            return Fit("", sure=False, reason=f"{len(equals)} certifications fit: choose one", others=tuple(equals))
        sure, reason = self._reason(definition, best, first)
        return Fit(first.offer.idnumber, sure=sure, reason=reason, others=others)

    def _rank(self, definition: Definition, one: _Read) -> _Rank | None:
        skill = definition.skill
        if skill is None or skill.subject not in one.subjects:
            return None
        wanted, level = levels_of(skill.level), 0
        if one.levels is not None and wanted is not None:
            inside = wanted[0] <= one.levels[0] and one.levels[1] <= wanted[1]
            around = one.levels[0] <= wanted[0] and wanted[1] <= one.levels[1]
            if not inside and not around:
                return None
            level = 2 if one.levels == wanted else 1
        elif len(self.levels_of(skill.subject)) == 1:
            level = 1
        topic = self._topic(definition, one)
        if topic < 0:
            return None
        months = _months(skill.period)
        known = months is not None and one.months is not None
        return _Rank(level, topic, (2 if months == one.months else 0) if known else 1, -len(one.subjects))

    def levels_of(self, subject: str) -> set[str]:
        """Return the levels that a subject has."""
        return {one.skill.level for one in self.definitions if one.skill and one.skill.subject == subject}

    def _topic(self, definition: Definition, one: _Read) -> int:
        """Score the words that indicate this topic (``Adult``) against others at the same level (``Paediatric``)."""
        skill = definition.skill
        if skill is None:
            return 0
        level = [other.skill for other in self.definitions if other.skill and other.skill.kind[:2] == skill.kind[:2]]
        mine = _words(skill.topic)
        theirs = frozenset[str]().union(*(_words(other.topic) for other in level if other.kind != skill.kind))
        return _spoken(mine - theirs, one.words) - _spoken(theirs - mine, one.words)

    def _reason(self, definition: Definition, rank: _Rank, one: _Read) -> tuple[bool, str]:
        skill = definition.skill
        levels = len(self.levels_of(skill.subject)) if skill else 0
        topics = self._has_topics(definition)
        if rank.level == 0:
            return False, "The same subject, but the name tells no level"
        if topics and rank.topic == 0:
            return False, "The same subject and level, but the name does not say which kind"
        same = ["subject", *(["level"] if rank.level == 2 and levels > 1 else []), *(["period"] * (rank.period == 2))]
        told = f"The same {' and '.join(filter(None, (', '.join(same[:-1]), same[-1])))}"
        if rank.level == 1 and levels > 1:
            told += "; it is for some of these levels, or for more"
        if rank.period == 0 and skill:
            return (
                False,
                f"{told}, but the LMS renews it after {Period.parse(one.offer.period)}, ESR after {skill.period}",
            )
        return True, told

    def _has_topics(self, definition: Definition) -> bool:
        skill = definition.skill
        others = (one.skill for one in self.definitions if one.skill and skill)
        return any(other.kind[:2] == skill.kind[:2] and other.kind != skill.kind for other in others if skill)

    def _by_name(self, definition: Definition) -> Fit:
        """Find the certification whose name has the same words as a non-CSTF competence."""
        wanted = _words(definition.competence_name.rstrip("|").rpartition("|")[2])
        same = [one.offer.idnumber for one in self._known if wanted and _words(one.offer.name) == wanted]
        if len(same) != 1:
            return Fit(others=tuple(same))
        return Fit(same[0], sure=True, reason="The same name")


def _read(offer: Offer) -> _Read:
    name, number = _tokens(offer.name), _tokens(offer.idnumber)
    subjects = _subjects(name) or _subjects(number)
    found = _LEVEL.search(offer.name) or _LEVEL.search(offer.idnumber.replace("_", " "))
    levels = None
    if found:
        numbers = [int(found[1]), *(int(one) for one in re.findall(r"\d", found[2]))]
        levels = (min(numbers), max(numbers))
    elif subjects == {"preventing_radicalisation"} and {"basic", "awareness"} & (name | number):
        levels = levels_of("basic")
    elif not name and (short := _SHORT.match(offer.idnumber)):
        levels = (int(short[1]), int(short[1]))
    return _Read(offer, subjects, levels, name | number, _months(offer.period))


def _subjects(words: frozenset[str]) -> frozenset[str]:
    return frozenset(
        subject for subject, names in _SUBJECTS.items() if any(set(name.split()) <= words for name in names)
    )


def _tokens(text: str) -> frozenset[str]:
    return frozenset(_WORD.findall(text.casefold()))


def _words(text: str) -> frozenset[str]:
    return frozenset(one for one in _tokens(text) - _FILLING if not one.isdecimal())


def _spoken(wanted: Iterable[str], words: frozenset[str]) -> int:
    """Count the keywords present, including abbreviations such as ``paed`` for ``paediatric``."""
    return sum(any(one == word or (len(word) > 3 and one.startswith(word)) for word in words) for one in wanted)


def _months(period: str) -> int | None:
    """Return a period in months, or None if it is missing or not a whole number of months."""
    try:
        said = Period.parse(period)
    except ConfigurationError:
        return None
    if said is None or said.unit in (Unit.DAY, Unit.WEEK):
        return None
    return said.count * (12 if said.unit is Unit.YEAR else 1)
