"""The inbox's section for held files that can be released."""

import asyncio
from typing import Final

from services.console.web.context import PageRequest
from services.console.web.inbox import InboxSection, SectionContent
from services.console.web.page_helpers import fetch_optional
from services.console.web.pages.files.decisions import available_decisions
from shared.contracts.feeds import ingest

MAX_HELD_FILES: Final = 1000
"""A trust normally has only a few."""


async def _fetch(context: PageRequest) -> SectionContent | None:
    held = await fetch_optional(context, ingest.LIST_FILES.at(context.vpd), status="held", limit=MAX_HELD_FILES)
    if held is None:
        return None
    names = dict.fromkeys(file.name for file in held if file.status == "held")
    arrivals = await asyncio.gather(*(fetch_optional(context, ingest.GET_FILE.at(context.vpd, name)) for name in names))
    files = []
    for arrival in arrivals:
        files += [file for file in arrival or () if "release" in file.offers]
    return SectionContent({"files": files, "list_file_choices": available_decisions}, is_complete=None not in arrivals)


SECTION: Final = InboxSection(10, "ingest", _fetch)
