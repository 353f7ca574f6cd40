"""Loads and saves the draft for the pages that edit it. The first change starts a draft from the active version."""

from typing import Final, NamedTuple

from starlette.responses import Response

from services.console.web.context import PageError, PageRequest
from services.console.web.page_helpers import MAX_REASON_LENGTH, parse_number
from services.console.web.pages.drafts.forms import NO_EDITS, SAVED, Edited, VersionForms
from shared.common.json_types import Json
from shared.config.compliance import RequirementSet
from shared.config.requirements import requirements_from_json
from shared.contracts.reporting import requirements as contract

NEW: Final = "new"


FORMS: Final = VersionForms(
    "requirements",
    contract.GET_REQUIREMENTS,
    contract.GET_BASE,
    contract.SAVE_DRAFT,
    contract.APPLY_DRAFT,
    contract.DISCARD_DRAFT,
    contract.UNDO_VERSION,
)


class EditableRequirements(NamedTuple):
    """What a form shows, with its checksum."""

    content: RequirementSet
    seen: str

    def to_json(self) -> Json:
        """Return a copy to edit."""
        return self.content.to_explicit_json()


async def fetch_editable(context: PageRequest) -> EditableRequirements:
    """Return what an edit starts from."""
    document, seen = await FORMS.fetch_edited(context)
    return EditableRequirements(context.trust.compliance.with_requirements(requirements_from_json(document)), seen)


async def save_draft(context: PageRequest, edited: Edited, change: str, field: str, **params: str) -> Response:
    """Add an edit to the draft with its description, and redirect there. Raises FormError, such as for a conflict."""
    saved = await FORMS.save(context, edited, change[:MAX_REASON_LENGTH], field)
    return context.done(SAVED if saved.edits else NO_EDITS, "requirements", "draft", **params)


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
