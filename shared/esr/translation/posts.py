"""Divides the facts about posts between ESR's feed and a second source, so that each has one source."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from shared.esr.translation.dialect import Dialect
from shared.esr.translation.mistakes import starts_with_employee_number
from shared.esr.translation.needs import Gap
from shared.esr.translation.vocabulary import ASSIGNMENT, PERSON, PERSON_DETAIL

_FACT_GROUPS: Final = (
    ("organisation_id",),
    ("position_id", "position_name"),
    ("job_name",),
    ("grade",),
    ("assignment_category",),
    ("supervisor_person_id",),
    ("system_assignment_status", "user_assignment_status"),
)
"""What a second source can add to an assignment. The facts of a group come from the same source."""


@dataclass(frozen=True, slots=True)
class PostShare:
    """What the second source supplies."""

    added_facts: tuple[str, ...] | None
    """The facts that it adds to the feed's assignments, or None if it supplies the assignments themselves."""
    org_units: frozenset[str]
    """The kinds of org unit that it defines."""
    shares_person_ids: bool
    """Whether the feed knows people by ESR's own IDs, as another feed does."""


def divide_facts(feed: Dialect) -> PostShare:
    """Return what a feed leaves to a second source."""
    types = [rule.sources.get("assignment_type") for rule in feed.list_incoming(ASSIGNMENT)]
    has_jobs = any(source is None or source.stated_words != ["A"] for source in types)
    known = feed.list_received_facts(ASSIGNMENT)
    added = tuple(fact for group in _FACT_GROUPS if known.isdisjoint(group) for fact in group)
    return PostShare(
        added_facts=added if has_jobs else None,
        org_units=frozenset(kind for kind in ("organisation", "position") if not feed.list_incoming(f"{kind}.upsert")),
        shares_person_ids=not any(map(starts_with_employee_number, feed.list_incoming(PERSON))),
    )


def find_source_gaps(feed: Dialect, second_feed: Dialect | None) -> Iterator[Gap]:
    """Yield the reasons why a staff list, or else ``second_feed``, cannot be used beside a feed."""
    share = divide_facts(feed)
    if share.added_facts == () and not share.org_units:
        text = "the trust's profile already has wards, positions and managers, and each fact has one source"
        yield Gap(None, text, "Remove posts, or remove from the profile the layouts that ESR does not send.")
    if "employee_number" not in feed.list_received_facts(PERSON, PERSON_DETAIL):
        yield Gap(None, "posts are joined by employee number, which the trust's profile lacks")
    if second_feed and "assignment_number" not in second_feed.list_received_facts(ASSIGNMENT):
        yield Gap(None, "posts are joined by assignment number, which the profile in posts.source lacks")
