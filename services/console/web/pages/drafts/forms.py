"""Sends the forms that edit, apply, discard and undo versions.

Each form has the checksum of what it showed, as ``seen``. An edit is made in that content, and the service merges it
with what others have done since. A decision is refused if anything has changed.
"""

from dataclasses import dataclass
from typing import Final, NamedTuple

from starlette.responses import Response

from services.console.web.context import FormError, PageError, PageRequest
from services.console.web.page_helpers import (
    call_action,
    fetch,
    form_field,
    parse_digits,
    read_confirmation,
    read_optional_day,
    send_form,
    show_refusal_at,
)
from shared.common.clock import format_day
from shared.common.json_types import Json
from shared.contracts.operation import AnyOperation
from shared.contracts.training.versions import SavedEdits
from shared.identity import ASK_TO_CONFIRM
from shared.network.service_client import RefusedError

NO_EDITS: Final = "This changes no rule."
SAVED: Final = "The draft has been saved. It has no effect until it is applied."


class Edited(NamedTuple):
    """What a form shows, with its checksum."""

    content: Json
    seen: str


@dataclass(frozen=True, slots=True)
class VersionForms:
    """The operations for one kind of content. ``noun`` is also the path of its pages."""

    noun: str
    get: AnyOperation
    get_base: AnyOperation
    save_draft: AnyOperation
    apply_draft: AnyOperation
    discard_draft: AnyOperation
    undo_version: AnyOperation

    async def fetch_edited(self, context: PageRequest) -> Edited:
        """Return what the form that was sent had shown. Without one, that is the draft or else the active version."""
        if not context.form:
            state = await fetch(context, self.get.at(context.vpd))
            return Edited(state.editable, state.checksum)
        seen = form_field(context, "seen")
        content = await self.fetch_base(context, seen) if seen else None
        if content is None:
            raise PageError(409, f"This form is out of date, and nothing was saved. Open the {self.noun} again.")
        return Edited(content, seen)

    async def fetch_base(self, context: PageRequest, checksum: str) -> Json | None:
        """Return what was shown with a checksum, or None if this trust has had no such checksum."""
        try:
            content: Json = await fetch(context, self.get_base.at(context.vpd, checksum))
        except RefusedError:
            return None
        return content

    async def save(self, context: PageRequest, edited: Edited, why: str, field: str) -> SavedEdits:
        """Add the differences from what was seen to the draft. Raises FormError at ``field``, as for a conflict."""
        operation = self.save_draft.at(context.vpd)
        with show_refusal_at(field):
            saved: SavedEdits = await call_action(
                context, operation, who=context.caller.who, why=why, content=edited.content, based_on=edited.seen
            )
        return saved

    async def apply(self, context: PageRequest) -> Response:
        """Make the draft's edits today or on a later day."""
        day, today = read_optional_day(context, "apply-day"), context.site.clock.today()
        if day and day < today:
            raise FormError("apply-day", "The start date must be today or later")
        await _decide(context, self.apply_draft, "apply-why", day=day, overrule=bool(form_field(context, "overrule")))
        when = f"will be active from {format_day(day)}" if day and day > today else "is active now"
        return context.done(f"The draft has been applied, and {when}.", self.noun)

    async def discard(self, context: PageRequest) -> Response:
        """Discard the draft, or only its conflicting edits."""
        if form_field(context, "conflicts"):
            await _decide(context, self.discard_draft, "conflicts-why", conflicts=True)
            return context.done("The conflicting edits have been discarded.", self.noun, "preview")
        await _decide(context, self.discard_draft, "discard-why")
        return context.done("The draft has been discarded.", self.noun)

    async def undo(self, context: PageRequest) -> Response:
        """Roll back the active version, or cancel a scheduled one."""
        version = parse_digits(form_field(context, "version"), 18)
        await _decide(context, self.undo_version, f"undo-{version}-why", version=version)
        action = "rolled back" if is_undo(context) else "cancelled"
        return context.done(f"Version {version} has been {action}.", self.noun)


def is_undo(context: PageRequest) -> bool:
    """Whether the request is for the preview of rolling back, or comes from it."""
    return bool(context.query_param("undo") or form_field(context, "undo"))


async def _decide(context: PageRequest, operation: AnyOperation, field: str, **fields: object) -> None:
    fields |= read_confirmation(context, "subjects")
    try:
        await send_form(context, operation, field, checksum=form_field(context, "seen"), **fields)
    except FormError as error:
        if ASK_TO_CONFIRM in error.sentence:
            error.field_id = "confirm"
        raise
