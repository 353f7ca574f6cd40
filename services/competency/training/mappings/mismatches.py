"""Compares the levels and topics in the names of a competence and a certification. No I/O.

A name that states no level or topic differs from nothing.
"""

from collections.abc import Callable, Mapping
from functools import lru_cache
from typing import Final

from services.competency.training.mappings.name_matching import (
    find_levels,
    find_subjects,
    find_trailing_level,
    split_words,
)
from shared.formats.cstf import parse_levels, shorten_competence_name

_Topics = Mapping[str, set[str]]
"""Topics that exclude each other, with the words that name each."""

_PATIENTS: Final[_Topics] = {
    "adult": {"adult", "adults", "abls"},
    "paediatric": {"paediatric", "paediatrics", "pediatric", "paed", "paeds", "child", "children", "pbls", "pils"},
    "newborn": {"newborn", "neonatal", "nbls", "nls"},
}
_SKILLS: Final[_Topics] = {
    "basic": {"basic", "bls", "abls", "pbls", "nbls"},
    "immediate": {"immediate", "ils", "pils"},
    "advanced": {"advanced", "als"},
}


@lru_cache(maxsize=4096)  # every reading of the issues checks the active mappings
def describe_level_mismatch(competence: str, idnumber: str, name: str, *, to_lms: bool, to_esr: bool) -> str:
    """Return a sentence if a direction would grant a level or topic that was not taught, or else an empty string."""
    title = shorten_competence_name(competence)
    esr_levels = _read_levels(title)
    lms_levels = _read_levels(name) or _read_levels(idnumber)
    if _grants_more(esr_levels, lms_levels, to_lms=to_lms, to_esr=to_esr):
        return (
            f"the levels differ: '{title}' is level {_join(esr_levels)}, but '{idnumber}' is level {_join(lms_levels)}"
        )
    if "resuscitation" not in find_subjects(split_words(title)):  # no other subject divides a level into topics
        return ""
    for topics, ranks in ((_PATIENTS, None), (_SKILLS, list(_SKILLS))):
        in_esr = _read_topics(title, topics)
        in_lms = _read_topics(name, topics) or _read_topics(idnumber, topics)
        if ranks:
            differ = _grants_more(in_esr, in_lms, to_lms=to_lms, to_esr=to_esr, rank=ranks.index)
        else:
            differ = bool(in_esr and in_lms) and in_esr.isdisjoint(in_lms)
        if differ:
            return f"the topics differ: '{title}' is {_join(in_esr)}, but '{idnumber}' is {_join(in_lms)}"
    return ""


def _grants_more(
    in_esr: set[str], in_lms: set[str], *, to_lms: bool, to_esr: bool, rank: Callable[[str], int] = int
) -> bool:
    """Whether training flows from a lower level to a higher one. A higher level includes the lower ones."""
    if not (in_esr and in_lms) or in_esr & in_lms:
        return False
    is_esr_higher = max(map(rank, in_esr)) > max(map(rank, in_lms))
    return to_esr if is_esr_higher else to_lms


def _read_levels(name: str) -> set[str]:
    words = split_words(name)
    subjects = find_subjects(words)
    levels = find_levels(name)
    if levels is None and subjects == {"preventing_radicalisation"} and "basic" in words:
        levels = parse_levels("basic")
    if levels is None and subjects:  # the 1 of SGA1 is a level, and that of COURSE1 is not
        levels = find_trailing_level(name)
    if levels is None:
        return set()
    lowest, highest = levels
    return {str(level) for level in range(lowest, highest + 1)}


def _read_topics(name: str, topics: _Topics) -> set[str]:
    words = split_words(name)
    return {topic for topic, aliases in topics.items() if aliases & words}


def _join(values: set[str]) -> str:
    return " and ".join(sorted(values))
