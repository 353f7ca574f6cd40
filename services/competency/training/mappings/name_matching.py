"""Matches competences to LMS certifications by subject, level, topic and period. No I/O.

The whole name decides: a match is sure only if the framework explains every word. Matches are only suggestions, and a
person reviews each reason.
"""

import re
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from enum import IntEnum
from operator import itemgetter

from services.competency.training.renewal.periods import Period, PeriodUnit
from services.competency.training.translation.catalogue import Definition
from services.competency.training.translation.course_names import (
    KINDS,
    SubjectReading,
    Words,
    find_groups,
    find_levels,
    find_subjects,
    find_trailing_level,
    is_same_name,
    read_subject,
    remove_periods,
    split_words,
)
from shared.errors import ConfigurationError
from shared.formats.cstf import CoreSkill, shorten_competence_name
from shared.formats.framework.meanings import UNKNOWN_LEVEL, Framework, LevelRange, load_built_in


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


class _LevelFit(IntEnum):
    """How a course's level compares with a competence's."""

    MISSING = 0
    HINTED = 1
    MIXED = 2
    """Some of the name's words are of another level."""
    WIDER = 3
    WITHIN = 4
    """The competence has several levels, and the course is of some of them."""
    SAME = 5


@dataclass(frozen=True, slots=True, order=True)
class _Rank:
    """How well a certification matches. Greater is better."""

    is_whole: bool
    """Whether the whole name is about this subject."""
    level: _LevelFit
    topic: int
    """1: it has this topic and no other, or the level has no topics; 0: it does not say."""
    period: int
    """2: same period; 1: one of them is unknown; 0: different."""


@dataclass(frozen=True, slots=True)
class _Candidate:
    """A certification that may be a competence. It is sure unless there is a ``doubt``."""

    rank: _Rank
    option: CertificationOption
    doubt: str
    other_words: Words


@dataclass(frozen=True, slots=True)
class CompetenceFit:
    """The competence that a course's name suggests."""

    definition: Definition
    other_words: Words
    """The words that its subject does not explain."""
    is_part: bool
    """Whether the name suggests only a part of it, such as the theory."""


