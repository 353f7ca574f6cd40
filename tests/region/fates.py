"""Counts the passes and achievements that must each have a fate, from the people and from ESR."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass

from tests.region import truth
from tests.region.diary import DAY
from tests.region.hospital import Hospital
from tests.region.people import NEVER, LoggedPass
from tests.region.sites import Totara

UNMAPPABLE_DAYS = 400 * DAY
"""The plugins list passes in entries that cannot be mapped for so long."""


@dataclass
class Span:
    """A count, of which a part is open to argument."""

    least: int = 0
    most: int = 0

    def __contains__(self, count: int) -> bool:
        return self.least <= count <= self.most

    def add(self, *, is_certain: bool, count: int = 1) -> None:
        self.least += count * is_certain
        self.most += count


def list_wrong_counts(hospital: Hospital, figures: list[dict]) -> Iterator[tuple[str, str]]:
    """Yield the name of each count that differs from the truth, and by how much."""
    by_outcome = {figure["outcome"]: figure for figure in figures}
    passes, achievements = by_outcome[truth.LMS_TRAINING], by_outcome[truth.ESR_TRAINING]
    reported = Counter({"passes": passes["records"], "achievements": achievements["records"]})
    for fate in passes["fates"]:
        reported["passes in ESR"] += fate["number"] * (fate["fate"] == "in-esr")
        reported["local passes"] += fate["number"] * (fate["rule"] == "local")
    for figure in (passes, achievements):
        if sum(fate["number"] for fate in figure["fates"]) != figure["records"]:
            yield figure["outcome"], "do not add up"
    for name, span in (_count_passes(hospital) | {"achievements": _count_achievements(hospital)}).items():
        if reported[name] not in span:
            yield name, f"are {reported[name]}, not {span.least} to {span.most}"


def _count_passes(hospital: Hospital) -> dict[str, Span]:
    spans = {name: Span() for name in ("passes", "passes in ESR", "local passes")}
    for item in hospital.pass_log:
        is_certain = _is_listed(hospital, item)
        is_unlinked = item.member.linked_on == NEVER
        spans["passes"].add(is_certain=is_certain and (not is_unlinked or _is_read_unlinked(hospital, item)))
        is_certain &= not is_unlinked  # the person is not verified, and nor are their passes
        if item.entry.has_moved_idnumber and item.entry.looks_local:  # it may come back under another key
            for name in ("passes", "passes in ESR"):
                spans[name].add(is_certain=False)
        if item.entry.looks_local:
            spans["local passes"].add(is_certain=False)
        if not item.entry.teaches:
            # While the team is asked about it, it is not verified. Their answer is another rule.
            is_asked = item.entry.looks_local or item.entry.is_settled_before(hospital.today)
            spans["local passes"].add(is_certain=is_certain and not is_asked)
        elif all(truth.find_newest_in_esr(hospital, item.member, course) >= item.day for course in item.entry.teaches):
            days = {training.day for training in hospital.in_esr[item.member] if training.course in item.entry.teaches}
            spans["passes in ESR"].add(is_certain=is_certain and item.entry.is_offered and max(days) == item.day)
        elif item.is_mistake:
            spans["passes in ESR"].add(is_certain=False)
    return spans


def _is_listed(hospital: Hospital, item: LoggedPass) -> bool:
    """Whether the LMS is sure to show it as the pass of a member of staff."""
    entry = item.entry
    is_recent = hospital.today - item.day < UNMAPPABLE_DAYS and entry.passed.get(item.member) == item.day
    is_mappable = entry.idnumber and entry.kind == "certification"
    is_plain = not (item.is_mistake or entry.is_deleted or item.member.is_ambiguous)
    return is_plain and bool(is_mappable or is_recent) and hospital.has_sent(item.member.employment.hire_entered_on)


def _is_read_unlinked(hospital: Hospital, item: LoggedPass) -> bool:
    """Only Totara lists an account's training before its link, and only certifications."""
    return isinstance(hospital.lms, Totara) and bool(item.entry.idnumber) and item.entry.kind == "certification"


def _count_achievements(hospital: Hospital) -> Span:
    """ESR may have the same training on two records of one person, or some only on the record that they have left."""
    span = Span()
    for member in hospital.members:
        employment = member.employment
        if employment.last_day < hospital.today and hospital.has_sent(employment.leaving_entered_on):
            continue
        is_employee = member.works_on(hospital.today) and truth.is_known_employee(hospital, member)
        distinct = sum(expiry >= hospital.today for expiry in hospital.in_esr[member].values())
        has_one_record = "return under a new ID" not in member.traits
        span.add(is_certain=is_employee and has_one_record, count=distinct)
        span.add(is_certain=False, count=hospital.repeats_in_esr[member])
    return span
