"""Collects everything that waits for a decision in a trust. It names no feature.

Every issue whose kind needs a decision gets an entry. A package of pages can show its own kinds in more detail, with
an ``inbox_section`` module and a template of the same name.
"""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import cache
from importlib import import_module
from typing import Final

from services.console.web.context import PageRequest
from services.console.web.templates import WEB_DIR
from shared.contracts.attention.issues import Issue, IssueKind, merge_issues

MAX_ROWS_SHOWN: Final = 20


@dataclass(frozen=True, slots=True)
class SectionContent:
    """The values for a section's template."""

    values: Mapping[str, object]
    is_complete: bool = True


@dataclass(frozen=True, slots=True)
class InboxSection:
    """A part of the inbox that takes the place of the plain entries for ``kinds``."""

    position: int
    service: str
    kinds: Collection[IssueKind]
    fetch: Callable[[PageRequest], Awaitable[SectionContent | None]]
    """Returns None if the service did not respond."""


@dataclass(slots=True)
class Inbox:
    """What waits. Parts of the services in ``unavailable`` may be missing."""

    sections: dict[str, Mapping[str, object]] = field(default_factory=dict)
    """Each section's values, by its package."""
    others: list[Issue] = field(default_factory=list)
    unavailable: set[str] = field(default_factory=set)


async def collect_inbox(context: PageRequest) -> Inbox:
    """Return what waits, with the first rows of each list."""
    trust = context.trust
    sections = _load_sections()
    fetching = asyncio.gather(*(section.fetch(context) for section in sections.values()))
    contents, report = await asyncio.gather(fetching, context.site.fetch_issues([trust]))
    inbox = Inbox(unavailable=set(report.unread))
    shown: set[IssueKind] = set()
    for (package, section), content in zip(sections.items(), contents, strict=True):
        if content:
            inbox.sections[package] = content.values
        if content and content.is_complete:
            shown.update(section.kinds)
        else:
            inbox.unavailable.add(section.service)
    inbox.others = _list_other_decisions(report.of(trust.vpd), shown)
    return inbox


def _list_other_decisions(issues: Iterable[Issue], shown: Collection[IssueKind]) -> list[Issue]:
    """Return one entry for each kind that needs a decision and is not in a section."""
    waiting = [issue for issue in issues if issue.what.declaration.needs_decision and issue.what not in shown]
    return merge_issues(replace(issue, code="") for issue in waiting)


@cache
def _load_sections() -> dict[str, InboxSection]:
    sections: dict[str, InboxSection] = {}
    for path in WEB_DIR.glob("pages/*/inbox_section.py"):
        package = path.parent.name
        sections[package] = import_module(f"services.console.web.pages.{package}.inbox_section").SECTION
    return dict(sorted(sections.items(), key=lambda item: item[1].position))
