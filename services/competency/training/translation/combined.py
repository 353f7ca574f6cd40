"""Certifies someone in a course that teaches several subjects only if they have them all. No I/O."""

from collections import defaultdict
from collections.abc import Sequence
from datetime import date

from msgspec.structs import replace

from services.competency.training.translation.achievements import Achievement, PersonContext
from services.competency.training.translation.catalogue import version_family


def require_all_subjects(achievements: Sequence[Achievement], context: PersonContext) -> list[Achievement]:
    """Leave each combined certification to the achievement that expires first, or to none if a subject is lacking."""
    results = list(achievements)
    for certification, subjects in context.catalogue.combined_subjects.items():
        chosen = _choose_first_to_expire(results, certification, subjects, context)
        results = [item if item is chosen else _without(item, certification) for item in results]
    return results


def _choose_first_to_expire(
    achievements: Sequence[Achievement], certification: str, subjects: set[tuple[str, ...]], context: PersonContext
) -> Achievement | None:
    last_days: dict[tuple[str, ...], dict[tuple[date, date], Achievement]] = defaultdict(dict)
    for item in achievements:
        if item.is_outdated_copy or not context.is_plausible_date(item.day):
            continue
        for row, validity in item.accepted:
            if row.certification == certification:
                last_days[version_family(item.definition)][validity.day or date.max, item.day] = item
    if not last_days.keys() >= subjects:
        return None
    best = {max(by_day): by_day[max(by_day)] for _, by_day in sorted(last_days.items())}
    return best[min(best)]


def _without(item: Achievement, certification: str) -> Achievement:
    accepted = [pair for pair in item.accepted if pair[0].certification != certification]
    # What was written earlier must still follow its corrections.
    was_written = any(copy.certification == certification for copy in item.list_copies())
    if was_written or len(accepted) == len(item.accepted):
        return item
    return replace(item, accepted=accepted, rows=[row for row in item.rows if row.certification != certification])
