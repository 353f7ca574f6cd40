"""Compares two censuses, and decides which findings arise, stay and clear. No I/O.

A finding arises from a change, so one that has been accepted does not return while things stay as they are.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import date, datetime, timedelta
from typing import Final

import msgspec

from services.competency.reporting.requirement_changes.census import Census, compute_checksum
from shared.contracts.attention.issues import IssueKind

MIN_JUMP_PEOPLE: Final = 20
"""Fewer people than this come and go on an ordinary day, however small the trust."""
MIN_TOTAL_SHARE: Final = 0.1
MIN_SUBJECT_SHARE: Final = 0.25

HANDOVER: Final = timedelta(days=14)
"""For this long after a course is replaced, its learners come and go, and its subject makes no jump."""
LATE_HANDOVER: Final = timedelta(days=60)
"""A rise makes none for this long, because the successor may get its learners last."""


@dataclass(frozen=True, slots=True)
class Finding:
    """Something about the requirements that needs attention."""

    kind: IssueKind
    key: str
    message: str
    found_at: datetime
    affects_from: date | None = None
    """The first day whose figures it may have changed. None stands for any day."""
    expected: Mapping[str, int] | None = None
    """The counts before a jump."""


def update_findings(
    findings: Iterable[Finding], before: Census | None, unapproved: Census, after: Census, now: datetime
) -> list[Finding]:
    """Return the findings that are open after a check.

    ``unapproved`` is today's census under the version of ``before``, so it has only the changes that nobody approved.
    """
    if before and after.handed_over:
        findings = [
            replace(item, expected=item.expected and _allow_for_handovers(item.expected, after, now))
            for item in findings
        ]
        before = msgspec.structs.replace(
            before, counts=before.counts and _allow_for_handovers(before.counts, after, now)
        )
    candidates = _list_new_findings(before, unapproved, after, now)
    # An open finding takes the place of a new one, so the return from a jump is not a second jump.
    merged = {(finding.kind, finding.key): finding for finding in (*candidates, *findings)}
    described = [replace(finding, message=_describe(finding, after)) for finding in merged.values()]
    return [finding for finding in described if finding.message]


def _allow_for_handovers(expected: Mapping[str, int], after: Census, now: datetime) -> dict[str, int]:
    counts = dict(expected)
    for key, day in after.handed_over.items():
        count = after.counts.get(key, 0)
        if now.date() - day <= (LATE_HANDOVER if count > counts.get(key, 0) else HANDOVER):
            counts[key] = count
    return counts


def allow_for_starters(before: Census, after: Census) -> Census:
    """Return the earlier census with the rises that more staff explain, such as a rotation's. They are no jump."""
    if not before.people or not after.people or not before.counts:
        return before
    joined = max(after.people - before.people, 0)
    counts = dict(before.counts)
    for key, count in after.counts.items():
        earlier = counts.get(key, 0)
        if count > earlier:
            counts[key] = min(count, earlier + joined)
    return msgspec.structs.replace(before, counts=counts)


def _list_new_findings(before: Census | None, unapproved: Census, after: Census, now: datetime) -> Iterator[Finding]:
    for message in after.unusable:
        yield Finding(IssueKind.REQUIREMENT_UNUSABLE, compute_checksum(message), message, now)
    reported = {key for key, selector in before.selectors.items() if selector.is_unknown} if before else set()
    unknown = {key for key, selector in after.selectors.items() if selector.is_unknown} - reported
    if before is None:
        for key in after.empty_files:
            yield Finding(IssueKind.REQUIREMENTS_EMPTY, key, "", now)
    else:
        for key in after.empty_files:
            if key not in before.empty_files:
                yield Finding(IssueKind.REQUIREMENTS_EMPTY, key, "", now, before.day)
        yield from _list_unapproved_changes(before, unapproved, unknown, now)
    for key in sorted(unknown):
        was_lost = before is not None and key in before.selectors and before.selectors[key].has_people
        if not was_lost:
            yield Finding(IssueKind.RULE_UNMATCHED, key, "", now, now.date())


def _list_unapproved_changes(before: Census, unapproved: Census, unknown: set[str], now: datetime) -> Iterator[Finding]:
    first_day = before.day if before.undated == unapproved.undated else None
    if before.rules != unapproved.rules:
        first_day = now.date()
    for key in _find_lost_selectors(before, unapproved):
        if unknown.isdisjoint(unapproved.selectors[key].values):
            yield Finding(IssueKind.RULE_UNMATCHED, key, "", now, first_day)
    for key in _find_reused_names(before, unapproved):
        yield Finding(IssueKind.RULE_NAME_REUSED, key, "", now, first_day)
    is_first_load = not before.counts or before.lacking - unapproved.lacking
    if not is_first_load and _describe_jump(before.counts, unapproved):
        yield Finding(IssueKind.REQUIREMENTS_JUMP, "", "", now, first_day, before.counts)


def _find_lost_selectors(before: Census, after: Census) -> Iterator[str]:
    matched = {key for key, selector in before.selectors.items() if selector.has_people}
    edited = {before.selectors[key].training for key in matched - after.selectors.keys()} - {""}
    unmatched = {key for key, selector in after.selectors.items() if not selector.has_people}
    lost = unmatched & matched
    for key in sorted(unmatched):
        selector = after.selectors[key]
        is_mistyped = key not in before.selectors and selector.training in edited
        if (key in lost or is_mistyped) and lost.isdisjoint(selector.values):  # a lost value says more than its rule
            yield key


def _find_reused_names(before: Census, after: Census) -> Iterator[str]:
    """Yield the names that now stand for another organisation or position.

    Many positions share a title, so a name counts as reused only if all that had it have given it up.
    """
    for key in before.names.keys() & after.names.keys():
        old, new = before.names[key], after.names[key]
        if new.current and new.renamed and new.current.isdisjoint(old.current | old.renamed):
            yield key


def _describe(finding: Finding, census: Census) -> str:
    """Return what is wrong now, or empty if it has been corrected."""
    match finding.kind:
        case IssueKind.REQUIREMENTS_JUMP:
            return _describe_jump(finding.expected or {}, census)
        case IssueKind.RULE_UNMATCHED:
            selector = census.selectors.get(finding.key)
            return selector.message if selector and not selector.has_people else ""
        case IssueKind.RULE_NAME_REUSED:
            use = census.names.get(finding.key)
            return use.message if use and use.current else ""
        case IssueKind.REQUIREMENTS_EMPTY:
            file = census.empty_files.get(finding.key)
            return f"ESR's full file {file} has no requirements, so those of {finding.key} still apply." if file else ""
        case _:
            return finding.message if finding.message in census.unusable else ""


def _describe_jump(expected: Mapping[str, int], census: Census) -> str:
    counts = census.counts
    changes = {key: abs(counts.get(key, 0) - expected.get(key, 0)) for key in {*expected, *counts}}
    large = sorted(key for key, change in changes.items() if change >= MIN_JUMP_PEOPLE)
    old_total, new_total = sum(expected.values()), sum(counts.values())
    if large and abs(new_total - old_total) >= MIN_TOTAL_SHARE * old_total:
        return f"The number of requirements has gone from {old_total:,} to {new_total:,}."
    parts = [
        f"from {expected.get(key, 0):,} to {counts.get(key, 0):,} for {census.titles.get(key, key)}"
        for key in large
        if changes[key] >= MIN_SUBJECT_SHARE * expected.get(key, 0)
    ]
    return f"The number of requirements has gone {'; '.join(parts)}." if parts else ""