class CertificationMatcher:
    """Finds the best certification for each of a trust's competences. ``definitions`` are ESR's current ones."""

    def __init__(
        self,
        options: Iterable[CertificationOption],
        definitions: Sequence[Definition],
        framework: Framework | None = None,
    ) -> None:
        self._options = list(options)
        self._skills = [definition.skill for definition in definitions if definition.skill]
        self._framework = framework or load_built_in()

    def best_match(self, definition: Definition) -> CertificationMatch:
        """Return the best-matching certification for a competence, with the reason for the match."""
        skill, title = definition.skill, shorten_competence_name(definition.competence_name)
        if skill is None:
            return self._match_by_name(title)
        ranked = [found for option in self._options if (found := self._assess(skill, title, option))]
        if not ranked:
            return self._match_by_name(title)
        ranked.sort(key=lambda candidate: (candidate.rank, candidate.option.idnumber), reverse=True)
        best = ranked[0]
        tied = tuple(candidate.option.idnumber for candidate in ranked if candidate.rank == best.rank)
        if len(tied) > 1:
            return CertificationMatch(reason=f"{len(tied)} certifications match. Choose one", others=tied)
        others = tuple(candidate.option.idnumber for candidate in ranked[1:])
        reason = best.doubt or self._describe_match(skill, best)
        is_sure = not best.doubt and best.rank.period > 0
        return CertificationMatch(best.option.idnumber, is_sure, reason, others)

    def choose_competence(
        self,
        option: CertificationOption,
        definitions: Iterable[Definition],
        is_preferred: Callable[[Definition], object],
    ) -> CompetenceFit | None:
        """Return the competence of one subject that best fits a course. Of equals, a preferred or lower one wins."""
        fits = []
        for definition in sorted(definitions, key=lambda item: (item.skill and item.skill.kind, item.competence_id)):
            title = shorten_competence_name(definition.competence_name)
            found = definition.skill and self._assess(definition.skill, title, option)
            if found:
                rank = (found.rank.level, found.rank.topic, bool(is_preferred(definition)), found.rank.period)
                fits.append((rank, CompetenceFit(definition, found.other_words, found.rank.level is _LevelFit.MIXED)))
        return max(fits, key=itemgetter(0))[1] if fits else None

    def levels_of(self, subject: str) -> set[str]:
        """Return the levels that ESR has defined for a subject."""
        return {skill.level for skill in self._skills if skill.subject == subject}

    def _assess(self, skill: CoreSkill, title: str, option: CertificationOption) -> _Candidate | None:
        """The name takes precedence. The ID number adds only what the name leaves out."""
        framework, name = self._framework, option.name or option.idnumber
        subjects = find_subjects(name, framework) or find_subjects(option.idnumber, framework)
        if skill.subject not in subjects:
            return None
        reading = read_subject(name, framework.subjects[skill.subject], framework)
        level = self._compare_levels(skill, option, reading)
        topic = self._compare_topics(skill, option)
        if level is None or topic is None:
            return None
        other_words = reading.other_words - self._list_topic_words(skill) - split_words(remove_periods(title))
        is_whole = reading.is_named and not other_words
        doubt = ""
        if not is_whole:
            doubt = _describe_partial_match(name, other_words, has_other_subjects=len(subjects) > 1)
        elif level < _LevelFit.WITHIN:
            doubt = self._describe_level_doubt(skill, level)
        elif not topic:
            doubt = "Same subject and level, but the name does not include the topic"
        elif skill.assumption:
            doubt = f"Same subject, but it is only an assumption that the competence is level {skill.level}"
        return _Candidate(_Rank(is_whole, level, topic, _compare_periods(skill, option)), option, doubt, other_words)

    def _compare_levels(
        self, skill: CoreSkill, option: CertificationOption, reading: SubjectReading
    ) -> _LevelFit | None:
        """Return how the levels compare, or None if they differ."""
        if skill.level == UNKNOWN_LEVEL:
            return _LevelFit.MISSING
        stated = find_levels(option.name)
        if not (stated or reading.levels or reading.other_words):
            stated = find_trailing_level(option.name or option.idnumber)
        if not (stated or reading.levels):
            stated = find_levels(option.idnumber)
        elif not option.name:
            stated = find_levels(option.idnumber) or stated
        fits = [self._compare_level(skill, level) for level in reading.levels]
        hinted = [self._compare_level(skill, level) for level in reading.hinted_levels]
        if stated:
            fits.append(self._compare_range(skill, stated))
        if not fits and hinted:
            return _LevelFit.HINTED if any(hinted) else None
        if not fits:
            is_default = skill.level == self._framework.subjects[skill.subject].default_level
            return _LevelFit.SAME if is_default else _LevelFit.MISSING
        if not any(fits):
            return None
        return max(filter(None, fits)) if all(fits + hinted) else _LevelFit.MIXED

    def _compare_level(self, skill: CoreSkill, level: str) -> _LevelFit | None:
        if level == skill.level:
            return _LevelFit.SAME
        offered = self._framework.parse_range(skill.subject, level)
        return self._compare_range(skill, offered) if offered else None

    def _compare_range(self, skill: CoreSkill, offered: LevelRange) -> _LevelFit | None:
        expected = self._framework.parse_range(skill.subject, skill.level)
        if expected is None:
            return _LevelFit.HINTED
        if offered == expected:
            return _LevelFit.SAME
        if expected[0] <= offered[0] and offered[1] <= expected[1]:
            return _LevelFit.WITHIN
        return _LevelFit.WIDER if offered[0] <= expected[0] and expected[1] <= offered[1] else None

    def _compare_topics(self, skill: CoreSkill, option: CertificationOption) -> int | None:
        """Return ``_Rank.topic``, or None if the name has only another topic of the level."""
        topics = [other.topic for other in self._skills if other.kind[:2] == skill.kind[:2]]
        topics += self._framework.list_topics(skill.subject, skill.level)
        own = self._read_topic(skill.topic)
        others = [words for words in map(self._read_topic, topics) if words != own]
        if not others:
            return 1
        rivals = frozenset[str]().union(*others)
        words = self._read_topic(option.name)
        if words.isdisjoint(own ^ rivals):
            words = self._read_topic(option.idnumber)
        is_own, is_other = bool(words & (own - rivals)), bool(words & (rivals - own))
        if not own:  # a competence without a topic is for the usual patients
            patients = find_groups(option.name or option.idnumber, self._framework.document.patients)
            return int(patients <= {self._framework.find_patients("")})
        if is_other and not is_own:
            return None
        return int(is_own and not is_other)

    def _read_topic(self, text: str) -> Words:
        """Return a text's words, and the names of the groups of patients that they stand for."""
        return split_words(text).union(*map(split_words, find_groups(text, self._framework.document.patients)))

    def _list_topic_words(self, skill: CoreSkill) -> Words:
        """Return the words that a course may have because of the topics of a competence's level."""
        topics = [skill.topic, *self._framework.list_topics(skill.subject, skill.level)]
        phrases = list(topics)
        for group in self._framework.document.patients:
            if any(find_groups(topic, [group]) for topic in topics):
                phrases += group.words
        return frozenset[str]().union(*map(split_words, phrases))

    def _describe_level_doubt(self, skill: CoreSkill, level: _LevelFit) -> str:
        if skill.level == UNKNOWN_LEVEL:
            return "Same subject, but the competence's level is not known"
        if level is _LevelFit.MIXED:
            return "Same subject, but some of the name suggests another level, or only a part of this one"
        if level is _LevelFit.WIDER:
            return "Same subject, but the course covers other levels too"
        return "Same subject, but the name does not include a level"

    def _describe_match(self, skill: CoreSkill, candidate: _Candidate) -> str:
        rank = candidate.rank
        has_levels = skill.level != self._framework.subjects[skill.subject].default_level
        reason = _describe_likeness(
            same_level=rank.level is _LevelFit.SAME and has_levels, same_period=rank.period == 2
        )
        if rank.level is _LevelFit.WITHIN:
            reason += "; it covers only some of these levels"
        if rank.period == 0:
            in_lms = Period.parse(candidate.option.period)
            return f"{reason}, but the renewal period is {in_lms} in the LMS and {skill.period} in ESR"
        return reason

    def _match_by_name(self, title: str) -> CertificationMatch:
        """Find the certification with the same words and numbers, or else with only the words of any course besides."""
        expected = split_words(remove_periods(title))
        ordinary = frozenset[str]().union(*map(split_words, self._framework.document.words), KINDS)
        if not expected - ordinary:
            return CertificationMatch()
        names = {option.idnumber: split_words(remove_periods(option.name)) for option in self._options}
        same = [idnumber for idnumber, words in names.items() if words == expected]
        same = same or [option.idnumber for option in self._options if is_same_name(option.name, expected)]
        if len(same) == 1:
            return CertificationMatch(same[0], sure=True, reason="Same name")
        similar = same or [idnumber for idnumber, words in names.items() if words ^ expected <= ordinary]
        if len(similar) == 1:
            return CertificationMatch(similar[0], reason="Nearly the same name")
        return CertificationMatch(others=tuple(similar))


