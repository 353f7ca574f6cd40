"""Tells where the people of a staff group, job role or category have gone. ESR gives these no ID to follow. No I/O."""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from difflib import SequenceMatcher

from services.competency.reporting.requirements.audiences import GROUP_FIELDS, TRAIT_KINDS
from services.competency.reporting.requirements.staff import Individual


def count_groups(individuals: Iterable[Individual]) -> dict[str, int]:
    """Return the number of people with each trait that is only a name."""
    prefixes = tuple(f"{kind}:" for field in GROUP_FIELDS for kind in TRAIT_KINDS[field])
    traits = (trait for person in individuals for trait in person.traits)
    return dict(Counter(trait for trait in traits if trait.startswith(prefixes)))


def follow_renames(
    named: Collection[str], renamed: Mapping[str, Sequence[str]], before: Mapping[str, int], after: Mapping[str, int]
) -> dict[str, list[str]]:
    """Return the traits that stand for each ``named`` one that nobody has any more. ``renamed`` is the last result."""
    result = {}
    for trait in sorted(set(named) - after.keys()):
        successors = []
        for last in renamed.get(trait, [trait]):
            successors += [last] if last in after else _find_successors(last, before, after)
        if successors:
            result[trait] = sorted(set(successors))
    return result


def _find_successors(lost: str, before: Mapping[str, int], after: Mapping[str, int]) -> list[str]:
    """Return the names that came when this one went, if they have at least half as many people."""
    if lost not in before:
        return []
    prefix = lost.partition(":")[0] + ":"
    new = sorted(trait for trait in after.keys() - before.keys() if trait.startswith(prefix))
    gone = [trait for trait in before.keys() - after.keys() if trait.startswith(prefix)]

    def rate_likeness(trait: str) -> float:
        fewer, more = sorted((before[lost], after[trait]))
        return SequenceMatcher(None, lost, trait).ratio() + fewer / more

    if new and len(gone) > 1:
        new = [max(new, key=rate_likeness)]
    return new if 2 * sum(after[trait] for trait in new) >= before[lost] else []
