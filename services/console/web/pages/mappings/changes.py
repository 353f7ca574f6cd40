"""The form that settles a change of the LMS's catalogue, by writing its answers into the draft."""

from collections.abc import Iterable
from typing import Final

from starlette.responses import RedirectResponse, Response

from services.console.web.context import FormError, PageRequest
from services.console.web.page_helpers import fetch, form_field, send_form
from services.console.web.pages.mappings.naming import Choice, DisplayNames
from shared.contracts.training import mappings
from shared.contracts.training.catalogue import CatalogueChange, ChangedEntry, EntryAnswer
from shared.formats.cstf import format_competence_name

_LABELS: Final = {
    EntryAnswer.REPLACES: "It replaces {mapped}, and earlier training counts for it",
    EntryAnswer.REPLACES_RETRAIN: "It replaces {mapped}, and everyone must take it again",
    EntryAnswer.NEW: "It replaces nothing. Send its passes to ESR as {competences}",
    EntryAnswer.NOT_FOR_ESR: "It is not for ESR",
    EntryAnswer.ENDED: "It has ended. Keep its training in ESR",
    EntryAnswer.COUNTS: "It counts for {mapped}, within that course's period",
    EntryAnswer.DOES_NOT_COUNT: "It does not count",
}


def list_choices(entry: ChangedEntry, names: DisplayNames) -> list[Choice]:
    """Return the answers that fit an entry. Any entry can be left for later."""
    mapped = " and ".join(map(names.certification, entry.mapped))
    competences = " and ".join(format_competence_name(names.competence(key)) for key in entry.competence_ids)
    choices = [
        (answer.value, _LABELS[answer].format(mapped=mapped, competences=competences)) for answer in entry.answers
    ]
    return [*choices, ("later", "Decide later")]


def read_answers(context: PageRequest, changes: Iterable[CatalogueChange]) -> dict[str, EntryAnswer]:
    """Return the answers in the form, by the entry's key."""
    answers = {}
    for change in changes:
        for entry in change.entries:
            given = form_field(context, f"answer {entry.key}")
            if given in entry.answers:
                answers[entry.key] = EntryAnswer(given)
    return answers


async def save_answers(context: PageRequest) -> Response:
    """Add one change's answers to the draft."""
    state = await fetch(context, mappings.GET_MAPPINGS.at(context.vpd))
    chosen = read_answers(context, state.changes)
    form_id = f"change-{form_field(context, 'change', 10)}"
    if not chosen:
        raise FormError(f"{form_id}-1-answer", "Select an answer")
    for key, answer in chosen.items():
        await send_form(context, mappings.SETTLE_ENTRY, f"{form_id}-why", entry=key, answer=answer)
    return RedirectResponse(context.path("mappings", "preview"), 303)