def _describe_partial_match(name: str, other_words: Words, *, has_other_subjects: bool) -> str:
    if has_other_subjects:
        return "The course covers other subjects too"
    if other_words:
        written = [word for word in re.findall(r"[\w&]+", name.casefold()) if split_words(word) & other_words]
        return f"Only a possible match, because the name also has: {', '.join(written)}"
    return "Only a possible match, because the name has only a part of the subject's"


def _compare_periods(skill: CoreSkill, option: CertificationOption) -> int:
    in_esr, in_lms = _period_months(skill.period), _period_months(option.period)
    if in_esr is None or in_lms is None:
        return 1
    return 2 if in_esr == in_lms else 0


def _describe_likeness(*, same_level: bool, same_period: bool) -> str:
    if same_level and same_period:
        return "Same subject, level and period"
    if same_level:
        return "Same subject and level"
    if same_period:
        return "Same subject and period"
    return "Same subject"


def _period_months(period: str) -> int | None:
    """Return a period in months, or None if it is missing or not a whole number of months."""
    try:
        parsed = Period.parse(period)
    except ConfigurationError:
        return None
    if parsed is None or parsed.unit in (PeriodUnit.DAY, PeriodUnit.WEEK):
        return None
    return parsed.count * (12 if parsed.unit is PeriodUnit.YEAR else 1)
