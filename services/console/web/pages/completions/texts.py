"""Shows ESR's text for one answer. It may name a person, so the user gives a reason, which is audited."""

from starlette.responses import Response

from services.console.web.context import PageError, PageRequest
from services.console.web.page_helpers import fetch, form_reason
from shared.audit.scope import declare_view, note_people
from shared.contracts.completions import confirmations
from shared.network.service_client import RefusedError


async def ask_reason(context: PageRequest) -> Response:
    """Ask why the user needs to see a text."""
    return _render(context, await _fetch_text(context))


async def reveal(context: PageRequest) -> Response:
    """Reveal a text, after auditing who viewed it and why."""
    answer, why = await _fetch_text(context), form_reason(context)
    if not why:
        return _render(context, answer, 422, problem=("reveal-why", "Enter why you need to see the text"))
    declare_view("revealed", f"{answer.file}:{answer.line}", why=why, columns=["message_text"])
    revealed = await _fetch_text(context, reveal=True)
    note_people([revealed.person_id])
    return _render(context, revealed, is_revealed=True)


async def _fetch_text(context: PageRequest, *, reveal: bool = False) -> confirmations.AnswerText:
    file, line = context.query_param("file"), context.query_param("line")
    try:
        return await fetch(context, confirmations.GET_TEXT.at(context.vpd), file=file, line=int(line), reveal=reveal)
    except (ValueError, RefusedError):
        raise PageError(404, "This confirmation does not exist.") from None


def _render(context: PageRequest, answer: confirmations.AnswerText, status: int = 200, **extra: object) -> Response:
    variables = {"problem": None, "is_revealed": False} | extra
    return context.page("completions/text.html", status, trust=context.trust, answer=answer, **variables)
