"""The inbox's section for recalls that need approval."""

from typing import Final

from services.console.web.context import PageRequest
from services.console.web.inbox import InboxSection, SectionContent
from services.console.web.page_helpers import fetch_optional
from shared.contracts.training import recalls


async def _fetch(context: PageRequest) -> SectionContent | None:
    listed = await fetch_optional(context, recalls.LIST_RECALLS.at(context.vpd))
    if listed is None:
        return None
    return SectionContent({"recalls": [recall for recall in listed if recall.waiting]})


SECTION: Final = InboxSection(30, "competency", _fetch)
