"""What pages share when they call other services: auditing, error pages and form fields."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any, Final, ParamSpec, TypeVar

from services.console import store
from services.console.audit_store import AuditStore
from services.console.identity import staff_hash
from services.console.web.site import PageError, Visit
from shared.audit import Outcome
from shared.contracts.operation import AnyOperation, Audit, Operation
from shared.network.service_client import NotFoundError, RefusedError, ServiceError, ServiceUnavailableError
from shared.service.auditing import create_audit_entry

Fields = ParamSpec("Fields")
Result = TypeVar("Result")

LONGEST_WHY: Final = 1000
SAY_WHY: Final = "Say why, so that others can understand it later"


async def fetch(
    visit: Visit, operation: Operation[Fields, Result], /, *_: Fields.args, **fields: Fields.kwargs
) -> Result:
    """Return a service's response. Raises RefusedError, or PageError if it is unavailable or lacks the resource."""
    service = operation.service
    try:
        return await visit.site.client.call(operation, *_, **fields)
    except NotFoundError:
        raise PageError(404, f"The service {service} has nothing of this for the trust.") from None
    except ServiceUnavailableError:
        raise PageError(503, f"The service {service} does not answer. Try again in a moment.") from None


async def fetch_optional(
    visit: Visit, operation: Operation[Fields, Result], /, *_: Fields.args, **fields: Fields.kwargs
) -> Result | None:
    """Return a service's response, or None on any failure, so that the rest of the page is still shown."""
    try:
        return await visit.site.client.call(operation, *_, **fields)
    except ServiceError:
        return None


async def fetch_json(
    visit: Visit, operation: Operation[Fields, Any], /, *_: Fields.args, **fields: Fields.kwargs
) -> Any:  # noqa: ANN401 - JSON
    """Like ``fetch``, for a page that adds keys to the response or formats its JSON."""
    return operation.to_json(await fetch(visit, operation, *_, **fields))


async def fetch_optional_json(
    visit: Visit, operation: Operation[Fields, Any], /, *_: Fields.args, **fields: Fields.kwargs
) -> Any:  # noqa: ANN401 - JSON
    """Like ``fetch_optional``, for a page that adds keys to the response or formats its JSON."""
    result = await fetch_optional(visit, operation, *_, **fields)
    return None if result is None else operation.to_json(result)


async def act(
    visit: Visit, operation: Operation[Fields, Result], /, *_: Fields.args, **fields: Fields.kwargs
) -> Result:
    """Call an action and audit it as its operation declares.

    Raises RefusedError if the service refuses, and PageError if the outcome is unknown.
    """
    try:
        result = await visit.site.client.call(operation, *_, **fields)
    except RefusedError:
        await record_action(visit, operation, fields, "refused")
        raise
    except ServiceUnavailableError:
        await record_action(visit, operation, fields, "no answer")
        sentence = (
            f"The service {operation.service} does not answer. It may have done this: look before you ask for it again."
        )
        raise PageError(503, sentence) from None
    await record_action(visit, operation, fields, "done")
    return result


async def record_action(visit: Visit, operation: AnyOperation, fields: Mapping[str, object], outcome: Outcome) -> None:
    """Add the console's own entry for an action that it passed on, under the signed-in user's name."""
    if operation.audit is not None:
        values = {**fields, **operation.path_parameters, "who": visit.caller.who}
        await AuditStore(visit.site.work).record(
            create_audit_entry(operation.service, operation.audit, values, outcome)
        )


def audit_as(operation: Operation[Fields, Result], action: str, subject: str) -> Operation[Fields, Result]:
    """Return the operation with the action name and subject template that one page records for it."""
    return replace(operation, audit=Audit(action, subject))


async def handles(visit: Visit) -> Callable[[str], str]:
    """Return a function that pseudonymises a person id for URLs and audits.

    It uses the same keyed hash that indexes dead letters.
    """
    async with visit.site.work.engine.begin() as connection:
        key = await store.staff_key(connection, visit.vpd)
    return lambda person_id: staff_hash(key, visit.vpd, person_id)


def why_of(visit: Visit) -> str:
    """Return the reason entered in the form, which may be empty."""
    return visit.form.get("why", "").strip()[:LONGEST_WHY]


def told(visit: Visit, name: str, longest: int = 255) -> str:
    """Return a form field, stripped and truncated; empty if it is missing."""
    return visit.form.get(name, "").strip()[:longest]


def number_of(text: str, most: int = 999_999) -> int:
    """Parse a whole number, capped at ``maximum``. Return 0 for any other text."""
    plain = text.isascii() and text.isdecimal() and len(text) <= len(str(most))
    return min(int(text), most) if plain else 0
