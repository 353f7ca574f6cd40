"""The inbox's section for a draft of the mappings."""

from typing import Final

from services.console.web.context import PageRequest
from services.console.web.inbox import InboxSection, SectionContent
from services.console.web.page_helpers import fetch_optional
from shared.contracts.training import mappings


async def _fetch(context: PageRequest) -> SectionContent | None:
    versions = await fetch_optional(context, mappings.GET_MAPPINGS.at(context.vpd))
    if versions is None:
        return None
    preview = None
    if versions.draft:
        preview = await fetch_optional(context, mappings.PREVIEW_DRAFT.at(context.vpd), limit=0)
    return SectionContent({"draft": versions.draft, "preview": preview})


SECTION: Final = InboxSection(50, "competency", _fetch)
