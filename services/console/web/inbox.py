"""Collects the forms of the page "Approvals". It names no feature.

A package of pages adds its own with an ``inbox_section`` module and a template of the same name.
"""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from functools import cache
from importlib import import_module
from typing import Final

from services.console.web.context import PageRequest
from services.console.web.templates import WEB_DIR

MAX_ROWS_SHOWN: Final = 20


@dataclass(frozen=True, slots=True)
class SectionContent:
    """The values for a section's template."""

    values: Mapping[str, object]
    is_complete: bool = True


@dataclass(frozen=True, slots=True)
class InboxSection:
    """A part of the page."""

    position: int
    service: str
    fetch: Callable[[PageRequest], Awaitable[SectionContent | None]]
    """Returns None if the service did not respond."""


@dataclass(slots=True)
class Inbox:
    """What waits. Parts of the services in ``unavailable`` may be missing."""

    sections: dict[str, Mapping[str, object]] = field(default_factory=dict)
    """Each section's values, by its package."""
    unavailable: set[str] = field(default_factory=set)


async def collect_inbox(context: PageRequest) -> Inbox:
    """Return what waits, with the first rows of each list."""
    sections = _load_sections()
    contents = await asyncio.gather(*(section.fetch(context) for section in sections.values()))
    inbox = Inbox()
    for (package, section), content in zip(sections.items(), contents, strict=True):
        if content:
            inbox.sections[package] = content.values
        if content is None or not content.is_complete:
            inbox.unavailable.add(section.service)
    return inbox


@cache
def _load_sections() -> dict[str, InboxSection]:
    sections: dict[str, InboxSection] = {}
    for path in WEB_DIR.glob("pages/*/inbox_section.py"):
        package = path.parent.name
        sections[package] = import_module(f"services.console.web.pages.{package}.inbox_section").SECTION
    return dict(sorted(sections.items(), key=lambda item: item[1].position))
