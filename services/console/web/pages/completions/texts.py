"""Shows ESR's text for one answer. It may name a person, so the user gives a reason, which is audited."""

from starlette.responses import Response

from services.console.web.context import PageError, PageRequest
from services.console.web.page_helpers import fetch, require_reason
from shared.audit.scope import declare_view, note_people
from shared.contracts.completions import confirmations
from shared.network.service_client import RefusedError


async def ask_reason(context: PageRequest) -> Response:
    """Ask why the user needs to see a text."""
    return context.page("completions/text.html", answer=await _fetch_text(context), is_revealed=False)


async def reveal(context: PageRequest) -> Response:
    """Reveal a text, after auditing who viewed it and why."""
    answer = await _fetch_text(context)
    why = require_reason(context, "reveal-why", "Enter why you need to see the text")
    declare_view("revealed", f"{answer.file}:{answer.line}", why=why, columns=["message_text"])
    revealed = await _fetch_text(context, reveal=True)
    note_people([revealed.person_id])
    return context.page("completions/text.html", answer=revealed, is_revealed=True)


async def _fetch_text(context: PageRequest, *, reveal: bool = False) -> confirmations.AnswerText:
    file, line = context.query_param("file"), context.query_param("line")
    try:
        return await fetch(context, confirmations.GET_TEXT.at(context.vpd), file=file, line=int(line), reveal=reveal)
    except (ValueError, RefusedError):
        raise PageError(404, "This confirmation does not exist.") from None
