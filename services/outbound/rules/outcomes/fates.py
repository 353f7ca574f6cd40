"""Gives each of a person's passes in the LMS, and each of their valid achievements in ESR, exactly one fate."""

from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from typing import Final

from services.outbound.model.copies import RESTORE_KEY_PREFIX
from services.outbound.model.outcomes import PersonFacts, SiteFacts
from shared.contracts.attention.fates import Fate
from shared.events import NON_STAFF_PREFIX
from shared.events.fates import FateRule, FormerKey

_Pass = tuple[str, str]
"""A certification and an ISO day."""

_PRECEDENCE: Final = (Fate.MISS, Fate.ON_ITS_WAY, Fate.IN_ESR)
"""Of a pass's two fates, the cautious one holds, and any of these says more than a rule does."""


def count_passes(facts: PersonFacts, site: SiteFacts, missed: Collection[_Pass]) -> Counter[str]:
    """Count a member of staff's passes by ``Fate`` or, where a rule keeps them from ESR, by ``FateRule``."""
    person = facts.row.person
    records = facts.records
    if person.state not in ("employee", "leaver") or person.person_id.startswith(NON_STAFF_PREFIX):
        return Counter()
    # Each source knows more than those before it.
    fates: dict[_Pass, str] = dict(_list_unread(facts, site))
    for own in records.completions:
        fates[own.certification, own.completed_on] = Fate.IN_ESR if own.mapped else FateRule.LOCAL
    for unsent in records.coverage.passes:
        fates[unsent.certification, unsent.day] = unsent.rule
    for kept in facts.kept_back:
        if (kept.certification, kept.day) in fates:
            fates[kept.certification, kept.day] = kept.rule
    for completion in sorted(facts.completions, key=lambda completion: not completion.is_in_esr):
        key = (completion.certification, completion.achieved_on.isoformat())
        if key in fates:  # otherwise another of the person's records has shared it
            fates[key] = Fate.IN_ESR if completion.is_in_esr else Fate.ON_ITS_WAY
    for gap in records.coverage.gaps:
        if gap.is_for_esr:
            fates[gap.certification, gap.day] = FateRule.UNKNOWN if site.is_valid(gap.until) else FateRule.EXPIRED
    fates.update((key, Fate.MISS) for key in missed if key in fates)
    # What the LMS no longer has is counted only while something is still to happen to it.
    gone = set(records.coverage.deleted).difference(records.coverage.unnumbered)
    fates = {key: fate for key, fate in fates.items() if key[0] not in gone or fate in (Fate.MISS, Fate.ON_ITS_WAY)}
    _merge_passes(fates, records.coverage.former_keys)
    return Counter(fates.values()) + _count_unlisted(facts, site)


def _count_unlisted(facts: PersonFacts, site: SiteFacts) -> Counter[str]:
    """Count the passes in an unlinked account that the LMS gives only as a number."""
    if facts.unlinked is None or not site.has_training:
        return Counter()
    return Counter({FateRule.UNKNOWN: facts.unlinked.passes - len(facts.unlinked.list_passes())})


def _merge_passes(fates: dict[_Pass, str], former_keys: Iterable[FormerKey]) -> None:
    """Keep one fate for each pass that a course has under both its present key and a former one."""
    for keys in former_keys:
        present, former = keys.present, keys.former
        days = [day for certification, day in fates if certification == present and (former, day) in fates]
        for day in days:
            present_fate = fates[present, day]
            former_fate = fates.pop((former, day))
            ranked = [fate for fate in _PRECEDENCE if fate in (present_fate, former_fate)]
            fates[present, day] = ranked[0] if ranked else present_fate


def _list_unread(facts: PersonFacts, site: SiteFacts) -> Iterator[tuple[_Pass, str]]:
    """Yield the passes that the LMS shows. Those that the feed has brought too get a better fate afterwards."""
    records = facts.records
    if not site.has_training or records.is_handed_over:
        return
    if facts.unlinked:
        yield from (((item.reference, item.completed_on), FateRule.UNKNOWN) for item in facts.unlinked.list_passes())
    copies = {(item.certification, item.completed_on) for item in records.deliveries}
    copies |= {(item.certification, item.completed_on) for item in records.left_over}
    for record in records.observed_training:
        if record.origin == "lms" and not record.is_removed:
            key = (record.reference, record.completed_on)
            if key not in copies:
                yield key, Fate.ON_ITS_WAY if record.reference in site.for_esr else FateRule.UNKNOWN


def count_achievements(facts: PersonFacts, site: SiteFacts, missed: Collection[str]) -> Counter[str]:
    """Count an employee's valid achievements likewise. ``missed`` has the certifications that are wrong in the LMS."""
    today = site.iso_day
    records = facts.records
    fates: dict[str, str] = {}
    for item in records.deliveries:
        is_valid = item.completed_on <= today <= (item.expires_on or today)
        is_copy = (
            item.kind == "certification" and item.status != "ended" and not item.key.startswith(RESTORE_KEY_PREFIX)
        )
        if is_valid and is_copy and item.certification not in records.coverage.deleted:
            element_id = item.key.partition("|")[0]
            fates[element_id] = Fate.MISS if item.certification in missed else fates.get(element_id, Fate.COUNTS)
    for other in records.coverage.achievements:
        if not other.day <= today <= (other.until or today):
            continue
        fates[other.element_id] = other.rule
        if other.rule == FateRule.FOLLOWS_LMS:
            fates[other.element_id] = Fate.MISS if other.certification in missed else Fate.COUNTS
    return Counter(fates.values())
