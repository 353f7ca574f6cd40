"""The inbox's section for a draft of the requirements."""

from typing import Final

from services.console.web.context import PageRequest
from services.console.web.inbox import InboxSection, SectionContent
from services.console.web.page_helpers import fetch_optional
from shared.contracts.reporting import requirements


async def _fetch(context: PageRequest) -> SectionContent | None:
    versions = await fetch_optional(context, requirements.GET_REQUIREMENTS.at(context.vpd))
    if versions is None:
        return None
    preview = None
    if versions.draft:
        preview = await fetch_optional(context, requirements.PREVIEW_DRAFT.at(context.vpd))
    return SectionContent({"draft": versions.draft, "preview": preview})


SECTION: Final = InboxSection(60, "competency", _fetch)
