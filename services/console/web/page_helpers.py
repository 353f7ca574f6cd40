"""Helpers for pages that call other services: rights, error pages and form fields."""

from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from dataclasses import replace
from datetime import date
from typing import Any, Final, ParamSpec, TypeVar

from services.console.tasks.labels import fetch_staff_labels
from services.console.web.context import FormError, PageError, PageRequest
from services.console.web.form_dates import DATE_FORMAT_MESSAGE, parse_form_date
from shared.audit.hashes import get_or_create_staff_key, hash_person_id
from shared.audit.scope import get_scope
from shared.contracts.attention.tasks import LIST_TASKS, TaskItem
from shared.contracts.operation import AnyOperation, Operation
from shared.errors import DecisionError
from shared.network.service_client import NotFoundError, RefusedError, ServiceError, ServiceUnavailableError

Fields = ParamSpec("Fields")
Result = TypeVar("Result")

MAX_REASON_LENGTH: Final = 1000
REASON_REQUIRED_MESSAGE: Final = "Enter a reason, so that others can understand this later"


async def fetch(
    context: PageRequest, operation: Operation[Fields, Result], /, *_: Fields.args, **fields: Fields.kwargs
) -> Result:
    """Call a service and return its response.

    Raises RefusedError if the request is rejected, or PageError if the service is unavailable or the resource is not
    found.
    """
    service = operation.service
    try:
        return await context.site.client.call(operation, *_, **fields)
    except NotFoundError:
        raise PageError(404, f"The {service} service could not find this for the trust.") from None
    except ServiceUnavailableError:
        raise PageError(503, f"The {service} service did not respond. Try again in a moment.") from None


async def fetch_optional(
    context: PageRequest, operation: Operation[Fields, Result], /, *_: Fields.args, **fields: Fields.kwargs
) -> Result | None:
    """Return a service's response, or None on any failure, so that the rest of the page is still shown."""
    try:
        return await context.site.client.call(operation, *_, **fields)
    except ServiceError:
        return None


async def fetch_visible(
    context: PageRequest, operation: Operation[Fields, Result], /, *_: Fields.args, **fields: Fields.kwargs
) -> Result | None:
    """Like ``fetch_optional``, but with names and values if the user has the right to them."""
    if context.caller.organisations_for(context.vpd, operation.reveal_right) is None:
        fields["reveal"] = True
    return await fetch_optional(context, operation, *_, **fields)


def may_reveal(context: PageRequest) -> bool:
    """Whether the user may see the names of the whole trust's people in a list."""
    return context.caller.organisations_for(context.vpd, LIST_TASKS.reveal_right) is None


async def fetch_people(context: PageRequest, person_ids: Collection[str]) -> dict[str, TaskItem]:
    """Return a label for each person ID. It has a name if the user has the right to it."""
    labels = await fetch_staff_labels(context.site.client, context.vpd, set(person_ids), reveal=may_reveal(context))
    return {person_id: TaskItem(person_id=person_id, **dict(labels.get(person_id, ()))) for person_id in person_ids}


@contextmanager
def show_refusal_at(field: str, status: int = 409) -> Iterator[None]:
    """Turn a refusal, by a service or by the console's own rules, into a FormError at this field."""
    try:
        yield
    except (RefusedError, DecisionError) as error:
        raise FormError(field, error.sentence, status) from None


async def send_form(
    context: PageRequest, operation: AnyOperation, field: str, refusal_field: str = "", /, **fields: object
) -> None:
    """Send a form's action with its reason, which is in ``field``. Raises FormError.

    A refusal is shown at ``refusal_field``, or else at the reason. The trust's VPD is put before any path values
    of ``operation``.
    """
    why = require_reason(context, field)
    operation = replace(operation, path_values=(context.vpd, *operation.path_values))
    with show_refusal_at(refusal_field or field):
        await call_action(context, operation, who=context.caller.who, why=why, **fields)


async def call_action(
    context: PageRequest, operation: Operation[Fields, Result], /, *_: Fields.args, **fields: Fields.kwargs
) -> Result:
    """Call an action in the user's name. Its service records it.

    Raises RefusedError if the service rejects the action, or PageError if the user lacks the action's right or the
    outcome is unknown.
    """
    context.require(operation.right)
    try:
        return await context.site.client.call(operation, *_, **fields)
    except ServiceUnavailableError:
        message = (
            f"The {operation.service} service did not respond. The action may have been completed, so check before "
            "you try again."
        )
        raise PageError(503, message) from None


def begin_own_action(context: PageRequest, operation: AnyOperation, **fields: object) -> None:
    """Have the request audited as the route of one of the console's own operations would be, and check its right."""
    get_scope().declare(operation, {"why": form_reason(context), **fields, **operation.path_parameters})
    context.require(operation.right)


async def load_person_hasher(context: PageRequest) -> Callable[[str], str]:
    """Return a function that pseudonymises a person id for URLs and audits.

    It uses the same keyed hash that indexes dead letters.
    """
    async with context.site.work.engine.begin() as connection:
        key = await get_or_create_staff_key(connection, context.vpd)
    return lambda person_id: hash_person_id(key, context.vpd, person_id)


def read_confirmation(context: PageRequest, subject: str) -> dict[str, Any]:
    """Return the request field that confirms a link, if the box was ticked for this choice and not an earlier one."""
    return {"confirmed": True} if form_field(context, "confirm") == subject else {}


def form_reason(context: PageRequest) -> str:
    """Return the reason entered in the form, which may be empty."""
    return context.form.get("why", "").strip()[:MAX_REASON_LENGTH]


def require_reason(context: PageRequest, field: str = "why", message: str = REASON_REQUIRED_MESSAGE) -> str:
    """Return the reason entered in the form. Raises FormError if there is none."""
    why = form_reason(context)
    if not why:
        raise FormError(field, message)
    return why


def form_field(context: PageRequest, name: str, max_length: int = 255) -> str:
    """Return a form field, stripped and truncated; empty if it is missing."""
    return context.form.get(name, "").strip()[:max_length]


def read_optional_day(context: PageRequest, field: str, name: str = "day") -> date | None:
    """Return the date in a form's field, or None if it is blank. Raises FormError at ``field`` for any other text."""
    text = form_field(context, name, 40)
    day = parse_form_date(text)
    if text and day is None:
        raise FormError(field, f"{DATE_FORMAT_MESSAGE}, or leave it blank")
    return day


def parse_digits(text: str, max_digits: int) -> int | None:
    """Parse a whole number of up to so many digits. Return None for any other text."""
    if text.isascii() and text.isdecimal() and len(text) <= max_digits:
        return int(text)
    return None


def parse_number(text: str, maximum: int = 999_999) -> int:
    """Parse a whole number, capped at ``maximum``. Return 0 for any other text."""
    number = parse_digits(text, len(str(maximum)))
    return min(number or 0, maximum)
