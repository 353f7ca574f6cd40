"""Shows the outcomes' figures, and lists the people for whom one does not hold."""

from functools import partial
from typing import Final

from starlette.responses import Response

from services.console.tasks.labels import fetch_training_names
from services.console.tasks.naming import name_subject
from services.console.web.context import Page, PageError, PageRequest
from services.console.web.page_helpers import fetch, fetch_visible, load_person_hasher
from shared.contracts.attention.issue_kinds import list_kinds
from shared.contracts.attention.outcomes import GET_OUTCOMES, LIST_MISSES, Outcome, OutcomeMiss

PAGE_SIZE: Final = 100
MAX_CURSOR_LENGTH: Final = 50


async def show_misses(context: PageRequest) -> Response:
    """Show a page of the misses of one outcome, or of all."""
    chosen = context.query_param("outcome")
    if chosen not in ("", *Outcome):
        raise PageError(404, "There is no such outcome.")
    outcome = Outcome(chosen) if chosen else None
    after = context.query_param("after")[:MAX_CURSOR_LENGTH]
    figures = await fetch(context, GET_OUTCOMES.at(context.vpd))
    misses: list[OutcomeMiss] | None = []
    if context.may(LIST_MISSES.right):
        operation = LIST_MISSES.at(context.vpd)
        misses = await fetch_visible(context, operation, outcome=outcome, after=after, limit=PAGE_SIZE + 1)
    if misses is None:
        raise PageError(503, "The list could not be read. Try again in a moment.")
    return context.page(
        "outcomes/misses.html",
        figures=figures,
        outcome=outcome or "",
        misses=misses[:PAGE_SIZE],
        name_subject=partial(name_subject, names=await fetch_training_names(context.site.client, context.vpd)),
        after=after,
        has_more=len(misses) > PAGE_SIZE,
        kinds={kind.value: kind for kind in list_kinds()},
        hash_person=await load_person_hasher(context),
    )


PAGES: Final = {("GET", "/trusts/{vpd}/outcomes"): Page(show_misses, GET_OUTCOMES.right)}
