"""Loads and saves the draft for the pages that edit it. The first change starts a draft from the active version."""

from dataclasses import dataclass
from typing import Final

from starlette.responses import Response

from services.console.web.context import PageError, PageRequest
from services.console.web.page_helpers import call_action, fetch, form_field, parse_number, show_refusal_at
from shared.common.json_types import Json
from shared.config.compliance import RequirementSet
from shared.config.requirements import requirements_from_json
from shared.contracts.reporting import requirements as contract

NEW: Final = "new"

SUCCESS_MESSAGE: Final = "The draft has been saved. It has no effect until it is applied."


@dataclass(frozen=True, slots=True)
class EditableRequirements:
    """The draft, or the active version if there is none."""

    state: contract.RequirementVersions
    content: RequirementSet

    @property
    def version(self) -> int:
        """The number of the draft, or else of the active version."""
        return (self.state.draft or self.state).version

    def to_json(self) -> Json:
        """Return a copy to edit."""
        return self.content.to_explicit_json()


async def fetch_editable(context: PageRequest) -> EditableRequirements:
    """Return what an edit starts from."""
    state = await fetch(context, contract.GET_REQUIREMENTS.at(context.vpd))
    document = state.draft.content if state.draft else state.in_force
    content = requirements_from_json(document)
    return EditableRequirements(state, context.trust.compliance.with_requirements(content))


async def save_draft(context: PageRequest, document: Json, change: str, field: str, **params: str) -> Response:
    """Save the draft with a description of the change, and redirect to it.

    Raises FormError, for example if the form was shown for other content.
    """
    with show_refusal_at(field):
        operation = contract.SAVE_DRAFT.at(context.vpd)
        await call_action(
            context,
            operation,
            who=context.caller.who,
            why=change[:1000],
            content=document,
            checksum=form_field(context, "seen"),
        )
    return context.done(SUCCESS_MESSAGE, "requirements", "draft", **params)


def read_item_number(context: PageRequest, count: int) -> int:
    """Return the number in the URL, from 1, or 0 for a new item. Raises PageError if there is no such item."""
    name = str(context.request.path_params["number"])
    number = parse_number(name)
    if name != NEW and not 0 < number <= count:
        raise PageError(404, "This is not in the draft. Someone may have removed it.")
    return number


def read_ticked(context: PageRequest, name: str) -> list[str]:
    """Return the values of a group of checkboxes, which are named ``<name>.<index>``."""
    values = (value.strip() for key, value in context.form.items() if key.startswith(f"{name}."))
    return list(dict.fromkeys(value for value in values if value))
