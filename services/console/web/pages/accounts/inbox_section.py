"""The inbox's section for questions about people's accounts."""

from typing import Final

from services.console.web.context import PageRequest
from services.console.web.inbox import InboxSection, SectionContent
from services.console.web.pages.accounts.questions import fetch_questions


async def _fetch(context: PageRequest) -> SectionContent | None:
    questions = await fetch_questions(context)
    if questions is None:
        return None
    return SectionContent({"questions": questions})


SECTION: Final = InboxSection(40, "outbound", _fetch)
