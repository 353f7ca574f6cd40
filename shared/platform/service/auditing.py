"""Records each call of an operation that declares an ``Audit``."""

from collections import defaultdict
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from typing import Any, Final
from urllib.parse import unquote
from uuid import uuid4

from fastapi import HTTPException, Request

from shared.common.credentials import WHO_HEADER, get_credential, get_token_name
from shared.common.request_context import REQUEST_HEADER, get_request, use_request
from shared.contracts.base import RequestModel
from shared.contracts.operation import Audit
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.audit import AuditEntry, Outcome
from shared.platform.service.component import Component

UNKNOWN_ACTOR: Final = "unknown"
MAX_NAME_LENGTH: Final = 300
MAX_REASON_LENGTH: Final = 1000


@dataclass(frozen=True, slots=True)
class _Scope:
    service: str
    path_parameters: Mapping[str, Any]
    record: Callable[[AuditEntry], Awaitable[None]]


_SCOPE: Final[ContextVar[_Scope | None]] = ContextVar("audit scope", default=None)


def create_audit_dependency(component: Component) -> Callable[[Request], AsyncIterator[None]]:
    """Create the FastAPI dependency that enables auditing for a service's routes."""
    record = component.record_audit or partial(_add_to_outbox, component.work)

    async def open_scope(request: Request) -> AsyncIterator[None]:
        # The service that owns the audit trail generates its own request IDs. Otherwise a caller could reuse an ID to
        # hide entries.
        request_id = "" if component.record_audit else request.headers.get(REQUEST_HEADER, "")
        reset = _SCOPE.set(_Scope(component.name, request.path_params, record))
        who = get_token_name() or _clean(unquote(request.headers.get(WHO_HEADER, "")))
        try:
            with use_request(who, request_id=_clean(request_id)):
                yield
        finally:
            _SCOPE.reset(reset)

    return open_scope


@asynccontextmanager
async def audit_call(audit: Audit | None, arguments: Mapping[str, object]) -> AsyncIterator[None]:
    """Record the block's outcome before the response is sent, so that no data is returned unaudited."""
    scope = _SCOPE.get()
    if audit is None or scope is None:
        yield
        return
    values: dict[str, Any] = {}
    for argument in arguments.values():
        if isinstance(argument, RequestModel):
            values |= argument.model_dump(mode="json")
    values |= scope.path_parameters
    if not audit.applies_to(values):
        yield
        return
    try:
        yield
    except Exception as error:
        await scope.record(create_audit_entry(scope.service, audit, values, _classify_error(error)))
        raise
    if not audit.stored_by_handler:
        await scope.record(create_audit_entry(scope.service, audit, values, "done"))


def create_audit_entry(service: str, audit: Audit, values: Mapping[str, Any], outcome: Outcome) -> AuditEntry:
    """Build the audit entry for a call from its path parameters and request fields."""
    texts = {"service": service} | {name: "" if value is None else str(value) for name, value in values.items()}
    texts = defaultdict(str, texts)  # a caller may leave out optional fields
    subject = audit.subject.format_map(texts)
    person_ids = () if subject else tuple(_clean(texts[name]) for name in audit.people if texts.get(name))
    return AuditEntry(
        id=uuid4().hex,
        vpd=texts.get("vpd", ""),
        at=datetime.now(UTC),
        service=service,
        request_id=get_request().id,
        who=_clean(get_token_name() or texts.get("who") or get_request().who or UNKNOWN_ACTOR),
        credential=get_credential(),
        action=_clean(audit.action.format_map(texts)),
        outcome=outcome,
        why=_clean(texts.get("why", ""), MAX_REASON_LENGTH),
        subject="" if person_ids else _clean(subject or audit.default),
        person_ids=person_ids,
    )


def _classify_error(error: Exception) -> Outcome:
    status = error.status_code if isinstance(error, HTTPException) else 500
    if status < 500:
        return "refused"
    return "no answer" if status == 503 else "failed"


def _clean(text: str, max_length: int = MAX_NAME_LENGTH) -> str:
    """Sanitise text for PostgreSQL, so that malformed input cannot prevent an audit entry from being stored."""
    return text[:max_length].replace("\0", "\ufffd").encode(errors="replace").decode()


async def _add_to_outbox(work: UnitOfWorkFactory, entry: AuditEntry) -> None:
    """Add an entry to the outbox for the sweep to publish, so that a request never waits for the broker."""
    async with work.engine.begin() as connection:
        await work.outbox.add(connection, [entry.to_message()])
